noted as (
  insert into pgwake.releases (operator, how, reason, ledger, job_id, holder, lease_token, locked_until, attempts, was_expired)
  select {OPERATOR}, {HOW}, {REASON}, {QUEUE_NAME}, g.pgwake_id, coalesce(g.pgwake_holder, ''), g.pgwake_token,
         coalesce(g.pgwake_until, 'infinity'),
         (case when g.pgwake_attempts between -2147483648 and 2147483647 then g.pgwake_attempts end)::int,
         coalesce(g.pgwake_until <= now(), false)
  from target g where {is_changed}
)
