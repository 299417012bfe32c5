{{/* Empty unless the replicas are in databases. */}}
{{- define "caspaxos.hasDatabases" -}}
{{ if .Values.databases.existingSecret }}true{{ end }}
{{- end -}}

{{/* The connection strings, which Kubernetes puts into the variables. So no manifest has them. */}}
{{- define "caspaxos.databaseEnv" -}}
{{- range $number, $key := .Values.databases.keys }}
- name: CasPaxos__Cluster__Databases__{{ $number }}
  valueFrom: {secretKeyRef: {name: {{ quote $.Values.databases.existingSecret }}, key: {{ quote $key }}}}
- name: CasPaxos__Cluster__Nodes__{{ $number }} # It overrides connection strings that the image has in this list.
  valueFrom: {secretKeyRef: {name: {{ quote $.Values.databases.existingSecret }}, key: {{ quote $key }}}}
{{- end }}
{{- end -}}

{{/* A variable of the command caspaxos that lists those above. Takes the chart's context and its name. */}}
{{- define "caspaxos.databaseList" -}}
{{- $references := list -}}
{{- range $number, $_ := (first .).Values.databases.keys -}}
{{- $references = printf "$(CasPaxos__Cluster__Databases__%d)" $number | append $references -}}
{{- end -}}
- {name: {{ last . }}, value: {{ join "|" $references | quote }}}
{{- if (first .).Values.allowSharedServer }}
- {name: CASPAXOS_ALLOW_SHARED_SERVER, value: "true"}
{{- end }}
{{- end -}}

{{/* Values that do not fit the choice between nodes and databases. */}}
{{- define "caspaxos.checkDatabases" -}}
{{- $keys := .Values.databases.keys | default list -}}
{{- if .Values.databases.existingSecret -}}
{{- if or (lt (len $keys) 3) (gt (len $keys) 9) (ne (len $keys) (len (uniq $keys))) }}
- databases.keys must name 3 to 9 different entries of the Secret, but names {{ len $keys }}, of which
  {{ len (uniq $keys) }} differ. Give each replica a database of its own.
{{- end -}}
{{- range $number, $key := $keys -}}
{{- if not (regexMatch "^[-._a-zA-Z0-9]{1,253}$" $key) }}
- databases.keys[{{ $number }}] must be the name of an entry, such as db0. Put the connection string into the Secret.
{{- end -}}
{{- end -}}
{{- with .Values.nodes -}}
{{- range list (list "replicas" .replicas 4) (list "members" .members 3) (list "drainedTo" .drainedTo 0)
  (list "stopDelaySeconds" .stopDelaySeconds 1800) (list "storage.size" .storage.size "10Gi")
  (list "storage.className" .storage.className "") -}}
{{- if ne (toString (index . 1)) (toString (last .)) }}
- nodes.{{ first . }} is {{ index . 1 }}, but has no effect with databases. Remove it. There is one pod for each of
  databases.keys, without a volume, and silos.enabled adds more.
{{- end -}}
{{- end -}}
{{- end -}}
{{- else if and $keys (ne (toJson $keys) (toJson (list "db0" "db1" "db2"))) }}
- databases.keys has no effect. Set databases.existingSecret.
{{- end -}}
{{- end -}}

{{/* Where the cluster has its data, also after an uninstall: nodes or databases. Empty if there is no trace. */}}
{{- define "caspaxos.formerStore" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "caspaxos.name" .) -}}
  {{- if .spec.volumeClaimTemplates }}nodes{{ else }}databases{{ end -}}
{{- else -}}
  {{- $record := lookup "v1" "Secret" .Release.Namespace (print (include "caspaxos.name" .) "-volumes") -}}
  {{- if dig "data" "store" "" $record -}}
    databases
  {{- else if ne (include "caspaxos.volumeCount" .) "0" -}}
    nodes
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Refuses a switch between nodes and databases, which would leave the data behind. */}}
{{- define "caspaxos.checkStore" -}}
{{- $name := include "caspaxos.name" . -}}
{{- $former := include "caspaxos.formerStore" . -}}
{{- $secret := .Values.databases.existingSecret -}}
{{- if and $former (ne $former ($secret | empty | ternary "nodes" "databases")) }}
- databases.existingSecret is {{ toJson $secret }}, but the data of {{ $name }} is in {{ $former }}. Set it as before.
  To move the data, install a release with another name and init.when=never, and restore a backup into it.
  To begin anew without it, uninstall, and delete
  {{- if $secret }} the claims data-{{ $name }}-0 and so on.{{ else }} the Secret {{ $name }}-volumes.{{ end -}}
{{- else if and $secret (include "caspaxos.isConnected" .) -}}
{{- $entries := (lookup "v1" "Secret" .Release.Namespace (toString $secret)).data | default dict -}}
{{- range .Values.databases.keys -}}
{{- if not (get $entries .) }}
- The Secret {{ $secret }} is missing, or has no entry {{ . }}. Create it with a connection string in each of
  databases.keys.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
