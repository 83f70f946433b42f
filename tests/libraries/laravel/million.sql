-- finished jobs are deleted, and failed ones stay
insert into failed_jobs (uuid, connection, queue, payload, exception)
select gen_random_uuid(), 'database', 'mail', '{}', 'it does not work' from generate_series(1, 1000000);
analyze failed_jobs;
