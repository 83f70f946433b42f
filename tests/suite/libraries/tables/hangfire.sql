-- Hangfire: a row for each step of a job, and each argument as JSON inside a string.
-- states: ready=Enqueued scheduled=Scheduled running=Processing done=Succeeded failed=Failed cancelled=Deleted
-- lacks Worker LeaseEnd: state <> 'running'
-- Only a waiting job has a due time. For the others, the last change of state stands in.
update story set due = changed where not waits;
update story set type_name = 'default/Jobs.' || kind, error_line = 'System.IO.IOException: ' || error;
insert into hangfire.state (jobid, name, createdat, data)
select n, name, at, data from story, lateral (
  select 1, 'Enqueued', added, '{"Queue": "default"}'::jsonb where attempts > 0
  union all select 2 * i, 'Processing', started, jsonb_build_object('ServerId', worker) from generate_series(1, attempts) i
  union all select 2 * i + 1, 'Failed', ended, jsonb_build_object('ExceptionType', 'System.IO.IOException', 'ExceptionMessage', error)
            from generate_series(1, failures) i
  union all select 9, word, due, '{"Queue": "default"}' where state = 'ready'
  union all select 9, word, changed, '{}' where state in ('scheduled', 'done', 'cancelled')
) s(step, name, at, data) order by at, n, step;
insert into hangfire.job (id, stateid, statename, invocationdata, arguments, createdat)
select n, (select max(id) from hangfire.state where jobid = n), word,
  jsonb_build_object('Type', 'Shop.Jobs, Shop', 'Method', kind, 'Queue', 'default'), jsonb_build_array(compact), added
from story;
insert into hangfire.jobqueue (jobid, queue, fetchedat)
select n, 'default', case state when 'running' then lease_end - interval '30 min' end from story where state in ('ready', 'running');
insert into hangfire.set (key, score, value)
select 'schedule', extract(epoch from due), 'default:' || n from story where state = 'scheduled';

create temporary view stored as
select id + 4700 as order_no, id, words.state, to_json(t) as whole from hangfire.job t join words on word = statename;
