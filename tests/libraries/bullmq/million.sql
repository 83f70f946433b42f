-- finished jobs stay in the table
insert into bullmq.job (queue, id, seq, name, state, attempts_made, added_at_ms, finished_at_ms)
select 'mail', 'old-' || n, n, 'send', 'completed', 1, n, n from generate_series(1, 1000000) n;
analyze bullmq.job;
