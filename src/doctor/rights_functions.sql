-- The functions that are called by name ($1 schemas, $2 names), or by a trigger when table $3 is changed as $4 says.
select p.oid, format('%I.%I(%s)', n.nspname, p.proname, pg_get_function_identity_arguments(p.oid)) as name,
       p.prorettype = 'trigger'::regtype or has_function_privilege(p.oid, 'execute') as is_granted,
       -- The body of a SECURITY DEFINER function has the rights of its owner.
       case when not p.prosecdef then left(p.prosrc, 100000) else '' end as body
from pg_proc p join pg_namespace n on n.oid = p.pronamespace
where p.oid >= 16384 and p.oid in (
  select f.oid from unnest($1::text[], $2::text[]) m(schema, name)
  join pg_namespace s on s.nspname = m.schema join pg_proc f on f.pronamespace = s.oid and f.proname = m.name
  union all
  select t.tgfoid from unnest($3::oid[], $4::text[]) w(relation, privilege) join pg_trigger t on t.tgrelid = w.relation
  where t.tgenabled in ('O', 'A')
    and t.tgtype & case w.privilege when 'insert' then 4 when 'delete' then 8 when 'update' then 16 else 0 end <> 0)
order by 2
limit 200
