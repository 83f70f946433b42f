-- The parts of a table that the server has to write out as SQL, for which it may wait for a lock. $1 the table.
select jsonb_build_object(
  'columns', array(
    select jsonb_build_object(
      'name', a.attname,
      'default', (select left(pg_get_expr(d.adbin, d.adrelid), 300) from pg_attrdef d
                  where d.adrelid = c.oid and d.adnum = a.attnum),
      'comment', left(col_description(c.oid, a.attnum), 500),
      'checks', array(select left(pg_get_constraintdef(k.oid), 4000) from pg_constraint k
                      where k.contype = 'c'
                        and (k.conrelid = c.oid and k.conkey = array[a.attnum] or k.contypid = a.atttypid)
                      limit 5),
      'refers_to', (select jsonb_build_object(
                      'relation', format('%I.%I', rn.nspname, r.relname),
                      'key', (select attname from pg_attribute where attrelid = r.oid and attnum = k.confkey[1]),
                      'texts', array(select x.attname from pg_attribute x join pg_type t on t.oid = x.atttypid
                                     where x.attrelid = r.oid and x.attnum > 0 and t.typcategory in ('S', 'E')
                                     order by x.attnum limit 5))
                    from pg_constraint k join pg_class r on r.oid = k.confrelid
                    join pg_namespace rn on rn.oid = r.relnamespace
                    where a.attname ~* 'stat|stage|phase'
                      and k.contype = 'f' and k.conrelid = c.oid and k.conkey = array[a.attnum]
                      and has_schema_privilege(rn.oid, 'usage') and has_table_privilege(r.oid, 'select')
                    limit 1),
      'traits', jsonb_build_object(
        'plain_type', (select case b.typtype when 'd' then 'text' else format_type(b.oid, -1) end
                       from pg_type t join pg_type b on b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
                       where t.oid = a.atttypid),
        'is_foreign_key', exists (select from pg_constraint k
                                  where k.contype = 'f' and k.conrelid = c.oid and a.attnum = any (k.conkey)),
        'is_serial', a.attidentity <> '' or exists (
          select from pg_attrdef d
          where d.adrelid = c.oid and d.adnum = a.attnum and pg_get_expr(d.adbin, d.adrelid) like 'nextval(%'),
        'leads_index', exists (select from pg_index i where i.indrelid = c.oid and i.indkey[0] = a.attnum),
        'is_indexed_descending', exists (
          select from pg_index i
          where i.indrelid = c.oid and i.indoption[array_position(i.indkey::int2[], a.attnum)] & 1 = 1)),
      'common', array(select left(v, 64) from pg_stats s, unnest(s.most_common_vals::text::text[]) v
                      where a.attname ~* 'stat|stage|phase' and s.n_distinct between 1 and 30
                        and s.schemaname = n.nspname and s.tablename = c.relname and s.attname = a.attname
                      limit 30))
    from pg_attribute a where a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
    order by a.attnum limit 200),
  'predicates', array(select left(pg_get_expr(i.indpred, c.oid), 1000) from pg_index i
                      where i.indrelid = c.oid and i.indpred is not null limit 20),
  'indexes', array(
    select jsonb_build_object(
      'is_unique', i.indisunique, 'predicate', left(pg_get_expr(i.indpred, c.oid), 1000),
      'columns', array(select coalesce(a.attname, '') from unnest(i.indkey::int2[]) with ordinality k(nr, place)
                       left join pg_attribute a on a.attrelid = c.oid and a.attnum = k.nr
                       where k.place <= i.indnkeyatts order by k.place))
    from pg_index i where i.indrelid = c.oid and i.indisvalid order by i.indexrelid limit 40),
  'has_children', c.relkind = 'r' and exists (select from pg_inherits i where i.inhparent = c.oid),
  'cascades', array(select jsonb_build_object('name', k.conname, 'table', k.conrelid::regclass::text)
                    from pg_constraint k
                    where k.contype = 'f' and k.confrelid = c.oid and k.confdeltype = 'c' and k.conparentid = 0
                    order by k.conname limit 5),
  'rules', array(select jsonb_build_object('name', k.conname, 'condition', pg_get_expr(k.conbin, c.oid))
                 from pg_constraint k
                 where k.contype = 'c' and k.conrelid = c.oid and 0 < all (k.conkey) and length(k.conbin::text) < 100000
                   and k.conbin::text !~ 'FUNCEXPR|COERCETODOMAIN|COERCEVIAIO'
                   and not exists (select from pg_depend d
                                   where d.classid = 'pg_constraint'::regclass and d.objid = k.oid
                                     and d.refclassid in ('pg_proc'::regclass, 'pg_operator'::regclass))
                 order by k.conname limit 20),
  -- Code that may run when a row is added: triggers, rules, and functions that insert and notify.
  'code', array(
    (select jsonb_build_object('text', left(p.prosrc, 20000), 'call', pg_get_triggerdef(g.oid))
     from pg_trigger g join pg_proc p on p.oid = g.tgfoid
     where g.tgrelid = c.oid and not g.tgisinternal and g.tgenabled <> 'D' and g.tgtype & 4 <> 0 limit 10)
    union all
    (select jsonb_build_object('text', left(pg_get_ruledef(r.oid), 20000)) from pg_rewrite r
     where r.ev_class = c.oid and r.ev_type = '3' limit 10)
    union all
    (select jsonb_build_object('text', left(p.prosrc, 20000)) from pg_proc p
     where p.oid >= 16384 and p.prosrc ~* 'notify'
       and c.relname::text in (select (regexp_matches(p.prosrc, 'insert\s+into\s+(?:\S+\.)?"?(\w+)', 'gi'))[1])
     limit 10)))
from pg_class c join pg_namespace n on n.oid = c.relnamespace
where c.oid = to_regclass($1)
