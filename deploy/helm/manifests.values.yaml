# The values from which scripts/manifests.sh generates ../kubernetes.yaml and ../kubernetes-init.yaml.
# They keep what an installation of those files cannot change, and use no setting that the last release would refuse.
name: caspaxos
nodes: {replicas: 3, zoneSpread: preferred, updateStrategy: OnDelete}
existingSecret: caspaxos
tls: {enabled: false}
drainSeconds: 0
settings:
  Silo: {DrainTime: "00:00:05"}
