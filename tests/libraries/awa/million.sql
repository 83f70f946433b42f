-- finished jobs stay in the table
insert into awa.jobs_hot (kind, queue, state, attempt, finalized_at)
select 'send', 'mail', 'completed', 1, now() from generate_series(1, 1000000);
analyze awa.jobs_hot;
