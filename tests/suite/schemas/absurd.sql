-- tables: ../../libraries/fixtures/absurd.sql
-- Absurd: the tasks and runs of the queue mail.
-- args: --profile absurd
-- types: mail/mail mail/report
truncate absurd.t_mail, absurd.r_mail;
create index on absurd.r_mail (state, available_at);
create index on absurd.r_mail (task_id);
create index on absurd.r_mail (claim_expires_at) where state = 'running' and claim_expires_at is not null;

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  with tasks as (
    insert into absurd.t_mail (task_id, task_name, max_attempts, state, last_attempt_run)
    select gen_random_uuid(), kind, 1, phase, gen_random_uuid() from generate_series(1, n) returning *
  )
  insert into absurd.r_mail (run_id, task_id, state, claimed_by, claim_expires_at, available_at, created_at,
    started_at, completed_at, failed_at, failure_reason)
  select last_attempt_run, task_id, phase, case when started is not null then 'w1' end, started + interval '1 h',
    due, least(due, now()), started, case phase when 'completed' then ended end, case phase when 'failed' then ended end,
    case when error is not null then jsonb_build_object('message', error) end
  from tasks
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'pending', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'running', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'failed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
create function public.add_done(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'completed', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h') $$;
