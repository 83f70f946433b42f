-- claim
select dbos.workflow_status.workflow_uuid from dbos.workflow_status
where dbos.workflow_status.queue_name = 'mail'::varchar and status = 'ENQUEUED' order by priority, created_at for update skip locked;

-- claim
select dbos.workflow_status.workflow_uuid from dbos.workflow_status
where dbos.workflow_status.queue_name = 'mail'::varchar and status = 'ENQUEUED' order by priority, created_at limit 3 for update nowait;

-- other: the sweep for timeouts
update dbos.workflow_status set status = 'CANCELLED', started_at_epoch_ms = null where workflow_uuid in (
  select workflow_uuid from dbos.workflow_status where workflow_deadline_epoch_ms < 1 limit 100 for update skip locked);
