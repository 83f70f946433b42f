-- The size of the tables named $2 in the schema $1, with their partitions and children.
with recursive tables(oid) as (
  select c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where n.nspname = $1 and c.relname = any ($2)
  union
  select i.inhrelid from tables join pg_inherits i on i.inhparent = tables.oid
), sized as (
  select c.oid, greatest(c.reltuples, 0) as live_rows, pg_relation_size(c.oid) / current_setting('block_size')::int8 as pages,
         c.relkind = 'p' or c.relkind = 'r' and a.amname = 'heap' as has_pages
  from tables join pg_class c on c.oid = tables.oid left join pg_am a on a.oid = c.relam
)
select bool_and(has_pages) as has_pages, max(pages) as pages, sum(pages)::int8 as all_pages,
       (sum(live_rows) filter (where pages > 0))::int8 as live_rows, sum(pg_stat_get_dead_tuples(oid))::int8 as dead_rows,
       sum(pg_relation_filenode(oid)::int8) filter (where pages > 0)::int8 as files,
       current_setting('track_counts')::bool and not pg_is_in_recovery() as has_counters,
       sum(pg_stat_get_tuples_deleted(oid))::int8 as deleted, sum(pg_stat_get_tuples_updated(oid))::int8 as updated
from sized
