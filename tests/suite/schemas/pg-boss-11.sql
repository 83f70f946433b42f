-- pg-boss 11, whose queues share one partition.
-- args: --profile pg-boss-11
-- types: mail report
create schema pgboss;
create table pgboss.version as select 26 as version;
create type pgboss.job_state as enum ('created', 'retry', 'active', 'completed', 'cancelled', 'failed');
create table pgboss.queue (
  name text primary key, policy text not null default 'standard', retry_limit int, retry_delay int, retry_backoff boolean,
  retention_seconds int, deletion_seconds int, expire_seconds int);
insert into pgboss.queue values ('mail'), ('report');
create table pgboss.job (
  id uuid default gen_random_uuid(), name text, primary key (name, id), priority int not null default 0, data jsonb,
  state pgboss.job_state not null, retry_limit int not null default 2, retry_count int not null,
  retry_delay int not null default 0, retry_backoff boolean not null default false,
  retry_delay_max int, expire_seconds int not null default 900, deletion_seconds int not null default 604800,
  singleton_key text, singleton_on timestamp, start_after timestamptz not null, created_on timestamptz not null,
  started_on timestamptz, completed_on timestamptz, keep_until timestamptz not null, output jsonb,
  dead_letter text, policy text default 'standard'
) partition by list (name);
create table pgboss.job_common partition of pgboss.job default;
create unique index job_i1 on pgboss.job_common (name, coalesce(singleton_key, ''))
  where state = 'created' and policy = 'short';
create unique index job_i2 on pgboss.job_common (name, coalesce(singleton_key, ''))
  where state = 'active' and policy = 'singleton';
create unique index job_i3 on pgboss.job_common (name, state, coalesce(singleton_key, ''))
  where state <= 'active' and policy = 'stately';
create unique index job_i4 on pgboss.job_common (name, singleton_on, coalesce(singleton_key, ''))
  where state <> 'cancelled' and singleton_on is not null;
create index job_i5 on pgboss.job_common (name, start_after) include (priority, created_on, id) where state < 'active';
create unique index job_i6 on pgboss.job_common (name, coalesce(singleton_key, ''))
  where state <= 'active' and policy = 'exclusive';

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into pgboss.job (name, state, retry_count, start_after, created_on, started_on, completed_on, keep_until, output)
  select kind, phase::pgboss.job_state, case phase when 'failed' then 2 else 0 end, due, least(due, now()), started, ended,
    due + interval '14 days', case when error is not null then jsonb_build_object('message', error) end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'created', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'created', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'active', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'completed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
