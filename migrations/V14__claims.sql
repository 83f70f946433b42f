-- Two faults of claims by the SQL functions:
--
-- * They skipped jobs to which rows of an open transaction refer. A foreign key locks the row that it refers to against a delete,
--   and "for update" would count as one.
-- * Jobs whose lease expired on the last attempt took the places of others, so a claim could bring nothing although jobs were due.

do $$
declare
    one record;
    definition text;
    expired text;
begin
    for one in
        select p.oid, p.proname = 'claim' as is_jobs from pg_proc p
        where p.pronamespace = 'pgwake'::regnamespace and p.proname in ('claim', 'claim_messages')
          and p.prosrc ~ 'for update skip locked'
    loop
        definition := replace(pg_get_functiondef(one.oid), ' for update skip locked', ' for no key update skip locked');
        -- Expired jobs that have another attempt, and those that have none, each up to the limit.
        expired := substring(definition from 'select e\.\* from \(.*?\) e(?=\) r)');
        definition := replace(definition, expired, (
            select string_agg(regexp_replace(expired, '^(.*)order by', format('\1and %s(%s) order by', way, case when one.is_jobs
                then 't.attempts >= t.max_attempts'
                else 't.expiries + 1 >= coalesce(nullif(current_setting(''pgwake.max_expiries'', true), '''')::int, 10)' end)), ' union all ')
            from unnest(array['', 'not ']) way));
        definition := replace(definition, 'select r.* from (', format(
            'select * from (select r.*, row_number() over (partition by r.exhausted order by %s, r.id) as nr from (',
            case when one.is_jobs then 'r.due' else 'r.place' end));
        execute regexp_replace(definition, 'order by r\.\w+, r\.id limit (claim\w*\.max_\w+)', ') r where r.nr <= \1');
    end loop;
end
$$;

-- A queue's name becomes a part of the names and texts of its functions. Names of functions would change in there, too, and a
-- reserved word would be read as SQL.
do $$
declare
    taken constant text := quote_literal('^(many|messages?|debounced)(_|$)');
begin
    execute replace(pg_get_functiondef('pgwake.create_queue'::regproc), taken || ' then', taken || '
        or to_regclass(''pgwake.'' || name) is null and (name = any (functions) or exists (
            select from pg_get_keywords() k where k.word = name and k.catcode in (''R'', ''T''))) then');
end
$$;
