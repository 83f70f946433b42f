-- finished jobs stay in the table
insert into chancy_jobs (id, queue, func, state, attempts, completed_at)
select gen_random_uuid(), 'mail', 'send', 'succeeded', 1, now() from generate_series(1, 1000000);
analyze chancy_jobs;
