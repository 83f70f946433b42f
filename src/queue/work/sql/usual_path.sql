-- Like `sql::usual_path`, but switches the search_path only if an update or delete may fire a trigger that needs it.
-- Switching makes the server replan the statement on every execution.
(select count(set_config('search_path', current_setting('pgwake.usual_path'), true)) from pg_class c
    where c.oid = {table_name}::regclass and (c.relkind = 'p' or c.relhassubclass or exists (
      select from pg_trigger g where g.tgrelid = c.oid and not g.tgisinternal and g.tgtype & 24 <> 0
      and g.tgname <> 'pgwake_plain_sql'))) is not null
