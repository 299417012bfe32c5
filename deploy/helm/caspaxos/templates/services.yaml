{{- include "caspaxos.check" . -}}
{{- $name := include "caspaxos.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  {{- if include "caspaxos.secretsAreHooks" . }}
  annotations:
    caspaxos/secrets: hooks # Later upgrades read this.
  {{- end }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # A node becomes ready only after the others have reached it.
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    {{- if include "caspaxos.hasDatabases" . }}
    - {name: silo, port: 11111}
    {{- else }}
    - {name: node, port: 7070}
    {{- end }}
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
    {{- if eq (include "caspaxos.httpScheme" .) "https" }}
    # Ingresses and monitors refer to the name. A service mesh goes by appProtocol, and only without it by the name.
    - {name: http, port: 8080, appProtocol: https}
    {{- else }}
    - {name: http, port: 8080}
    {{- end }}
