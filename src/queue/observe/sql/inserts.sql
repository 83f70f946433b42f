-- $1 a table. Each partition or child has its own statistics, and a view or a foreign table has none.
with recursive tree(oid) as (
  select $1::text::regclass::oid
  union select i.inhrelid from pg_inherits i join tree on i.inhparent = tree.oid
)
select sum(pg_stat_get_tuples_inserted(oid))::int8 as arrived,
       current_setting('track_counts')::bool
         and (select relkind in ('r', 'p') from pg_class where oid = $1::text::regclass) as is_known
from tree
