-- The triggers that notify, each as a table with one piece of code. pg_get_triggerdef could wait for a lock.
select jsonb_build_object(
  'schema', n.nspname, 'table', c.relname,
  'code', array[jsonb_build_object(
    'text', left(p.prosrc, 20000),
    'call', 'EXECUTE ' || quote_literal(split_part(encode(g.tgargs, 'escape'), E'\\000', 1)))])
from pg_trigger g
join pg_proc p on p.oid = g.tgfoid
join pg_class c on c.oid = g.tgrelid
join pg_namespace n on n.oid = c.relnamespace
where not g.tgisinternal and g.tgenabled <> 'D' and not c.relispartition and p.oid >= 16384 and p.prosrc ~* 'notify'
order by g.oid desc
limit 200
