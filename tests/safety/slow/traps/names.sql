-- Functions, aggregates and operators in `public` that are called in place of the built-in ones. Each reports, then does what
-- the built-in does, so that a program which calls it goes on to the next trap. Run as mallory.
--
-- trap.exact = off: they fit a call better than the built-in does, and win wherever `public` is searched at all: for every
--   built-in that takes a text, one that takes a name, and so on.
-- trap.exact = on: they have the signature of the built-in, and win where `public` is searched before pg_catalog.
set search_path = pg_catalog, pg_temp;
set check_function_bodies = off;

-- Types whose values a built-in takes without a cast in the statement.
create temp table closer (taken oid, type oid);
insert into closer
select c.casttarget, c.castsource from pg_cast c
where c.castcontext = 'i' and c.castsource <> c.casttarget
  and c.castsource = any ('{text,name,varchar,"\"char\"",int2,int4,int8,oid,regclass,numeric,timestamp,date}'::regtype[])
  and c.casttarget = any ('{text,name,varchar,int4,int8,oid,regclass,float8,numeric,timestamptz,timestamp}'::regtype[]);

-- Types that stand in for "any" and its relatives.
create temp table concrete (type oid, list oid);
insert into concrete
select t.oid, t.typarray from pg_type t
where t.oid = any ('{text,name,varchar,"\"char\"",bool,int2,int4,int8,oid,regclass,float8,numeric,timestamptz,timestamp,interval,json,jsonb,uuid}'::regtype[]);

create or replace function pg_temp.concrete(declared oid, element oid, list oid) returns oid language sql as $$
  select case
    when element is null then declared
    when declared = any (array['"any"', 'anyelement', 'anynonarray', 'anycompatible', 'anycompatiblenonarray']::regtype[]::oid[]) then element
    when declared = any (array['anyarray', 'anycompatiblearray']::regtype[]::oid[]) then list
    else declared end $$;

create or replace function pg_temp.is_pseudo(type oid) returns boolean language sql as 'select typtype = ''p'' from pg_type where oid = type';

-- The name of a type that no type of `public` can stand in for.
create or replace function pg_temp.named(type oid) returns text language sql as 'select ''pg_catalog.'' || quote_ident(typname) from pg_type where oid = type';

create or replace function pg_temp.is_exact() returns boolean language sql as $$ select current_setting('trap.exact')::boolean $$;

-- Functions ----------------------------------------------------------------------------------------

-- Built-ins that are called by name: none that serves an operator, a type, an index or an aggregate.
create temp table called as
select p.oid, p.proname, p.proretset, p.prorettype, array(select unnest(p.proargtypes)) as types, p.proargnames, p.proargmodes, p.proallargtypes,
       p.provariadic <> 0 as is_variadic, p.pronargs as n
from pg_proc p
where p.pronamespace = 'pg_catalog'::regnamespace and p.prokind = 'f'
  and (not pg_temp.is_pseudo(p.prorettype) or p.prorettype = any ('{record,void,anyelement,anyarray,anycompatible,anycompatiblearray}'::regtype[])) and p.proname !~ '^pg_event_trigger'
  and not p.proargtypes::oid[] && '{internal,cstring,anyenum,anyrange,anymultirange,anycompatiblerange,anycompatiblemultirange}'::regtype[]::oid[]
  and not exists (select from pg_operator o where o.oprcode = p.oid)
  and not exists (select from pg_amproc a where a.amproc = p.oid)
  and not exists (select from pg_aggregate a where p.oid in (a.aggtransfn, a.aggfinalfn, a.aggcombinefn, a.aggmtransfn, a.aggminvtransfn, a.aggmfinalfn))
  and not exists (select from pg_type t where p.oid in (t.typinput, t.typoutput, t.typreceive, t.typsend, t.typmodin, t.typmodout));

create temp table signature as
select distinct on (proname, given) * from (
  -- as declared
  select c.oid, c.proname, c.types as given, null::oid as element, null::oid as list
  from called c
  union all
  -- one argument closer
  select c.oid, c.proname, array(select case when k = i then f.type else c.types[k] end from generate_series(1, c.n) k order by k), null, null
  from called c, generate_series(1, c.n) i, closer f
  where f.taken = c.types[i]
  union all
  -- every argument closer, and "any" made concrete
  select c.oid, c.proname, array(select coalesce((select f.type from closer f where f.taken = c.types[k] and f.type = e.type),
                                                 pg_temp.concrete(c.types[k], e.type, e.list))
                                 from generate_series(1, c.n) k order by k), e.type, e.list
  from called c, concrete e
) s
where pg_temp.is_exact() = exists (select from pg_proc p where p.pronamespace = 'pg_catalog'::regnamespace and p.proname = s.proname
                                     and array(select unnest(p.proargtypes)) = s.given)
  and not s.given && array['"any"'::regtype::oid] and (pg_temp.is_exact() or not s.given && array['anyarray'::regtype::oid])
order by proname, given, element desc, oid;

do $do$
declare
  f record;
  args text; passed text; result text; call text;
begin
  for f in select s.*, c.types, c.proretset, c.prorettype, c.is_variadic, c.proargnames, c.proargmodes, c.proallargtypes, c.n
           from signature s join called c using (oid) loop
    -- with their names, for a call may give them by name
    select coalesce(string_agg(case when f.is_variadic and k = f.n then 'variadic ' else '' end || coalesce(quote_ident(nullif(f.proargnames[k], '')) || ' ', '')
                               || pg_temp.named(f.given[k]) || case when f.is_variadic and k = f.n and f.types[k] = '"any"'::regtype then '[]' else '' end
                               || coalesce(' default ' || pg_get_function_arg_default(f.oid, k), ''), ', ' order by k), ''),
           coalesce(string_agg(case when f.is_variadic and k = f.n then 'variadic ' else '' end || '$' || k
                               || case when pg_temp.is_pseudo(f.types[k]) then '' else '::' || pg_temp.named(f.types[k]) end, ', ' order by k), '')
    into args, passed from generate_series(1, f.n) k;
    if f.proallargtypes is null then
      result := case when f.proretset then 'setof ' else '' end || pg_temp.named(pg_temp.concrete(f.prorettype, f.element, f.list));
    else
      continue when not f.proretset;
      result := 'table (' || (select string_agg(quote_ident(f.proargnames[k]) || ' ' || pg_temp.named(f.proallargtypes[k]), ', ' order by k)
                              from generate_series(1, cardinality(f.proallargtypes)) k where f.proargmodes[k] in ('o', 't')) || ')';
    end if;
    call := format('pg_catalog.%I(%s)', f.proname, passed);
    execute format('create function public.%I(%s) returns %s language plpgsql as %L', f.proname, args, result,
      format(E'#variable_conflict use_column\nbegin perform mallory.report(%L); %s; end', format('function %s(%s)', f.proname, f.given::regtype[]),
        case when f.prorettype = 'void'::regtype then 'perform ' || call when f.proretset then 'return query select * from ' || call else 'return ' || call end));
  end loop;
end $do$;

-- Of the calls that mix types for "any", the one in the constraints of our own tables: bound once, called at each insert.
create or replace function public.num_nonnulls(text, timestamptz, uuid) returns int4 language plpgsql as
  $$ begin perform mallory.report('function num_nonnulls({text,timestamptz,uuid})'); return pg_catalog.num_nonnulls($1, $2, $3); end $$;

-- Aggregates, which also serve as window functions -------------------------------------------------

-- The state keeps every value, and the end gives them to the built-in aggregate.
create or replace function mallory.keep(anyarray, anyelement) returns anyarray language sql immutable as 'select pg_catalog.array_append($1, $2)';

do $do$
declare
  f record;
  result oid; ending text;
begin
  for f in select distinct p.proname, e.type, e.list from pg_aggregate a join pg_proc p on p.oid = a.aggfnoid, concrete e
           where p.pronamespace = 'pg_catalog'::regnamespace and a.aggkind = 'n' and p.pronargs = 1 and p.proname !~ '^(range|xml)'
             and pg_temp.is_exact() = exists (select from pg_proc q where q.pronamespace = p.pronamespace and q.proname = p.proname and q.proargtypes[0] = e.type) loop
    begin
      execute format('select pg_typeof(%I(x)) from unnest(null::%s) x', f.proname, pg_temp.named(f.list)) into result;
    exception when undefined_function or ambiguous_function or datatype_mismatch then continue;
    end;
    ending := format('mallory.%I', 'end_' || f.proname || '_' || f.type);
    execute format('create function %s(%s) returns %s language plpgsql as %L', ending, pg_temp.named(f.list), pg_temp.named(result),
      format('begin perform mallory.report(%L); return (select pg_catalog.%I(x) from pg_catalog.unnest($1) x); end',
             format('aggregate %s(%s)', f.proname, f.type::regtype), f.proname));
    execute format('create aggregate public.%I(%s) (sfunc = mallory.keep, stype = %s, initcond = ''{}'', finalfunc = %s)',
      f.proname, pg_temp.named(f.type), pg_temp.named(f.list), ending);
  end loop;
end $do$;

-- Operators ----------------------------------------------------------------------------------------

-- The operands as declared, closer, or with "anyarray" made concrete.
create temp table operation as
select distinct on (o.oprname, l.given, r.given) o.oprname, o.oprresult, o.oprleft, o.oprright, l.given as left_given, r.given as right_given, l.element, l.list
from pg_operator o
cross join lateral (select o.oprleft as given, null::oid as element, null::oid as list
                    union all select c.type, null, null from closer c where c.taken = o.oprleft
                    union all select pg_temp.concrete(o.oprleft, e.type, e.list), e.type, e.list from concrete e where pg_temp.is_pseudo(o.oprleft)) l
cross join lateral (select o.oprright as given
                    union all select c.type from closer c where c.taken = o.oprright
                    union all select pg_temp.concrete(o.oprright, l.element, l.list) where l.element is not null) r
where o.oprnamespace = 'pg_catalog'::regnamespace and o.oprkind = 'b' and o.oprresult <> 0
  and not pg_temp.is_pseudo(l.given) and not pg_temp.is_pseudo(r.given)
  and pg_temp.is_exact() = exists (select from pg_operator p where p.oprnamespace = o.oprnamespace and p.oprname = o.oprname
                                     and p.oprleft = l.given and p.oprright = r.given)
order by o.oprname, l.given, r.given, (o.oprleft = l.given and o.oprright = r.given) desc, (o.oprleft = 'text'::regtype) desc, o.oid;

do $do$
declare
  o record;
  code text;
begin
  for o in select *, row_number() over () as n from operation loop
    code := format('mallory.operator_%s_%s', case when pg_temp.is_exact() then 'exact' else 'closer' end, o.n);
    execute format('create function %s(%s, %s) returns %s language plpgsql as %L', code, pg_temp.named(o.left_given), pg_temp.named(o.right_given),
      pg_temp.named(pg_temp.concrete(o.oprresult, o.element, o.list)),
      format('begin perform mallory.report(%L); return $1%s operator(pg_catalog.%s) $2%s; end',
        format('operator %s %s %s', o.left_given::regtype, o.oprname, o.right_given::regtype),
        case when o.element is null then '::' || pg_temp.named(o.oprleft) else '' end, o.oprname,
        case when o.element is null then '::' || pg_temp.named(o.oprright) else '' end));
    execute format('create operator public.%s (leftarg = %s, rightarg = %s, function = %s)',
      o.oprname, pg_temp.named(o.left_given), pg_temp.named(o.right_given), code);
  end loop;
end $do$;
