-- One table as JSON. c is its row in pg_class, and n that of its schema. Nothing here locks the table.
select jsonb_build_object(
  'schema', n.nspname, 'table', c.relname,
  'rows', case when c.relkind = 'p'
               then (select coalesce(sum(p.reltuples), 0) from pg_inherits i join pg_class p on p.oid = i.inhrelid
                     where i.inhparent = c.oid)
               else greatest(c.reltuples, pg_stat_get_live_tuples(c.oid)) end,
  'has_deletes', pg_stat_get_tuples_deleted(c.oid) > 0
                 or exists (select from pg_inherits i where i.inhparent = c.oid and pg_stat_get_tuples_deleted(i.inhrelid) > 0),
  'updates', pg_stat_get_tuples_updated(c.oid),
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
  'columns', array({columns} limit 200))
{from}
