-- tables: ../../libraries/fixtures/laravel.sql
-- Laravel, which deletes the jobs that succeed and moves failed ones to a second table.
-- args: --profile laravel
-- types: default/mail default/report
truncate jobs, failed_jobs;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  with made as (
    select uuid, format('{"uuid":"%s","displayName":%s,"maxTries":3,"retryUntil":null}', uuid, to_json(kind)) as payload
    from (select gen_random_uuid() from generate_series(1, n)) ids(uuid)
  ), failed as (
    insert into failed_jobs (uuid, connection, queue, payload, exception, failed_at)
    select uuid, 'database', 'default', payload, error, ended from made where phase = 'failed'
  )
  insert into jobs (queue, payload, attempts, reserved_at, available_at, created_at)
  select 'default', payload, (started is not null)::int, floor(extract(epoch from started)),
    floor(extract(epoch from due)), floor(extract(epoch from least(due, now())))
  from made where phase <> 'failed'
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'reserved', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
