insert into pgwake.workers (name, ledger, host, pid, version, budget, reconnects, {figures})
values ({HOLDER}, {QUEUE_NAME}, {HOST}, {PID}, {RELEASE}, {BUDGET}, {RECONNECTS}, {values})
on conflict (name, ledger) do update set seen_at = now(),
  -- A new process under an old name has started no later than its session. Leases from before that are orphans.
  started_at = case when (workers.host, workers.pid) is distinct from (excluded.host, excluded.pid)
                         or excluded.claims_got < workers.claims_got
                    then coalesce((select backend_start from pg_stat_get_activity(pg_backend_pid())), now())
                    else workers.started_at end,
  host = excluded.host, pid = excluded.pid, version = excluded.version, budget = excluded.budget,
  reconnects = excluded.reconnects, {changed_figures}
returning (extract(epoch from ({watched})) * 1e6)::int8 as watched_at_us, {paused} as paused,
  (select (whole -> 'types', whole -> 'backend') <> (to_jsonb({TYPES}), coalesce(to_jsonb({BACKEND}), 'null'))
   from to_jsonb(workers) whole where whole ?& '{types,backend}') as has_other_identity
