-- $1 schemas, $2 names, $3 privileges: one element for each thing that a statement may do. Returns those of existing tables.
-- $4 the job table's schema and $5 its name, $6 the columns that actions change there, or null for all.
select c.oid, format('%I.%I', n.nspname, c.relname) as name, m.privilege,
       n.nspname = $4 and c.relname = $5 as is_job_table,
       case when not has_schema_privilege(n.oid, 'usage') then quote_ident(n.nspname) end as closed_schema,
       c.relkind = 'S' or has_table_privilege(c.oid, m.privilege) as is_granted,
       case when m.privilege = 'update' and n.nspname = $4 and c.relname = $5 and $6::text[] is not null then array(
         select quote_ident(a.attname) from pg_attribute a
         where a.attrelid = c.oid and a.attnum > 0 and a.attname = any ($6) and not has_column_privilege(c.oid, a.attnum, 'update')
         order by array_position($6, a.attname::text)) end as closed_columns,
       -- An insert draws from the sequences of the defaults. To read the table's own sequences shows arrivals sooner.
       array(select format('%I.%I', sn.nspname, s.relname)
             from pg_class s join pg_namespace sn on sn.oid = s.relnamespace
             where s.oid in (select d.refobjid from pg_attrdef f join pg_depend d on d.classid = 'pg_attrdef'::regclass and d.objid = f.oid
                             where m.privilege = 'insert' and f.adrelid = c.oid and d.refclassid = 'pg_class'::regclass
                             union all
                             select c.oid
                             union all
                             select d.objid from pg_depend d
                             where m.privilege = 'select' and d.classid = 'pg_class'::regclass and d.deptype in ('a', 'i')
                               and d.refclassid = 'pg_class'::regclass and d.refobjid = c.oid)
               -- The planner may look at other relations before it looks at their kind.
               and case when s.relkind = 'S' then not has_sequence_privilege(
                     s.oid, case m.privilege when 'insert' then 'usage' else 'select, usage' end) end
             order by 1 limit 10) as closed_sequences,
       row_security_active(c.oid) and not exists (
         select from pg_policy p where {applies} and p.polpermissive and {is_open}
           and (p.polcmd = '*' or p.polcmd = translate(left(m.privilege, 1), 'siud', 'rawd')::"char")) as lacks_policy,
       row_security_active(c.oid) and exists (
         select from pg_policy p where {applies} and not p.polpermissive and p.polcmd in ('r', '*')) as is_restricted,
       row_security_active(c.oid) and exists (
         select from pg_policy p where {applies} and not p.polpermissive and {is_open} is not true
           and (p.polcmd = '*' or p.polcmd = translate(left(m.privilege, 1), 'siud', 'rawd')::"char")) as may_be_forbidden
from unnest($1::text[], $2::text[], $3::text[]) m(schema, name, privilege)
join pg_namespace n on n.nspname = m.schema
join pg_class c on c.relnamespace = n.oid and c.relname = m.name
  and (c.relkind in ('r', 'p', 'v', 'f') or c.relkind = 'S' and m.privilege = 'insert')
order by 4 desc, 2, array_position('{select,insert,update,delete}', m.privilege)
limit 1000
