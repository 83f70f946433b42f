-- The job's row, and what the audit and the wake-up need.
t.*, t.ctid as pgwake_at, t.tableoid as pgwake_part, {id} as pgwake_id, {token} as pgwake_token,
         ({holder})::text as pgwake_holder, {until} as pgwake_until, {due} as pgwake_due,
         {attempts} as pgwake_attempts, {kind} as pgwake_kind, {queue} as pgwake_queue
