-- tables: ../../libraries/fixtures/quartz.sql
-- Quartz for Java: triggers that fire once. It stores no errors and deletes finished triggers.
-- args: --profile quartz
-- types: DEFAULT/mail DEFAULT/report
truncate qrtz_triggers, qrtz_fired_triggers, qrtz_scheduler_state, qrtz_paused_trigger_grps;
create index on qrtz_triggers (sched_name, job_name, job_group);
create index on qrtz_triggers (sched_name, job_group);
create index on qrtz_triggers (sched_name, trigger_group);
create index on qrtz_triggers (sched_name, trigger_state);
create index on qrtz_triggers (sched_name, trigger_name, trigger_group, trigger_state);
create index on qrtz_triggers (sched_name, trigger_group, trigger_state);
create index on qrtz_triggers (sched_name, next_fire_time);
create index on qrtz_fired_triggers (sched_name, instance_name);
create index on qrtz_fired_triggers (sched_name, job_name, job_group);
create index on qrtz_fired_triggers (sched_name, trigger_name, trigger_group);

create function public.add_jobs(n int, kind text, phase text, due timestamptz,
  started timestamptz = null, ended timestamptz = null, error text = null) returns void language sql as $$
  with triggers as (
    insert into qrtz_triggers
    select 'shop', gen_random_uuid(), 'DEFAULT', kind, 'DEFAULT', phase,
      case phase when 'COMPLETE' then -1 else ms end, case phase when 'COMPLETE' then ms else -1 end
    from generate_series(1, n), floor(extract(epoch from due) * 1000) ms returning *
  )
  insert into qrtz_fired_triggers
  select sched_name, gen_random_uuid(), trigger_name, trigger_group, job_name, job_group, 'w1', 'EXECUTING',
    extract(epoch from started) * 1000, prev_fire_time
  from triggers where phase = 'COMPLETE'
$$;

create function public.add_ready(n int, kind text, waited interval) returns void language sql as $$
  select public.add_jobs(n, kind, 'WAITING', now() - waited) $$;
create function public.add_scheduled(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'WAITING', now() + interval '1 day') $$;
create function public.add_running(n int, kind text) returns void language sql as $$
  select public.add_jobs(n, kind, 'COMPLETE', now() - interval '6 s', now() - interval '5 s') $$;
create function public.add_failed(n int, kind text, error text) returns void language sql as $$
  select public.add_jobs(n, kind, 'ERROR', now() - interval '121 min',
    now() - interval '121 min', now() - interval '2 h', error) $$;
