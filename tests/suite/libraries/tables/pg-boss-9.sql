-- pg-boss 9, whose columns have no underscores.
-- writes Release Retry RunNow: startafter=now keepuntil=*
-- writes Retry: state=created completedon=null
-- writes GiveUp: completedon=now
do $$
declare
  name text;
begin
  foreach name in array '{retry_count, start_after, created_on, started_on, completed_on, keep_until}'::text[] loop
    execute format('alter table pgboss.job rename %s to %s', replace(name, '_', ''), name);
  end loop;
-- include: pg-boss-rows
  foreach name in array '{retry_count, start_after, created_on, started_on, completed_on, keep_until}'::text[] loop
    execute format('alter table pgboss.job rename %s to %s', name, replace(name, '_', ''));
  end loop;
end $$;
update pgboss.job set expirein = '1 h';
