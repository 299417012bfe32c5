{{- include "caspaxos.check" . -}}
{{- /* For nodes it is no hook: with --wait, that would run only after the pods are ready, and they wait for it. */ -}}
{{- if include "caspaxos.initialises" . -}}
{{- $hasDatabases := include "caspaxos.hasDatabases" . -}}
{{- if $hasDatabases -}}
# Initialises the databases, once in the life of the cluster. Keep this job out of anything that applies manifests again
# by itself: after the loss of all databases, it would make an empty cluster that looks healthy.
{{- else -}}
# Initialises the nodes, once in the life of the cluster. Keep this job out of anything that applies manifests again by
# itself: after the loss of all volumes, it would make an empty cluster that looks healthy.
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "caspaxos.initJob" . }}
  {{- if and $hasDatabases (include "caspaxos.isConnected" .) }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade # No rollback runs it again.
    helm.sh/hook-weight: "-1" # Before the record of the installation, so that a failed init can be repeated.
  {{- end }}
spec:
  backoffLimit: 0
  template:
    {{- with include "caspaxos.commandMetadata" (list .Values dict) | trim }}
    metadata:
      {{- nindent 6 . }}
    {{- end }}
    spec:
      {{- $arguments := list "init" "--resume" "--wait" ($hasDatabases | empty | ternary "600" "120") }}
      {{- $env := include "caspaxos.directEnv" . }}
      {{- if $hasDatabases }}{{ $env = print (include "caspaxos.databaseEnv" . | trim) "\n" $env }}{{ end }}
      {{- include "caspaxos.commandPod" (list . $arguments $env) | nindent 6 }}
{{- end }}
