-- finished messages leave the table: these wait until tomorrow
insert into pgmq.q_mail (vt, message) select now() + interval '1 day', '{}' from generate_series(1, 1000000);
analyze pgmq.q_mail;
