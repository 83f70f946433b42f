with taken as (
  update {table} t
  set {set_claimed}
  where t.ctid = any (array(select d.at from (
    {waiting_rows}
  ) d))
    and coalesce({status}::text, '') = {ready}
  returning {job_columns},
    false as expired, {timed} as timed,
    date_part('epoch', {run_at}::timestamptz) as due
)
-- The values of the whole claim have a row of their own, so that they're sent only once.
select k.id, k.token, k.job_type, case when octet_length(k.payload) <= {max_payload} then k.payload end as payload, k.key,
       k.attempts, k.max_attempts, g.until, k.expired, k.timed, k.due, k.idempotency_key, g.n as gave_up, g.took,
       not k.small or octet_length(k.payload) > {max_payload} as is_payload_missing,
       null::text as suspects
from (
  select '0' as n,
         (select date_part('epoch', clock_timestamp() - statement_timestamp())::text
          from (select count(*) from taken) t) as took,
         date_part('epoch', now() + make_interval(secs => {LEASE_S}))::text as until
) g full join taken k on false
where {usual_path}
