-- finished jobs stay in the table for a day
insert into river_job (state, queue, kind, args, attempt, max_attempts, attempted_at, finalized_at)
select 'completed', 'mail', 'mail', '{}', 1, 25, now(), now() from generate_series(1, 1000000);
analyze river_job;
