{{- include "caspaxos.check" . -}}
{{- define "caspaxos.checkEnv" -}}
{{- $secret := include "caspaxos.secret" . | quote -}}
{{- if include "caspaxos.hasDatabases" . -}}
{{ include "caspaxos.databaseEnv" . | trim }}
{{ include "caspaxos.databaseList" (list . "CASPAXOS_CLUSTERING_DATABASES") }}
{{- else -}}
- {name: CASPAXOS_NODES, value: {{ include "caspaxos.seeds" . | replace "\n" "," | quote }}}
{{- end }}
- {name: CASPAXOS_CLUSTER_ID, value: {{ quote .Values.clusterId }}}
- {name: CASPAXOS_SERVICE_ID, value: {{ quote .Values.serviceId }}}
- {name: CASPAXOS_SECRET, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: client}}}
- {name: CASPAXOS_TOKEN, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: admin}}}
{{- include "caspaxos.commandTlsEnv" . }}
{{- end -}}
{{- $arguments := list "check" "production" -}}
{{- with .Values.skipChecks }}{{ $arguments = concat $arguments (list "--skip" (join "," .)) }}{{ end -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "caspaxos.name" . }}-check
  {{- include "caspaxos.commandMetadata" (list .Values (dict "helm.sh/hook" "test")) | trim | nindent 2 }}
spec:
  {{- include "caspaxos.commandPod" (list . $arguments (include "caspaxos.checkEnv" .)) | nindent 2 }}
