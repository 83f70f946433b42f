-- pg-boss 10, with a partition for each of the queues mail and report.
-- args: --profile pg-boss-10
-- types: mail report
create schema pgboss;
create table pgboss.version as select 24 as version;
create type pgboss.job_state as enum ('created', 'retry', 'active', 'completed', 'cancelled', 'failed');
create table pgboss.queue (name text primary key, policy text not null default 'standard');
insert into pgboss.queue values ('mail'), ('report');
create table pgboss.job (
  id uuid default gen_random_uuid(), name text, primary key (name, id), priority int not null default 0, data jsonb,
  state pgboss.job_state not null, retry_limit int not null default 2, retry_count int not null,
  retry_delay int not null default 0, retry_backoff boolean not null default false,
  expire_in interval not null default '15 min',
  singleton_key text, singleton_on timestamp, start_after timestamptz not null, created_on timestamptz not null,
  started_on timestamptz, completed_on timestamptz, keep_until timestamptz not null, output jsonb,
  dead_letter text, policy text default 'standard'
) partition by list (name);
create table pgboss.j_mail partition of pgboss.job for values in ('mail');
create table pgboss.j_report partition of pgboss.job for values in ('report');
create unique index on pgboss.job (name, coalesce(singleton_key, ''))
  where state = 'created' and policy = 'short';
create unique index on pgboss.job (name, coalesce(singleton_key, ''))
  where state = 'active' and policy = 'singleton';
create unique index on pgboss.job (name, state, coalesce(singleton_key, ''))
  where state <= 'active' and policy = 'stately';
create unique index on pgboss.job (name, singleton_on, coalesce(singleton_key, ''))
  where state <> 'cancelled' and singleton_on is not null;
create index on pgboss.job (name, start_after) include (priority, created_on, id) where state < 'active';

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
