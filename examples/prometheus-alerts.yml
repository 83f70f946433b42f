# Alert rules for `pgwake metrics`. Check with: promtool check rules examples/prometheus-alerts.yml
#
# The first group passes on pgwake's own alerts, with the limits of its configuration (docs/reference/config.example.toml). The
# second group covers slow changes, for which pgwake has no alert. Every rule names a runbook: `pgwake runbook NAME`
# prints it.
groups:
  - name: pgwake
    # Prometheus's default of a minute would delay a page by up to that.
    interval: 15s
    rules:
      - alert: PgwakeDown
        # The database is away, or one exporter is gone, or all are. An open page outlasts the restart of a fleet's exporter.
        expr: >-
          pgwake_up == 0
          or up{job="pgwake"} == 0
          or (up == 0 and on (job, instance) last_over_time(pgwake_up[7d]))
          or (last_over_time(pgwake_up[15m]) == 0
          and ignoring (alertname, alertstate, severity) ALERTS{alertname="PgwakeDown", alertstate="firing"})
          or on () absent(pgwake_up)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: pgwake gets no new numbers, so the state of the queue is unknown.
          description: The exporter{{ with $labels.instance }} on {{ . }}{{ end }} isn't running, or the database doesn't answer it.
          runbook: pgwake runbook numbers-stale
      # A missing series is no news: the database is away, or the exporter has just started and can't tell yet. So an open
      # page is kept for 15 minutes, but none begins from an old sample. An alert that pgwake reports as over ends at once.
      - record: pgwake:named_queue_alert:firing
        # A named queue without rows has no series. It's well if its whole table is.
        expr: >-
          pgwake_named_queue_alert_firing == 1
          or (last_over_time(pgwake_named_queue_alert_firing[15m]) == 1
          and pgwake:named_queue_alert:firing
          unless ignoring (named_queue) last_over_time(pgwake_alert_firing[15m]) == 0)
      - record: pgwake:table_harm:firing
        # In a table with named queues, this is only what none of them covers, such as overdue jobs.
        expr: >-
          pgwake:named_queue_alert:firing{named_queue=""}
          or (last_over_time(pgwake_alert_firing{alert=~"stopped|very-late|broken"}[15m]) == 1
          and (pgwake_alert_firing or pgwake:table_harm:firing)
          unless last_over_time(pgwake_named_queue_alert_firing{named_queue=""}[15m])
          unless ignoring (named_queue) pgwake:named_queue_alert:firing)
      - record: pgwake:named_queue_harm:firing
        # Without a worker, or behind a lock, all queues stop for one reason. No page of a named queue begins then, nor in the two
        # minutes in which they recover. Those that are open stay.
        expr: >-
          (pgwake_named_queue_alert_firing{named_queue!=""} == 1
          unless ignoring (alert, named_queue) max_over_time(pgwake_alert_firing{alert=~"no-worker|table-locked"}[2m]) == 1
          unless ignoring (alert, named_queue) last_over_time(pgwake_alert_firing{alert=~"no-worker|table-locked"}[15m]) == 1)
          or (pgwake:named_queue_alert:firing{named_queue!=""}
          and ignoring (alert, alertname, alertstate, severity) ALERTS{alertname="PgwakeCritical"})
      - record: pgwake:critical:firing
        # The table's page stays open for the named queues that are held back.
        expr: >-
          last_over_time(pgwake_alert_firing{level="critical", alert!~"stopped|very-late|broken"}[15m]) == 1
          or pgwake:table_harm:firing
          or pgwake:named_queue_harm:firing
          or max without (named_queue) (pgwake:named_queue_alert:firing unless pgwake:named_queue_harm:firing)
      - alert: PgwakeCritical
        # A table pages once, and so does each named queue. The page has the name of its first critical alert, and lasts until
        # none is left.
        expr: >-
          (max without (alertname, alertstate, severity) (ALERTS{alertname="PgwakeCritical"})
          and ignoring (alert) pgwake:critical:firing)
          or ignoring (alert) topk without (alert) (1, pgwake:critical:firing{alert!~"stopped|very-late|broken"})
          or ignoring (alert) pgwake:critical:firing{alert="stopped"}
          or ignoring (alert) pgwake:critical:firing{alert="very-late"}
          or ignoring (alert) pgwake:critical:firing{alert="broken"}
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ with $labels.target }}{{ . }} / {{ end }}{{ $labels.queue }}{{ with $labels.named_queue }} / {{ . }}{{ end }}:
            {{ $labels.alert }}
          # As a label, a new culprit would end the page and begin another.
          description: >-
            {{ range printf "pgwake_problem_info{instance=%q,server=%q,target=%q,queue=%q,level='critical'}"
            $labels.instance $labels.server $labels.target $labels.queue | query | sortByLabel "alert" -}}
            {{ if or (not $labels.named_queue) (eq .Labels.named_queue "" $labels.named_queue) -}}
            {{ .Labels.alert }}{{ with .Labels.culprit }}: {{ . }}{{ end }}. {{ end }}{{ end -}}
            `pgwake status` has the details.
          runbook: pgwake runbook {{ $labels.alert }}
      - alert: PgwakeWarning
        expr: last_over_time(pgwake_alert_firing{level="warning"}[15m]) == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.target }}{{ . }} / {{ end }}{{ $labels.queue }}: {{ $labels.alert }}"
          description: >-
            {{ range printf "pgwake_problem_info{instance=%q,server=%q,target=%q,queue=%q,alert=%q,culprit!=''}"
            $labels.instance $labels.server $labels.target $labels.queue $labels.alert | query | sortByLabel "culprit" -}}
            {{ .Labels.alert }}: {{ .Labels.culprit }}. {{ end -}}
            `pgwake status` has the details.
          runbook: pgwake runbook {{ $labels.alert }}
      - alert: PgwakeCannotJudge
        expr: last_over_time(pgwake_alert_firing{level="unknown"}[15m]) == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.target }}{{ . }} / {{ end }}{{ $labels.queue }}: {{ $labels.alert }}"
          runbook: pgwake runbook {{ $labels.alert }}
      # The other rules bridge a restart with the last value of a few minutes. That's less than their `for`, so a value that
      # was seen only once raises no alert.
      - alert: PgwakeBlind
        expr: last_over_time(pgwake_health_unknown[5m]) == 1 unless last_over_time(pgwake_queue_unread[5m])
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.target }}{{ . }} / {{ end }}{{ $labels.queue }}: pgwake can't tell whether work gets done"
          description: Run `pgwake check`. It says why, and names the index if one is missing.
          runbook: pgwake runbook oldest-ready
      - alert: PgwakeQueueUnread
        expr: last_over_time(pgwake_queue_unread[5m]) > 0 or last_over_time(pgwake_queues_unlisted[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.target }}{{ . }}: {{ end }}pgwake doesn't read {{ or $labels.queue \"all queues\" }}"
          description: Run `pgwake check`. It names the remedy. Or choose the queues with --queue.
          runbook: docs/many-queues.md
      - alert: PgwakeNotListening
        expr: >-
          last_over_time(pgwake_listener_up[2m]) == 0
          and on (instance) max_over_time(pgwake_up[2m]) == 1
          unless on (instance) last_over_time(pgwake_server_info{role="standby"}[2m])
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No wake-up can reach pgwake on {{ $labels.instance }}, although the database answers.
          description: Usually there is a pooler in between. Set `listen` to the server's own address in pgwake's configuration file.
          runbook: pgwake runbook wake-ups-missing

  - name: pgwake-slow
    rules:
      - alert: PgwakeBacklogGrows
        # The age of the oldest job goes on growing when the count of jobs has reached its limit.
        expr: >-
          deriv(pgwake_oldest_ready_job_age_seconds[30m]) > 0.1
          and on (instance, target, queue) last_over_time(pgwake_jobs{state="ready"}[5m]) > 1000
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.target }}{{ . }} / {{ end }}{{ $labels.queue }}: workers can't keep up; the oldest job waits longer and longer"
          runbook: pgwake runbook oldest-ready
      - alert: PgwakeNotificationQueueFull
        expr: last_over_time(pgwake_notification_queue_full_in_seconds[2m]) < 3600
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The notification queue will be full in {{ $value | humanizeDuration }}. Then producers can't commit.
          runbook: pgwake runbook notify-queue-fills
      - alert: PgwakeSnapshotHeld
        expr: last_over_time(pgwake_oldest_snapshot_transactions[5m]) > 1e6
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Something {{ $value | humanize }} transactions old keeps dead rows, and claims get slower.
          description: "`pgwake status` and the Sessions screen name it."
          runbook: pgwake runbook old-snapshot
      - alert: PgwakePreparedTransaction
        expr: last_over_time(pgwake_prepared_transactions[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A prepared transaction has been open for 15 minutes. Commit it or roll it back.
          description: "`pgwake status` and the Sessions screen name it."
          runbook: pgwake runbook old-snapshot
      - alert: PgwakeSlotUnread
        expr: last_over_time(pgwake_unread_slots[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A replication slot keeps log files that nobody reads, and the disk fills up.
          description: "`pgwake status` and the Sessions screen name it."
          runbook: pgwake runbook old-snapshot
      - alert: PgwakeRowsLeftOver
        expr: last_over_time(pgwake_inconsistent_rows[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.target }}{{ . }} / {{ end }}{{ $labels.queue }}: {{ $value }} rows that no claim will ever take"
          description: "They have half a lease, or one that never ends. `pgwake status` counts them."
          runbook: pgwake runbook leases-expired
