-- tables: pg-boss-11.sql
-- pg-boss 12.12 to 12.18.
-- args: --profile pg-boss-12.12
-- types: mail report
alter table pgboss.job add heartbeat_on timestamptz, add heartbeat_seconds int, add group_id text;
alter table pgboss.queue add heartbeat_seconds int;
update pgboss.version set version = 30;
create index job_i7 on pgboss.job_common (name, group_id) where state = 'active' and group_id is not null;
create unique index job_i8 on pgboss.job_common (name, singleton_key)
  where state in ('active', 'retry', 'failed') and policy = 'key_strict_fifo';
