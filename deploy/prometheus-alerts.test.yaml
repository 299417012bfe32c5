# Run with: promtool test rules deploy/prometheus-alerts.test.yaml
rule_files: [prometheus-alerts.yaml]
evaluation_interval: 1m
tests:
  - name: A consumer is stuck for more than three minutes, and another one recovers before that.
    interval: 1m
    input_series:
      - series: caspaxos_stream_stuck_time_seconds{job="caspaxos", instance="a", provider="events", queue="3"}
        values: 0+60x5 stale
      - series: caspaxos_stream_stuck_time_seconds{job="caspaxos", instance="a", provider="events", queue="4"}
        values: 0 60 120 170 0 60 120 0
    alert_rule_test:
      - {alertname: CasPaxosConsumerStuck, eval_time: 3m}
      - alertname: CasPaxosConsumerStuck
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, provider: events, queue: "3"}
            exp_annotations:
              summary: A consumer of the stream provider events has been stuck for 4m 0s. Run caspaxos streams stuck.
              runbook: docs/runbooks/stuck-consumer.md
      - {alertname: CasPaxosConsumerStuck, eval_time: 8m}

  - name: The alert for a stuck consumer lasts while its queue moves to another silo.
    interval: 1m
    input_series:
      - series: caspaxos_stream_stuck_time_seconds{job="caspaxos", instance="a", provider="events", queue="3"}
        values: 0+60x5 stale
      - series: caspaxos_stream_stuck_time_seconds{job="caspaxos", instance="b", provider="events", queue="3"}
        values: _x7 420+60x3
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="CasPaxosConsumerStuck", alertstate="firing"}[1h])
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="CasPaxosConsumerStuck", alertstate="firing", severity="warning", job="caspaxos", provider="events", queue="3"}'
            value: 7

  - name: A queue lags for ten minutes, and another one catches up.
    interval: 1m
    input_series:
      - series: caspaxos_stream_lag{job="caspaxos", instance="a", provider="events", queue="3"}
        values: 2500000x11 0
      - series: caspaxos_stream_lag{job="caspaxos", instance="a", provider="events", queue="4"}
        values: 20000x8 10000x3
    alert_rule_test:
      - {alertname: CasPaxosStreamLags, eval_time: 9m}
      - alertname: CasPaxosStreamLags
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, provider: events, queue: "3"}
            exp_annotations:
              summary: Queue 3 of the stream provider events is 2500000 events behind. Run caspaxos streams show.
              runbook: docs/runbooks/stuck-consumer.md
      - {alertname: CasPaxosStreamLags, eval_time: 12m}

  - name: The first refusal makes the counter appear, and a later one raises it.
    interval: 1m
    input_series:
      - series: caspaxos_stream_refused_total{job="caspaxos", instance="a", provider="events", queue="3"}
        values: _x5 1x34 2x20
    alert_rule_test:
      - {alertname: CasPaxosStreamBacklogFull, eval_time: 4m}
      - alertname: CasPaxosStreamBacklogFull
        eval_time: 7m
        exp_alerts: &refused
          - exp_labels: {severity: critical, job: caspaxos, instance: a, provider: events, queue: "3"}
            exp_annotations:
              summary: Queue 3 of the stream provider events has refused events, because its backlog was full. Run caspaxos streams stuck.
              runbook: docs/runbooks/stuck-consumer.md
      - {alertname: CasPaxosStreamBacklogFull, eval_time: 20m}
      - {alertname: CasPaxosStreamBacklogFull, eval_time: 42m, exp_alerts: *refused}
      - {alertname: CasPaxosStreamBacklogFull, eval_time: 55m}

  - name: A failed scrape does not make old events look new 15 minutes later.
    interval: 1m
    input_series:
      - series: caspaxos_stream_refused_total{job="caspaxos", instance="a", provider="events", queue="3"}
        values: &gap 1x29 stale 1x30
      - {series: 'caspaxos_store_refusals_total{job="caspaxos", instance="a"}', values: *gap}
      - {series: 'caspaxos_damaged_values_total{job="caspaxos", instance="a", slot="1"}', values: *gap}
      - {series: 'caspaxos_contradictions_total{job="caspaxos", instance="a"}', values: *gap}
      - {series: 'caspaxos_lock_lost_total{job="caspaxos", instance="a"}', values: *gap}
      - {series: 'caspaxos_backup_failures_total{job="caspaxos", instance="a"}', values: *gap}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: "{}", value: 6}]
      - expr: count_over_time(ALERTS{alertstate="firing"}[40m])
        eval_time: 60m

  - name: The continuous backup stands still. One silo that has not heard of a newer restore point raises no alert.
    interval: 1m
    input_series:
      - series: caspaxos_backup_continuous_age_seconds{job="caspaxos", instance="a"}
        values: 30x9 60+60x10 30
      - series: caspaxos_backup_continuous_age_seconds{job="caspaxos", instance="b"}
        values: 60+60x22
      - series: caspaxos_backup_continuous_interval_seconds{job="caspaxos", instance="a"}
        values: 60x22
    alert_rule_test:
      - {alertname: CasPaxosContinuousBackupOverdue, eval_time: 17m}
      - alertname: CasPaxosContinuousBackupOverdue
        eval_time: 19m
        exp_alerts:
          - exp_labels: {severity: critical, job: caspaxos}
            exp_annotations:
              summary: The newest restore point is 10m 0s old. Look for log event 2787.
              runbook: docs/runbooks/diagnostics.md#a-backup-fails-or-is-overdue
      - {alertname: CasPaxosContinuousBackupOverdue, eval_time: 21m}

  - name: Garbage collection stays behind. A backlog that the next sweeps remove raises no alert.
    interval: 1m
    input_series:
      - series: caspaxos_tombstones_overdue{job="caspaxos", instance="a"}
        values: 50000x130
      - series: caspaxos_tombstones_overdue{job="caspaxos", instance="b"}
        values: 50000x60 3x70
    alert_rule_test:
      - {alertname: CasPaxosTombstonesOverdue, eval_time: 59m}
      - alertname: CasPaxosTombstonesOverdue
        eval_time: 125m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, instance: a}
            exp_annotations:
              summary: The garbage collection on a is 50000 tombstones behind. Check that all replicas answer.
              runbook: docs/runbooks/diagnostics.md#garbage-collection-falls-behind

  - name: A dead letter stays until it is resent.
    interval: 1m
    input_series:
      - series: caspaxos_stream_dead_letters{job="caspaxos", instance="a", provider="events", queue="3"}
        values: 0 0 2 2 2 0
    alert_rule_test:
      - {alertname: CasPaxosDeadLetters, eval_time: 1m}
      - alertname: CasPaxosDeadLetters
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, provider: events, queue: "3"}
            exp_annotations:
              summary: Queue 3 of the stream provider events has 2 dead letters. Run caspaxos streams dead-letters.
              runbook: docs/runbooks/stuck-consumer.md
      - {alertname: CasPaxosDeadLetters, eval_time: 5m}

  - name: Jobs are given up until they are resumed. One silo knows that before the other.
    interval: 1m
    input_series:
      - series: caspaxos_durable_jobs_poisoned_shards{job="caspaxos", instance="a", storage="Default"}
        values: 0 2 2 0
      - series: caspaxos_durable_jobs_poisoned_shards{job="caspaxos", instance="b", storage="Default"}
        values: 0 0 2 0
      - series: caspaxos_durable_jobs_failed{job="caspaxos", instance="a", storage="Default"}
        values: 0 0 20 0
    alert_rule_test:
      - {alertname: CasPaxosJobShardPoisoned, eval_time: 0m}
      - alertname: CasPaxosJobShardPoisoned
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: caspaxos}
            exp_annotations:
              summary: Orleans has poisoned 2 job shards, so their durable jobs do not run. Run caspaxos durable-jobs list.
              runbook: docs/runbooks/jobs-given-up.md
      - {alertname: CasPaxosDurableJobsFailed, eval_time: 1m}
      - alertname: CasPaxosDurableJobsFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos}
            exp_annotations:
              summary: 20 durable jobs have used up their retries. Look for log event 4961.
              runbook: docs/runbooks/jobs-given-up.md
      - {alertname: CasPaxosJobShardPoisoned, eval_time: 3m}
      - {alertname: CasPaxosDurableJobsFailed, eval_time: 3m}

  - name: A clock is wrong by three hours. A small or a short difference raises no alert.
    interval: 1m
    input_series:
      - series: caspaxos_clock_skew_seconds{job="caspaxos", instance="a"}
        values: 0 10800x3 0
      - series: caspaxos_clock_skew_seconds{job="caspaxos", instance="b"}
        values: 5x5
      - series: caspaxos_clock_skew_seconds{job="caspaxos", instance="c"}
        values: 0 0 60 60 0 0
    alert_rule_test:
      - {alertname: CasPaxosClockSkew, eval_time: 2m}
      - alertname: CasPaxosClockSkew
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, instance: a}
            exp_annotations:
              summary: The clock of a differs from that of another silo.
              runbook: docs/runbooks/clocks.md
      - {alertname: CasPaxosClockSkew, eval_time: 5m}

  - name: A node stays behind for more than five minutes, and another one catches up before that.
    interval: 1m
    input_series:
      - series: caspaxos_store_whole_age_seconds{job="caspaxos", instance="a"}
        values: 0+60x6 2
      - series: caspaxos_store_whole_age_seconds{job="caspaxos", instance="b"}
        values: 0+60x4 2x2
    alert_rule_test:
      - {alertname: CasPaxosNodeNotWhole, eval_time: 5m}
      - alertname: CasPaxosNodeNotWhole
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, instance: a}
            exp_annotations:
              summary: a was last in sync 6m 0s ago. Stop no other node.
              runbook: docs/runbooks/catch-up.md
      - {alertname: CasPaxosNodeNotWhole, eval_time: 7m}

  - name: Shard 1 loses one node and then another. Silo b is cut off, and the new shard 2 holds nothing yet.
    interval: 1m
    input_series:
      - series: caspaxos_team_margin{job="caspaxos", instance="a", team="0"}
        values: 1x12
      - series: caspaxos_team_margin{job="caspaxos", instance="b", team="0"}
        values: -2x12
      - series: caspaxos_team_margin{job="caspaxos", instance="a", team="1"}
        values: 1 0x6 -1x2 1 1
      - series: caspaxos_team_margin{job="caspaxos", instance="a", team="2"}
        values: -2x12
      - series: caspaxos_team_partitions{job="caspaxos", instance="a", team="0"}
        values: 2048x12
      - series: caspaxos_team_partitions{job="caspaxos", instance="a", team="1"}
        values: 2048x12
      - series: caspaxos_team_partitions{job="caspaxos", instance="a", team="2"}
        values: 0x12
      - series: caspaxos_team_taking{job="caspaxos", instance="a", team="0"}
        values: 0x12
      - series: caspaxos_team_taking{job="caspaxos", instance="a", team="1"}
        values: 0x12
      - series: caspaxos_team_taking{job="caspaxos", instance="a", team="2"}
        values: 0x10 1365 1365
    alert_rule_test:
      - {alertname: CasPaxosTeamAtRisk, eval_time: 4m}
      - alertname: CasPaxosTeamAtRisk
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, team: "1"}
            exp_annotations:
              summary: Shard 1 stops if one more of its replicas fails. Stop none of them. Run caspaxos status.
              runbook: docs/runbooks/diagnostics.md#a-replica-does-not-answer
      - {alertname: CasPaxosTeamWithoutQuorum, eval_time: 7m}
      - alertname: CasPaxosTeamWithoutQuorum
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: caspaxos, team: "1"}
            exp_annotations:
              summary: Shard 1 has no quorum, so its registers cannot be used. Run caspaxos status with --direct.
              runbook: docs/runbooks/team-down.md
      - alertname: CasPaxosTeamWithoutQuorum
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: caspaxos, team: "2"}
            exp_annotations:
              summary: Shard 2 has no quorum, so its registers cannot be used. Run caspaxos status with --direct.
              runbook: docs/runbooks/team-down.md

  - name: A long rebalancing raises no alarm until it stops copying.
    interval: 1m
    input_series:
      - series: caspaxos_team_taking{job="caspaxos", instance="a", team="0"}
        values: 0x50
      - series: caspaxos_team_taking{job="caspaxos", instance="a", team="1"}
        values: 2048x47 0x2
      - series: caspaxos_hand_over_copied{job="caspaxos", instance="a"}
        values: 0+1000x30 30000x16 stale
    alert_rule_test:
      - {alertname: CasPaxosHandOverStalled, eval_time: 40m}
      - alertname: CasPaxosHandOverStalled
        eval_time: 46m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, team: "1"}
            exp_annotations:
              summary: The rebalancing to shard 1 has copied nothing for ten minutes or more. Look for log event 2052.
              runbook: docs/runbooks/diagnostics.md#a-rebalancing-is-stalled
      - {alertname: CasPaxosHandOverStalled, eval_time: 49m}

  - name: The first eviction raises an alarm, which ends after 15 minutes.
    interval: 1m
    input_series:
      - series: caspaxos_silo_evictions_total{job="caspaxos", instance="a", outcome="evicted"}
        values: _x5 1x30
    alert_rule_test:
      - alertname: CasPaxosEviction
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, instance: a, outcome: evicted}
            exp_annotations:
              summary: a has evicted a silo, or has refused to. Look for the log events 3030 and 3031.
              runbook: docs/runbooks/diagnostics.md#a-silo-was-evicted
      - {alertname: CasPaxosEviction, eval_time: 21m}

  - name: The first build of a view and a key that its retry repairs raise no alarm, but lasting faults do.
    interval: 1m
    input_series:
      - series: caspaxos_query_lag_seconds{job="caspaxos", kind="view", name="shop"}
        values: 0+60x5 0+60x20
      - series: caspaxos_query_failed_keys{job="caspaxos", kind="view", name="shop"}
        values: 0 1 1 0 2x20
    alert_rule_test:
      - {alertname: CasPaxosQueryLags, eval_time: 5m}
      - {alertname: CasPaxosQueryLacksRows, eval_time: 2m}
      - alertname: CasPaxosQueryLags
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, kind: view, name: shop}
            exp_annotations:
              summary: The view shop is more than a minute behind. Run caspaxos status --jobs.
              runbook: docs/queries.md#watch-them
      - alertname: CasPaxosQueryLacksRows
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: caspaxos, kind: view, name: shop}
            exp_annotations:
              summary: The view shop cannot map some grains. Look for log event 5200.
              runbook: docs/queries.md#watch-them
