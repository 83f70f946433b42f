-- CAP's outbox. A message that waits for a retry is Failed, too, and its times are the application's local ones.
-- zone: UTC
-- states: ready=Scheduled scheduled=Delayed done=Succeeded failed=Failed
-- lacks Worker LeaseEnd Ended: true
update story set counter = failures;
delete from story where is_retry;
update story set error_line = 'BrokerException: ' || error;
insert into cap.published ("Id", "Name", "StatusName", "Retries", "Added", "ExpiresAt", "Content")
select n, kind, word, failures, added,
  case state when 'scheduled' then due when 'failed' then added + interval '15 days' else ended + interval '1 day' end,
  json_strip_nulls(json_build_object(
    'Headers', json_build_object('cap-msg-name', kind, 'cap-exception', 'BrokerException-->' || error), 'Value', payload))
from story;

create temporary view stored as
select "Id" + 4700 as order_no, "Id" as id, pg_temp.state("StatusName", "ExpiresAt"), to_json(t) as whole from cap.published t;
