# What each value may be. A values.schema.json could not name the remedy.
# isSecret: a wrong value is not quoted, because it may be a connection string.
name: {kind: text, pattern: '^([a-z]([-a-z0-9]*[a-z0-9])?)?$', is: "lower-case letters, digits and dashes"}
image.repository: {kind: text, pattern: '^([^\s/]+/)*[^\s:/@]+$', is: "the name of an image without its tag"}
image.tag: {kind: text, pattern: '^\w[\w.-]*(@sha256:[0-9a-f]{64})?$', is: 'a tag in quotes, such as "1.10"'}
image.pullPolicy: {kind: text, pattern: '^(Always|IfNotPresent|Never)?$', is: 'Always, IfNotPresent, Never or ""'}
imagePullSecrets: {kind: list, is: "a list such as [{name: registry}]"}
clusterId: &id {kind: text, pattern: '^[\w.-]+$', is: "letters, digits, dots, dashes and underscores"}
serviceId: *id
nodes.replicas: {kind: number, min: 3, max: 300}
nodes.members: {kind: number, min: 3, max: 9}
nodes.drainedTo: {kind: number, min: 0, max: 300}
nodes.zoneSpread: {kind: choice, of: [required, preferred]}
nodes.updateStrategy: {kind: choice, of: [RollingUpdate, OnDelete]}
nodes.stopDelaySeconds: {kind: number, min: 60, max: 86400}
nodes.storage.size:
  kind: text
  pattern: '^[0-9]+(\.[0-9]+)?([MGTP]i?|Ki|k|m)?$'
  is: "a size of at least 2Gi, such as 10Gi or 1Ti"
nodes.storage.className: &name
  {kind: text, pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$', is: 'the name of an object of Kubernetes, or ""'}
databases.existingSecret:
  {kind: text, pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$', is: 'the name of a Secret, or ""', isSecret: true}
databases.keys: {kind: words, is: "a list such as [db0, db1, db2]", isSecret: true}
nodes.resources: &resources {kind: map, keys: [requests, limits, claims]}
nodes.nodeSelector: {kind: map}
nodes.tolerations: &tolerations {kind: list, is: "a list such as [{key: orleans, operator: Exists}]"}
silos.enabled: {kind: boolean}
silos.autoscaler: {kind: choice, of: [none, cpu, external]}
silos.replicas: {kind: number, min: 0, max: 1000}
silos.maxReplicas: {kind: number, min: 1, max: 1000}
silos.cpuPercent: {kind: number, min: 1, max: 1000}
silos.resources: *resources
silos.nodeSelector: {kind: map}
silos.tolerations: *tolerations
init.when: {kind: choice, of: [install, never, now]}
cli.image: {kind: text, pattern: '^\S*$', is: 'an image with its tag, or ""'}
cli.command: {kind: words, is: "a list such as [caspaxos]"}
cli.podLabels: {kind: map}
cli.podAnnotations: {kind: map}
skipChecks: {kind: words, is: "a list such as [backup, zones]"}
existingSecret: *name
tls.enabled: {kind: boolean}
tls.http: {kind: boolean}
tls.existingSecret: *name
tls.siloName: {kind: text, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', is: "a DNS name without a wildcard"}
backup.destination:
  kind: text
  pattern: '^((s3|azure|https)://[^\s/]\S*)?$'
  is: "s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or an https address; for a folder, set backup.existingClaim"
backup.existingClaim: *name
backup.days: {kind: number, min: 1, max: 3650}
backup.keySecret: *name
backup.encrypt: {kind: boolean}
backup.credentialsSecret: *name
allowSharedServer: {kind: boolean}
admissionPolicy: {kind: boolean}
settings: {kind: map}
drainSeconds: {kind: number, min: 0, max: 300}
env: {kind: list, is: "a list such as [{name: TZ, value: UTC}]"}
envFrom: {kind: list, is: "a list such as [{secretRef: {name: shop}}]"}
volumes: {kind: list, is: "a list such as [{name: rules, configMap: {name: rules}}]"}
volumeMounts: {kind: list, is: "a list such as [{name: rules, mountPath: /etc/rules}]"}
podLabels: {kind: map}
podAnnotations: {kind: map}
podSecurityContext:
  kind: map
  keys: [runAsUser, runAsGroup, fsGroup, fsGroupChangePolicy, supplementalGroups, supplementalGroupsPolicy,
    seLinuxOptions, seLinuxChangePolicy, seccompProfile, appArmorProfile, sysctls]
serviceAccountName: *name
priorityClassName: *name
global: {kind: map}
