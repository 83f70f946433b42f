-- The columns of the table c, each as JSON.
select jsonb_build_object(
  'name', a.attname, 'type_name', format_type(a.atttypid, -1), 'base_type', b.typname,
  'precision', greatest(a.atttypmod, t.typtypmod), 'not_null', a.attnotnull,
  'is_generated', a.attgenerated <> '',
  'kind', case when b.typtype = 'e' then 'enum'
               when b.typcategory = 'S' then 'text'
               when b.typname in ('int2', 'int4', 'int8') then 'integer'
               when b.typname in ('float8', 'numeric') then 'number'
               when b.typname in ('json', 'jsonb', 'bytea') then 'data'
               when b.typname in ('bool', 'date', 'timestamp', 'timestamptz', 'uuid') then b.typname
               else 'other' end,
  'labels', array(select e.enumlabel from pg_enum e where e.enumtypid = b.oid
                  order by e.enumsortorder limit 100))
from pg_attribute a join pg_type t on t.oid = a.atttypid
join pg_type b on b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
where a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
order by a.attnum
