with r as (select * from pgwake.{table} where id > {AFTER_ID} order by id desc limit {LIMIT})
(select max(id) as last_id, {time} as at, {action} as action, ledger, operator, left(reason, 200) as reason, count(*) as jobs,
        min(left(job_id, 200)) as job, min(id) = (select min(id) from r having count(*) = {LIMIT}) as is_cut
 from r where {time} > now() - interval '1 hour' and isfinite({time})
 group by 2, 3, 4, 5, 6 order by 1 desc limit 200)
-- The last row has only the newest id.
union all select max(id), null, null, null, null, null, 0, null, false from r
