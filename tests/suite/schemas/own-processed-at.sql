-- A hand-written outbox whose only state is `processed_at`, with only a primary key.
-- args: --table event_outbox
-- types: mail report
create table event_outbox (
  id bigserial primary key, event_type text not null, payload jsonb not null default '{}',
  created_at timestamptz not null default now(), processed_at timestamptz);

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  insert into event_outbox (event_type, created_at) select kind, now() - waited from generate_series(1, n) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  insert into event_outbox (event_type, created_at, processed_at)
  select kind, now() - interval '121 min', now() - interval '2 h' from generate_series(1, n) $$;
