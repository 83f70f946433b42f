-- JobRunr: the job and its history are one JSON text. Its server polls rarely, so that a lease outlasts the test.
-- states: ready=ENQUEUED scheduled=SCHEDULED running=PROCESSING done=SUCCEEDED failed=FAILED cancelled=DELETED
-- lacks LeaseEnd: state <> 'running'
-- lacks Ended: is_retry
-- Only a waiting job has a due time. For the others, the last change of state stands in.
update story set due = changed where not waits;
update story set type_name = 'Jobs.' || kind, holder = worker || ':' || left(md5(worker), 8),
  error_line = 'java.io.IOException: ' || error;
insert into jobrunr_backgroundjobservers values (md5('w-west')::uuid, 'w-west', 1, 900, now() - interval '2 days', now());
insert into jobrunr_jobs (id, state, jobsignature, jobasjson, createdat, updatedat, scheduledat)
select uuid, word, 'com.shop.Jobs.' || kind || '(com.shop.Order)',
  concat('{"jobDetails":{"jobParameters":[{"className":"com.shop.Order","object":', compact, '}]},',
    '"jobHistory":[{"state":"ENQUEUED"}',
    repeat(concat(
      format(',{"state":"PROCESSING","createdAt":"%s","serverId":"%s","serverName":"%s"}', pg_temp.iso(started), md5(worker)::uuid, worker),
      ',{"state":"FAILED","createdAt":"' || pg_temp.iso(ended) || '","exceptionType":"java.io.IOException","exceptionMessage":'
        || to_json(error) || '}'), attempts), ']}'),
  added, case state when 'ready' then due else changed end, case state when 'scheduled' then due end
from story;

create temporary view stored as
select right(id, 4) as order_no, id, pg_temp.state(state, scheduledat), to_json(t) as whole from jobrunr_jobs t;
