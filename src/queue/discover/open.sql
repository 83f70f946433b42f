-- Type names have no length modifier, because they're used in casts. `format_type(…, -1)` returns `bpchar` for
-- `character`, which matters because a cast to `character` would truncate to one character.
select current_database()::text, current_user::text, n.oid is not null, c.oid is not null,
       coalesce(has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select'), false),
       coalesce(has_schema_privilege(n.oid, 'usage') and has_any_column_privilege(c.oid, 'update'), false),
       coalesce(has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'delete'), false),
       to_jsonb(array({columns})),
       getdatabaseencoding() = 'SQL_ASCII', coalesce(case when c.relhassubclass then 'p' else c.relkind::text end, ''),
       coalesce(c.relkind = 'r' and not c.relhassubclass
                and greatest(c.reltuples, pg_stat_get_live_tuples(c.oid)) < 1000, false),
       (with recursive below(oid) as (
          select inhrelid from pg_inherits where inhparent = c.oid
          union select i.inhrelid from pg_inherits i join below on i.inhparent = below.oid
        ) select count(*) from below)
from (select 1) one
left join pg_namespace n on n.nspname = $1
left join pg_class c on c.relnamespace = n.oid and c.relname = $2 and c.relkind in ('r', 'p', 'v', 'f')
