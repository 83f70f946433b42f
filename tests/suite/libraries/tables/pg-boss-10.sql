-- pg-boss 10.
create table pgboss.j_others partition of pgboss.job default;
insert into pgboss.queue select distinct kind from story on conflict do nothing;
-- include: pg-boss-rows
update pgboss.job set expire_in = '1 h';
