-- tables: ../../libraries/fixtures/dbos.sql
-- DBOS 3.9.
-- args: --profile dbos
-- types: default/mail default/report
reset search_path;
truncate dbos.workflow_status, dbos.workflow_input, dbos.workflow_output, dbos.queues;
create index on dbos.workflow_status (created_at);
create index on dbos.workflow_status (started_at_epoch_ms) where started_at_epoch_ms is not null;
create unique index on dbos.workflow_status (queue_name, deduplication_id) where deduplication_id is not null;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  with workflows as (
    insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, executor_id, recovery_attempts,
      created_at, updated_at, delay_until_epoch_ms, started_at_epoch_ms, completed_at)
    select gen_random_uuid(), phase, kind, 'default', case when started is not null then 'w1' end,
      (started is not null)::int, extract(epoch from least(due, now())) * 1000,
      extract(epoch from coalesce(ended, started, least(due, now()))) * 1000,
      case phase when 'DELAYED' then extract(epoch from due) * 1000 end,
      extract(epoch from started) * 1000, extract(epoch from ended) * 1000
    from generate_series(1, n) returning workflow_uuid
  ), inputs as (insert into dbos.workflow_input select workflow_uuid, '[]' from workflows)
  insert into dbos.workflow_output (workflow_uuid, error)
  select workflow_uuid, case when error is not null then jsonb_build_object('message', error) end
  from workflows where ended is not null
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'ENQUEUED', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'DELAYED', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'PENDING', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'ERROR', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'SUCCESS', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
