-- Procrastinate 3.10, which records its workers.
-- changes: Release Retry GiveUp RunNow
call pg_temp.lease_by_heartbeat();
-- include: procrastinate-rows
alter function procrastinate_retry_job rename to procrastinate_retry_job_v2;
alter function procrastinate_cancel_job rename to procrastinate_cancel_job_v1;
insert into procrastinate_workers select number, lease_end - interval '30 s' from workers;
update procrastinate_jobs set worker_id = number from story join workers using (worker) where id = n;
update story set holder = 'worker ' || worker_id from procrastinate_jobs where id = n;
