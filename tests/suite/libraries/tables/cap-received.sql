-- CAP's inbox.
-- states: ready=Scheduled done=Succeeded failed=Failed
update story set type_name = 'billing/' || kind;
alter table cap.received rename to published;
-- include: cap
alter table cap.published rename to received;
update cap.received set "Group" = 'billing';
