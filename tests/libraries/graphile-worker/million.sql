-- finished jobs leave the table: these wait until tomorrow
insert into graphile_worker._private_jobs (task_id, run_at)
select t.id, now() + interval '1 day'
from graphile_worker._private_tasks t, generate_series(1, 1000000) where t.identifier = 'mail';
analyze graphile_worker._private_jobs;
