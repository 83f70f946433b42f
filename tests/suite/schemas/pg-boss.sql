-- tables: pg-boss-12.12.sql
-- pg-boss 12.40.
-- args: --profile pg-boss
-- types: mail report
alter table pgboss.job add blocked boolean not null default false, add blocking boolean not null default false;
update pgboss.version set version = 48;
drop index pgboss.job_i5;
create index job_i9 on pgboss.job_common (name, id) where blocking and state = 'completed';
create index job_i11 on pgboss.job_common (name, priority desc, created_on, start_after)
  where state < 'active' and not blocked;
create index job_i14 on pgboss.job_common (name, state, blocked, start_after)
  where state in ('created', 'retry', 'active', 'failed');
create index job_i15 on pgboss.job_common (name, created_on);
create index job_i16 on pgboss.job_common (name, completed_on) where completed_on is not null;
create index job_i17 on pgboss.job_common (name, singleton_key, created_on)
  where state < 'active' and singleton_key is not null;
