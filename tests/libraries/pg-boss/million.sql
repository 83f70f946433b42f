-- finished jobs stay in the table
insert into pgboss.job (name, state, completed_on) select 'mail', 'completed', now() from generate_series(1, 1000000);
analyze pgboss.job;
