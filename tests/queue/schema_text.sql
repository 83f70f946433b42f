-- The schema pgwake as text, one row for each object. Unlike pg_dump, it's the same in all versions of PostgreSQL.
with relations as (
    select c.* from pg_class c where c.relnamespace = 'pgwake'::regnamespace
), table_lines as (
    select a.attrelid as relation, 1 as part, lpad(a.attnum::text, 3) as place,
           concat_ws(' ', quote_ident(a.attname), format_type(a.atttypid, a.atttypmod),
                     case when a.attnotnull then 'NOT NULL' end,
                     case when a.attidentity = 'a' then 'GENERATED ALWAYS AS IDENTITY' end,
                     'DEFAULT ' || pg_get_expr(d.adbin, d.adrelid, true)) as line
    from pg_attribute a left join pg_attrdef d on (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
    where a.attnum > 0 and not a.attisdropped and a.attrelid in (select oid from relations)
    union all
    select conrelid, 2, conname,
           format('CONSTRAINT %I %s', conname, regexp_replace(pg_get_constraintdef(oid, true), '\s+', ' ', 'g'))
    from pg_constraint where connamespace = 'pgwake'::regnamespace and contype not in ('n', 't')
), objects(kind, name, text) as (
    select 1, r.relname::text, concat_ws(E'\n',
        format(E'CREATE TABLE %s (\n    %s\n)%s;', r.oid::regclass,
               (select string_agg(l.line, E',\n    ' order by l.part, l.place collate "C")
                from table_lines l where l.relation = r.oid),
               ' WITH (' || array_to_string(r.reloptions, ', ') || ')'),
        (select string_agg(pg_get_indexdef(i.indexrelid, 0, true) || ';', E'\n' order by x.relname)
         from pg_index i join relations x on x.oid = i.indexrelid where i.indrelid = r.oid and not i.indisprimary),
        (select string_agg(pg_get_triggerdef(t.oid, true) || ';', E'\n' order by t.tgname)
         from pg_trigger t where t.tgrelid = r.oid and not t.tgisinternal),
        (select string_agg(format('COMMENT ON %s IS %L;', coalesce('COLUMN ' || r.oid::regclass || '.' || a.attname,
                                  'TABLE ' || r.oid::regclass), d.description), E'\n' order by d.objsubid)
         from pg_description d left join pg_attribute a on (a.attrelid, a.attnum) = (d.objoid, d.objsubid)
         where d.classoid = 'pg_class'::regclass and d.objoid = r.oid),
        (select string_agg(format('GRANT %s ON %s TO PUBLIC;', g.privilege_type, r.oid::regclass), E'\n')
         from aclexplode(r.relacl) g where g.grantee = 0))
    from relations r where r.relkind = 'r'
    union all
    select 2, r.relname, format('CREATE SEQUENCE %s MINVALUE %s START %s;', r.oid::regclass, s.seqmin, s.seqstart)
    from relations r join pg_sequence s on s.seqrelid = r.oid
    where not exists (select from pg_depend d where d.objid = r.oid and d.deptype = 'i')
    union all
    select 3, p.oid::regprocedure::text, concat_ws(E'\n',
        rtrim(pg_get_functiondef(p.oid), E'\n') || ';',
        case when not has_function_privilege('public', p.oid, 'execute')
             then format('REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC;', p.oid::regprocedure) end,
        'COMMENT ON FUNCTION ' || p.oid::regprocedure || ' IS ' || quote_literal(obj_description(p.oid, 'pg_proc')) || ';')
    from pg_proc p where p.pronamespace = 'pgwake'::regnamespace
)
select text from objects order by kind, name collate "C"
