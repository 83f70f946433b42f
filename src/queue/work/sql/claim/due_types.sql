-- Counts the first jobs that a claim could take, for the commonest types.
select job_type, count(*) as jobs, sum(count(*)) over ()::int8 as all_jobs
from (select coalesce({job_type}::text, '') as job_type from {table} t where {is_claimable} limit {LIMIT}) due
group by job_type
order by jobs desc, job_type
limit {MOST_RESULTS}
