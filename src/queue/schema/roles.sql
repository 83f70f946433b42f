-- Two roles for people who use pgwake on the queues of schema pgwake, with as few rights as possible.
-- Run this as a superuser, connected to the database: pgwake migrate --print-roles | psql
-- It can be run again. The roles can't log in, so grant them to people:
--   grant pgwake_watcher to alice;  grant pgwake_operator to bob;

do $$
begin
    if not exists (select from pg_roles where rolname = 'pgwake_watcher') then
        create role pgwake_watcher nologin;
    end if;
    if not exists (select from pg_roles where rolname = 'pgwake_operator') then
        create role pgwake_operator nologin;
    end if;
    execute format('grant connect on database %I to pgwake_watcher', current_database());
    -- The history of migrations. A schema that was created by hand doesn't have it.
    if exists (select from pg_tables where schemaname = 'pgwake' and tablename = 'schema_history') then
        grant select on pgwake.schema_history to pgwake_watcher;
    end if;
end
$$;

-- The watcher can use the dashboard, status and check, and changes nothing.
grant usage on schema pgwake to pgwake_watcher;
grant select on pgwake.jobs, pgwake.outbox, pgwake.workers, pgwake.releases, pgwake.actions, pgwake.scratch
    to pgwake_watcher;
-- The sequences show how many jobs arrive.
grant select on sequence pgwake.jobs_id_seq, pgwake.outbox_id_seq to pgwake_watcher;

-- The operator can also release jobs, retry them, give them up, run them now, and wake workers. It may change only the
-- lease and the state of a job, and every action is recorded. It can't add, delete or rewrite jobs.
grant pgwake_watcher to pgwake_operator;
grant update (status, run_at, locked_by, locked_until, lease_token, attempts, max_attempts, last_error, finished_at)
    on pgwake.jobs to pgwake_operator;
grant update (status, next_attempt_at, locked_by, locked_until, lease_token, attempts, max_attempts, expiries, last_error, sent_at)
    on pgwake.outbox to pgwake_operator;
grant insert on pgwake.releases, pgwake.actions to pgwake_operator;
grant insert, delete on pgwake.pauses to pgwake_operator;

-- Queues of your own give the same rights as the queues that they're like.
do $$
declare
    usual_path constant text := pg_catalog.current_setting('search_path');
    open_functions text;
begin
    -- Functions and operators that others have put into the schema public must not run here.
    perform pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
    -- Workers may depend on a right that everybody has, so it stays. pgwake doctor says how to take it away.
    select string_agg(p.oid::regprocedure::text, ', ') into open_functions from pg_proc p
    where p.pronamespace = 'pgwake'::regnamespace and p.prosecdef and p.proname ~ '^(claim|renew|finish|fail|defer)_'
      and has_function_privilege('public', p.oid, 'execute');
    if to_regproc('pgwake.renew_queues') is not null then
        perform pgwake.renew_queues();
    end if;
    if open_functions is not null then
        execute format('grant execute on function %s to public', open_functions);
    end if;
    perform set_config('search_path', usual_path, true);
end
$$;

-- To see what other roles' sessions are doing. Without it, pgwake can't say who blocks a queue.
do $$
begin
    grant pg_read_all_stats to pgwake_watcher;
exception when insufficient_privilege then
    -- The admin of a hosted server may only be able to grant the role that includes it.
    begin
        grant pg_monitor to pgwake_watcher;
    exception when insufficient_privilege then
        raise warning 'Ask the server''s admin to run: grant pg_monitor to pgwake_watcher';
    end;
end
$$;

-- Operators can also cancel statements and end sessions of other roles (but not those of superusers) if you run this:
--   grant pg_signal_backend to pgwake_operator;
