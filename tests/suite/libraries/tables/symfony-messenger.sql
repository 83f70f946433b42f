-- Symfony Messenger with a failure transport: serialized PHP with backslashes added. Each failure makes a new row.
-- states: ready scheduled running done failed
-- changes: Release
-- writes Release: delivered_at=null
-- lacks Row: state = 'done'
-- lacks Worker: true
-- lacks LeaseEnd: state <> 'running'
update story set counter = failures;
update story set type_name = case state when 'failed' then 'failed' else 'default' end || '/App\' || kind,
  holder = case state when 'running' then 'a worker' end, error_line = 'RuntimeException: ' || error;
update story set added = ended where error is not null;
update story set due = ended where state = 'failed';
create function pg_temp.stamp(class text, variadic fields text[]) returns text language sql as $$
  select pg_temp.php('O', name) || ':' || count(*) || ':{'
    || string_agg(pg_temp.php('s', '~' || name || '~' || fields[i]) || ';' || fields[i + 1] || ';', '' order by i) || '}'
  from concat('Symfony\Component\Messenger\Stamp\', class) name, generate_series(1, cardinality(fields), 2) i group by name $$;
insert into messenger_messages (id, body, headers, queue_name, created_at, available_at, delivered_at)
select n, replace(regexp_replace(concat(
    pg_temp.php('O', envelope), ':2:{', pg_temp.php('s', '~' || envelope || '~stamps'), ';a:1:{',
    case when error is not null then pg_temp.stamp('ErrorDetailsStamp', 'exceptionClass', pg_temp.php('s', 'RuntimeException'),
      'exceptionMessage', pg_temp.php('s', error), 'flattenException', 'N') end,
    (select string_agg(pg_temp.stamp('RedeliveryStamp', 'retryCount', 'i:' || i % 3), '') from generate_series(1, failures) i),
    case state when 'failed' then pg_temp.stamp('SentToFailureTransportStamp', 'originalReceiverName', pg_temp.php('s', 'async')) end,
    '}', pg_temp.php('s', '~' || envelope || '~message'), ';', pg_temp.php_object('App\' || kind, payload), '}'),
    '["\\]', '\\\&', 'g'), '~', '\0'),
  '[]', split_part(type_name, '/', 1), added, due, case state when 'running' then started end
from story, concat('Symfony\Component\Messenger\Envelope') envelope where state <> 'done';

create temporary view stored as
select id + 4700 as order_no, id, to_json(t) as whole,
  case when queue_name = 'failed' then 'failed' when delivered_at is null then pg_temp.by_due(available_at) else 'running' end as state
from messenger_messages t;
