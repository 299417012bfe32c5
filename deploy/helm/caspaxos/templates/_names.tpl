{{- define "caspaxos.name" -}}
{{ .Values.name | default .Release.Name }}
{{- end -}}

{{- define "caspaxos.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag }}
{{- end -}}

{{- define "caspaxos.secret" -}}
{{ .Values.existingSecret | default (include "caspaxos.name" .) }}
{{- end -}}

{{- define "caspaxos.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "caspaxos.name" .) "-tls") }}
{{- end -}}

{{- define "caspaxos.httpScheme" -}}
{{ and .Values.tls.enabled .Values.tls.http | ternary "https" "http" }}
{{- end -}}

{{/* The address of a node. Takes the chart's context and the name of a pod. */}}
{{- define "caspaxos.address" -}}
{{ (first .).Values.tls.enabled | ternary "https" "http" }}://{{ last . }}.{{ include "caspaxos.name" (first .) -}}
-nodes:7070
{{- end -}}

{{/* The addresses of the first members, one on each line. */}}
{{- define "caspaxos.seeds" -}}
{{- range until (int .Values.nodes.members) -}}
{{ if . }}{{ "\n" }}{{ end }}{{ include "caspaxos.address" (list $ (print (include "caspaxos.name" $) "-" .)) }}
{{- end -}}
{{- end -}}

{{/* Empty in 'helm template', and so in Argo CD. Helm keeps its releases in Secrets, so it may list them. */}}
{{- define "caspaxos.isConnected" -}}
{{ if lookup "v1" "Secret" .Release.Namespace "" }}true{{ end }}
{{- end -}}

{{/* Empty unless the job of the init is due. A tool that cannot see the cluster would repeat it in each run. */}}
{{- define "caspaxos.initialises" -}}
{{- $isNew := and (eq .Values.init.when "install") .Release.IsInstall (include "caspaxos.isConnected" .) -}}
{{- range until (int .Values.nodes.replicas) -}}
{{- $claim := print "data-" (include "caspaxos.name" $) "-" . -}}
{{- $isNew = and $isNew (not (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim)) -}}
{{- end -}}
{{- if or $isNew (eq .Values.init.when "now") }}true{{ end -}}
{{- end -}}
