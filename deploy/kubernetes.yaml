# scripts/manifests.sh has generated this from the Helm chart (f414ed13d23ae0d2). README.md has the steps.
apiVersion: v1
kind: Service
metadata:
  name: caspaxos-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # A node becomes ready only after the others have reached it.
  selector:
    app.kubernetes.io/name: caspaxos
  ports:
    - {name: node, port: 7070}
---
apiVersion: v1
kind: Service
metadata:
  name: caspaxos
spec:
  sessionAffinity: ClientIP # Each silo keeps the sign-ins of its console.
  selector:
    app.kubernetes.io/name: caspaxos
  ports:
    - {name: http, port: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: caspaxos
spec:
  maxUnavailable: 1 # Also with many pods, because any two of them may be in one shard.
  selector:
    matchLabels:
      app.kubernetes.io/name: caspaxos
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: caspaxos
spec:
  # Further pods are spares. They replace a member that is down for ten minutes, or form shards after 'cluster grow'.
  # Run 'cluster drain' before you lower the number: Kubernetes removes the last pods at once, in spite of the budget.
  replicas: 3
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain} # So such a mistake loses no data.
  serviceName: caspaxos-nodes
  podManagementPolicy: Parallel # The first pod cannot become ready alone.
  # A rolling update of parallel pods deletes one even while another is down, and ignores the disruption budget.
  # So a change restarts nothing by itself: run roll.sh after it.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels:
      app.kubernetes.io/name: caspaxos
  template:
    metadata:
      labels:
        app.kubernetes.io/name: caspaxos
        app.kubernetes.io/part-of: caspaxos
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: caspaxos
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: caspaxos
      terminationGracePeriodSeconds: 60
      shareProcessNamespace: true # As process 1, an evicted silo might be unable to end itself.
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1654
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile: {"type":"RuntimeDefault"}
      containers:
        - name: silo
          image: caspaxos-silo:0.9
          ports:
            - {name: node, containerPort: 7070}
            - {name: http, containerPort: 8080}
            - {name: silo, containerPort: 11111}
            - {name: gateway, containerPort: 30000}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: Orleans__Name, value: "$(POD)"}
            - {name: Orleans__ClusterId, value: "caspaxos"}
            - {name: Orleans__ServiceId, value: "caspaxos"}
            - {name: Orleans__Endpoints__AdvertisedIPAddress, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: Silo__Name, value: "$(POD)"}
            - {name: Silo__ClusterId, value: "caspaxos"}
            - {name: Silo__ServiceId, value: "caspaxos"}
            - {name: Silo__AdvertisedIPAddress, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: Silo__HttpUrl, value: "http://*:8080"}
            - {name: Silo__AllowOpenHttp, value: "true"} # Tokens cross the network of the pods unencrypted.
            - {name: CasPaxos__AllowOpenSiloPort, value: "true"} # Values cross the network of the pods unencrypted.
            - {name: CasPaxos__Cluster__Nodes__0, value: "http://caspaxos-0.caspaxos-nodes:7070"}
            - {name: CasPaxos__Cluster__Nodes__1, value: "http://caspaxos-1.caspaxos-nodes:7070"}
            - {name: CasPaxos__Cluster__Nodes__2, value: "http://caspaxos-2.caspaxos-nodes:7070"}
            - name: CasPaxos__Cluster__Zone # Kubernetes copies this label from the machine, from version 1.35 on.
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: CasPaxos__Cluster__ClusterSecrets__0, valueFrom: {secretKeyRef: {name: "caspaxos", key: cluster}}}
            - {name: CasPaxos__Cluster__ClientSecrets__0, valueFrom: {secretKeyRef: {name: "caspaxos", key: client}}}
            - {name: CasPaxos__Access__0__Name, value: admin}
            - {name: CasPaxos__Access__0__Rights, value: "Write, Admin"}
            - {name: CasPaxos__Access__0__Token, valueFrom: {secretKeyRef: {name: "caspaxos", key: admin}}}
            - {name: CasPaxos__Access__1__Name, value: prometheus}
            - {name: CasPaxos__Access__1__Rights, value: Read}
            - {name: CasPaxos__Access__1__Prefix, value: prometheus/} # It needs no registers.
            - {name: CasPaxos__Access__1__Token, valueFrom: {secretKeyRef: {name: "caspaxos", key: prometheus}}}
            # For 'kubectl exec caspaxos-0 -- caspaxos …'. The command finds further members through these.
            - name: CASPAXOS_DIRECT
              value: >-
                http://caspaxos-0.caspaxos-nodes:7070
                http://caspaxos-1.caspaxos-nodes:7070
                http://caspaxos-2.caspaxos-nodes:7070
            - {name: CASPAXOS_SECRET, valueFrom: {secretKeyRef: {name: "caspaxos", key: cluster}}}
            - {name: CasPaxos__Cluster__Node, value: "http://$(POD).caspaxos-nodes:7070"}
            - {name: CasPaxos__Cluster__CanBeSpare, value: "true"}
            - {name: CasPaxos__Cluster__DataDirectory, value: /var/lib/caspaxos/store}
            - name: CasPaxos__Cluster__ClusterSecrets__1
              valueFrom: {secretKeyRef: {name: "caspaxos", key: cluster-next, optional: true}}
            - name: CasPaxos__Cluster__ClientSecrets__1
              valueFrom: {secretKeyRef: {name: "caspaxos", key: client-next, optional: true}}
            - {name: "Silo__Console", value: "true"}
            - {name: "Silo__DrainTime", value: "00:00:05"}
            - {name: "Silo__Prometheus", value: "true"}
          # A silo that waits for its init or for the nodes is alive, and must not be restarted.
          livenessProbe:
            httpGet: {path: /health/live, port: http, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 12
            terminationGracePeriodSeconds: 10
          readinessProbe:
            httpGet: {path: /health/ready, port: http, scheme: HTTP}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/caspaxos}
            - {name: temporary, mountPath: /tmp}
      volumes:
        - {name: temporary, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
