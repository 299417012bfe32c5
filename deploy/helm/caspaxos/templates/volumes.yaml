{{- include "caspaxos.check" . -}}
# What the data on the volumes depends on. It outlives the release, as they do, so that a new installation can compare.
{{- /* Helm keeps its releases in Secrets, so it may write one. Another tool may have no right to Secrets. */}}
{{- $isHelm := include "caspaxos.isConnected" . }}
apiVersion: v1
kind: {{ if $isHelm }}Secret{{ else }}ConfigMap{{ end }}
metadata:
  name: {{ include "caspaxos.name" . }}-volumes
  annotations:
    {{- if $isHelm }}
    helm.sh/hook: pre-install,pre-upgrade # Neither a rollback nor an uninstall touches a hook.
    {{- else }}
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-wave: "-1" # Before the pods change.
    {{- end }}
immutable: true # 'helm template' cannot compare, so Kubernetes refuses other values.
{{ if $isHelm }}stringData{{ else }}data{{ end }}:
  {{- if include "caspaxos.hasDatabases" . }}
  store: databases # No volume shows that they have had data, so this record alone prevents a second init.
  {{- end }}
  clusterId: {{ quote .Values.clusterId }}
  serviceId: {{ quote .Values.serviceId }}
  tls.enabled: {{ quote .Values.tls.enabled }}
  {{- if and $isHelm .Values.tls.enabled (not .Values.tls.existingSecret) }}
  tls.siloName: {{ quote .Values.tls.siloName }} # The generated certificate is kept too.
  {{- end }}
