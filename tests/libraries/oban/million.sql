-- finished jobs stay in the table
insert into oban_jobs (state, queue, worker, attempt, completed_at)
select 'completed', 'mail', 'Send', 1, timezone('UTC', now()) from generate_series(1, 1000000);
analyze oban_jobs;
