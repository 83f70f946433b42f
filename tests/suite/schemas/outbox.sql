-- tables: migrate
-- pgwake's own outbox.
-- args: --queue outbox
-- types: mail report

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  insert into pgwake.outbox (topic, status, next_attempt_at, created_at, attempts, started_at, sent_at, last_error,
    locked_by, locked_until, lease_token)
  select kind, phase, case when due > now() then due end, least(due, now()), case phase when 'FAILED' then 5 else 0 end,
    started, case phase when 'SENT' then ended end, error, case phase when 'PROCESSING' then 'w1' end,
    case phase when 'PROCESSING' then now() + interval '1 h' end, case phase when 'PROCESSING' then gen_random_uuid() end
  from generate_series(1, n)
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'PENDING', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'PENDING', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'PROCESSING', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'FAILED', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'SENT', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
