{{/* Repairs in place what Helm has lost since an earlier run. 'caspaxos.check' begins with this. */}}
{{- define "caspaxos.restoreValues" -}}
{{- include "caspaxos.addNewValues" . -}}
{{- range $path, $rule := .Files.Get "rules.yaml" | fromYaml -}}
  {{- $group := $.Values -}}
  {{- range splitList "." $path | initial -}}
    {{- $group = kindIs "map" (index $group .) | ternary (index $group .) dict -}}
  {{- end -}}
  {{- $key := splitList "." $path | last -}}
  {{- if and (eq $rule.kind "text") (kindIs "float64" (index $group $key)) -}}
    {{- with include "caspaxos.findDigits" (list $ $path (index $group $key)) }}{{ $_ := set $group $key . }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* 'helm upgrade --reuse-values' keeps the defaults of the first chart, and earlier ones lack these. */}}
{{- define "caspaxos.addNewValues" -}}
{{- $values := .Values -}}
{{- if not (hasKey $values "databases") }}{{ $_ := set $values "databases" dict }}{{ end -}}
{{- if kindIs "map" $values.databases -}}
  {{- range $key, $default := dict "existingSecret" "" "keys" (list "db0" "db1" "db2") -}}
    {{- if not (hasKey $values.databases $key) }}{{ $_ := set $values.databases $key $default }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- if and (kindIs "map" $values.cli)
  (not (and (hasKey $values "admissionPolicy") (hasKey $values.cli "podLabels"))) -}}
  {{- $defaults := list
    (list $values "admissionPolicy" false)
    (list $values.cli "podLabels" dict)
    (list $values "podSecurityContext" dict) -}}
  {{- range $defaults -}}
    {{- if not (hasKey (first .) (index . 1)) }}{{ $_ := set (first .) (index . 1) (last .) }}{{ end -}}
  {{- end -}}
  {{- /* A key is also missing if the user has set it to null. So the pods keep the user that they have. */ -}}
  {{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "caspaxos.name" .)
    | dig "spec" "template" "spec" "securityContext" dict -}}
  {{- if kindIs "map" $values.podSecurityContext -}}
    {{- range $key, $id := pick $installed "runAsUser" "fsGroup" -}}
      {{- if not (hasKey $values.podSecurityContext $key) -}}
        {{- $_ := set $values.podSecurityContext $key $id -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
The digits that a number stood for; nothing if they are in doubt. Takes the chart's context, a path and the number.
Helm stores the digits of --set as a number. But in a file, 2027.0 and 0123456 are numbers too, and long ones are
rounded. So a number counts only if the installed pods have it, or if it is a tag of 8 to 15 digits, such as a date.
*/}}
{{- define "caspaxos.findDigits" -}}
{{- $number := last . -}}
{{- if and (eq (index . 1) "image.tag") (eq $number (floor $number)) (ge $number 1e7) (lt $number 1e15) -}}
  {{- printf "%.0f" $number -}}
{{- else -}}
  {{- with lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (include "caspaxos.name" (first .)) -}}
    {{- $installed := eq (index $ 1) "image.tag" | ternary (first .spec.template.spec.containers).image .spec -}}
    {{- $found := "" -}}
    {{- range regexFindAll `[":](0|[1-9][0-9]*)"` (toJson $installed) -1 -}}
      {{- if eq (trimAll `":` . | float64) $number }}{{ $found = trimAll `":` . }}{{ end -}}
    {{- end -}}
    {{- $found -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* A map of labels or the like, with each entry on a new line. Helm would write 20270103 as 2.0270103e+07. */}}
{{- define "caspaxos.texts" -}}
{{- range $key, $value := . }}
{{- if and (kindIs "float64" $value) (ge $value 9e15) }}
{{- fail (printf "%s is the number %v, of which YAML keeps only 15 digits. Write it in quotes." $key $value) }}
{{- end }}
{{ quote $key }}: {{ kindIs "float64" $value | ternary (toJson $value) $value | quote }}
{{- end -}}
{{- end -}}

{{/* The bytes of a quantity. Kubernetes returns 2.5Gi as 2560Mi, 1024Gi as 1Ti, and 2.1Gi in thousandths. */}}
{{- define "caspaxos.bytes" -}}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15
  "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- $unit := regexFind "[a-zA-Z]*$" . -}}
{{- mulf (trimSuffix $unit .) (get $units $unit) | ceil | printf "%.0f" -}}
{{- end -}}
