-- tables: ../../libraries/fixtures/cap.sql
-- CAP's outbox.
-- args: --profile cap
-- types: mail report
drop table cap.received;
truncate cap.published;
alter table cap.published add "Version" varchar(20) not null default 'v1';
create index on cap.published ("Version", "ExpiresAt", "StatusName");
create sequence cap.ids;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into cap.published ("Id", "Name", "StatusName", "Retries", "Added", "ExpiresAt", "Content")
  select nextval('cap.ids'), kind, phase, case phase when 'Failed' then 50 else 0 end, least(due, now()),
    case phase when 'Delayed' then due when 'Failed' then ended + interval '15 days' else ended + interval '1 day' end,
    jsonb_strip_nulls(jsonb_build_object('Headers', jsonb_build_object('cap-exception', error), 'Value', i))
  from generate_series(1, n) i
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'Scheduled', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Delayed', now() + interval '1 day') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'Succeeded', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
