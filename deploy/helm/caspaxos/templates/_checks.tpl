{{/* Refuses wrong values, all at once. Each template begins with this, because Helm renders them in any order. */}}
{{- define "caspaxos.check" -}}
{{- include "caspaxos.restoreValues" . -}}
{{- $rules := .Files.Get "rules.yaml" | fromYaml -}}
{{- $problems := include "caspaxos.checkGroup" (dict "path" "" "values" .Values "rules" $rules) -}}
{{- with or $problems (include "caspaxos.checkTogether" .) -}}
{{- fail (printf "Correct these values:%s" .) -}}
{{- end -}}
{{- end -}}

{{- define "caspaxos.checkGroup" -}}
{{- $known := list -}}
{{- range keys .rules | sortAlpha -}}
  {{- if hasPrefix $.path . -}}
    {{- $known = trimPrefix $.path . | splitList "." | first | append $known | uniq -}}
  {{- end -}}
{{- end -}}
{{- range $key, $_ := .values -}}
  {{- if not (has $key $known) -}}
    {{- printf "\n- %s%s is no value of this chart. Use one of: %s." $.path $key (join ", " $known) -}}
  {{- end -}}
{{- end -}}
{{- range $key := $known -}}
  {{- $path := print $.path $key -}}
  {{- $value := index $.values $key -}}
  {{- if hasKey $.rules $path -}}
    {{- with include "caspaxos.findDemand" (dict "value" $value "rule" (get $.rules $path)) -}}
      {{- $shown := (get $.rules $path).isSecret | empty | ternary (printf " is %s, but" (toJson $value)) "" -}}
      {{- printf "\n- %s%s must be %s." $path $shown . -}}
    {{- end -}}
  {{- else if kindIs "map" $value -}}
    {{- include "caspaxos.checkGroup" (dict "path" (print $path ".") "values" $value "rules" $.rules) -}}
  {{- else -}}
    {{- $shown := eq $path "databases" | ternary (print "a " (kindOf $value)) (toJson $value) -}}
    {{- printf "\n- %s is %s, but must be a map, as 'helm show values' prints it." $path $shown -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Says what a value must be; nothing if it fits its rule. */}}
{{- define "caspaxos.findDemand" -}}
{{- $kind := .rule.kind -}}
{{- if eq $kind "text" -}}
  {{- /* A file's number has lost its form, as 1.10 becomes 1.1. One from --set is whole, and has not. */ -}}
  {{- if not (and (has (kindOf .value) (list "string" "int64")) (regexMatch .rule.pattern (toString .value))) -}}
    {{- .rule.is }}{{ if kindIs "float64" .value }}, and not a number{{ end -}}
  {{- end -}}
{{- else if eq $kind "choice" -}}
  {{- if not (has .value .rule.of) }}one of {{ join ", " .rule.of }}{{ end -}}
{{- else if eq $kind "boolean" -}}
  {{- if not (kindIs "bool" .value) }}true or false, without quotes{{ end -}}
{{- else if eq $kind "number" -}}
  {{- $isWhole := regexMatch "^(0|[1-9][0-9]{0,5})$" (toString .value) -}}
  {{- if not (and $isWhole (ge (int .value) (int .rule.min)) (le (int .value) (int .rule.max))) -}}
    a whole number from {{ .rule.min }} to {{ .rule.max -}}
  {{- end -}}
{{- else if kindIs "invalid" .value -}}
{{- else if eq $kind "map" -}}
  {{- if not (kindIs "map" .value) -}}
    a map
  {{- else if and .rule.keys (keys .value | concat .rule.keys | uniq | len | ne (len .rule.keys)) -}}
    a map with no other keys than {{ join ", " .rule.keys -}}
  {{- end -}}
{{- else -}}
  {{- $fits := kindIs "slice" .value -}}
  {{- range ternary .value list $fits -}}
    {{- $fits = and $fits (kindIs (eq $kind "list" | ternary "map" "string") .) -}}
  {{- end -}}
  {{- if not $fits }}{{ .rule.is }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Values that are right one by one, but do not fit together. */}}
{{- define "caspaxos.checkTogether" -}}
{{- $name := include "caspaxos.name" . -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,44}[a-z0-9])?$" $name) }}
- The name {{ $name }} must begin with a letter, and have at most 46 letters, digits and dashes. Set another name.
{{- end -}}
{{- include "caspaxos.checkDatabases" . -}}
{{- with .Values -}}
{{- if lt (int .nodes.replicas) (int .nodes.members) }}
- nodes.replicas is {{ .nodes.replicas }}, but each of the {{ .nodes.members }} nodes.members needs a pod. Raise it.
{{- end -}}
{{- if and .silos.enabled (eq .silos.autoscaler "cpu") -}}
{{- if or (lt (int .silos.replicas) 1) (gt (int .silos.replicas) (int .silos.maxReplicas)) }}
- silos.replicas is {{ .silos.replicas }}, but must be from 1 to silos.maxReplicas, {{ .silos.maxReplicas }}.
{{- end -}}
{{- if not (or ((.silos.resources).requests).cpu ((.silos.resources).limits).cpu) }}
- silos.autoscaler is cpu, which compares the use with a request. Set silos.resources.requests.cpu.
{{- end -}}
{{- else if and (not .silos.enabled) (ne .silos.autoscaler "none") }}
- silos.autoscaler is {{ .silos.autoscaler }}, but only plain silos may be scaled. Set silos.enabled to true.
{{- end -}}
{{- if and .tls.existingSecret (not .tls.enabled) }}
- tls.existingSecret has no effect, because tls.enabled is false. Change one of the two.
{{- end -}}
{{- if and .backup.destination .backup.existingClaim }}
- backup.destination and backup.existingClaim are both set, but a backup has one destination. Remove one.
{{- else if not (or .backup.destination .backup.existingClaim) -}}
{{- if or .backup.keySecret .backup.credentialsSecret }}
- The Secrets in backup have no effect. Set backup.destination or backup.existingClaim.
{{- end -}}
{{- else if and .backup.encrypt (not .backup.keySecret) }}
- backup.keySecret is missing. Make a key with 'openssl rand -hex 32', and keep a copy outside the cluster.
  Put it into the entry 'key' of a Secret, and name that here. Or set backup.encrypt to false.
{{- else if and .backup.keySecret (not .backup.encrypt) }}
- backup.keySecret has no effect, because backup.encrypt is false. Change one of the two.
{{- end -}}
{{- range $group := list "nodes" "silos" -}}
{{- range $kind, $amounts := omit ((index $.Values $group).resources | default dict) "claims" -}}
{{- range $resource, $amount := kindIs "map" $amounts | ternary $amounts dict -}}
{{- if and $amount (not (regexMatch "^[+]?[0-9.]+([eE][-+]?[0-9]+|[numkMGTPE]|[KMGTPE]i)?$" (toString $amount))) }}
- {{ $group }}.resources.{{ $kind }}.{{ $resource }} is {{ $amount }}, but must be a quantity such as 2Gi or 500m.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range .env -}}
{{- if or (not .name) (not (has (kindOf .value) (list "string" "invalid"))) }}
- env has an entry {{ .name | default "without a name" }}. Each needs a name, and its value needs quotes.
{{- end -}}
{{- end -}}
{{- if not .cli.command }}
- cli.command is empty. Name the program, such as [caspaxos].
{{- end -}}
{{- if and (eq .init.when "now") $.Release.IsUpgrade }}
- init.when is now, so an upgrade after the loss of all replicas would make an empty cluster. Set it to never.
{{- end -}}
{{- range $label := list "app.kubernetes.io/name" "app.kubernetes.io/part-of" -}}
{{- range $path, $labels := dict "podLabels" $.Values.podLabels "cli.podLabels" $.Values.cli.podLabels -}}
{{- if hasKey ($labels | default dict) $label }}
- {{ $path }} has {{ $label }}, by which the chart finds its pods. Use another label.
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $key, $id := pick (.podSecurityContext | default dict) "runAsUser" "runAsGroup" "fsGroup" -}}
{{- $least := eq $key "runAsUser" | ternary 1 0 -}}
{{- if not (or (kindIs "invalid" $id) (and (regexMatch "^[0-9]{1,10}$" (toJson $id)) (ge (int $id) $least))) }}
- podSecurityContext.{{ $key }} is {{ toJson $id }}, but must be a number from {{ $least }} on, without quotes, or null.
{{- end -}}
{{- end -}}
{{- if lt (include "caspaxos.bytes" (toString .nodes.storage.size) | float64) 2e9 }}
- nodes.storage.size is {{ .nodes.storage.size }}, but must be a size of at least 2Gi, such as 10Gi or 1Ti.
{{- end -}}
{{- end -}}
{{- $taken := dict -}}
{{- range print (include "caspaxos.ownEnv" .) "\n" (include "caspaxos.nodeEnv" .) | fromYamlArray -}}
{{- $_ := set $taken (lower .name) "the chart sets it. Remove it. 'helm show values' lists what you can change" -}}
{{- end -}}
{{- range concat (include "caspaxos.settings" . | fromYamlArray) (.Values.env | default list) -}}
{{- $key := .name | toString | replace ":" "__" | lower -}}
{{- if hasKey $taken $key }}
- settings or env has {{ .name }}, but {{ get $taken $key }}.
{{- end -}}
{{- $_ := set $taken $key "it is there twice. Set it once, in settings, spelt as 'helm show values' prints it" -}}
{{- end -}}
{{- end -}}
