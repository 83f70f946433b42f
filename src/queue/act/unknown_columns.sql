-- The columns of the table $1.$2 that can be a job's state, except those in $3. A default is constant if it calls only
-- immutable functions of PostgreSQL itself, so it's safe to evaluate. Without a relation, pg_get_expr takes no lock.
select a.attname::text as name,
       '(' || pg_get_expr(e.tree, 0) || ')::' || format_type(coalesce(nullif(t.typbasetype, 0), t.oid), greatest(a.atttypmod, t.typtypmod))
         as default_sql
from pg_class c join pg_namespace n on n.oid = c.relnamespace
join pg_attribute a on a.attrelid = c.oid join pg_type t on t.oid = a.atttypid
left join pg_attrdef d on d.adrelid = c.oid and d.adnum = a.attnum,
lateral (select coalesce(d.adbin, t.typdefaultbin)) e(tree)
where n.nspname = $1 and c.relname = $2 and a.attnum > 0 and not a.attisdropped and a.attname::text <> all ($3)
  and a.attgenerated = '' and (not a.attnotnull or 'bool'::regtype in (t.oid, t.typbasetype))
  and coalesce(e.tree::text, '') !~ 'SQLVALUEFUNCTION|NEXTVALUEEXPR'
  and not exists (
    select from regexp_matches(e.tree::text, ':(?:op)?funcid ([0-9]+)', 'g') f(id) join pg_proc p on p.oid = f.id[1]::oid
    where p.provolatile <> 'i' or p.pronamespace <> 'pg_catalog'::regnamespace)
order by a.attnum
