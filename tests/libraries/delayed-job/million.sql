-- finished jobs are deleted, and failed ones may stay
insert into delayed_jobs (handler, attempts, run_at, failed_at, created_at, updated_at)
select '', 25, '2020-01-01', '2020-01-01', '2020-01-01', '2020-01-01' from generate_series(1, 1000000);
analyze delayed_jobs;
