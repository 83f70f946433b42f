with due as materialized (
  {due_rows}
)
select k.id, k.token, k.job_type, case when octet_length(k.payload) <= {max_payload} then k.payload end as payload, k.key,
       k.attempts, k.max_attempts, d.timed, date_part('epoch', d.due) as due, k.idempotency_key,
       date_part('epoch', clock_timestamp() - statement_timestamp()) as took,
       not k.small or octet_length(k.payload) > {max_payload} as is_payload_missing,
       case when octet_length(k.whole_row) <= {max_payload} then k.whole_row end as whole_row, k.row_before,
       -- It's there even if another session has the job.
       d.id::text as wanted_id
from due d left join lateral (
  select {job_columns},
    {rows}
  from {table} t
  where {is_same_row} and {is_ready}
  for no key update of t skip locked
) k on true
