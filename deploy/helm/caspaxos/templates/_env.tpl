{{/* The variables of all silos. Orleans reads those that begin with its name, and caspaxos-silo those with Silo. */}}
{{- define "caspaxos.ownEnv" -}}
{{- $secret := include "caspaxos.secret" . | quote -}}
{{- $scheme := include "caspaxos.httpScheme" . -}}
- {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: Orleans__Name, value: "$(POD)"}
- {name: Orleans__ClusterId, value: {{ quote .Values.clusterId }}}
- {name: Orleans__ServiceId, value: {{ quote .Values.serviceId }}}
- {name: Orleans__Endpoints__AdvertisedIPAddress, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: Silo__Name, value: "$(POD)"}
- {name: Silo__ClusterId, value: {{ quote .Values.clusterId }}}
- {name: Silo__ServiceId, value: {{ quote .Values.serviceId }}}
- {name: Silo__AdvertisedIPAddress, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: Silo__HttpUrl, value: "{{ $scheme }}://*:8080"}
{{- if eq $scheme "http" }}
- {name: Silo__AllowOpenHttp, value: "true"} # Tokens cross the network of the pods unencrypted.
{{- end }}
{{- if .Values.tls.enabled }}
- {name: Silo__Tls__CertificatePath, value: /etc/caspaxos/tls/tls.crt}
- {name: Silo__Tls__CertificateKeyPath, value: /etc/caspaxos/tls/tls.key}
- {name: Silo__Tls__AuthorityPath, value: /etc/caspaxos/tls/ca.crt}
- {name: Silo__Tls__SiloName, value: {{ quote .Values.tls.siloName }}}
{{- else }}
- {name: CasPaxos__AllowOpenSiloPort, value: "true"} # Values cross the network of the pods unencrypted.
{{- end }}
{{- if include "caspaxos.hasDatabases" . }}
{{- include "caspaxos.databaseEnv" . }}
{{- else }}
{{- range $number, $address := include "caspaxos.seeds" . | splitList "\n" }}
- {name: CasPaxos__Cluster__Nodes__{{ $number }}, value: {{ quote $address }}}
{{- end }}
{{- end }}
{{- if .Values.allowSharedServer }}
- {name: CasPaxos__Cluster__AllowSharedServer, value: "true"}
{{- end }}
- name: CasPaxos__Cluster__Zone # Kubernetes copies this label from the machine, from version 1.35 on.
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
- {name: CasPaxos__Cluster__ClusterSecrets__0, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: cluster}}}
- {name: CasPaxos__Cluster__ClientSecrets__0, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: client}}}
- {name: CasPaxos__Access__0__Name, value: admin}
- {name: CasPaxos__Access__0__Rights, value: "Write, Admin"}
- {name: CasPaxos__Access__0__Token, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: admin}}}
- {name: CasPaxos__Access__1__Name, value: prometheus}
- {name: CasPaxos__Access__1__Rights, value: Read}
- {name: CasPaxos__Access__1__Prefix, value: prometheus/} # It needs no registers.
- {name: CasPaxos__Access__1__Token, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: prometheus}}}
{{- with .Values.backup }}
{{- if or .destination .existingClaim }}
{{- $place := .destination | default "/backups" }}
{{- if and (contains "://" $place) (not .encrypt) }}
{{- $place = print (trimSuffix "#unencrypted" $place) "#unencrypted" }}
{{- end }}
- {name: CasPaxos__ContinuousBackup, value: {{ $place | replace "$" "$$" | quote }}}
- {name: CasPaxos__ContinuousBackupDays, value: {{ quote .days }}}
{{- end }}
{{- if .keySecret }}
- {name: CasPaxos__ContinuousBackupKeyFile, value: /etc/caspaxos/backup/key}
- {name: CASPAXOS_BACKUP_KEY_FILE, value: /etc/caspaxos/backup/key}
{{- end }}
{{- end }}
# For 'kubectl exec {{ include "caspaxos.name" . }}-0 -- caspaxos …'. The command finds further members through these.
{{ include "caspaxos.directEnv" . }}
{{- if include "caspaxos.hasDatabases" . }}{{ include "caspaxos.commandTlsEnv" . }}{{ end }}
{{- end -}}

{{- define "caspaxos.nodeEnv" -}}
{{- if include "caspaxos.hasDatabases" . -}}
- name: CasPaxos__Slot # So the acceptors of the databases run on distinct silos.
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
{{- else -}}
- {name: CasPaxos__Cluster__Node, value: {{ include "caspaxos.address" (list . "$(POD)") | quote }}}
- {name: CasPaxos__Cluster__CanBeSpare, value: "true"}
- {name: CasPaxos__Cluster__DataDirectory, value: /var/lib/caspaxos/store}
{{- if eq .Values.nodes.updateStrategy "RollingUpdate" }}
- {name: CasPaxos__Cluster__StopDelayMax, value: "{{ .Values.nodes.stopDelaySeconds }}s"}
{{- end }}
{{- end }}
{{- end -}}

{{/* The second secrets of a rotation. They need no upgrade, so no rollback takes them away. Yours come first. */}}
{{- define "caspaxos.nextSecretsEnv" -}}
{{- $taken := list -}}
{{- range concat (include "caspaxos.settings" . | fromYamlArray) (.Values.env | default list) -}}
{{- $taken = .name | toString | replace ":" "__" | lower | append $taken -}}
{{- end -}}
{{- range list "cluster" "client" -}}
{{- $name := print "CasPaxos__Cluster__" (title .) "Secrets__1" -}}
{{- if not (has (lower $name) $taken) }}
- name: {{ $name }}
  valueFrom: {secretKeyRef: {name: {{ include "caspaxos.secret" $ | quote }}, key: {{ . }}-next, optional: true}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Lets the command caspaxos reach the nodes or databases themselves. */}}
{{- define "caspaxos.directEnv" -}}
{{- if include "caspaxos.hasDatabases" . -}}
{{- include "caspaxos.databaseList" (list . "CASPAXOS_DIRECT") -}}
{{- else -}}
- name: CASPAXOS_DIRECT
  value: >-
    {{- include "caspaxos.seeds" . | nindent 4 }}
- {name: CASPAXOS_SECRET, valueFrom: {secretKeyRef: {name: {{ include "caspaxos.secret" . | quote }}, key: cluster}}}
{{- if .Values.allowSharedServer }}
- {name: CASPAXOS_ALLOW_SHARED_SERVER, value: "true"}
{{- end }}
{{- include "caspaxos.commandTlsEnv" . }}
{{- end }}
{{- end -}}

{{- define "caspaxos.commandTlsEnv" -}}
{{- if .Values.tls.enabled }}
- {name: CASPAXOS_TLS_CERTIFICATE, value: /etc/caspaxos/tls/tls.crt}
- {name: CASPAXOS_TLS_KEY, value: /etc/caspaxos/tls/tls.key}
- {name: CASPAXOS_TLS_CA, value: /etc/caspaxos/tls/ca.crt}
- {name: CASPAXOS_TLS_HOST, value: {{ quote .Values.tls.siloName }}}
{{- end }}
{{- end -}}

{{/* The value 'settings' as variables, each on a new line. */}}
{{- define "caspaxos.settings" -}}
{{- range $key, $value := .Values.settings }}{{ include "caspaxos.flatten" (list $key $value) }}{{ end -}}
{{- end -}}

{{- define "caspaxos.flatten" -}}
{{- $name := first . | replace ":" "__" -}}
{{- $value := index . 1 -}}
{{- if kindIs "map" $value -}}
  {{- range $key, $part := $value }}{{ include "caspaxos.flatten" (list (print $name "__" $key) $part) }}{{ end -}}
{{- else if kindIs "slice" $value -}}
  {{- /* The first two access rules are those of the chart. */ -}}
  {{- $first := eq (lower $name) "caspaxos__access" | ternary 2 0 -}}
  {{- range $index, $part := $value -}}
    {{- include "caspaxos.flatten" (list (print $name "__" (add $first $index)) $part) -}}
  {{- end -}}
{{- else if not (kindIs "invalid" $value) -}}
  {{- /* Kubernetes would expand $(NAME), and Helm would write a million as 1e+06. */ -}}
  {{- $text := kindIs "string" $value | ternary (toString $value) (toJson $value) | replace "$" "$$" -}}
  {{- printf "\n- {name: %s, value: %s}" (toJson $name) (toJson $text) -}}
{{- end -}}
{{- end -}}
