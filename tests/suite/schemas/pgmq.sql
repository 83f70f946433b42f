-- tables: ../../libraries/fixtures/pgmq.sql
-- PGMQ: the queue orders. Messages have no type, and finished ones leave the table.
-- args: --profile pgmq
-- types: none
truncate pgmq.q_orders, pgmq.a_orders;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into pgmq.q_orders (read_ct, enqueued_at, last_read_at, vt, message)
  select (started is not null)::int, least(due, now()), started, coalesce(started + interval '1 h', due),
    jsonb_build_object('kind', kind)
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'waiting', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'read', now() - interval '6 s', now() - interval '5 s') $$;
