{{- include "caspaxos.check" . -}}
{{- $name := include "caspaxos.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # A node becomes ready only after the others have reached it.
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - {name: node, port: 7070}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  sessionAffinity: ClientIP # Each silo keeps the sign-ins of its console.
  selector:
    app.kubernetes.io/{{ .Values.silos.enabled | ternary "part-of" "name" }}: {{ $name }}
  ports:
    - {name: http, port: 8080}
