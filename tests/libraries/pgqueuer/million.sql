-- finished jobs leave the table: these wait until tomorrow
insert into pgqueuer (priority, status, entrypoint, execute_after)
select 0, 'queued', 'send', now() + interval '1 day' from generate_series(1, 1000000);
analyze pgqueuer;
