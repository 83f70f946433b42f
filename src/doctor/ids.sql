-- Integer columns that get their values from a sequence, in the table $1 and in the tables that refer to it.
with tables(oid) as (
  select to_regclass($1)::oid
  union
  select f.conrelid from pg_constraint f
  where f.contype = 'f' and f.confrelid = to_regclass($1) and f.conparentid = 0
), integers as materialized (
  select a.attrelid, a.attnum, format('%I.%I', n.nspname, c.relname) as "table",
         quote_ident(a.attname) as "column", w.max,
         has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select') as may_read,
         c.relkind = 'r' and not c.relhassubclass and pg_relation_size(c.oid) < 10e6 as is_small,
         exists (select from pg_depend d
                 where d.refclassid = 'pg_class'::regclass and d.refobjid = c.oid and d.refobjsubid = a.attnum
                   and d.classid in ('pg_rewrite'::regclass, 'pg_trigger'::regclass, 'pg_policy'::regclass))
         or exists (select from pg_partitioned_table p
                    where p.partrelid = c.oid and a.attnum = any (p.partattrs)) as is_pinned
  from tables t
  join pg_class c on c.oid = t.oid
  join pg_namespace n on n.oid = c.relnamespace
  join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
  join pg_type y on y.oid = a.atttypid
  join (values ('int2'::regtype, 32767), ('int4', 2147483647), ('int8', 9223372036854775807)) w(type, max)
    on w.type in (y.oid, y.typbasetype)
)
select i."table", i."column", format('%I.%I', n.nspname, c.relname), i.attrelid = to_regclass($1),
       s.seqmin, s.seqmax, s.seqincrement, s.seqcycle,
       has_schema_privilege(n.oid, 'usage') and has_sequence_privilege(s.seqrelid, 'select'),
       has_schema_privilege(n.oid, 'usage') and has_sequence_privilege(s.seqrelid, 'select, usage'),
       i.may_read and (i.is_small or exists (
         select from pg_index x join pg_class xc on xc.oid = x.indexrelid join pg_am m on m.oid = xc.relam
         where x.indrelid = i.attrelid and x.indkey[0] = i.attnum and x.indisvalid and x.indpred is null
           and m.amname = 'btree')),
       (select json_agg(o order by o.attrelid <> i.attrelid, o."table")::text from integers o
        where (o.attrelid, o.attnum) = (i.attrelid, i.attnum) or exists (
          select from pg_constraint f
          where f.contype = 'f' and f.confrelid = i.attrelid and f.conrelid = o.attrelid
            and f.conkey[array_position(f.confkey, i.attnum)] = o.attnum))
from integers i
left join pg_attrdef v on v.adrelid = i.attrelid and v.adnum = i.attnum
cross join lateral (
  -- The column's default calls the sequence. One that computes an id from its value doesn't count.
  select d.refobjid from pg_depend d
  where d.classid = 'pg_attrdef'::regclass and d.objid = v.oid and d.refclassid = 'pg_class'::regclass
    and pg_get_expr(v.adbin, v.adrelid) ~ '^\(?nextval\(''.*''::regclass\)(\)::\w+)?$'
  union
  -- The column has no default, and owns the sequence, as an identity column does.
  select d.objid from pg_depend d
  where v.oid is null and d.classid = 'pg_class'::regclass and d.refclassid = 'pg_class'::regclass
    and d.refobjid = i.attrelid and d.refobjsubid = i.attnum and d.deptype in ('a', 'i')
) used(oid)
join pg_sequence s on s.seqrelid = used.oid
join pg_class c on c.oid = s.seqrelid
join pg_namespace n on n.oid = c.relnamespace
order by 4 desc, 1, 2
limit 20
