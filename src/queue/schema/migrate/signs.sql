-- The schema's relations, columns, functions and triggers, and its queues. `own` has the user-defined queues.
with home as (select oid from pg_namespace where nspname = 'pgwake'),
relations as (
  select c.oid, c.relname::text as name, c.relkind as kind, c.reloptions as options, i.indisvalid as is_valid
  from pg_class c left join pg_index i on i.indexrelid = c.oid where c.relnamespace = (select oid from home)),
columns as not materialized (
  select c.relname::text as relation, a.attname::text as name, a.attrelid, a.attnum
  from pg_class c join pg_attribute a on a.attrelid = c.oid and not a.attisdropped
  where c.relnamespace = (select oid from home)),
functions as (
  select oid, proname::text as name, pronargs as arguments, prosrc as source from pg_proc
  where pronamespace = (select oid from home)),
triggers as (
  select t.oid, t.tgname::text as name, r.name as relation
  from pg_trigger t join relations r on r.oid = t.tgrelid),
own as ({own}),
queues as (select name from own union values ('jobs'), ('outbox'))
select array[{conditions}]
