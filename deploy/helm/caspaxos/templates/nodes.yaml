{{- include "caspaxos.check" . -}}
{{- with or (include "caspaxos.checkStore" .) (include "caspaxos.checkChange" .) -}}
{{- fail (printf "The installed cluster forbids this:%s" .) -}}
{{- end -}}
{{- $name := include "caspaxos.name" . -}}
{{- $hasStores := not (include "caspaxos.hasDatabases" .) -}}
{{- $members := ternary .Values.nodes.members (len (.Values.databases.keys | default list)) $hasStores -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1 # Also with many pods, because any two of them may be in one shard.
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- if and .Values.admissionPolicy (int .Values.nodes.drainedTo) }}
  annotations:
    caspaxos/drained-to: {{ quote .Values.nodes.drainedTo }}
  {{- end }}
spec:
  {{- if $hasStores }}
  # Further pods are spares. They replace a member that is down for ten minutes, or form shards after 'cluster grow'.
  # Run 'cluster drain' before you lower the number: Kubernetes removes the last pods at once, in spite of the budget.
  replicas: {{ .Values.nodes.replicas }}
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain} # So such a mistake loses no data.
  {{- else }}
  replicas: {{ $members }} # One for each database.
  {{- end }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # The first pod cannot become ready alone.
  # A rolling update of parallel pods deletes one even while another is down, and ignores the disruption budget.
  {{- if eq .Values.nodes.updateStrategy "OnDelete" }}
  # So a change restarts nothing by itself: run roll.sh after it.
  updateStrategy: {type: OnDelete}
  {{- else }}
  {{- if $hasStores }}
  # So StopDelayMax keeps the store of a deleted pod in service until the others have a quorum without it.
  {{- end }}
  # Without the partition, a pod that you delete in a stalled rollout may return with its former image.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      {{- include "caspaxos.podMetadata" (list . $name) | nindent 6 }}
    spec:
      {{- if not .Values.allowSharedServer }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: {{ $name }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}
        {{- if eq .Values.nodes.zoneSpread "required" }}
        # Only the first members count. Otherwise a spare could take a zone, and leave two of them in another.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchExpressions:
              - key: statefulset.kubernetes.io/pod-name
                operator: In
                values:
                  {{- range until (int $members) }}
                  - {{ $name }}-{{ . }}
                  {{- end }}
        {{- end }}
      {{- end }}
      {{- include "caspaxos.siloPod" (list . true) | nindent 6 }}
  {{- if $hasStores }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.nodes.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.nodes.storage.size }}}
  {{- end }}
