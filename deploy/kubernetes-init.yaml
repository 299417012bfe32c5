# scripts/manifests.sh has generated this from the Helm chart (f414ed13d23ae0d2). README.md has the steps.
# Initialises the nodes, once in the life of the cluster. Keep this job out of anything that applies manifests again by
# itself: after the loss of all volumes, it would make an empty cluster that looks healthy.
apiVersion: batch/v1
kind: Job
metadata:
  name: caspaxos-init
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1654
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile: {"type":"RuntimeDefault"}
      containers:
        - name: init
          image: caspaxos-silo:0.9
          command: ["caspaxos","init","--resume","--wait","600"]
          env:
            - name: CASPAXOS_DIRECT
              value: >-
                http://caspaxos-0.caspaxos-nodes:7070
                http://caspaxos-1.caspaxos-nodes:7070
                http://caspaxos-2.caspaxos-nodes:7070
            - {name: CASPAXOS_SECRET, valueFrom: {secretKeyRef: {name: "caspaxos", key: cluster}}}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
