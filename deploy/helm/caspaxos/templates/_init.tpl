{{/* Empty unless the job of the init is due. A tool that cannot see the cluster would repeat it in each run. */}}
{{- define "caspaxos.initialises" -}}
{{- if eq .Values.init.when "now" -}}
  true
{{- else if and (eq .Values.init.when "install") (include "caspaxos.isConnected" .) -}}
  {{- if include "caspaxos.hasDatabases" . -}}
    {{- /* The job runs before the record and the pods are made. So without either, no silo has stored anything. */ -}}
    {{- if not (include "caspaxos.formerStore" .) }}true{{ end -}}
  {{- else if .Release.IsUpgrade -}}
    {{- include "caspaxos.awaitsInit" . -}}
  {{- else if eq (include "caspaxos.volumeCount" .) "0" -}}
    true
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* A job can neither change nor start again, so each upgrade replaces it by one with another name, or a hook. */}}
{{- define "caspaxos.initJob" -}}
{{ include "caspaxos.name" . }}-init
{{- if and .Release.IsUpgrade (not (include "caspaxos.hasDatabases" .)) }}-{{ .Release.Revision }}{{ end }}
{{- end -}}

{{/* Empty unless the installation's init is still open. In doubt it is empty, because an init can hide a loss. */}}
{{- define "caspaxos.awaitsInit" -}}
{{- $name := include "caspaxos.name" . -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $created := ($set.metadata).creationTimestamp | default "" -}}
{{- $isOpen := include "caspaxos.hasOnlyFailed" . -}}
{{- $isDone := ($set.status).readyReplicas -}}
{{- /* By name, which needs no right to list jobs: that of the installation, and those of the last revisions. */ -}}
{{- $jobs := list (print $name "-init") -}}
{{- range untilStep (sub .Release.Revision 20 | max 2 | int) (int .Release.Revision) 1 -}}
  {{- $jobs = append $jobs (print $name "-init-" .) -}}
{{- end -}}
{{- range and $set (not $isDone) $jobs | default list -}}
  {{- with lookup "batch/v1" "Job" $.Release.Namespace . -}}
    {{- if ge .metadata.creationTimestamp $created -}}
      {{- $isOpen = true -}}
      {{- $isDone = or $isDone (.status).succeeded -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- /* An older volume is from another installation. One that is much younger, or missing by now, was lost. */ -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print "data-" $name "-0") -}}
{{- if $set -}}
  {{- $made := ($claim.metadata).creationTimestamp | default (dateInZone "2006-01-02T15:04:05Z" now "UTC") -}}
  {{- $delay := sub (include "caspaxos.seconds" $made) (include "caspaxos.seconds" $created) -}}
  {{- $isDone = or $isDone (and $claim (lt $delay 0)) (gt $delay 600) -}}
{{- else -}}
  {{- $isDone = $claim -}}
{{- end -}}
{{- if and $isOpen (not $isDone) }}true{{ end -}}
{{- end -}}

{{/* Empty unless all revisions since the first have failed. Kubernetes may then have refused the job itself. */}}
{{- define "caspaxos.hasOnlyFailed" -}}
{{- $failed := 0 -}}
{{- range (lookup "v1" "Secret" .Release.Namespace "").items -}}
  {{- $labels := .metadata.labels | default dict -}}
  {{- if eq (print $labels.owner "/" $labels.name "/" $labels.status) (print "helm/" $.Release.Name "/failed") -}}
    {{- $failed = add1 $failed -}}
  {{- end -}}
{{- end -}}
{{- if eq (add1 $failed) (int64 .Release.Revision) }}true{{ end -}}
{{- end -}}

{{- define "caspaxos.seconds" -}}
{{ toDate "2006-01-02T15:04:05Z07:00" . | unixEpoch }}
{{- end -}}
