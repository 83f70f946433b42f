-- Procrastinate 2.15.
-- lacks Worker: true
update story set holder = case state when 'running' then 'a worker of default' end;
-- include: procrastinate-rows
