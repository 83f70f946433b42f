with due as materialized (
  {due_rows}
)
select k.id, k.token, k.job_type, case when octet_length(k.payload) <= {max_payload} then k.payload end, k.key,
       k.attempts, k.max_attempts, null, false, d.timed, date_part('epoch', d.due), k.idempotency_key, 0,
       date_part('epoch', clock_timestamp() - statement_timestamp()),
       not k.small or octet_length(k.payload) > {max_payload}, null,
       case when octet_length(k.whole_row) <= {max_payload} then k.whole_row end, k.row_before, d.id::text
from due d left join lateral (
  select {job_columns},
    {rows}
  from {table} t
  where {is_same_row} and {is_ready}
  for no key update of t skip locked
) k on true
