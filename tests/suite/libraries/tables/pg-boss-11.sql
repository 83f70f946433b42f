-- pg-boss 11.
insert into pgboss.queue select distinct kind from story on conflict do nothing;
-- include: pg-boss-rows
update pgboss.job set expire_seconds = 3600;
