-- DBOS 1.14, which has no delayed workflows.
-- args: --profile dbos-1
-- types: default/mail default/report
create schema dbos;
create table dbos.workflow_status (
  workflow_uuid text primary key, status text, name text, inputs text, output text, error text, executor_id text,
  application_version text, recovery_attempts bigint default 0, queue_name text, deduplication_id text,
  priority int not null default 0, created_at bigint not null, updated_at bigint not null,
  started_at_epoch_ms bigint, workflow_deadline_epoch_ms bigint, unique (queue_name, deduplication_id));
create index on dbos.workflow_status (created_at);
create index on dbos.workflow_status (executor_id);
create index on dbos.workflow_status (status);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, inputs, error, executor_id,
    recovery_attempts, created_at, updated_at, started_at_epoch_ms)
  select gen_random_uuid(), phase, kind, 'default', '[]',
    case when error is not null then jsonb_build_object('message', error) end,
    case when started is not null then 'w1' end, (started is not null)::int, extract(epoch from due) * 1000,
    extract(epoch from coalesce(ended, started, due)) * 1000, extract(epoch from started) * 1000
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'ENQUEUED', now() - waited) $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'PENDING', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'ERROR', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'SUCCESS', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
