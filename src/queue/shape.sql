-- One table as JSON. c is its row in pg_class, and n that of its schema. Nothing here locks the table.
jsonb_build_object(
  'schema', n.nspname, 'table', c.relname,
  'rows', case when c.relkind = 'p'
               then (select coalesce(sum(p.reltuples), 0) from pg_inherits i join pg_class p on p.oid = i.inhrelid
                     where i.inhparent = c.oid)
               else greatest(c.reltuples, pg_stat_get_live_tuples(c.oid)) end,
  'may_read', has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select'),
  'key', coalesce((
    select array(select a.attname from unnest(i.indkey::int2[]) with ordinality k(nr, place)
                 join pg_attribute a on a.attrelid = c.oid and a.attnum = k.nr
                 where k.place <= i.indnkeyatts order by k.place)
    from pg_index i
    where i.indrelid = c.oid and i.indisunique and i.indpred is null and i.indexprs is null
      and not exists (select from pg_attribute a
                      where a.attrelid = c.oid and a.attnum = any (i.indkey) and not a.attnotnull)
    order by i.indisprimary desc, i.indnkeyatts limit 1), '{}'),
  'is_from_utc_framework', exists (
    select from pg_class m where m.relnamespace = n.oid
      and m.relname in ('_prisma_migrations', 'ar_internal_metadata')),
  'columns', array(
    select jsonb_build_object(
      'name', a.attname, 'type_name', format_type(a.atttypid, -1), 'precision', a.atttypmod,
      'not_null', a.attnotnull,
      'kind', case when b.typtype = 'e' then 'enum'
                   when b.typcategory = 'S' then 'text'
                   when b.typname in ('int2', 'int4', 'int8') then 'integer'
                   when b.typname in ('float8', 'numeric') then 'number'
                   when b.typname in ('json', 'jsonb', 'bytea') then 'data'
                   when b.typname in ('bool', 'timestamp', 'timestamptz', 'uuid') then b.typname
                   else 'other' end,
      'labels', array(select e.enumlabel from pg_enum e where e.enumtypid = b.oid
                      order by e.enumsortorder limit 100))
    from pg_attribute a join pg_type t on t.oid = a.atttypid
    join pg_type b on b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
    where a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
    order by a.attnum limit 200))
