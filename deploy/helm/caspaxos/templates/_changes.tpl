{{/* Refuses changes that would break the cluster that is installed. */}}
{{- define "caspaxos.checkChange" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "caspaxos.name" .) -}}
{{- $env := dict "Silo__ClusterId" "caspaxos" "Silo__ServiceId" "caspaxos" -}}
{{- range (first .spec.template.spec.containers).env }}{{ $_ := set $env .name .value }}{{ end -}}
{{- $values := $.Values -}}
{{- $claim := .spec.volumeClaimTemplates | default (list dict) | first | dig "spec" dict -}}
{{- $size := dig "resources" "requests" "storage" (toString $values.nodes.storage.size) $claim -}}
{{- if eq (include "caspaxos.bytes" $size) (include "caspaxos.bytes" (toString $values.nodes.storage.size)) -}}
{{- $size = $values.nodes.storage.size -}}
{{- end -}}
{{- $ids := "Silos with different ids do not see each other, or their states." -}}
{{- $tls := "Silos with different settings cannot talk. Restore a backup into a new release instead." -}}
{{- $disk := "Kubernetes cannot change it. To enlarge the volumes, edit their claims." -}}
{{- range list
  (list "clusterId" $values.clusterId $env.Silo__ClusterId $ids)
  (list "serviceId" $values.serviceId $env.Silo__ServiceId $ids)
  (list "tls.enabled" $values.tls.enabled (hasKey $env "Silo__Tls__SiloName") $tls)
  (list "tls.siloName" $values.tls.siloName ($env.Silo__Tls__SiloName | default $values.tls.siloName) $tls)
  (list "nodes.storage.size" $values.nodes.storage.size $size $disk)
  (list "nodes.storage.className" $values.nodes.storage.className ($claim.storageClassName | default "") $disk) -}}
{{- if ne (toString (index . 1)) (toString (index . 2)) }}
- {{ first . }} is {{ toJson (index . 1) }}, but must stay {{ toJson (index . 2) }}. {{ last . }}
{{- end -}}
{{- end -}}
{{- $replicas := int $values.nodes.replicas -}}
{{- if $values.databases.existingSecret -}}
{{- else if and (lt $replicas (int .spec.replicas)) (ne $replicas (int $values.nodes.drainedTo)) }}
- nodes.replicas is {{ $replicas }}, but there are {{ .spec.replicas }} pods, and any of them may be a member.
  Run 'caspaxos cluster drain' for the pods from number {{ $replicas }} on. Then set nodes.drainedTo={{ $replicas }}.
{{- else if and (gt $replicas (int .spec.replicas)) (int $values.nodes.drainedTo) }}
- nodes.drainedTo is {{ $values.nodes.drainedTo }}, but the new pods are not drained. Set it to 0.
{{- end -}}
{{- else -}}
{{- include "caspaxos.checkVolumes" . -}}
{{- end -}}
{{- if and .Release.IsUpgrade (include "caspaxos.isConnected" .) -}}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "caspaxos.name" .)) -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- if and (eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name)
  (eq .spec.serviceName (print .metadata.name "-nodes")) }}
- name must stay {{ .metadata.name }}. The addresses of the nodes and their volumes depend on it.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Refuses values that do not fit the data of an earlier installation. */}}
{{- define "caspaxos.checkVolumes" -}}
{{- $name := include "caspaxos.name" . -}}
{{- $count := include "caspaxos.volumeCount" . | atoi -}}
{{- with include "caspaxos.formerStore" . -}}
{{- $values := $.Values -}}
{{- $isNodes := eq . "nodes" -}}
{{- $wanted := dict "clusterId" $values.clusterId "serviceId" $values.serviceId "tls.enabled" $values.tls.enabled -}}
{{- if and $values.tls.enabled (not $values.tls.existingSecret) -}}
{{- $_ := set $wanted "tls.siloName" $values.tls.siloName -}}
{{- end -}}
{{- range $key, $was := include "caspaxos.volumeRecord" $ | fromJson -}}
{{- if and (hasKey $wanted $key) (ne (toString (get $wanted $key)) $was) }}
- {{ $key }} is {{ get $wanted $key }}, but the data {{ ternary "on the volumes" "in the databases" $isNodes }}
  {{- "" }} was stored with {{ $was }}. Set that again.
  To begin anew without that data, delete
  {{- if $isNodes }} the claims data-{{ $name }}-0 and so on.{{ else }} the Secret {{ $name }}-volumes.{{ end }}
{{- end -}}
{{- end -}}
{{- $replicas := int $values.nodes.replicas -}}
{{- if and $isNodes (lt $replicas $count) (ne $replicas (int $values.nodes.drainedTo)) }}
- nodes.replicas is {{ $replicas }}, but there are volumes of {{ $count }} pods, and any of them may be a member.
  Set nodes.replicas={{ $count }}. If you have drained the pods from number {{ $replicas }} on, set
  nodes.drainedTo={{ $replicas }} instead.
{{- end -}}
{{- end -}}
{{- end -}}
