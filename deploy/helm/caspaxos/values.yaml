# README.md explains these values, and what your own image must do.

# Begins the name of every object. Default: the name of the release. It cannot change later.
name: ""

image:
  repository: caspaxos-silo
  tag: "0.9"
  # Always, IfNotPresent or Never. Default: that of Kubernetes.
  pullPolicy: ""
imagePullSecrets: []

# Orleans' ids. States and reminders are stored under serviceId. Neither can change later.
clusterId: caspaxos
serviceId: caspaxos

# Keeps the replicas in databases. The StatefulSet then has one pod for each database, and no volumes.
databases:
  # A Secret with the connection strings. Default: the nodes store the data. A release cannot switch between the two.
  existingSecret: ""
  # Its entries, one for each replica.
  keys: [db0, db1, db2]

# The silos that store the data: a StatefulSet. With databases, replicas, members, drainedTo, stopDelaySeconds and
# storage do not apply.
nodes:
  # Each pod needs a machine of its own.
  replicas: 4
  # So many of them form the new cluster. The others are spares, until one replaces a member or the cluster grows.
  members: 3
  # Before you lower replicas, run 'caspaxos cluster drain' for the last pods. Then set this to the new number too.
  drainedTo: 0
  # required: the first members are spread evenly over zones. preferred: also runs on machines that name no zone.
  zoneSpread: required
  # RollingUpdate, or OnDelete to replace the pods yourself.
  updateStrategy: RollingUpdate
  # With RollingUpdate: how long a deleted pod keeps serving its store while the others have no quorum without it.
  stopDelaySeconds: 1800
  storage:
    size: 10Gi
    # It must give each pod a disk of its own, and no network file system. Default: the cluster's default class.
    className: ""
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# Further silos without a store: a Deployment. They run grains, and may come and go.
silos:
  enabled: false
  # none: there are 'replicas' pods. cpu: the chart adds a HorizontalPodAutoscaler. external: yours sets the number.
  autoscaler: none
  # With the autoscaler cpu, this is the least number.
  replicas: 2
  maxReplicas: 10
  cpuPercent: 70
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# The job that makes a new cluster from the empty nodes or databases.
init:
  # install: in 'helm install' if there is no trace of an earlier installation, and in upgrades until it has succeeded.
  # never: for a restore. now: for 'helm template --show-only templates/init-job.yaml'.
  when: install

# The command 'caspaxos', for that job and for 'helm test'.
cli:
  # Default: the image of the silos.
  image: ""
  command: [caspaxos]
  # These two pods get podLabels and podAnnotations, and these on top. For example: {sidecar.istio.io/inject: "false"}
  podLabels: {}
  podAnnotations: {}

# The checks that 'helm test' leaves out, such as [backup].
skipChecks: []

# A Secret with the keys cluster, client, admin and prometheus. Default: the chart generates one, and keeps it.
existingSecret: ""

tls:
  # Encrypts the ports of nodes, silos and gateways. It cannot change later.
  enabled: true
  # Also serves port 8080 with HTTPS. Set it to false if your image serves plain HTTP there.
  http: true
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. Default: the chart generates one.
  existingSecret: ""
  # The DNS name in the certificate that all silos share.
  siloName: silo.caspaxos.internal

backup:
  # s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, or the https address of an Azure container. Default: no backup.
  destination: ""
  # Instead of a destination: a PersistentVolumeClaim that all pods can write (ReadWriteMany).
  existingClaim: ""
  days: 7
  # A Secret whose entry 'key' encrypts the backup. Keep a copy outside the cluster.
  keySecret: ""
  # Set it to false for a backup without a key.
  encrypt: true
  # A Secret whose entries become variables, such as AWS_ACCESS_KEY_ID. Or use serviceAccountName.
  credentialsSecret: ""

# For kind, k3d or minikube: lets all pods share one machine. Such a cluster survives no failure.
allowSharedServer: false

# Lets the API server refuse a rollback or a 'kubectl apply' that removes nodes without a drain, or changes an id.
# Whoever installs the chart then needs the right to create a ValidatingAdmissionPolicy, which has no namespace.
admissionPolicy: false

# The user and the group of all pods. On OpenShift, which assigns its own, set both to null.
podSecurityContext:
  runAsUser: 1654
  fsGroup: 1654

# Further settings of all silos, as in appsettings.json. For example: {CasPaxos: {Cluster: {PauseLimit: 35s}}}
settings:
  Silo: {Console: true, Prometheus: true}

# How long a deleted pod still gets requests before it is told to stop, so that the Service has dropped it.
drainSeconds: 5

# These go into the pods of all silos as they are. With databases, the init and 'helm test' get the first four too.
env: []
envFrom: []
volumes: []
volumeMounts: []
priorityClassName: ""

# These also go into the pods of the init and of 'helm test'.
podLabels: {}
podAnnotations: {}
serviceAccountName: ""
