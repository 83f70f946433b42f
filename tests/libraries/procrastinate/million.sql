-- finished jobs stay in the table
insert into procrastinate_jobs (queue_name, task_name, args, status, attempts)
select 'mail', 'send', '{}', 'succeeded', 1 from generate_series(1, 1000000);
analyze procrastinate_jobs;
