insert into apalis.jobs (id, job_type, job, status, attempts, max_attempts, run_at, done_at, priority)
select 'done-' || n, 'send', '1'::bytea, 'Done', 1, 25, now() - interval '1 day', now() - interval '1 day', 0
from generate_series(1, 1000000) n;
analyze apalis.jobs;
