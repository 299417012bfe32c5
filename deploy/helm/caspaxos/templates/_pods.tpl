{{/* The metadata of a silo's pod. Takes the chart's context and the name of its workload. */}}
{{- define "caspaxos.podMetadata" -}}
{{- $values := (first .).Values -}}
labels:
  app.kubernetes.io/name: {{ last . }}
  app.kubernetes.io/part-of: {{ include "caspaxos.name" (first .) }}
  {{- include "caspaxos.texts" $values.podLabels | replace "\n" "\n  " }}
{{- with $values.podAnnotations }}
annotations:
  {{- include "caspaxos.texts" . | replace "\n" "\n  " }}
{{- end }}
{{- end -}}

{{/* The labels and annotations of a pod that runs the command caspaxos. Takes the values, and further annotations. */}}
{{- define "caspaxos.commandMetadata" -}}
{{- $values := first . -}}
{{- range $field, $value := dict "labels" "podLabels" "annotations" "podAnnotations" -}}
{{- $all := dict -}}
{{- range list (index $values $value) (index $values.cli $value) (eq $field "annotations" | ternary (last $) dict) -}}
{{- range $key, $text := . }}{{ $_ := set $all $key $text }}{{ end -}}
{{- end -}}
{{- with $all }}
{{ $field }}:
  {{- include "caspaxos.texts" . | replace "\n" "\n  " }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* What all pods have. */}}
{{- define "caspaxos.podBasics" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- $security := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $security $key $value }}{{ end }}
{{- end }}
securityContext:
  {{- range $key, $value := $security }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- end -}}

{{- define "caspaxos.containerBasics" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end -}}

{{- define "caspaxos.placement" -}}
{{- with .nodeSelector }}
nodeSelector:
  {{- include "caspaxos.texts" . | replace "\n" "\n  " }}
{{- end }}
{{- with .tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end -}}

{{/* The spec of a silo's pod. Takes the chart's context, and true for a node. */}}
{{- define "caspaxos.siloPod" -}}
{{- $isNode := last . -}}
{{- with first . -}}
{{- $own := ternary .Values.nodes .Values.silos $isNode -}}
{{- $hasStore := and $isNode (not (include "caspaxos.hasDatabases" .)) -}}
{{- $delay := and $hasStore (eq .Values.nodes.updateStrategy "RollingUpdate") | ternary $own.stopDelaySeconds 0 -}}
{{- $scheme := include "caspaxos.httpScheme" . | upper -}}
terminationGracePeriodSeconds: {{ add 60 .Values.drainSeconds $delay }}
shareProcessNamespace: true # As process 1, an evicted silo might be unable to end itself.
{{ include "caspaxos.podBasics" . }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- include "caspaxos.placement" $own }}
containers:
  - name: silo
    image: {{ include "caspaxos.image" . }}
    ports:
      {{- if $hasStore }}
      - {name: node, containerPort: 7070}
      {{- end }}
      - {name: http, containerPort: 8080}
      - {name: silo, containerPort: 11111}
      - {name: gateway, containerPort: 30000}
    env:
      {{- include "caspaxos.ownEnv" . | nindent 6 }}
      {{- if $isNode }}{{ include "caspaxos.nodeEnv" . | nindent 6 }}{{ end }}
      {{- with include "caspaxos.nextSecretsEnv" . | trim }}{{ nindent 6 . }}{{ end }}
      {{- with include "caspaxos.settings" . | trim }}{{ nindent 6 . }}{{ end }}
      {{- range .Values.env }}
      - {{ toJson . }}
      {{- end }}
    {{- if or .Values.envFrom .Values.backup.credentialsSecret }}
    envFrom:
      {{- with .Values.backup.credentialsSecret }}
      - secretRef: {name: {{ quote . }}}
      {{- end }}
      {{- range .Values.envFrom }}
      - {{ toJson . }}
      {{- end }}
    {{- end }}
    # A silo that waits for its init or for the nodes is alive, and must not be restarted.
    livenessProbe:
      httpGet: {path: /health/live, port: http, scheme: {{ $scheme }}}
      timeoutSeconds: 5
      failureThreshold: 12
      terminationGracePeriodSeconds: 10
    readinessProbe:
      httpGet: {path: /health/ready, port: http, scheme: {{ $scheme }}}
      periodSeconds: 2
      timeoutSeconds: 5
    {{- with int .Values.drainSeconds }}
    lifecycle:
      preStop: {sleep: {seconds: {{ . }}}}
    {{- end }}
    resources:
      {{- $own.resources | default dict | toYaml | nindent 6 }}
    {{- include "caspaxos.containerBasics" . | nindent 4 }}
    volumeMounts:
      {{- if $hasStore }}
      - {name: data, mountPath: /var/lib/caspaxos}
      {{- end }}
      - {name: temporary, mountPath: /tmp}
      {{- if .Values.tls.enabled }}
      - {name: tls, mountPath: /etc/caspaxos/tls, readOnly: true}
      {{- end }}
      {{- if .Values.backup.keySecret }}
      - {name: backup-key, mountPath: /etc/caspaxos/backup, readOnly: true}
      {{- end }}
      {{- if .Values.backup.existingClaim }}
      - {name: backups, mountPath: /backups}
      {{- end }}
      {{- range .Values.volumeMounts }}
      - {{ toJson . }}
      {{- end }}
volumes:
  - {name: temporary, emptyDir: {}}
  {{- if .Values.tls.enabled }}
  - {name: tls, secret: {secretName: {{ include "caspaxos.tlsSecret" . | quote }}, defaultMode: 288}}
  {{- end }}
  {{- with .Values.backup.keySecret }}
  - {name: backup-key, secret: {secretName: {{ quote . }}, defaultMode: 288, items: [{key: key, path: key}]}}
  {{- end }}
  {{- with .Values.backup.existingClaim }}
  - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
  {{- end }}
  {{- range .Values.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}
{{- end -}}

{{/* The spec of a pod that runs the command caspaxos once. Takes the chart's context, arguments and variables. */}}
{{- define "caspaxos.commandPod" -}}
{{- $arguments := index . 1 -}}
{{- $env := last . -}}
{{- with first . -}}
{{- /* A connection string may need your files and variables. The init of databases precedes our Secrets. */ -}}
{{- $hasDatabases := include "caspaxos.hasDatabases" . -}}
{{- $yours := $hasDatabases | empty | ternary dict .Values -}}
{{- $hasTls := and .Values.tls.enabled (not (and $hasDatabases (eq (first $arguments) "init"))) -}}
restartPolicy: Never
{{ include "caspaxos.podBasics" . }}
{{- include "caspaxos.placement" .Values.nodes }}
containers:
  - name: {{ first $arguments }}
    image: {{ .Values.cli.image | default (include "caspaxos.image" .) }}
    command: {{ concat .Values.cli.command $arguments | toJson }}
    env:
      {{- nindent 6 $env }}
      {{- range $yours.env }}
      - {{ toJson . }}
      {{- end }}
    {{- with $yours.envFrom }}
    envFrom: {{ toJson . }}
    {{- end }}
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 512Mi}
    {{- include "caspaxos.containerBasics" . | nindent 4 }}
{{- if or $hasTls $yours.volumes }}
    volumeMounts:
      {{- if $hasTls }}
      - {name: tls, mountPath: /etc/caspaxos/tls, readOnly: true}
      {{- end }}
      {{- range $yours.volumeMounts }}
      - {{ toJson . }}
      {{- end }}
volumes:
  {{- if $hasTls }}
  - {name: tls, secret: {secretName: {{ include "caspaxos.tlsSecret" . | quote }}, defaultMode: 288}}
  {{- end }}
  {{- range $yours.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
{{- end -}}
{{- end -}}
