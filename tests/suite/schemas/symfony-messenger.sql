-- tables: ../../libraries/fixtures/symfony-messenger.sql
-- Symfony Messenger, which deletes handled messages and moves failed ones to the queue `failed`.
-- args: --profile symfony-messenger
-- types: default/mail default/report
truncate messenger_messages;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into messenger_messages (body, headers, queue_name, created_at, available_at, delivered_at)
  select '{}',
    concat('{"type":', to_json(kind),
      ',"SentToFailureTransportStamp":"[]","ErrorDetailsStamp":'
        || to_json('[{"exceptionClass":"RuntimeException","exceptionMessage":' || to_json(error) || ',"more":0}]'), '}'),
    case phase when 'failed' then 'failed' else 'default' end,
    date_trunc('second', coalesce(ended, least(due, now()))), date_trunc('second', coalesce(ended, due)),
    case phase when 'delivered' then started end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'delivered', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
