-- `asked` has the objects that pgwake is about to use. Returns a
-- row per object and untrusted owner. Untrusted code can be in the object itself, its dependencies (functions,
-- operators, column types, a view's tables, …) or its parts (partitions, indexes, constraints, policies, …). Defaults,
-- triggers and foreign keys only matter for writes. Casts between column types and built-in types run functions, too.
-- A schema's owner can replace everything in the schema. Manual: "pg_depend".
--
-- For relations, it also returns the owner, the name, and whether an untrusted role could create a table of the same name if
-- this one was dropped, or add a trigger or a foreign key.
{trusted},
asked(nr, is_written, class, id) as materialized (values {asked}),
used(nr, root, is_written, class, id) as (
  select nr, id, is_written, class, id from asked
  union
  select u.nr, u.root, u.is_written, o.class, o.id
  from used u cross join lateral (
    select refclassid, refobjid from pg_depend
    where classid = u.class and objid = u.id
      and (u.is_written or classid <> 'pg_constraint'::regclass or refclassid <> 'pg_class'::regclass)
    union all
    select classid, objid from pg_depend
    where refclassid = u.class and refobjid = u.id and classid <> 'pg_type'::regclass
      and (deptype <> 'n' or refclassid = 'pg_class'::regclass and classid in ('pg_class'::regclass, 'pg_constraint'::regclass)
           or u.id = u.root and refclassid = 'pg_namespace'::regclass and classid = 'pg_class'::regclass)
    union all
    select 'pg_proc'::regclass, castfunc from pg_cast
    where u.class = 'pg_type'::regclass and u.id in (castsource, casttarget) and least(castsource, casttarget) < 16384
    union all
    select 'pg_proc'::regclass, evtfoid from pg_event_trigger
    where u.class = 'pg_namespace'::regclass and u.id is not distinct from u.root and evtenabled <> 'D'
  ) o(class, id)
  where o.class = any ('{pg_class,pg_type,pg_proc,pg_constraint,pg_rewrite,pg_policy,pg_statistic_ext,pg_foreign_server,
                         pg_operator,pg_opclass,pg_opfamily,pg_amproc}'::regclass[])
     or u.is_written and o.class in ('pg_trigger'::regclass, 'pg_attrdef'::regclass)
     or u.id = u.root and o.class = 'pg_namespace'::regclass
), owner(nr, role) as materialized (
  select nr, case class
    when 'pg_class'::regclass then (select relowner from pg_class where oid = id)
    when 'pg_type'::regclass then (select typowner from pg_type where oid = id)
    when 'pg_proc'::regclass then (select proowner from pg_proc where oid = id)
    when 'pg_namespace'::regclass then (select nspowner from pg_namespace where oid = id)
    when 'pg_foreign_server'::regclass then (select srvowner from pg_foreign_server where oid = id)
  end from used
)
select a.nr, untrusted.rolname, a.id, a.is_written, c.relowner, n.nspname, c.relname,
       exists (select from aclexplode(n.nspacl || c.relacl) g where g.privilege_type in ('CREATE', 'TRIGGER', 'REFERENCES')
                 and g.grantee <> n.nspowner and g.grantee not in (select oid from trusted)),
       {triggers}
from asked a
left join lateral (
  select distinct r.rolname from owner o join pg_database d on d.datname = current_database()
  join pg_roles r on r.oid = case (select rolname from pg_roles where oid = o.role) when 'pg_database_owner' then d.datdba else o.role end
  where o.nr = a.nr and r.oid not in (select oid from trusted)
  limit 1000
) untrusted on true
left join pg_class c on c.oid = a.id and a.class = 'pg_class'::regclass
left join pg_namespace n on n.oid = c.relnamespace
