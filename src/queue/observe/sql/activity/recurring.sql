-- A name that the profile's rows lack is found in the outer query.
select s.* from (select null::timestamptz as last_end, null::int8 as last_job, null::bool as has_scheduler,
                        'absent'::text as last_result, false as is_switched_off) defaults, lateral (
select {texts},
       {times},
       r.has_failed::bool as has_failed, r.is_running::bool as is_running,
       last_result::text is distinct from 'absent' as knows_its_jobs, last_result::text as result,
       case when isfinite(last_end::timestamptz) then last_end::timestamptz end as last_end,
       last_job::int8 as job, has_scheduler::bool is false as lacks_scheduler,
       is_switched_off::bool is true as is_off
from ({select}) r
where {LIMIT} > 0 and {BELOW_ID} is not null and {FURTHER_IDS} is not null{is_own}
order by is_off desc, (r.next_run::timestamptz < now()) is not true, r.name limit {most}) s
