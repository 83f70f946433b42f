-- pg-boss 9.
-- args: --profile pg-boss-9
-- types: mail report
create schema pgboss;
create table pgboss.version as select 20 as version;
create type pgboss.job_state as enum ('created', 'retry', 'active', 'completed', 'expired', 'cancelled', 'failed');
create table pgboss.job (
  id uuid primary key default gen_random_uuid(), name text not null, priority int not null default 0, data jsonb,
  state pgboss.job_state not null, retrylimit int not null default 2, retrycount int not null,
  retrydelay int not null default 0, retrybackoff boolean not null default false,
  expirein interval not null default '15 min', singletonkey text, singletonon timestamp,
  startafter timestamptz not null, createdon timestamptz not null, startedon timestamptz, completedon timestamptz,
  keepuntil timestamptz not null, on_complete boolean not null default false, output jsonb);
create index on pgboss.job (name text_pattern_ops);
create index on pgboss.job (name text_pattern_ops, startafter) where state < 'active';
create unique index on pgboss.job (name, singletonon) where state < 'expired' and singletonkey is null;
create unique index on pgboss.job (name, singletonon, singletonkey) where state < 'expired';
create unique index on pgboss.job (name, singletonkey)
  where state < 'completed' and singletonon is null and singletonkey not like '\_\_pgboss\_\_singleton\_queue%';
create unique index on pgboss.job (name, singletonkey)
  where state < 'active' and singletonon is null and singletonkey like '\_\_pgboss\_\_singleton\_queue%';

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into pgboss.job (name, state, retrycount, startafter, createdon, startedon, completedon, keepuntil, output)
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
