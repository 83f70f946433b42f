-- tables: ../../libraries/fixtures/spring-modulith.sql
-- Spring Modulith, the second version of its schema. It stores no errors.
-- args: --profile spring-modulith
-- types: mail report
truncate event_publication;
create index on event_publication using hash (serialized_event);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into event_publication (id, event_type, listener_id, serialized_event, status, completion_attempts,
    publication_date, last_resubmission_date, completion_date)
  select id, 'com.shop.OrderPlaced', kind, json_build_object('order', id), phase, 1, due, due,
    case phase when 'COMPLETED' then ended end
  from (select gen_random_uuid() from generate_series(1, n)) ids(id)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'PUBLISHED', now() - waited) $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'PROCESSING', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'FAILED', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'COMPLETED', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
