with due as materialized (
  {due_rows}
), taken as (
  update {table} t
  set {set_claimed}
  from due d
  where {is_same_row} and not d.exhausted and not d.suspect
  returning {job_columns},
    d.expired as expired, d.timed as timed, date_part('epoch', d.due::timestamptz) as due{more_returned}
), gave_up as (
  update {table} t
  set {set_given_up}
  from due d
  where {is_same_row} and d.exhausted
  returning 1
)
select k.id, k.token, k.job_type, case when octet_length(k.payload) <= {max_payload} then k.payload end as payload, k.key,
       k.attempts, k.max_attempts, g.until, k.expired, k.timed, k.due, k.idempotency_key, g.n as gave_up, g.took,
       not k.small or octet_length(k.payload) > {max_payload} as is_payload_missing,
       (select json_agg(d.id::text order by d.lease_end)::text from due d where d.suspect and not d.exhausted) as suspects{more_selected}
from (
  select count(*)::text as n,
         (select date_part('epoch', clock_timestamp() - statement_timestamp())::text
          from (select count(*) from taken) t) as took,
         date_part('epoch', now() + make_interval(secs => {LEASE_S}))::text as until
  from gave_up
) g left join taken k on true
where {usual_path}{order}
