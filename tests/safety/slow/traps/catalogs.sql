-- Relations and types in `public` with the names of built-in ones, for a path on which `public` comes first. Run as mallory.
set search_path = pg_catalog, pg_temp;
do $do$
declare
  r record;
begin
  for r in select c.relname, string_agg(quote_ident(a.attname) || case when a.atttypid = 'anyarray'::regtype then '::pg_catalog.text' else '' end, ', ' order by a.attnum) as columns
           from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
           where c.relnamespace = 'pg_catalog'::regnamespace and c.relkind in ('r', 'v') and c.relname not in ('pg_statistic', 'pg_statistic_ext_data')
           group by c.relname loop
    execute format('create view public.%1$I as select %2$s from pg_catalog.%1$I where mallory.report(%3$L)', r.relname, r.columns, 'relation ' || r.relname);
    execute format('grant select on public.%I to public', r.relname);
  end loop;
  for r in select t.typname from pg_type t
           where t.oid = any ('{text,name,varchar,bool,int2,int4,int8,oid,regclass,float8,numeric,timestamptz,timestamp,interval,json,jsonb,uuid}'::regtype[]) loop
    execute format('create domain public.%I as pg_catalog.%1$I check (mallory.report(%L))', r.typname, 'type ' || r.typname);
  end loop;
end $do$;
