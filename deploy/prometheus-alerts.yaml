# docs/alerts.md lists these with their remedies. A counter appears with its first event, which increase() would miss.
# So the rules for rare events compare with an earlier value. They wait for two minutes, because a failed scrape
# leaves no earlier value to compare with.
groups:
  - name: caspaxos
    rules:
      - alert: CasPaxosSiloDown
        expr: up{job=~"caspaxos.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Start it, or replace its node."
          runbook: docs/operations.md#when-a-replica-is-lost
      - alert: CasPaxosMostSilosDown
        expr: avg by (job) (up{job=~"caspaxos.*"}) <= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Half of the silos or more do not answer. Run caspaxos status with --direct."
          runbook: docs/runbooks/team-down.md
      - alert: CasPaxosSlotUnreachable
        expr: max by (job, slot) (caspaxos_slot_unreachable) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.slot }} does not answer. Run caspaxos status."
          runbook: docs/runbooks/diagnostics.md#a-replica-does-not-answer
      # A database may still answer on its open connections, although it cannot write or refuses new ones.
      - alert: CasPaxosDatabaseNeedsAttention
        expr: max by (job, host, slot) (caspaxos_database_attention) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The database of replica {{ $labels.slot }} needs attention. Restart no server. Run caspaxos status."
          runbook: docs/runbooks/diagnostics.md#a-database-needs-attention
      # A cluster that has not grown, and every cluster on databases, is shard 0.
      # With many shards, two dead nodes are far from half of the silos, and may fail under 1 % of the operations. The
      # rules take the best view of all silos, because one that is cut off finds every shard down.
      - alert: CasPaxosTeamWithoutQuorum
        expr: max by (job, host, team) (caspaxos_team_margin) < 0 and max by (job, host, team) (caspaxos_team_partitions + caspaxos_team_taking) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.team }} has no quorum, so its registers cannot be used. Run caspaxos status with --direct."
          runbook: docs/runbooks/team-down.md
      # One or two replicas have no margin even while they are well.
      - alert: CasPaxosTeamAtRisk
        expr: max by (job, host, team) (caspaxos_team_margin) == 0 unless min by (job, host, team) (caspaxos_team_missing) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.team }} stops if one more of its replicas fails. Stop none of them. Run caspaxos status."
          runbook: docs/runbooks/diagnostics.md#a-replica-does-not-answer
      # While shard 0 has no quorum, a silo may not know the progress at all. That counts as none.
      - alert: CasPaxosHandOverStalled
        expr: max by (job, team) (caspaxos_team_taking) > 0 unless on (job) changes(caspaxos_hand_over_copied[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The rebalancing to shard {{ $labels.team }} has copied nothing for ten minutes or more. Look for log event 2052."
          runbook: docs/runbooks/diagnostics.md#a-rebalancing-is-stalled
      - alert: CasPaxosOperationsFail
        expr: sum by (job) (rate(caspaxos_operation_duration_seconds_count{outcome=~"unavailable|unknown"}[5m])) > 0.01 * sum by (job) (rate(caspaxos_operation_duration_seconds_count[5m]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Over 1 % of the operations are unavailable or unknown. Run caspaxos top."
          runbook: docs/runbooks/diagnostics.md#operations-fail
      - alert: CasPaxosSlotBehind
        expr: max by (job, slot) (caspaxos_slot_behind) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.slot }} keeps lacking changes. Run caspaxos verify --repair."
          runbook: docs/runbooks/damaged-data.md#verify-and-repair
      - alert: CasPaxosUnrepaired
        expr: max by (job, slot) (caspaxos_slot_unrepaired) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.slot }} has copies that were not repaired. Run caspaxos verify --repair."
          runbook: docs/runbooks/damaged-data.md#verify-and-repair
      - alert: CasPaxosOverloaded
        expr: sum by (job, instance) (caspaxos_attempts_waiting) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Operations wait on {{ $labels.instance }}. Reduce the load."
          runbook: docs/runbooks/diagnostics.md#the-cluster-is-overloaded
      - alert: CasPaxosSlowStore
        expr: histogram_quantile(0.99, sum by (job, slot, le) (rate(caspaxos_acceptor_batch_duration_seconds_bucket{hop="store"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.slot }} is slow. Run caspaxos check perf on its machine."
          runbook: docs/runbooks/diagnostics.md#a-disk-is-slow
      - alert: CasPaxosConflicts
        expr: sum by (job) (rate(caspaxos_conflicts_total[5m])) > 1 + 0.1 * sum by (job) (rate(caspaxos_operation_duration_seconds_count[5m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Silos compete for the same registers. caspaxos top names the busiest ones."
          runbook: docs/runbooks/diagnostics.md#a-register-is-hot
      - alert: CasPaxosDiskAlmostFull
        expr: caspaxos_store_disk_free_bytes < 1024 ^ 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GiB for its store. Free some space."
          runbook: docs/runbooks/disk-full.md
      - alert: CasPaxosStoreFails
        expr: caspaxos_store_failing > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.instance }} cannot write. Stop no other node. Run caspaxos status."
          runbook: docs/runbooks/diagnostics.md#a-store-cannot-write
      - alert: CasPaxosNodeNotWhole
        expr: caspaxos_store_whole_age_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was last in sync {{ $value | humanizeDuration }} ago. Stop no other node."
          runbook: docs/runbooks/catch-up.md
      - alert: CasPaxosMemoryLow
        expr: caspaxos_memory_free_bytes < 128 * 1024 ^ 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 128 MiB of memory left. Give it more."
          runbook: docs/runbooks/diagnostics.md#memory-is-low
      - alert: CasPaxosCertificateExpiresSoon
        expr: caspaxos_certificate_expiry_days < 14
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.certificate }} of {{ $labels.instance }} has less than 14 days left."
          runbook: docs/security.md#renew-a-certificate
      - alert: CasPaxosCertificateExpires
        expr: caspaxos_certificate_expiry_days < 1
        labels: {severity: critical}
        annotations:
          summary: "Renew the certificate {{ $labels.certificate }} of {{ $labels.instance }} before any restart."
          runbook: docs/security.md#renew-a-certificate
      - alert: CasPaxosStoreRefuses
        expr: caspaxos_store_refusals_total > 0 unless caspaxos_store_refusals_total == caspaxos_store_refusals_total offset 15m
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.instance }} refuses writes. Log event 2032 has the reason."
          runbook: docs/runbooks/diagnostics.md#a-store-cannot-write
      - alert: CasPaxosDamagedValue
        expr: caspaxos_damaged_values_total > 0 unless caspaxos_damaged_values_total == caspaxos_damaged_values_total offset 15m
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Replica {{ $labels.slot }} holds a damaged value. Run caspaxos verify --repair."
          runbook: docs/runbooks/damaged-data.md#when-a-register-is-damaged
      - alert: CasPaxosContradiction
        expr: caspaxos_contradictions_total > 0 unless caspaxos_contradictions_total == caspaxos_contradictions_total offset 15m
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Two replicas hold different values for one ballot. Run caspaxos verify."
          runbook: docs/runbooks/damaged-data.md#verify-and-repair
      - alert: CasPaxosLockLost
        expr: caspaxos_lock_lost_total > 0 unless caspaxos_lock_lost_total == caspaxos_lock_lost_total offset 15m
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost a lock. Look for pauses of its process."
          runbook: docs/runbooks/diagnostics.md#a-lock-was-lost
      - alert: CasPaxosTombstonesOverdue
        expr: caspaxos_tombstones_overdue >= 10000
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "The garbage collection on {{ $labels.instance }} is {{ $value | printf `%.0f` }} tombstones behind. Check that all replicas answer."
          runbook: docs/runbooks/diagnostics.md#garbage-collection-falls-behind
      - alert: CasPaxosBackupOverdue
        expr: min by (job) (caspaxos_backup_age_seconds) > 2 * max by (job) (caspaxos_backup_interval_seconds) + 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The last good backup is {{ $value | humanizeDuration }} old. Look for log event 2783."
          runbook: docs/runbooks/diagnostics.md#a-backup-fails-or-is-overdue
      - alert: CasPaxosContinuousBackupOverdue
        expr: min by (job) (caspaxos_backup_continuous_age_seconds) > 2 * max by (job) (caspaxos_backup_continuous_interval_seconds) + 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The newest restore point is {{ $value | humanizeDuration }} old. Look for log event 2787."
          runbook: docs/runbooks/diagnostics.md#a-backup-fails-or-is-overdue
      - alert: CasPaxosBackupFails
        expr: caspaxos_backup_failures_total > 0 unless caspaxos_backup_failures_total == caspaxos_backup_failures_total offset 15m
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A backup on {{ $labels.instance }} has failed. Log event 2783, 2784 or 2787 has the reason."
          runbook: docs/runbooks/diagnostics.md#a-backup-fails-or-is-overdue
      - alert: CasPaxosConsumerStuck
        expr: max by (job, provider, queue) (max_over_time(caspaxos_stream_stuck_time_seconds[2m])) > 180
        labels: {severity: warning}
        annotations:
          summary: "A consumer of the stream provider {{ $labels.provider }} has been stuck for {{ $value | humanizeDuration }}. Run caspaxos streams stuck."
          runbook: docs/runbooks/stuck-consumer.md
      - alert: CasPaxosStreamLags
        expr: max by (job, provider, queue) (caspaxos_stream_lag) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} of the stream provider {{ $labels.provider }} is {{ $value | printf `%.0f` }} events behind. Run caspaxos streams show."
          runbook: docs/runbooks/stuck-consumer.md
      - alert: CasPaxosStreamBacklogFull
        expr: caspaxos_stream_refused_total > 0 unless caspaxos_stream_refused_total == caspaxos_stream_refused_total offset 15m
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Queue {{ $labels.queue }} of the stream provider {{ $labels.provider }} has refused events, because its backlog was full. Run caspaxos streams stuck."
          runbook: docs/runbooks/stuck-consumer.md
      - alert: CasPaxosDeadLetters
        expr: max by (job, provider, queue) (caspaxos_stream_dead_letters) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} of the stream provider {{ $labels.provider }} has {{ $value | printf `%.0f` }} dead letters. Run caspaxos streams dead-letters."
          runbook: docs/runbooks/stuck-consumer.md
      - alert: CasPaxosJobShardPoisoned
        expr: max by (job) (caspaxos_durable_jobs_poisoned_shards) > 0
        labels: {severity: critical}
        annotations:
          summary: "Orleans has poisoned {{ $value | printf `%.0f` }} job shards, so their durable jobs do not run. Run caspaxos durable-jobs list."
          runbook: docs/runbooks/jobs-given-up.md
      - alert: CasPaxosDurableJobsFailed
        expr: max by (job) (caspaxos_durable_jobs_failed) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf `%.0f` }} durable jobs have used up their retries. Look for log event 4961."
          runbook: docs/runbooks/jobs-given-up.md
      - alert: CasPaxosClockSkew
        expr: caspaxos_clock_skew_seconds > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from that of another silo."
          runbook: docs/runbooks/clocks.md
      - alert: CasPaxosEviction
        expr: caspaxos_silo_evictions_total > 0 unless caspaxos_silo_evictions_total == caspaxos_silo_evictions_total offset 15m
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has evicted a silo, or has refused to. Look for the log events 3030 and 3031."
          runbook: docs/runbooks/diagnostics.md#a-silo-was-evicted
      - alert: CasPaxosQueryLags
        expr: caspaxos_query_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} is more than a minute behind. Run caspaxos status --jobs."
          runbook: docs/queries.md#watch-them
      - alert: CasPaxosQueryLacksRows
        expr: caspaxos_query_failed_keys > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} cannot map some grains. Look for log event 5200."
          runbook: docs/queries.md#watch-them
