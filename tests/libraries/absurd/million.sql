insert into absurd.t_mail (task_id, task_name, params, enqueue_at, first_started_at, state, attempts, last_attempt_run)
select md5('task ' || n)::uuid, 'send', '{}', now() - interval '1 hour', now() - interval '1 hour', 'completed', 1, md5('run ' || n)::uuid
from generate_series(1, 1000000) n;
insert into absurd.r_mail (run_id, task_id, attempt, state, claimed_by, claim_expires_at, available_at, started_at, completed_at, created_at)
select md5('run ' || n)::uuid, md5('task ' || n)::uuid, 1, 'completed', 'gone', now() - interval '58 minutes',
       now() - interval '1 hour', now() - interval '1 hour', now() - interval '59 minutes', now() - interval '1 hour'
from generate_series(1, 1000000) n;
analyze absurd.t_mail, absurd.r_mail;
