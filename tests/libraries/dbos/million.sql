-- finished workflows stay in the table
insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, created_at, completed_at)
select 'old-' || n, 'SUCCESS', 'send', 'mail', n, n from generate_series(1, 1000000) n;
analyze dbos.workflow_status;
