-- Spring Modulith, with the second version of its schema.
-- states: ready=PUBLISHED retry=RESUBMITTED running=PROCESSING done=COMPLETED failed=FAILED
-- lacks Worker LeaseEnd Error: true
-- lacks Ended: state <> 'done'
update story set type_name = 'Jobs.' || kind || '(OrderPlaced)', holder = case state when 'running' then 'a listener' end;
-- A listener starts when its event is submitted.
update story set due = started where not waits;
insert into event_publication
select uuid, 'com.shop.OrderPlaced', 'com.shop.Jobs.' || kind || '(com.shop.OrderPlaced)', compact, word, attempts, added, due,
  case state when 'done' then ended end
from story;

create temporary view stored as
select right(id::text, 4) as order_no, id, pg_temp.state(status, null), to_json(t) as whole from event_publication t;
