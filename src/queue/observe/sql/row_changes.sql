-- $1 a table. Each partition or child has its own statistics.
with recursive tree(oid) as (
  select $1::text::regclass::oid
  union select i.inhrelid from pg_inherits i join tree on i.inhparent = tree.oid
)
select current_setting('track_counts')::bool
         and bool_and((select c.relkind in ('r', 'p') from pg_class c where c.oid = tree.oid)) as is_counted,
       sum(pg_stat_get_tuples_inserted(oid))::int8 as inserted,
       sum(pg_stat_get_tuples_deleted(oid))::int8 as deleted,
       sum(pg_stat_get_live_tuples(oid))::int8 as live,
       sum(pg_stat_get_vacuum_count(oid) + pg_stat_get_autovacuum_count(oid)
           + pg_stat_get_analyze_count(oid) + pg_stat_get_autoanalyze_count(oid))::int8 as recounts,
       sum(pg_stat_get_ins_since_vacuum(oid))::int8 as inserted_since_vacuum,
       case when count(*) = 1 then
         date_part('epoch', now() - max(greatest(pg_stat_get_last_vacuum_time(oid), pg_stat_get_last_autovacuum_time(oid))))
       end as vacuumed_ago_s,
       (select pg_stat_get_db_xact_rollback(d.oid) from pg_database d where d.datname = current_database()) as aborted
from tree
