-- Laravel: serialized PHP inside JSON. The jobs have a long timeout of their own, so that a lease outlasts the test.
-- states: ready scheduled running done failed
-- changes: Release Retry GiveUp Undo
-- writes Release: reserved_at=null
-- writes Retry: attempts=0 reserved_at=null available_at=now created_at=now
-- writes GiveUp: id=* uuid=* connection=database exception=* failed_at=now
-- lacks Row: state = 'done'
-- lacks Worker: true
-- lacks Added Attempts: state = 'failed'
-- lacks Error Ended: is_retry
-- lacks LeaseEnd: state <> 'running'
-- A failed job has only one time.
update story set due = ended where state = 'failed';
update story set type_name = 'default/App\Jobs\' || kind, holder = case state when 'running' then 'a worker' end,
  error_line = 'RuntimeException: ' || error;
create temporary view messages as
select *, format('{"uuid":"%s","displayName":%s,"job":"Illuminate\\Queue\\CallQueuedHandler@call","maxTries":3,"timeout":3590,'
                 '"retryUntil":null,"data":{"commandName":%2$s,"command":%s}}', uuid, to_json(class),
                 replace(to_json(pg_temp.php_object(class, payload))::text, '~', '\u0000')) as body
from story, concat('App\Jobs\', kind) class;
insert into jobs (queue, payload, attempts, reserved_at, available_at, created_at)
select 'default', body, attempts, case state when 'running' then extract(epoch from started) end, extract(epoch from due),
  extract(epoch from added)
from messages where finished is null order by n;
insert into failed_jobs (uuid, connection, queue, payload, exception, failed_at)
select uuid, 'database', 'default', body, error_line || E'\nStack trace:\n#0 {main}', ended from messages where state = 'failed' order by n;

create temporary view stored as
select substring(payload from ';i:(\d+);') as order_no, id::text, to_jsonb(t) - 'id' as whole,
  case when reserved_at is null then pg_temp.by_due(to_timestamp(available_at)) else 'running' end as state
from jobs t
union all select right(uuid, 4), uuid, to_jsonb(t), 'failed' from failed_jobs t;
