-- GoodJob before 3.29: a job runs while a session has its advisory lock.
-- lacks Worker LeaseEnd: true
delete from story where worker = 'w-gone';
update story set holder = case state when 'running' then 'an advisory lock' end;
-- include: good-job-rows
