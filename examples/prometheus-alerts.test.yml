# Tests of the rules: promtool test rules examples/prometheus-alerts.test.yml
rule_files:
  - prometheus-alerts.yml
evaluation_interval: 1m
tests:
  - name: a database that doesn't answer for two minutes
    interval: 1m
    input_series:
      - series: pgwake_up{instance="a"}
        values: "1 1 0 0 0 0"
    alert_rule_test:
      - eval_time: 3m
        alertname: PgwakeDown
        exp_alerts: []
      - eval_time: 5m
        alertname: PgwakeDown
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: pgwake gets no new numbers, so the state of the queue is unknown.
              description: The exporter on a isn't running, or the database doesn't answer it.
              runbook: pgwake runbook numbers-stale
  - name: a queue whose waiting jobs stay unknown
    interval: 1m
    input_series:
      - series: pgwake_health_unknown{instance="a", queue="oban"}
        values: "0 1x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: PgwakeBlind
        exp_alerts: []
      - eval_time: 17m
        alertname: PgwakeBlind
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, queue: oban }
            exp_annotations:
              summary: "oban: pgwake can't tell whether work gets done"
              description: Run `pgwake check`. It says why, and names the index if one is missing.
              runbook: pgwake runbook oldest-ready
  - name: a queue that isn't read warns once
    interval: 1m
    input_series:
      - series: pgwake_queue_unread{instance="a", queue="oban"}
        values: "1x20"
      - series: pgwake_health_unknown{instance="a", queue="oban"}
        values: "1x20"
      - series: pgwake_queues_unlisted{instance="a"}
        values: "0x20"
    alert_rule_test:
      - eval_time: 17m
        alertname: PgwakeQueueUnread
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, queue: oban }
            exp_annotations:
              summary: pgwake doesn't read oban
              description: Run `pgwake check`. It names the remedy. Or choose the queues with --queue.
              runbook: docs/many-queues.md
  - name: one outage pages once
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="mail", alert="no-worker", level="critical"}
        values: "1x5"
      - series: pgwake_alert_firing{queue="mail", alert="stopped", level="critical"}
        values: "1x5"
      - series: pgwake_alert_firing{queue="mail", alert="very-late", level="critical"}
        values: "1x5"
      - series: pgwake_alert_firing{queue="jobs", alert="stopped", level="critical"}
        values: "1x5"
      - series: pgwake_alert_firing{queue="jobs", alert="very-late", level="critical"}
        values: "1x5"
    alert_rule_test:
      - eval_time: 2m
        alertname: PgwakeCritical
        exp_alerts:
          - exp_labels: { severity: critical, level: critical, queue: mail, alert: no-worker }
            exp_annotations:
              summary: "mail: no-worker"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook no-worker
          - exp_labels: { severity: critical, level: critical, queue: jobs, alert: stopped }
            exp_annotations:
              summary: "jobs: stopped"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook stopped
  - name: a harm that outlasts its cause doesn't page again
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="mail", alert="no-worker", level="critical"}
        values: "1 1 0 0 0"
      - series: pgwake_alert_firing{queue="mail", alert="very-late", level="critical"}
        values: "0 1 1 1 0"
    alert_rule_test:
      - eval_time: 3m
        alertname: PgwakeCritical
        exp_alerts:
          - exp_labels: { severity: critical, level: critical, queue: mail, alert: no-worker }
            exp_annotations:
              summary: "mail: no-worker"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook no-worker
      - eval_time: 4m
        alertname: PgwakeCritical
  - name: a fault in one named queue gives one page, with its name
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "0 1x5 0 0"
      - series: pgwake_alert_firing{queue="oban", alert="very-late", level="critical"}
        values: "0 0 0 1x3 0 0"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0x8"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="very-late", level="critical"}
        values: "0x8"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "0 1x5 0 0"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="very-late", level="critical"}
        values: "0 0 0 1x3 0 0"
    alert_rule_test:
      - eval_time: 1m
        alertname: PgwakeCritical
        exp_alerts: &mail_stopped
          - exp_labels: { severity: critical, level: critical, queue: oban, named_queue: mail, alert: stopped }
            exp_annotations:
              summary: "oban / mail: stopped"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook stopped
      - eval_time: 5m
        alertname: PgwakeCritical
        exp_alerts: *mail_stopped
      - eval_time: 7m
        alertname: PgwakeCritical
        exp_alerts: []
  - name: a second named queue gives a new page, and the first one ends alone
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1x9"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0x9"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1x5 0x3"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="payments", alert="stopped", level="critical"}
        values: "0 0 0 1x6"
    promql_expr_test:
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 2m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 4m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
          - { labels: '{named_queue="payments", alert="stopped"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 7m
        exp_samples:
          - { labels: '{named_queue="payments", alert="stopped"}', value: 1 }
  - name: without a worker no named page begins, and an open one stays
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1x14"
      - series: pgwake_alert_firing{queue="oban", alert="no-worker", level="critical"}
        values: "0 0 1x4 0x7"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0x14"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1x14"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="payments", alert="stopped", level="critical"}
        values: "0 0 0 1x11"
    promql_expr_test:
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 5m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
          - { labels: '{alert="no-worker"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 7m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
          - { labels: '{alert="no-worker"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
          - { labels: '{named_queue="payments", alert="stopped"}', value: 1 }
  - name: queues that recover after a lock give no page of their own
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="table-locked", level="critical"}
        values: "1x5 0x4"
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "0 0 1x4 0x3"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0x10"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "0 0 1x4 0x3"
    promql_expr_test:
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alert="table-locked"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alert="table-locked"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 7m
        exp_samples: []
  - name: a named queue's page hides no page for overdue jobs
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1x6"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0 0 0 1x3"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1x6"
    promql_expr_test:
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 2m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 4m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
          - { labels: '{alert="stopped"}', value: 1 }
  - name: a named queue's page outlasts a database that's away
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1 1 stale _x3 1"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0 0 stale _x3 0"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale _x3 1"
    promql_expr_test:
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 4m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
      - expr: count by (named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 6m
        exp_samples:
          - { labels: '{named_queue="mail", alert="stopped"}', value: 1 }
  - name: pages outlast twelve minutes in which a restarted exporter can't tell
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1 1 stale _ 1x15"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0 0 stale _ 0x15"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale _x11 1 1 0"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="payments", alert="stopped", level="critical"}
        values: "1 1 stale _ 1x15"
      - series: pgwake_alert_firing{queue="river", alert="no-worker", level="critical"}
        values: "1 1 stale _x11 1x5"
      - series: pgwake_named_queue_alert_firing{queue="river", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale _ 1x15"
    promql_expr_test:
      - expr: count by (queue, named_queue) (count_over_time(ALERTS{alertname="PgwakeCritical"}[14m30s]) == 15)
        eval_time: 14m
        exp_samples:
          - { labels: '{queue="oban", named_queue="mail"}', value: 1 }
          - { labels: '{queue="oban", named_queue="payments"}', value: 1 }
          - { labels: '{queue="river"}', value: 1 }
      - expr: count(count_over_time(ALERTS{alertname="PgwakeCritical"}[15m]))
        eval_time: 15m
        exp_samples:
          - { labels: "{}", value: 3 }
      - expr: count by (named_queue) (ALERTS{alertname="PgwakeCritical", queue="oban"})
        eval_time: 16m
        exp_samples:
          - { labels: '{named_queue="payments"}', value: 1 }
  - name: a page without news ends after 15 minutes, and that of an emptied named queue when its table is well
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{queue="removed", alert="stopped", level="critical"}
        values: "1 1 stale"
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1 1 stale 0x20"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale"
    promql_expr_test:
      - expr: count by (queue) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 3m
        exp_samples:
          - { labels: '{queue="removed"}', value: 1 }
      - expr: ALERTS{alertname="PgwakeCritical"}
        eval_time: 17m
        exp_samples: []
  - name: after a restart, no page begins from what the exporter said before
    interval: 1m
    input_series:
      # The page of mail ends, because its table is well. Then payments stops.
      - series: pgwake_alert_firing{queue="oban", alert="stopped", level="critical"}
        values: "1 1 stale 0 0 1x9"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="", alert="stopped", level="critical"}
        values: "0 0 stale 0x11"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale"
      - series: pgwake_named_queue_alert_firing{queue="oban", named_queue="payments", alert="stopped", level="critical"}
        values: "0 0 stale 0 0 1x9"
      # A lock held back the page of mail, which is empty after the restart.
      - series: pgwake_alert_firing{queue="river", alert="table-locked", level="critical"}
        values: "1 1 stale 0x11"
      - series: pgwake_alert_firing{queue="river", alert="stopped", level="critical"}
        values: "1 1 stale"
      - series: pgwake_named_queue_alert_firing{queue="river", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale"
      # Only mail had a page, and it's seen to be well before its table is.
      - series: pgwake_alert_firing{queue="que", alert="stopped", level="critical"}
        values: "1 1 stale"
      - series: pgwake_named_queue_alert_firing{queue="que", named_queue="mail", alert="stopped", level="critical"}
        values: "1 1 stale 0x11"
    promql_expr_test:
      - expr: count by (queue, named_queue, alert) (ALERTS{alertname="PgwakeCritical"})
        eval_time: 7m
        exp_samples:
          - { labels: '{queue="oban", named_queue="payments", alert="stopped"}', value: 1 }
          - { labels: '{queue="river", alert="table-locked"}', value: 1 }
  - name: a page names its culprit, and a new culprit is the same page
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="table-locked", level="critical"}
        values: "1x5"
      - series: pgwake_problem_info{instance="a", queue="jobs", alert="table-locked", level="critical", culprit="pid 7 (report)"}
        values: "1 1 stale"
      - series: pgwake_problem_info{instance="a", queue="jobs", alert="table-locked", level="critical", culprit="pid 8 (psql)"}
        values: "_ _ 1x3"
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="job-runs-long", level="warning"}
        values: "1x5"
      - series: pgwake_problem_info{instance="a", queue="jobs", alert="job-runs-long", level="warning", culprit="worker w1"}
        values: "1x5"
      - series: pgwake_named_queue_alert_firing{instance="a", queue="oban", named_queue="mail", alert="stopped", level="critical"}
        values: "_ _ 1x3"
      - series: pgwake_problem_info{instance="a", queue="oban", named_queue="mail", alert="nothing-finishes", level="critical", culprit="type Digest"}
        values: "_ _ 1x3"
      - series: pgwake_problem_info{instance="a", queue="oban", named_queue="pdf", alert="stopped", level="critical", culprit="type Render"}
        values: "_ _ 1x3"
    alert_rule_test:
      - eval_time: 1m
        alertname: PgwakeCritical
        exp_alerts:
          - exp_labels: &locked { severity: critical, level: critical, instance: a, queue: jobs, alert: table-locked }
            exp_annotations:
              summary: "jobs: table-locked"
              description: "table-locked: pid 7 (report). `pgwake status` has the details."
              runbook: pgwake runbook table-locked
      - eval_time: 2m
        alertname: PgwakeCritical
        exp_alerts:
          - exp_labels: *locked
            exp_annotations:
              summary: "jobs: table-locked"
              description: "table-locked: pid 8 (psql). `pgwake status` has the details."
              runbook: pgwake runbook table-locked
          - exp_labels: { severity: critical, level: critical, instance: a, queue: oban, named_queue: mail, alert: stopped }
            exp_annotations:
              summary: "oban / mail: stopped"
              description: "nothing-finishes: type Digest. `pgwake status` has the details."
              runbook: pgwake runbook stopped
      - eval_time: 2m
        alertname: PgwakeWarning
        exp_alerts:
          - exp_labels: { severity: warning, level: warning, instance: a, queue: jobs, alert: job-runs-long }
            exp_annotations:
              summary: "jobs: job-runs-long"
              description: "job-runs-long: worker w1. `pgwake status` has the details."
              runbook: pgwake runbook job-runs-long
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="PgwakeCritical", queue="jobs"}[5m30s]) == bool 6
        eval_time: 5m
        exp_samples:
          - labels: '{alertname="PgwakeCritical", alertstate="firing", severity="critical", level="critical", instance="a", queue="jobs", alert="table-locked"}'
            value: 1
  - name: a restart ends no other alert either, and a database that's dropped begins none
    interval: 1m
    input_series:
      - series: pgwake_up{instance="fleet", target="away"}
        values: "0x19 stale 0x5"
      - series: pgwake_up{instance="fleet", target="dropped"}
        values: "1x9 0 stale"
      - series: pgwake_notification_queue_full_in_seconds{instance="fleet"}
        values: "1800x19 stale 1800x5"
      - series: pgwake_unread_slots{instance="fleet"}
        values: "1x19 stale 1x5"
      - series: pgwake_health_unknown{instance="fleet", queue="oban"}
        values: "1x19 stale 1x5"
    promql_expr_test:
      - expr: count by (alertname, target) (ALERTS{alertstate="firing"})
        eval_time: 21m
        exp_samples:
          - { labels: '{alertname="PgwakeDown", target="away"}', value: 1 }
          - { labels: '{alertname="PgwakeNotificationQueueFull"}', value: 1 }
          - { labels: '{alertname="PgwakeSlotUnread"}', value: 1 }
          - { labels: '{alertname="PgwakeBlind"}', value: 1 }
  - name: an exporter that is gone
    interval: 1m
    input_series:
      - series: other{instance="a"}
        values: "1 1 1 1 1 1"
    alert_rule_test:
      - eval_time: 5m
        alertname: PgwakeDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: pgwake gets no new numbers, so the state of the queue is unknown.
              description: The exporter isn't running, or the database doesn't answer it.
              runbook: pgwake runbook numbers-stale
  - name: pgwake's own alerts are passed on at once, with their runbooks
    interval: 1m
    input_series:
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="no-worker", level="critical"}
        values: "0 1 1 0"
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="leases-expired", level="warning"}
        values: "0 0 0 1"
    alert_rule_test:
      - eval_time: 1m
        alertname: PgwakeCritical
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, queue: jobs, alert: no-worker, level: critical }
            exp_annotations:
              summary: "jobs: no-worker"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook no-worker
      - eval_time: 3m
        alertname: PgwakeCritical
        exp_alerts: []
      - eval_time: 3m
        alertname: PgwakeWarning
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, queue: jobs, alert: leases-expired, level: warning }
            exp_annotations:
              summary: "jobs: leases-expired"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook leases-expired
  - name: an alert that fires does not end because the database goes away, and ends when that is back without it
    interval: 1m
    input_series:
      - series: pgwake_up{instance="a"}
        values: "1 1 0x7 1 1"
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="no-worker", level="critical"}
        values: "1 1 stale _x6 0 0"
    alert_rule_test:
      - eval_time: 4m
        alertname: PgwakeCritical
        exp_alerts: &no_worker
          - exp_labels: { severity: critical, instance: a, queue: jobs, alert: no-worker, level: critical }
            exp_annotations:
              summary: "jobs: no-worker"
              description: "`pgwake status` has the details."
              runbook: pgwake runbook no-worker
      - eval_time: 5m
        alertname: PgwakeCritical
        exp_alerts: *no_worker
      - eval_time: 5m
        alertname: PgwakeDown
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: pgwake gets no new numbers, so the state of the queue is unknown.
              description: The exporter on a isn't running, or the database doesn't answer it.
              runbook: pgwake runbook numbers-stale
      - eval_time: 8m
        alertname: PgwakeCritical
        exp_alerts: *no_worker
      - eval_time: 10m
        alertname: PgwakeCritical
        exp_alerts: []
      - eval_time: 10m
        alertname: PgwakeDown
        exp_alerts: []
  - name: one of two exporters dies, and two causes that begin together page once
    interval: 1m
    input_series:
      - series: up{job="queues", instance="a"}
        values: "1x20"
      - series: pgwake_up{job="queues", instance="a"}
        values: "1x20"
      - series: up{job="queues", instance="b"}
        values: "1 1 0x18"
      - series: pgwake_up{job="queues", instance="b"}
        values: "1 1 stale"
      - series: up{job="node", instance="c"}
        values: "0x20"
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="no-worker", level="critical"}
        values: "0 1x19"
      - series: pgwake_alert_firing{instance="a", queue="jobs", alert="leases-expired", level="critical"}
        values: "0 1x19"
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{severity="critical"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="PgwakeDown", instance="b"}', value: 1 }
          - { labels: '{alertname="PgwakeCritical", instance="a"}', value: 1 }
  - name: slow changes, each with its runbook
    interval: 1m
    input_series:
      - series: pgwake_notification_queue_full_in_seconds
        values: "1800x30"
      - series: pgwake_oldest_snapshot_transactions
        values: "2000000x30"
      - series: pgwake_prepared_transactions
        values: "1x30"
      - series: pgwake_unread_slots
        values: "0x30"
      - series: pgwake_inconsistent_rows{queue="jobs"}
        values: "3x30"
    alert_rule_test:
      - eval_time: 10m
        alertname: PgwakeNotificationQueueFull
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The notification queue will be full in 30m 0s. Then producers can't commit.
              runbook: pgwake runbook notify-queue-fills
      - eval_time: 20m
        alertname: PgwakeSnapshotHeld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Something 2M transactions old keeps dead rows, and claims get slower.
              description: "`pgwake status` and the Sessions screen name it."
              runbook: pgwake runbook old-snapshot
      - eval_time: 20m
        alertname: PgwakePreparedTransaction
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A prepared transaction has been open for 15 minutes. Commit it or roll it back.
              description: "`pgwake status` and the Sessions screen name it."
              runbook: pgwake runbook old-snapshot
      - eval_time: 20m
        alertname: PgwakeSlotUnread
        exp_alerts: []
      - eval_time: 20m
        alertname: PgwakeRowsLeftOver
        exp_alerts:
          - exp_labels: { severity: warning, queue: jobs }
            exp_annotations:
              summary: "jobs: 3 rows that no claim will ever take"
              description: "They have half a lease, or one that never ends. `pgwake status` counts them."
              runbook: pgwake runbook leases-expired
  - name: a lost listener only matters while a primary answers
    interval: 1m
    input_series:
      - series: pgwake_listener_up{instance="a"}
        values: "0x20"
      - series: pgwake_up{instance="a"}
        values: "0x7 1x12"
      - series: pgwake_listener_up{instance="replica"}
        values: "0x20"
      - series: pgwake_up{instance="replica"}
        values: "1x20"
      - series: pgwake_server_info{instance="replica", role="standby"}
        values: "1x20"
    alert_rule_test:
      - eval_time: 7m
        alertname: PgwakeNotListening
        exp_alerts: []
      - eval_time: 14m
        alertname: PgwakeNotListening
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: No wake-up can reach pgwake on a, although the database answers.
              description: Usually there is a pooler in between. Set `listen` to the server's own address in pgwake's configuration file.
              runbook: pgwake runbook wake-ups-missing
  - name: a growing backlog, also when its count has reached its limit
    interval: 1m
    input_series:
      - series: pgwake_jobs{queue="jobs", state="ready"}
        values: "10000x90"
      - series: pgwake_oldest_ready_job_age_seconds{queue="jobs"}
        values: "60+30x90"
      - series: pgwake_jobs{queue="outbox", state="ready"}
        values: "2000x90"
      - series: pgwake_oldest_ready_job_age_seconds{queue="outbox"}
        values: "60x90"
    alert_rule_test:
      - eval_time: 80m
        alertname: PgwakeBacklogGrows
        exp_alerts:
          - exp_labels: { severity: warning, queue: jobs }
            exp_annotations:
              summary: "jobs: workers can't keep up; the oldest job waits longer and longer"
              runbook: pgwake runbook oldest-ready
