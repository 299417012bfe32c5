# For the Helm chart in deploy/helm/caspaxos of CasPaxos.Orleans. It runs one silo for each database.
image:
  repository: registry.example/shop
  tag: "1.0"

# The same as in appsettings.json.
clusterId: shop
serviceId: shop

# A Secret with the three connection strings, in the entries db0, db1 and db2.
databases:
  existingSecret: shop-databases

# The application serves plain HTTP, so let an ingress end HTTPS. All other ports of the silos use TLS.
tls:
  http: false

backup:
  destination: s3://my-backups/shop
  keySecret: shop-backup-key
  credentialsSecret: shop-backup-credentials

# The chart sets all that appsettings.Production.json has, so that file must not be read.
env:
  - {name: ASPNETCORE_ENVIRONMENT, value: Kubernetes}
