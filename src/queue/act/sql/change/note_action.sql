noted as (
  insert into pgwake.actions (operator, action, how, reason, ledger, job_id, job_type, state_was, run_at_was, attempts_was)
  select {OPERATOR}, {action}, {HOW}, {REASON}, {QUEUE_NAME}, g.pgwake_id, g.pgwake_kind, {state_was}, g.pgwake_due,
         g.pgwake_attempts
  from target g where {is_changed}
)
