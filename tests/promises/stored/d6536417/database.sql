SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA pgwake;

CREATE FUNCTION pgwake.actions_are_append_only() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    raise exception 'pgwake.actions is append only'
        using errcode = 'insufficient_privilege',
              hint = 'To archive old rows, a superuser may disable the trigger.';
end
$$;

CREATE FUNCTION pgwake.claim(worker text, types text[] DEFAULT NULL::text[], max_jobs integer DEFAULT 10, lease interval DEFAULT '00:02:00'::interval) RETURNS TABLE(id bigint, lease_token uuid, job_type text, payload jsonb, attempts integer, max_attempts integer, idempotency_key text, locked_until timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET jit TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    AS $$
#variable_conflict use_column
declare
    token constant uuid := gen_random_uuid();
    until constant timestamptz := now() + claim.lease;
    wanted constant text[] := types;
    lease_index constant oid := to_regclass('pgwake.jobs_leased');
    chosen bigint[];
    last_due timestamptz;
    since timestamptz;
    first_expiry timestamptz;
    entries bigint;
    claimed bigint;
    is_missed boolean := false;
begin
    if coalesce(claim.worker, '') = '' or claim.max_jobs not between 1 and 10000
       or claim.lease is null or claim.lease < interval '1 second' then
        raise exception 'claim: give a worker''s name, 1 to 10000 jobs, and a lease of at least a second'
            using errcode = 'invalid_parameter_value';
    end if;
    types := pgwake.unpaused('jobs', types);
    -- 1. Lock waiting jobs: those of all types, or those of each type by its own index.
    select array_agg(w.id), case when count(*) = claim.max_jobs then max(w.run_at) else now() end
    into chosen, last_due
    from (
        select a.* from (
            select t.id, t.run_at from pgwake.jobs t
            where claim.types is null and t.status = 'ready' and t.run_at <= now()
            order by t.run_at, t.id
            limit claim.max_jobs for no key update skip locked) a
        union all
        select b.* from unnest(claim.types) k(type) cross join lateral (
            select t.id, t.run_at from pgwake.jobs t
            where t.status = 'ready'
              and (t.job_type, t.run_at) >= (k.type, '-infinity'::timestamptz)
              and (t.job_type, t.run_at) <= (k.type, now())
            order by t.job_type, t.run_at, t.id
            limit claim.max_jobs for no key update skip locked) b
        order by run_at, id limit claim.max_jobs) w;
    -- 2. Find the first expired lease. One that expired after the last waiting job was due has to wait its turn.
    since := pgwake.lease_mark('jobs', types);
    entries := pg_stat_get_xact_tuples_returned(lease_index);
    select t.locked_until into first_expiry from pgwake.jobs t
    where t.status = 'running' and t.locked_until between since and last_due
      and (claim.types is null or t.job_type = any (claim.types))
    order by t.locked_until limit 1;
    entries := pg_stat_get_xact_tuples_returned(lease_index) - entries;
    perform pgwake.move_lease_mark('jobs', types, since, coalesce(first_expiry, last_due), entries);
    if first_expiry is not null then
        -- 3. Jobs whose lease expired on their last attempt have failed.
        update pgwake.jobs t
        set status = 'failed', locked_by = null, locked_until = null, lease_token = null, finished_at = now(),
            last_error = 'lease expired on the last attempt; held by ' || t.locked_by || ' until ' || t.locked_until
        where t.id = any (array(
            select t.id from pgwake.jobs t
            where t.status = 'running' and t.locked_until between first_expiry and last_due
              and (claim.types is null or t.job_type = any (claim.types)) and t.attempts >= t.max_attempts
            order by t.locked_until, t.id
            limit claim.max_jobs for no key update skip locked));
        -- 4. The others are as old as the end of their lease, and compete with the waiting jobs.
        chosen := array(
            select r.id from (
                select t.id, t.run_at as due from pgwake.jobs t where t.id = any (chosen)
                union all
                select e.* from (
                    select t.id, t.locked_until from pgwake.jobs t
                    where t.status = 'running' and t.locked_until between first_expiry and last_due
                      and (claim.types is null or t.job_type = any (claim.types)) and t.attempts < t.max_attempts
                    order by t.locked_until, t.id
                    limit claim.max_jobs for no key update skip locked) e) r
            order by r.due, r.id limit claim.max_jobs);
    end if;
    -- 5. Lease the chosen jobs.
    return query
    update pgwake.jobs t
    set status = 'running', locked_by = claim.worker, locked_until = until, lease_token = token, started_at = now(),
        attempts = t.attempts + 1
    from unnest(chosen) c(id) where t.id = c.id
    returning t.id, t.lease_token, t.job_type, t.payload, t.attempts, t.max_attempts,
              coalesce(t.idempotency_key, 'jobs/' || t.id), t.locked_until;
    get diagnostics claimed = row_count;
    -- 6. If jobs are due although the claim got none, other sessions have locked them.
    if claimed = 0 then
        is_missed := (
            select true from pgwake.jobs t
            where claim.types is null and t.status = 'ready' and t.run_at <= now()
            order by t.run_at, t.id limit 1
        ) is not null or exists (
            select from unnest(claim.types) k(type) cross join lateral (
                select from pgwake.jobs t
                where t.status = 'ready'
                  and (t.job_type, t.run_at) >= (k.type, '-infinity'::timestamptz)
                  and (t.job_type, t.run_at) <= (k.type, now())
                order by t.job_type, t.run_at, t.id limit 1) b);
    end if;
    perform pgwake.count_work('jobs', claim.worker, wanted,
        array[(claimed > 0)::int, (claimed = 0 and not is_missed)::int, 0, 0, is_missed::int]);
end
$$;

COMMENT ON FUNCTION pgwake.claim(worker text, types text[], max_jobs integer, lease interval) IS 'Claims due jobs for a worker, of some types or of all. Commit at once, then run them.';

CREATE FUNCTION pgwake.claim_mail(worker text, types text[] DEFAULT NULL::text[], max_jobs integer DEFAULT 10, lease interval DEFAULT '00:02:00'::interval) RETURNS TABLE(id bigint, lease_token uuid, job_type text, payload jsonb, attempts integer, max_attempts integer, idempotency_key text, locked_until timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET jit TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    AS $$
#variable_conflict use_column
declare
    token constant uuid := gen_random_uuid();
    until constant timestamptz := now() + claim_mail.lease;
    wanted constant text[] := types;
    lease_index constant oid := to_regclass('pgwake.mail_leased');
    chosen bigint[];
    last_due timestamptz;
    since timestamptz;
    first_expiry timestamptz;
    entries bigint;
    claimed bigint;
    is_missed boolean := false;
begin
    if coalesce(claim_mail.worker, '') = '' or claim_mail.max_jobs not between 1 and 10000
       or claim_mail.lease is null or claim_mail.lease < interval '1 second' then
        raise exception 'claim_mail: give a worker''s name, 1 to 10000 jobs, and a lease of at least a second'
            using errcode = 'invalid_parameter_value';
    end if;
    types := pgwake.unpaused('mail', types);
    -- 1. Lock waiting jobs: those of all types, or those of each type by its own index.
    select array_agg(w.id), case when count(*) = claim_mail.max_jobs then max(w.run_at) else now() end
    into chosen, last_due
    from (
        select a.* from (
            select t.id, t.run_at from pgwake.mail t
            where claim_mail.types is null and t.status = 'ready' and t.run_at <= now()
            order by t.run_at, t.id
            limit claim_mail.max_jobs for no key update skip locked) a
        union all
        select b.* from unnest(claim_mail.types) k(type) cross join lateral (
            select t.id, t.run_at from pgwake.mail t
            where t.status = 'ready'
              and (t.job_type, t.run_at) >= (k.type, '-infinity'::timestamptz)
              and (t.job_type, t.run_at) <= (k.type, now())
            order by t.job_type, t.run_at, t.id
            limit claim_mail.max_jobs for no key update skip locked) b
        order by run_at, id limit claim_mail.max_jobs) w;
    -- 2. Find the first expired lease. One that expired after the last waiting job was due has to wait its turn.
    since := pgwake.lease_mark('mail', types);
    entries := pg_stat_get_xact_tuples_returned(lease_index);
    select t.locked_until into first_expiry from pgwake.mail t
    where t.status = 'running' and t.locked_until between since and last_due
      and (claim_mail.types is null or t.job_type = any (claim_mail.types))
    order by t.locked_until limit 1;
    entries := pg_stat_get_xact_tuples_returned(lease_index) - entries;
    perform pgwake.move_lease_mark('mail', types, since, coalesce(first_expiry, last_due), entries);
    if first_expiry is not null then
        -- 3. Jobs whose lease expired on their last attempt have failed.
        update pgwake.mail t
        set status = 'failed', locked_by = null, locked_until = null, lease_token = null, finished_at = now(),
            last_error = 'lease expired on the last attempt; held by ' || t.locked_by || ' until ' || t.locked_until
        where t.id = any (array(
            select t.id from pgwake.mail t
            where t.status = 'running' and t.locked_until between first_expiry and last_due
              and (claim_mail.types is null or t.job_type = any (claim_mail.types)) and t.attempts >= t.max_attempts
            order by t.locked_until, t.id
            limit claim_mail.max_jobs for no key update skip locked));
        -- 4. The others are as old as the end of their lease, and compete with the waiting jobs.
        chosen := array(
            select r.id from (
                select t.id, t.run_at as due from pgwake.mail t where t.id = any (chosen)
                union all
                select e.* from (
                    select t.id, t.locked_until from pgwake.mail t
                    where t.status = 'running' and t.locked_until between first_expiry and last_due
                      and (claim_mail.types is null or t.job_type = any (claim_mail.types)) and t.attempts < t.max_attempts
                    order by t.locked_until, t.id
                    limit claim_mail.max_jobs for no key update skip locked) e) r
            order by r.due, r.id limit claim_mail.max_jobs);
    end if;
    -- 5. Lease the chosen jobs.
    return query
    update pgwake.mail t
    set status = 'running', locked_by = claim_mail.worker, locked_until = until, lease_token = token, started_at = now(),
        attempts = t.attempts + 1
    from unnest(chosen) c(id) where t.id = c.id
    returning t.id, t.lease_token, t.job_type, t.payload, t.attempts, t.max_attempts,
              coalesce(t.idempotency_key, 'mail/' || t.id), t.locked_until;
    get diagnostics claimed = row_count;
    -- 6. If jobs are due although the claim_mail got none, other sessions have locked them.
    if claimed = 0 then
        is_missed := (
            select true from pgwake.mail t
            where claim_mail.types is null and t.status = 'ready' and t.run_at <= now()
            order by t.run_at, t.id limit 1
        ) is not null or exists (
            select from unnest(claim_mail.types) k(type) cross join lateral (
                select from pgwake.mail t
                where t.status = 'ready'
                  and (t.job_type, t.run_at) >= (k.type, '-infinity'::timestamptz)
                  and (t.job_type, t.run_at) <= (k.type, now())
                order by t.job_type, t.run_at, t.id limit 1) b);
    end if;
    perform pgwake.count_work('mail', claim_mail.worker, wanted,
        array[(claimed > 0)::int, (claimed = 0 and not is_missed)::int, 0, 0, is_missed::int]);
end
$$;

CREATE FUNCTION pgwake.claim_messages(worker text, types text[] DEFAULT NULL::text[], max_messages integer DEFAULT 10, lease interval DEFAULT '00:02:00'::interval) RETURNS TABLE(id bigint, lease_token uuid, topic text, key text, payload jsonb, attempts integer, max_attempts integer, idempotency_key text, locked_until timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET jit TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    AS $$
#variable_conflict use_column
declare
    token constant uuid := gen_random_uuid();
    until constant timestamptz := now() + claim_messages.lease;
    wanted constant text[] := types;
    max_expiries constant int := coalesce(nullif(current_setting('pgwake.max_expiries', true), '')::int, 10);
    lease_index constant oid := to_regclass('pgwake.outbox_leased');
    chosen bigint[];
    expired bigint[];
    since timestamptz;
    first_expiry timestamptz;
    entries bigint;
    claimed bigint;
    is_missed boolean := false;
begin
    if coalesce(claim_messages.worker, '') = '' or claim_messages.max_messages not between 1 and 10000
       or claim_messages.lease is null or claim_messages.lease < interval '1 second' then
        raise exception 'claim_messages: give a worker''s name, 1 to 10000 messages, and a lease of at least a second'
            using errcode = 'invalid_parameter_value';
    end if;
    types := pgwake.unpaused('outbox', types);
    -- 1. Lock waiting messages: those of all topics, or those of each topic by its own index.
    chosen := array(
        select w.id from (
            select a.* from (
                select t.id, coalesce(t.next_attempt_at, t.created_at) as place from pgwake.outbox t
                where claim_messages.types is null and t.status = 'PENDING'
                  and coalesce(t.next_attempt_at, t.created_at) <= now()
                order by coalesce(t.next_attempt_at, t.created_at), t.id
                limit claim_messages.max_messages for no key update skip locked) a
            union all
            select b.* from unnest(claim_messages.types) k(type) cross join lateral (
                select t.id, coalesce(t.next_attempt_at, t.created_at) from pgwake.outbox t
                where t.status = 'PENDING'
                  and (t.topic, coalesce(t.next_attempt_at, t.created_at)) >= (k.type, '-infinity'::timestamptz)
                  and (t.topic, coalesce(t.next_attempt_at, t.created_at)) <= (k.type, now())
                order by t.topic, coalesce(t.next_attempt_at, t.created_at), t.id
                limit claim_messages.max_messages for no key update skip locked) b) w
        order by w.place, w.id limit claim_messages.max_messages);
    -- 2. Find the first 1,000 expired leases.
    since := pgwake.lease_mark('outbox', types);
    entries := pg_stat_get_xact_tuples_returned(lease_index);
    select array_agg(e.id) filter (where e.place <= now()), min(e.locked_until) into expired, first_expiry
    from (
        select t.id, t.locked_until, coalesce(t.next_attempt_at, t.created_at) as place from pgwake.outbox t
        where t.status = 'PROCESSING' and t.locked_until between since and now()
          and (claim_messages.types is null or t.topic = any (claim_messages.types))
        order by t.locked_until limit 1000) e;
    entries := pg_stat_get_xact_tuples_returned(lease_index) - entries;
    perform pgwake.move_lease_mark('outbox', types, since, coalesce(first_expiry, now()), entries);
    if expired is not null then
        -- 3. Messages whose lease expired too often have failed. COALESCE keeps the server away from the index of leases.
        update pgwake.outbox t
        set status = 'FAILED', locked_by = null, locked_until = null, lease_token = null, expiries = t.expiries + 1,
            last_error = 'lease expired ' || t.expiries + 1 || ' times without a result; held by '
                         || t.locked_by || ' until ' || t.locked_until
        where t.id = any (array(
            select t.id from pgwake.outbox t
            where t.id = any (expired) and coalesce(t.status, '') = 'PROCESSING' and t.locked_until <= now()
              and t.expiries + 1 >= max_expiries
            order by coalesce(t.next_attempt_at, t.created_at), t.id
            limit claim_messages.max_messages for no key update skip locked));
        -- 4. The others keep their place among the waiting messages. A message that crashes its worker also costs the others
        -- of the claim their leases, so those that have expired before come one at a time.
        chosen := array(
            select r.id from (
                select t.id, coalesce(t.next_attempt_at, t.created_at) as place from pgwake.outbox t where t.id = any (chosen)
                union all
                select e.* from (values (false, claim_messages.max_messages), (true, 1)) k(again, most) cross join lateral (
                    select t.id, coalesce(t.next_attempt_at, t.created_at) from pgwake.outbox t
                    where t.id = any (expired) and coalesce(t.status, '') = 'PROCESSING' and t.locked_until <= now()
                      and t.expiries + 1 < max_expiries and (t.expiries > 0) = k.again
                    order by coalesce(t.next_attempt_at, t.created_at), t.id
                    limit k.most for no key update skip locked) e) r
            order by r.place, r.id limit claim_messages.max_messages);
    end if;
    -- 5. Lease the chosen messages.
    return query
    update pgwake.outbox t
    set status = 'PROCESSING', locked_by = claim_messages.worker, locked_until = until, lease_token = token,
        started_at = now(), expiries = t.expiries + (t.status = 'PROCESSING')::int
    from unnest(chosen) c(id) where t.id = c.id
    returning t.id, t.lease_token, t.topic, t.key, t.payload, t.attempts, t.max_attempts,
              coalesce(t.idempotency_key, 'outbox/' || t.id), t.locked_until;
    get diagnostics claimed = row_count;
    -- 6. If messages are due although the claim got none, other sessions have locked them.
    if claimed = 0 then
        is_missed := (
            select true from pgwake.outbox t
            where claim_messages.types is null and t.status = 'PENDING'
              and coalesce(t.next_attempt_at, t.created_at) <= now()
            order by coalesce(t.next_attempt_at, t.created_at), t.id limit 1
        ) is not null or exists (
            select from unnest(claim_messages.types) k(type) cross join lateral (
                select from pgwake.outbox t
                where t.status = 'PENDING'
                  and (t.topic, coalesce(t.next_attempt_at, t.created_at))
                      >= (k.type, '-infinity'::timestamptz)
                  and (t.topic, coalesce(t.next_attempt_at, t.created_at)) <= (k.type, now())
                order by t.topic, coalesce(t.next_attempt_at, t.created_at), t.id limit 1) b);
    end if;
    perform pgwake.count_work('outbox', claim_messages.worker, wanted,
        array[(claimed > 0)::int, (claimed = 0 and not is_missed)::int, 0, 0, is_missed::int]);
end
$$;

COMMENT ON FUNCTION pgwake.claim_messages(worker text, types text[], max_messages integer, lease interval) IS 'Claims due messages of the outbox for a worker, of some topics or of all. Commit at once, then publish them.';

CREATE FUNCTION pgwake.complete_job() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    if new.status = 'running' then
        if old.status <> 'running' or new.attempts <> old.attempts or old.locked_until <= pg_catalog.now()
           or new.locked_by is distinct from old.locked_by or new.lease_token is distinct from old.lease_token then
            new.started_at := pg_catalog.now();
            if new.lease_token is not distinct from old.lease_token then
                new.lease_token := pg_catalog.gen_random_uuid();
            end if;
            new.locked_by := coalesce(new.locked_by, nullif(pg_catalog.current_setting('application_name'), ''), session_user);
        end if;
    else
        new.locked_by := null;
        new.locked_until := null;
        new.lease_token := null;
        new.finished_at := case when new.status in ('done', 'failed') then coalesce(new.finished_at, pg_catalog.now()) end;
    end if;
    return new;
end
$$;

CREATE FUNCTION pgwake.complete_message() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    if new.status = 'PROCESSING' then
        if new.locked_by is null or old.locked_until <= pg_catalog.now()
           or new.locked_by is distinct from old.locked_by or new.lease_token is distinct from old.lease_token then
            new.started_at := pg_catalog.now();
            if new.lease_token is not distinct from old.lease_token then
                new.lease_token := pg_catalog.gen_random_uuid();
            end if;
            -- An expired message was taken without a name. It must not stay under the name of its old worker.
            if new.locked_by is null or new.locked_by = old.locked_by
               and pg_catalog.current_setting('pgwake.usual_path', true) is null
               and pg_catalog.current_setting('pgwake.worker', true) is distinct from new.locked_by then
                new.locked_by := coalesce(nullif(pg_catalog.current_setting('application_name'), ''), session_user);
            end if;
        end if;
    else
        new.locked_by := null;
        new.locked_until := null;
        new.lease_token := null;
        new.sent_at := case when new.status = 'SENT' then coalesce(new.sent_at, pg_catalog.now()) end;
    end if;
    return new;
end
$$;

CREATE FUNCTION pgwake.count_work(queue text, worker text, types text[], n bigint[]) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
declare
    setting constant text := 'pgwake.' || queue || '_work';
    ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    kept bigint[] := coalesce(nullif(current_setting(setting, true), '')::bigint[], '{0,0,0,0,0,0}');
    name constant text := coalesce(worker, nullif(current_setting('pgwake.worker', true), ''));
    earlier record;
    reconnect jsonb;
begin
    if name is null then
        return;
    end if;
    if worker is distinct from current_setting('pgwake.worker', true) and worker is not null then
        perform set_config('pgwake.worker', worker, false);
    end if;
    for i in 1..5 loop
        kept[i + 1] := coalesce(kept[i + 1], 0) + coalesce(n[i], 0);
    end loop;
    if ms - kept[1] between 0 and 2000 then
        perform set_config(setting, kept::text, false);
        return;
    end if;
    select w.version, w.backend, w.seen_at, w.reconnects into earlier
    from pgwake.workers w where w.name = name and w.ledger = queue for update skip locked;
    if found then
        if kept[1] = 0 and earlier.version = 'SQL' and earlier.backend is not null
           and isfinite(earlier.seen_at) then
            -- The server reuses process ids. The start of another role's session may be hidden.
            if earlier.seen_at < pg_postmaster_start_time() or not exists (
                select from pg_stat_get_activity(earlier.backend) a
                where coalesce(a.backend_start <= earlier.seen_at, true)
            ) then
                reconnect := jsonb_build_object(
                    'number', earlier.reconnects + 1, 'at', clock_timestamp(), 'backend', earlier.backend,
                    'away_ms', round(extract(epoch from clock_timestamp() - earlier.seen_at) * 1000),
                    'reason', case when earlier.seen_at < pg_postmaster_start_time()
                                   then 'the server restarted' end);
            end if;
        end if;
        update pgwake.workers w
        set seen_at = now(), pid = pg_backend_pid(), backend = pg_backend_pid(),
            types = case when count_work.worker is null then w.types else coalesce(count_work.types, '{}') end,
            claims_got = w.claims_got + kept[2], claims_empty = w.claims_empty + kept[3],
            jobs_done = w.jobs_done + kept[4], jobs_failed = w.jobs_failed + kept[5],
            claims_contended = w.claims_contended + kept[6],
            reconnects = w.reconnects + (reconnect is not null)::int,
            last_reconnects = case
                when reconnect is null then w.last_reconnects
                when jsonb_typeof(w.last_reconnects) is distinct from 'array' then jsonb_build_array(reconnect)
                when jsonb_array_length(w.last_reconnects) < 10 then w.last_reconnects || reconnect
                else (w.last_reconnects - 0) || reconnect end
        where w.name = name and w.ledger = queue;
    elsif exists (select from pgwake.workers w where w.name = name and w.ledger = queue) then
        perform set_config(setting, kept::text, false);
        return;
    else
        insert into pgwake.workers (name, ledger, host, pid, version, types, backend,
                                    claims_got, claims_empty, jobs_done, jobs_failed, claims_contended)
        values (name, queue, coalesce(host(inet_client_addr()), 'local'), pg_backend_pid(), 'SQL',
                coalesce(types, '{}'), pg_backend_pid(), kept[2], kept[3], kept[4], kept[5], kept[6])
        on conflict do nothing;
    end if;
    perform set_config(setting, array[ms, 0, 0, 0, 0, 0]::text, false);
end
$$;

CREATE FUNCTION pgwake.create_queue(name text, like_outbox boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
declare
    source constant text := case when like_outbox then 'outbox' else 'jobs' end;
    channel constant text := case when like_outbox then 'pgwake_outbox' else 'pgwake_work' end;
    functions constant text[] := case when like_outbox
        then '{publish,publish_many,claim_messages,renew_message,finish_message,finish_many_messages,fail_message,defer_message}'
        else '{enqueue,enqueue_many,claim,renew,finish,finish_many,fail,defer}' end;
    one record;
    definition text;
begin
    if name !~ '^[a-z][a-z0-9_]{0,39}$' then
        raise exception 'create_queue: a name has up to 40 small letters, digits and underscores, and begins with a letter'
            using errcode = 'invalid_parameter_value';
    end if;
    -- Their functions would replace those of another queue, such as finish_many.
    if name in ('jobs', 'outbox') or name ~ '^(many|messages?|debounced)(_|$)'
        or to_regclass('pgwake.' || name) is null and (name = any (functions) or exists (
            select from pg_get_keywords() k where k.word = name and k.catcode in ('R', 'T'))) then
        raise exception 'create_queue: the name % is taken; choose another one', name using errcode = 'duplicate_object';
    end if;
    if to_regclass('pgwake.' || name) is null then
        execute format('create table pgwake.%I (like pgwake.%I including all)', name, source);
        execute format('alter table pgwake.%I set (%s)', name, (
            select array_to_string(c.reloptions, ', ') from pg_class c where c.oid = ('pgwake.' || source)::regclass));
        execute format('comment on table pgwake.%I is %L', name, 'Wake-up channel: pgwake_' || name);
        execute (
            select replace(pg_get_triggerdef(t.oid), ' ON pgwake.' || source || ' ', ' ON pgwake.' || name || ' ')
            from pg_trigger t where t.tgrelid = ('pgwake.' || source)::regclass and t.tgname = 'pgwake_plain_sql');
    elsif not exists (
        select from pg_trigger t
        where t.tgrelid = ('pgwake.' || name)::regclass and t.tgname = 'pgwake_plain_sql'
          and (t.tgfoid = 'pgwake.complete_message'::regproc) = like_outbox) then
        raise exception 'create_queue: pgwake.% is something else', name using errcode = 'duplicate_table';
    end if;
    -- Copied indexes have names of the server's choice. Migrations find them by these names.
    for one in
        select format('alter index %s rename to %I', i.indexrelid::regclass, replace(s.relname, source, name)) as statement
        from pg_index i join pg_index x on x.indrelid = ('pgwake.' || source)::regclass join pg_class s on s.oid = x.indexrelid
        where i.indrelid = ('pgwake.' || name)::regclass
          and split_part(pg_get_indexdef(i.indexrelid), ' USING ', 2) = split_part(pg_get_indexdef(s.oid), ' USING ', 2)
          and to_regclass('pgwake.' || replace(s.relname, source, name)) is null
    loop
        execute one.statement;
    end loop;
    -- Whoever may use the queue that it's like may use this one.
    for one in
        select format('grant %s%s on %s to %s', g.privilege_type, t.columns, t.target,
                      case g.grantee when 0 then 'public' else g.grantee::regrole::text end) as statement
        from (
            select c.relacl, c.relowner, '', format('pgwake.%I', name) from pg_class c
            where c.oid = ('pgwake.' || source)::regclass
            union all
            select a.attacl, c.relowner, format(' (%I)', a.attname), format('pgwake.%I', name)
            from pg_class c join pg_attribute a on a.attrelid = c.oid and not a.attisdropped
            where c.oid = ('pgwake.' || source)::regclass
            union all
            select s.relacl, s.relowner, '', 'sequence ' || pg_get_serial_sequence('pgwake.' || name, 'id') from pg_class s
            where s.oid = pg_get_serial_sequence('pgwake.' || source, 'id')::regclass
        ) t(acl, owner, columns, target) cross join aclexplode(t.acl) g
        where g.grantee <> t.owner
    loop
        execute one.statement;
    end loop;
    for one in
        select p.oid, p.proname, p.prosecdef from pg_proc p
        where p.pronamespace = 'pgwake'::regnamespace and p.proname = any (functions)
    loop
        definition := replace(pg_get_functiondef(one.oid), 'pgwake.' || source, 'pgwake.' || name);
        definition := replace(definition, source || '.id', name || '.id');
        definition := replace(definition, quote_literal(source), quote_literal(name));
        definition := replace(definition, quote_literal(source || '/'), quote_literal(name || '/'));
        definition := replace(definition, channel, 'pgwake_' || name);
        execute regexp_replace(definition, '\m' || one.proname || '\M', one.proname || '_' || name, 'g');
        if one.prosecdef then
            execute format('revoke execute on function pgwake.%I from public', one.proname || '_' || name);
        end if;
    end loop;
end
$_$;

CREATE FUNCTION pgwake.defer(id bigint, lease_token uuid, delay interval, reason text DEFAULT NULL::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.jobs t
    set status = 'ready', locked_by = null, locked_until = null, lease_token = null,
        last_error = coalesce(left(defer.reason, 10000), t.last_error), attempts = greatest(t.attempts - 1, 0),
        run_at = now() + defer.delay
    where t.id = defer.id and t.lease_token = defer.lease_token and coalesce(t.status, '') = 'running';
    return found;
end
$$;

COMMENT ON FUNCTION pgwake.defer(id bigint, lease_token uuid, delay interval, reason text) IS 'Puts a job off. The attempt doesn''t count.';

CREATE FUNCTION pgwake.defer_mail(id bigint, lease_token uuid, delay interval, reason text DEFAULT NULL::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.mail t
    set status = 'ready', locked_by = null, locked_until = null, lease_token = null,
        last_error = coalesce(left(defer_mail.reason, 10000), t.last_error), attempts = greatest(t.attempts - 1, 0),
        run_at = now() + defer_mail.delay
    where t.id = defer_mail.id and t.lease_token = defer_mail.lease_token and coalesce(t.status, '') = 'running';
    return found;
end
$$;

CREATE FUNCTION pgwake.defer_message(id bigint, lease_token uuid, delay interval, reason text DEFAULT NULL::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.outbox t
    set status = 'PENDING', locked_by = null, locked_until = null, lease_token = null,
        last_error = coalesce(left(defer_message.reason, 10000), t.last_error), next_attempt_at = now() + defer_message.delay
    where t.id = defer_message.id and t.lease_token = defer_message.lease_token and coalesce(t.status, '') = 'PROCESSING';
    return found;
end
$$;

COMMENT ON FUNCTION pgwake.defer_message(id bigint, lease_token uuid, delay interval, reason text) IS 'Puts a message off. The attempt doesn''t count.';

CREATE FUNCTION pgwake.enqueue(job_type text, payload jsonb DEFAULT '{}'::jsonb, run_at timestamp with time zone DEFAULT now()) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.jobs (job_type, payload, run_at)
    values (enqueue.job_type, coalesce(enqueue.payload, '{}'), coalesce(enqueue.run_at, now()))
    returning jobs.id into new_id;
    perform pg_notify('pgwake_work', case when enqueue.run_at <> now() then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue(job_type text, payload jsonb, run_at timestamp with time zone) IS 'Adds one job and sends one wake-up in the caller''s transaction. Returns the job id.';

CREATE FUNCTION pgwake.enqueue(job_type text, payload jsonb, run_at timestamp with time zone, idempotency_key text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.jobs (job_type, payload, run_at, idempotency_key)
    values (enqueue.job_type, coalesce(enqueue.payload, '{}'), coalesce(enqueue.run_at, now()),
            coalesce(enqueue.idempotency_key, pg_catalog.gen_random_uuid()::text))
    returning jobs.id into new_id;
    perform pg_notify('pgwake_work', case when enqueue.run_at <> now() then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue(job_type text, payload jsonb, run_at timestamp with time zone, idempotency_key text) IS 'Adds one job with its idempotency key and sends one wake-up in the caller''s transaction. Returns the job id.';

CREATE FUNCTION pgwake.enqueue_debounced(job_type text, payload jsonb DEFAULT '{}'::jsonb, run_at timestamp with time zone DEFAULT now()) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    if current_setting('pgwake.debounced_jobs', true) is distinct from 'asked' then
        perform set_config('pgwake.debounced_jobs', 'ask', true);
    end if;
    insert into pgwake.jobs (job_type, payload, run_at)
    values (enqueue_debounced.job_type, coalesce(enqueue_debounced.payload, '{}'),
            coalesce(enqueue_debounced.run_at, now()))
    returning jobs.id into new_id;
    perform set_config('pgwake.debounced_jobs', 'asked', true);
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_debounced(job_type text, payload jsonb, run_at timestamp with time zone) IS 'Adds one job. At the commit one wake-up is sent, unless work is waiting and one was sent within 100 ms. Returns the job id.';

CREATE FUNCTION pgwake.enqueue_debounced(job_type text, payload jsonb, run_at timestamp with time zone, idempotency_key text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    if current_setting('pgwake.debounced_jobs', true) is distinct from 'asked' then
        perform set_config('pgwake.debounced_jobs', 'ask', true);
    end if;
    insert into pgwake.jobs (job_type, payload, run_at, idempotency_key)
    values (enqueue_debounced.job_type, coalesce(enqueue_debounced.payload, '{}'),
            coalesce(enqueue_debounced.run_at, now()),
            coalesce(enqueue_debounced.idempotency_key, pg_catalog.gen_random_uuid()::text))
    returning jobs.id into new_id;
    perform set_config('pgwake.debounced_jobs', 'asked', true);
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_debounced(job_type text, payload jsonb, run_at timestamp with time zone, idempotency_key text) IS 'Adds one job with its idempotency key and at most one wake-up, as enqueue_debounced without a key.';

CREATE FUNCTION pgwake.enqueue_mail(job_type text, payload jsonb DEFAULT '{}'::jsonb, run_at timestamp with time zone DEFAULT now()) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.mail (job_type, payload, run_at)
    values (enqueue_mail.job_type, coalesce(enqueue_mail.payload, '{}'), coalesce(enqueue_mail.run_at, now()))
    returning mail.id into new_id;
    perform pg_notify('pgwake_mail', case when enqueue_mail.run_at <> now() then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
    return new_id;
end
$$;

CREATE FUNCTION pgwake.enqueue_mail(job_type text, payload jsonb, run_at timestamp with time zone, idempotency_key text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.mail (job_type, payload, run_at, idempotency_key)
    values (enqueue_mail.job_type, coalesce(enqueue_mail.payload, '{}'), coalesce(enqueue_mail.run_at, now()),
            coalesce(enqueue_mail.idempotency_key, pg_catalog.gen_random_uuid()::text))
    returning mail.id into new_id;
    perform pg_notify('pgwake_mail', case when enqueue_mail.run_at <> now() then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
    return new_id;
end
$$;

CREATE FUNCTION pgwake.enqueue_many(job_types text[], payloads jsonb[], run_ats timestamp with time zone[] DEFAULT NULL::timestamp with time zone[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(payloads)
       or (run_ats is not null and pg_catalog.cardinality(run_ats) <> pg_catalog.cardinality(job_types)) then
        raise exception 'enqueue_many: the arrays differ in length (% types, % payloads, % times)',
            pg_catalog.cardinality(job_types), pg_catalog.cardinality(payloads), pg_catalog.cardinality(run_ats)
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload and, if at all, one time for each job type.';
    end if;
    if pg_catalog.cardinality(job_types) = 0 then
        return;
    end if;
    return query
        insert into pgwake.jobs (job_type, payload, run_at)
        select j.job_type, coalesce(j.payload, '{}'), coalesce(j.run_at, now())
        from unnest(job_types, payloads, run_ats) with ordinality as j(job_type, payload, run_at, n)
        order by j.n
        returning jobs.id;
    perform pg_notify('pgwake_work', case when now() <> any (run_ats) then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_many(job_types text[], payloads jsonb[], run_ats timestamp with time zone[]) IS 'Adds many jobs and sends one wake-up in the caller''s transaction. Returns the job ids in order.';

CREATE FUNCTION pgwake.enqueue_many(job_types text[], payloads jsonb[], run_ats timestamp with time zone[], idempotency_keys text[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(idempotency_keys)
       or (run_ats is not null and pg_catalog.cardinality(run_ats) <> pg_catalog.cardinality(job_types)) then
        raise exception 'enqueue_many: the arrays differ in length'
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload, one key (null is allowed) and, if at all, one time for each job type.';
    end if;
    if pg_catalog.cardinality(job_types) = 0 then
        return;
    end if;
    return query
        insert into pgwake.jobs (job_type, payload, run_at, idempotency_key)
        select j.job_type, coalesce(j.payload, '{}'), coalesce(j.run_at, now()),
               coalesce(j.idempotency_key, pg_catalog.gen_random_uuid()::text)
        from unnest(job_types, payloads, run_ats, idempotency_keys) with ordinality
            as j(job_type, payload, run_at, idempotency_key, n)
        order by j.n
        returning jobs.id;
    perform pg_notify('pgwake_work', case when now() <> any (run_ats) then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_many(job_types text[], payloads jsonb[], run_ats timestamp with time zone[], idempotency_keys text[]) IS 'Adds many jobs with their idempotency keys and sends one wake-up. Returns the job ids in order.';

CREATE FUNCTION pgwake.enqueue_many_debounced(job_types text[], payloads jsonb[], run_ats timestamp with time zone[] DEFAULT NULL::timestamp with time zone[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(payloads)
       or (run_ats is not null and pg_catalog.cardinality(run_ats) <> pg_catalog.cardinality(job_types)) then
        raise exception 'enqueue_many_debounced: the arrays differ in length (% types, % payloads, % times)',
            pg_catalog.cardinality(job_types), pg_catalog.cardinality(payloads), pg_catalog.cardinality(run_ats)
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload and, if at all, one time for each job type.';
    end if;
    if pg_catalog.cardinality(job_types) = 0 then
        return;
    end if;
    -- The first one asks for all.
    return next pgwake.enqueue_debounced(job_types[pg_catalog.array_lower(job_types, 1)],
        payloads[pg_catalog.array_lower(payloads, 1)], run_ats[pg_catalog.array_lower(run_ats, 1)]);
    return query
        insert into pgwake.jobs (job_type, payload, run_at)
        select j.job_type, coalesce(j.payload, '{}'), coalesce(j.run_at, now())
        from unnest(job_types, payloads, run_ats) with ordinality as j(job_type, payload, run_at, n)
        where j.n > 1
        order by j.n
        returning jobs.id;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_many_debounced(job_types text[], payloads jsonb[], run_ats timestamp with time zone[]) IS 'Adds many jobs with at most one wake-up, as enqueue_debounced. Returns the job ids in order.';

CREATE FUNCTION pgwake.enqueue_many_debounced(job_types text[], payloads jsonb[], run_ats timestamp with time zone[], idempotency_keys text[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(idempotency_keys)
       or (run_ats is not null and pg_catalog.cardinality(run_ats) <> pg_catalog.cardinality(job_types)) then
        raise exception 'enqueue_many_debounced: the arrays differ in length'
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload, one key (null is allowed) and, if at all, one time for each job type.';
    end if;
    return query
        select pgwake.enqueue_debounced(j.job_type, j.payload, j.run_at, j.idempotency_key)
        from unnest(job_types, payloads, run_ats, idempotency_keys) with ordinality
            as j(job_type, payload, run_at, idempotency_key, n)
        order by j.n;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_many_debounced(job_types text[], payloads jsonb[], run_ats timestamp with time zone[], idempotency_keys text[]) IS 'Adds many jobs with their idempotency keys and at most one wake-up. Returns the job ids in order.';

CREATE FUNCTION pgwake.enqueue_many_mail(job_types text[], payloads jsonb[], run_ats timestamp with time zone[] DEFAULT NULL::timestamp with time zone[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(payloads)
       or (run_ats is not null and pg_catalog.cardinality(run_ats) <> pg_catalog.cardinality(job_types)) then
        raise exception 'enqueue_many_mail: the arrays differ in length (% types, % payloads, % times)',
            pg_catalog.cardinality(job_types), pg_catalog.cardinality(payloads), pg_catalog.cardinality(run_ats)
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload and, if at all, one time for each job type.';
    end if;
    if pg_catalog.cardinality(job_types) = 0 then
        return;
    end if;
    return query
        insert into pgwake.mail (job_type, payload, run_at)
        select j.job_type, coalesce(j.payload, '{}'), coalesce(j.run_at, now())
        from unnest(job_types, payloads, run_ats) with ordinality as j(job_type, payload, run_at, n)
        order by j.n
        returning mail.id;
    perform pg_notify('pgwake_mail', case when now() <> any (run_ats) then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
end
$$;

CREATE FUNCTION pgwake.enqueue_many_mail(job_types text[], payloads jsonb[], run_ats timestamp with time zone[], idempotency_keys text[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(job_types) is distinct from pg_catalog.cardinality(idempotency_keys)
       or (run_ats is not null and pg_catalog.cardinality(run_ats) <> pg_catalog.cardinality(job_types)) then
        raise exception 'enqueue_many_mail: the arrays differ in length'
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload, one key (null is allowed) and, if at all, one time for each job type.';
    end if;
    if pg_catalog.cardinality(job_types) = 0 then
        return;
    end if;
    return query
        insert into pgwake.mail (job_type, payload, run_at, idempotency_key)
        select j.job_type, coalesce(j.payload, '{}'), coalesce(j.run_at, now()),
               coalesce(j.idempotency_key, pg_catalog.gen_random_uuid()::text)
        from unnest(job_types, payloads, run_ats, idempotency_keys) with ordinality
            as j(job_type, payload, run_at, idempotency_key, n)
        order by j.n
        returning mail.id;
    perform pg_notify('pgwake_mail', case when now() <> any (run_ats) then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
end
$$;

CREATE FUNCTION pgwake.fail(id bigint, lease_token uuid, error text, retry_in interval DEFAULT NULL::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.jobs t
    set status = case when t.attempts >= t.max_attempts then 'failed' else 'ready' end,
        locked_by = null, locked_until = null, lease_token = null, last_error = left(fail.error, 10000),
        finished_at = case when t.attempts >= t.max_attempts then now() end,
        run_at = case when t.attempts >= t.max_attempts then t.run_at else now() + coalesce(
            fail.retry_in, least(interval '1 hour', interval '2 seconds' * 2 ^ least(t.attempts - 1, 20)) * (1 + random() / 2)) end
    where t.id = fail.id and t.lease_token = fail.lease_token and coalesce(t.status, '') = 'running';
    if found then
        perform pgwake.count_work('jobs', null, null, '{0,0,0,1}');
        return true;
    end if;
    return false;
end
$$;

COMMENT ON FUNCTION pgwake.fail(id bigint, lease_token uuid, error text, retry_in interval) IS 'Records a failed attempt. The job is tried again later, or has failed after its last attempt.';

CREATE FUNCTION pgwake.fail_mail(id bigint, lease_token uuid, error text, retry_in interval DEFAULT NULL::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.mail t
    set status = case when t.attempts >= t.max_attempts then 'failed' else 'ready' end,
        locked_by = null, locked_until = null, lease_token = null, last_error = left(fail_mail.error, 10000),
        finished_at = case when t.attempts >= t.max_attempts then now() end,
        run_at = case when t.attempts >= t.max_attempts then t.run_at else now() + coalesce(
            fail_mail.retry_in, least(interval '1 hour', interval '2 seconds' * 2 ^ least(t.attempts - 1, 20)) * (1 + random() / 2)) end
    where t.id = fail_mail.id and t.lease_token = fail_mail.lease_token and coalesce(t.status, '') = 'running';
    if found then
        perform pgwake.count_work('mail', null, null, '{0,0,0,1}');
        return true;
    end if;
    return false;
end
$$;

CREATE FUNCTION pgwake.fail_message(id bigint, lease_token uuid, error text, retry_in interval DEFAULT NULL::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.outbox t
    set status = case when t.attempts + 1 >= t.max_attempts then 'FAILED' else 'PENDING' end,
        locked_by = null, locked_until = null, lease_token = null, last_error = left(fail_message.error, 10000),
        attempts = least(t.attempts + 1, t.max_attempts),
        next_attempt_at = case when t.attempts + 1 >= t.max_attempts then t.next_attempt_at else now() + coalesce(
            fail_message.retry_in, least(interval '1 hour', interval '2 seconds' * 2 ^ least(t.attempts, 20)) * (1 + random() / 2)) end
    where t.id = fail_message.id and t.lease_token = fail_message.lease_token and coalesce(t.status, '') = 'PROCESSING';
    if found then
        perform pgwake.count_work('outbox', null, null, '{0,0,0,1}');
        return true;
    end if;
    return false;
end
$$;

COMMENT ON FUNCTION pgwake.fail_message(id bigint, lease_token uuid, error text, retry_in interval) IS 'Records a failed attempt. The message is tried again later, or has failed after its last attempt.';

CREATE FUNCTION pgwake.finish(id bigint, lease_token uuid) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.jobs t
    set status = 'done', locked_by = null, locked_until = null, lease_token = null, finished_at = now()
    where t.id = finish.id and t.lease_token = finish.lease_token and coalesce(t.status, '') = 'running';
    if found then
        perform pgwake.count_work('jobs', null, null, '{0,0,1,0}');
        return true;
    end if;
    return false;
end
$$;

COMMENT ON FUNCTION pgwake.finish(id bigint, lease_token uuid) IS 'Records a job as done. False: the lease was lost, and the job runs again or has run elsewhere.';

CREATE FUNCTION pgwake.finish_mail(id bigint, lease_token uuid) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.mail t
    set status = 'done', locked_by = null, locked_until = null, lease_token = null, finished_at = now()
    where t.id = finish_mail.id and t.lease_token = finish_mail.lease_token and coalesce(t.status, '') = 'running';
    if found then
        perform pgwake.count_work('mail', null, null, '{0,0,1,0}');
        return true;
    end if;
    return false;
end
$$;

CREATE FUNCTION pgwake.finish_many(ids bigint[], lease_token uuid) RETURNS SETOF bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
    ended bigint;
begin
    return query
        update pgwake.jobs t
        set status = 'done', locked_by = null, locked_until = null, lease_token = null, finished_at = now()
        from unnest(finish_many.ids) f(id)
        where t.id = f.id and t.lease_token = finish_many.lease_token and coalesce(t.status, '') = 'running'
        returning t.id;
    get diagnostics ended = row_count;
    perform pgwake.count_work('jobs', null, null, array[0, 0, ended, 0]);
end
$$;

COMMENT ON FUNCTION pgwake.finish_many(ids bigint[], lease_token uuid) IS 'Records many jobs of one claim as done. Returns the ids of those whose lease was still there.';

CREATE FUNCTION pgwake.finish_many_mail(ids bigint[], lease_token uuid) RETURNS SETOF bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
    ended bigint;
begin
    return query
        update pgwake.mail t
        set status = 'done', locked_by = null, locked_until = null, lease_token = null, finished_at = now()
        from unnest(finish_many_mail.ids) f(id)
        where t.id = f.id and t.lease_token = finish_many_mail.lease_token and coalesce(t.status, '') = 'running'
        returning t.id;
    get diagnostics ended = row_count;
    perform pgwake.count_work('mail', null, null, array[0, 0, ended, 0]);
end
$$;

CREATE FUNCTION pgwake.finish_many_messages(ids bigint[], lease_token uuid) RETURNS SETOF bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
    ended bigint;
begin
    return query
        update pgwake.outbox t
        set status = 'SENT', locked_by = null, locked_until = null, lease_token = null, sent_at = now()
        from unnest(finish_many_messages.ids) f(id)
        where t.id = f.id and t.lease_token = finish_many_messages.lease_token and coalesce(t.status, '') = 'PROCESSING'
        returning t.id;
    get diagnostics ended = row_count;
    perform pgwake.count_work('outbox', null, null, array[0, 0, ended, 0]);
end
$$;

COMMENT ON FUNCTION pgwake.finish_many_messages(ids bigint[], lease_token uuid) IS 'Records many messages of one claim as sent. Returns the ids of those whose lease was still there.';

CREATE FUNCTION pgwake.finish_message(id bigint, lease_token uuid) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.outbox t
    set status = 'SENT', locked_by = null, locked_until = null, lease_token = null, sent_at = now()
    where t.id = finish_message.id and t.lease_token = finish_message.lease_token and coalesce(t.status, '') = 'PROCESSING';
    if found then
        perform pgwake.count_work('outbox', null, null, '{0,0,1,0}');
        return true;
    end if;
    return false;
end
$$;

COMMENT ON FUNCTION pgwake.finish_message(id bigint, lease_token uuid) IS 'Records a message as sent. False: the lease was lost, and the message is sent again or was sent elsewhere.';

CREATE FUNCTION pgwake.keep_earlier_claims() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
    ms constant bigint := floor(extract(epoch from old.seen_at) * 1000);
    size constant int := coalesce(cardinality(old.earlier_claims), 0);
begin
    if not coalesce(old.earlier_claims[size - 4] between ms - 4000 and ms, false) then
        new.earlier_claims := old.earlier_claims[greatest(size - 69, 1):size]
            || array[ms, old.claims_got, old.claims_empty, old.claims_contended, old.claims_error];
    end if;
    return new;
end
$$;

CREATE FUNCTION pgwake.lease_mark(queue text, types text[]) RETURNS timestamp with time zone
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
    kept constant float8[] := nullif(current_setting('pgwake.' || queue || '_lease_mark', true), '')::float8[];
begin
    if kept[1] = hashtext(coalesce(types::text, '')) and kept[3] > extract(epoch from clock_timestamp()) then
        return to_timestamp(kept[2]);
    end if;
    return '-infinity';
end
$$;

CREATE FUNCTION pgwake.move_lease_mark(queue text, types text[], since timestamp with time zone, reached timestamp with time zone, entries bigint) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
    setting constant text := 'pgwake.' || queue || '_lease_mark';
    -- Transactions don't commit in the order of their times.
    mark constant float8 := extract(epoch from greatest(since, reached - interval '2 seconds'));
    whole_at float8 := (nullif(current_setting(setting, true), '')::float8[])[3];
begin
    if since = '-infinity' then
        if coalesce(entries, 0) <= 1000 then
            return;
        end if;
        whole_at := extract(epoch from clock_timestamp()) + least(entries * 0.00002, 30);
    end if;
    perform set_config(setting, array[hashtext(coalesce(types::text, '')), mark, whole_at]::text, false);
end
$$;

CREATE FUNCTION pgwake.publish(topic text, key text, payload jsonb DEFAULT '{}'::jsonb) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.outbox (topic, key, payload)
    values (publish.topic, publish.key, coalesce(publish.payload, '{}'))
    returning outbox.id into new_id;
    perform pg_notify('pgwake_outbox', pg_catalog.concat('ready ', extract(epoch from now())));
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.publish(topic text, key text, payload jsonb) IS 'Adds one message and sends one wake-up in the caller''s transaction. Returns the message id, by which readers de-duplicate.';

CREATE FUNCTION pgwake.publish(topic text, key text, payload jsonb, idempotency_key text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.outbox (topic, key, payload, idempotency_key)
    values (publish.topic, publish.key, coalesce(publish.payload, '{}'),
            coalesce(publish.idempotency_key, pg_catalog.gen_random_uuid()::text))
    returning outbox.id into new_id;
    perform pg_notify('pgwake_outbox', pg_catalog.concat('ready ', extract(epoch from now())));
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.publish(topic text, key text, payload jsonb, idempotency_key text) IS 'Adds one message with its idempotency key and sends one wake-up in the caller''s transaction. Returns the message id.';

CREATE FUNCTION pgwake.publish_debounced(topic text, key text, payload jsonb DEFAULT '{}'::jsonb) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    if current_setting('pgwake.debounced_outbox', true) is distinct from 'asked' then
        perform set_config('pgwake.debounced_outbox', 'ask', true);
    end if;
    insert into pgwake.outbox (topic, key, payload)
    values (publish_debounced.topic, publish_debounced.key, coalesce(publish_debounced.payload, '{}'))
    returning outbox.id into new_id;
    perform set_config('pgwake.debounced_outbox', 'asked', true);
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.publish_debounced(topic text, key text, payload jsonb) IS 'Adds one message. At the commit one wake-up is sent, unless work is waiting and one was sent within 100 ms. Returns the message id.';

CREATE FUNCTION pgwake.publish_debounced(topic text, key text, payload jsonb, idempotency_key text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    if current_setting('pgwake.debounced_outbox', true) is distinct from 'asked' then
        perform set_config('pgwake.debounced_outbox', 'ask', true);
    end if;
    insert into pgwake.outbox (topic, key, payload, idempotency_key)
    values (publish_debounced.topic, publish_debounced.key, coalesce(publish_debounced.payload, '{}'),
            coalesce(publish_debounced.idempotency_key, pg_catalog.gen_random_uuid()::text))
    returning outbox.id into new_id;
    perform set_config('pgwake.debounced_outbox', 'asked', true);
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.publish_debounced(topic text, key text, payload jsonb, idempotency_key text) IS 'Adds one message with its idempotency key and at most one wake-up, as publish_debounced without a key.';

CREATE FUNCTION pgwake.publish_many(topics text[], keys text[], payloads jsonb[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(keys) then
        raise exception 'publish_many: the arrays differ in length (% topics, % keys, % payloads)',
            pg_catalog.cardinality(topics), pg_catalog.cardinality(keys), pg_catalog.cardinality(payloads)
            using errcode = 'array_subscript_error',
                  hint = 'Give one key (null is allowed) and one payload for each topic.';
    end if;
    if pg_catalog.cardinality(topics) = 0 then
        return;
    end if;
    return query
        insert into pgwake.outbox (topic, key, payload)
        select m.topic, m.key, coalesce(m.payload, '{}')
        from unnest(topics, keys, payloads) with ordinality as m(topic, key, payload, n)
        order by m.n
        returning outbox.id;
    perform pg_notify('pgwake_outbox', pg_catalog.concat('ready ', extract(epoch from now())));
end
$$;

COMMENT ON FUNCTION pgwake.publish_many(topics text[], keys text[], payloads jsonb[]) IS 'Adds many messages and sends one wake-up in the caller''s transaction. Returns the message ids in order.';

CREATE FUNCTION pgwake.publish_many(topics text[], keys text[], payloads jsonb[], idempotency_keys text[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(keys)
       or pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(idempotency_keys) then
        raise exception 'publish_many: the arrays differ in length'
            using errcode = 'array_subscript_error',
                  hint = 'Give one key, one payload and one idempotency key for each topic; both keys may be null.';
    end if;
    if pg_catalog.cardinality(topics) = 0 then
        return;
    end if;
    return query
        insert into pgwake.outbox (topic, key, payload, idempotency_key)
        select m.topic, m.key, coalesce(m.payload, '{}'),
               coalesce(m.idempotency_key, pg_catalog.gen_random_uuid()::text)
        from unnest(topics, keys, payloads, idempotency_keys) with ordinality
            as m(topic, key, payload, idempotency_key, n)
        order by m.n
        returning outbox.id;
    perform pg_notify('pgwake_outbox', pg_catalog.concat('ready ', extract(epoch from now())));
end
$$;

COMMENT ON FUNCTION pgwake.publish_many(topics text[], keys text[], payloads jsonb[], idempotency_keys text[]) IS 'Adds many messages with their idempotency keys and sends one wake-up. Returns the message ids in order.';

CREATE FUNCTION pgwake.publish_many_debounced(topics text[], keys text[], payloads jsonb[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(keys) then
        raise exception 'publish_many_debounced: the arrays differ in length (% topics, % keys, % payloads)',
            pg_catalog.cardinality(topics), pg_catalog.cardinality(keys), pg_catalog.cardinality(payloads)
            using errcode = 'array_subscript_error',
                  hint = 'Give one key (null is allowed) and one payload for each topic.';
    end if;
    if pg_catalog.cardinality(topics) = 0 then
        return;
    end if;
    return next pgwake.publish_debounced(topics[pg_catalog.array_lower(topics, 1)], keys[pg_catalog.array_lower(keys, 1)],
        payloads[pg_catalog.array_lower(payloads, 1)]);
    return query
        insert into pgwake.outbox (topic, key, payload)
        select m.topic, m.key, coalesce(m.payload, '{}')
        from unnest(topics, keys, payloads) with ordinality as m(topic, key, payload, n)
        where m.n > 1
        order by m.n
        returning outbox.id;
end
$$;

COMMENT ON FUNCTION pgwake.publish_many_debounced(topics text[], keys text[], payloads jsonb[]) IS 'Adds many messages with at most one wake-up, as publish_debounced. Returns the message ids in order.';

CREATE FUNCTION pgwake.publish_many_debounced(topics text[], keys text[], payloads jsonb[], idempotency_keys text[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(payloads)
       or pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(keys)
       or pg_catalog.cardinality(topics) is distinct from pg_catalog.cardinality(idempotency_keys) then
        raise exception 'publish_many_debounced: the arrays differ in length'
            using errcode = 'array_subscript_error',
                  hint = 'Give one key, one payload and one idempotency key for each topic; both keys may be null.';
    end if;
    return query
        select pgwake.publish_debounced(m.topic, m.key, m.payload, m.idempotency_key)
        from unnest(topics, keys, payloads, idempotency_keys) with ordinality
            as m(topic, key, payload, idempotency_key, n)
        order by m.n;
end
$$;

COMMENT ON FUNCTION pgwake.publish_many_debounced(topics text[], keys text[], payloads jsonb[], idempotency_keys text[]) IS 'Adds many messages with their idempotency keys and at most one wake-up. Returns the message ids in order.';

CREATE FUNCTION pgwake.releases_are_append_only() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    raise exception 'pgwake.releases is append only'
        using errcode = 'insufficient_privilege',
              hint = 'To archive old rows, a superuser may disable the trigger.';
end
$$;

CREATE FUNCTION pgwake.renew(id bigint, lease_token uuid, lease interval DEFAULT '00:02:00'::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.jobs t set locked_until = now() + renew.lease
    where t.id = renew.id and t.lease_token = renew.lease_token
      and coalesce(t.status, '') = 'running' and t.locked_until > now();
    if found then
        perform pgwake.count_work('jobs', null, null, '{0,0,0,0}');
        return true;
    end if;
    return false;
end
$$;

COMMENT ON FUNCTION pgwake.renew(id bigint, lease_token uuid, lease interval) IS 'Extends a lease. False: it has expired or another worker has the job. Stop working on it.';

CREATE FUNCTION pgwake.renew_mail(id bigint, lease_token uuid, lease interval DEFAULT '00:02:00'::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.mail t set locked_until = now() + renew_mail.lease
    where t.id = renew_mail.id and t.lease_token = renew_mail.lease_token
      and coalesce(t.status, '') = 'running' and t.locked_until > now();
    if found then
        perform pgwake.count_work('mail', null, null, '{0,0,0,0}');
        return true;
    end if;
    return false;
end
$$;

CREATE FUNCTION pgwake.renew_message(id bigint, lease_token uuid, lease interval DEFAULT '00:02:00'::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
    update pgwake.outbox t set locked_until = now() + renew_message.lease
    where t.id = renew_message.id and t.lease_token = renew_message.lease_token
      and coalesce(t.status, '') = 'PROCESSING' and t.locked_until > now();
    if found then
        perform pgwake.count_work('outbox', null, null, '{0,0,0,0}');
        return true;
    end if;
    return false;
end
$$;

COMMENT ON FUNCTION pgwake.renew_message(id bigint, lease_token uuid, lease interval) IS 'Extends a lease. False: it has expired or another worker has the message.';

CREATE FUNCTION pgwake.renew_queues() RETURNS void
    LANGUAGE sql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
    select pgwake.create_queue(c.relname::text, t.tgfoid = 'pgwake.complete_message'::regproc)
    from pg_class c join pg_trigger t on t.tgrelid = c.oid and t.tgname = 'pgwake_plain_sql'
    where c.relnamespace = 'pgwake'::regnamespace
      and exists (select from pg_proc p where p.pronamespace = c.relnamespace
                  and p.proname in ('claim_' || c.relname, 'claim_messages_' || c.relname));
$$;

CREATE FUNCTION pgwake.unpaused(queue text, types text[]) RETURNS text[]
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
#variable_conflict use_variable
declare
    found text[] := types;
begin
    if not exists (select from pgwake.pauses p where p.queue = unpaused.queue) then
        return types;
    end if;
    if types is null then
        -- Goes from one type to the next in the index by type, however many jobs wait.
        execute (
            select format(
                'with recursive k(type) as (
                     (select t.%1$I from %2$s t where t.status = %3$L order by t.%1$I limit 1)
                     union all
                     select (select t.%1$I from %2$s t where t.status = %3$L and t.%1$I > k.type order by t.%1$I limit 1)
                     from k where k.type is not null)
                 select array(select type from k where type is not null
                              union select t.%1$I from %2$s t where t.status = %4$L and t.locked_until <= now())',
                a.attname, a.attrelid::regclass, case a.attname when 'topic' then 'PENDING' else 'ready' end,
                case a.attname when 'topic' then 'PROCESSING' else 'running' end)
            from pg_attribute a
            where a.attrelid = ('pgwake.' || queue)::regclass and a.attname in ('job_type', 'topic')
        ) into found;
    end if;
    return array(
        select f.type from unnest(found) f(type)
        where not exists (select from pgwake.pauses p where p.queue = unpaused.queue and p.job_type in ('', f.type)));
end
$_$;

CREATE FUNCTION pgwake.wake_jobs_debounced() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_sort TO 'off'
    AS $$
declare
    ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    age constant bigint := ms - coalesce(pg_sequence_last_value('pgwake.jobs_woken'), 0);
begin
    -- Under an older snapshot what looks ready may be done long since.
    if current_setting('transaction_isolation') = 'read committed' and age >= 0 and age < 100 then
        perform from pgwake.jobs j
        where j.status = 'ready' and j.id < new.id
          and j.run_at > clock_timestamp() - interval '1 second' and j.run_at <= clock_timestamp()
        order by j.run_at desc
        limit 1;
        if found then
            return null;
        end if;
    end if;
    perform setval('pgwake.jobs_woken', ms);
    perform pg_notify('pgwake_work', case when new.run_at <> now() then 'ready' else pg_catalog.concat('ready ', extract(epoch from now())) end);
    return null;
end
$$;

CREATE FUNCTION pgwake.wake_outbox_debounced() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_sort TO 'off'
    AS $$
declare
    ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    age constant bigint := ms - coalesce(pg_sequence_last_value('pgwake.outbox_woken'), 0);
begin
    if current_setting('transaction_isolation') = 'read committed' and age >= 0 and age < 100 then
        perform from pgwake.outbox m
        where m.status = 'PENDING' and m.id < new.id
          and coalesce(m.next_attempt_at, m.created_at) > clock_timestamp() - interval '1 second'
          and coalesce(m.next_attempt_at, m.created_at) <= clock_timestamp()
        order by coalesce(m.next_attempt_at, m.created_at) desc
        limit 1;
        if found then
            return null;
        end if;
    end if;
    perform setval('pgwake.outbox_woken', ms);
    perform pg_notify('pgwake_outbox', pg_catalog.concat('ready ', extract(epoch from now())));
    return null;
end
$$;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE pgwake.actions (
    id bigint NOT NULL,
    acted_at timestamp with time zone DEFAULT now() NOT NULL,
    acted_by text DEFAULT SESSION_USER NOT NULL,
    client text DEFAULT COALESCE(host(inet_client_addr()), 'local socket'::text) NOT NULL,
    operator text NOT NULL,
    action text NOT NULL,
    how text NOT NULL,
    reason text NOT NULL,
    ledger text NOT NULL,
    job_id text NOT NULL,
    job_type text NOT NULL,
    state_was text NOT NULL,
    run_at_was timestamp with time zone,
    attempts_was bigint,
    CONSTRAINT actions_action_known CHECK ((action = ANY (ARRAY['retry'::text, 'give up'::text, 'run now'::text]))),
    CONSTRAINT actions_how_known CHECK ((how = ANY (ARRAY['one'::text, 'many'::text])))
);

COMMENT ON TABLE pgwake.actions IS 'Jobs that a person retried, gave up or made due, as they were at that moment.';

COMMENT ON COLUMN pgwake.actions.operator IS 'Operating system user and host of the person''s pgwake.';

ALTER TABLE pgwake.actions ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME pgwake.actions_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE pgwake.jobs (
    id bigint NOT NULL,
    job_type text NOT NULL,
    payload jsonb DEFAULT '{}'::jsonb NOT NULL,
    status text DEFAULT 'ready'::text NOT NULL,
    run_at timestamp with time zone DEFAULT now() NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    max_attempts integer DEFAULT 5 NOT NULL,
    locked_by text,
    locked_until timestamp with time zone,
    lease_token uuid,
    last_error text,
    finished_at timestamp with time zone,
    idempotency_key text DEFAULT "left"(translate(encode(uuid_send(gen_random_uuid()), 'base64'::text), '+/'::text, '-_'::text), 15),
    started_at timestamp with time zone,
    CONSTRAINT jobs_attempts_sane CHECK (((attempts >= 0) AND (max_attempts >= 1))),
    CONSTRAINT jobs_finished_dated CHECK (((status = ANY (ARRAY['done'::text, 'failed'::text])) = (finished_at IS NOT NULL))),
    CONSTRAINT jobs_lease_whole CHECK ((num_nonnulls(locked_by, locked_until, lease_token) =
CASE status
    WHEN 'running'::text THEN 3
    ELSE 0
END)),
    CONSTRAINT jobs_status_known CHECK ((status = ANY (ARRAY['ready'::text, 'running'::text, 'done'::text, 'failed'::text])))
)
WITH (fillfactor='85', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='1000', autovacuum_analyze_scale_factor='0.05', autovacuum_analyze_threshold='1000');

COMMENT ON TABLE pgwake.jobs IS 'Work queue ledger. Wake-up channel: pgwake_work.';

COMMENT ON COLUMN pgwake.jobs.idempotency_key IS 'The same for every attempt. Receivers use it to apply a job once.';

COMMENT ON COLUMN pgwake.jobs.started_at IS 'When the last attempt was claimed.';

ALTER TABLE pgwake.jobs ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME pgwake.jobs_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE SEQUENCE pgwake.jobs_woken
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;

COMMENT ON SEQUENCE pgwake.jobs_woken IS 'Last debounced wake-up on pgwake_work, milliseconds since 1970. A hint.';

CREATE TABLE pgwake.mail (
    id bigint NOT NULL,
    job_type text NOT NULL,
    payload jsonb DEFAULT '{}'::jsonb NOT NULL,
    status text DEFAULT 'ready'::text NOT NULL,
    run_at timestamp with time zone DEFAULT now() NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    max_attempts integer DEFAULT 5 NOT NULL,
    locked_by text,
    locked_until timestamp with time zone,
    lease_token uuid,
    last_error text,
    finished_at timestamp with time zone,
    idempotency_key text DEFAULT "left"(translate(encode(uuid_send(gen_random_uuid()), 'base64'::text), '+/'::text, '-_'::text), 15),
    started_at timestamp with time zone,
    CONSTRAINT jobs_attempts_sane CHECK (((attempts >= 0) AND (max_attempts >= 1))),
    CONSTRAINT jobs_finished_dated CHECK (((status = ANY (ARRAY['done'::text, 'failed'::text])) = (finished_at IS NOT NULL))),
    CONSTRAINT jobs_lease_whole CHECK ((num_nonnulls(locked_by, locked_until, lease_token) =
CASE status
    WHEN 'running'::text THEN 3
    ELSE 0
END)),
    CONSTRAINT jobs_status_known CHECK ((status = ANY (ARRAY['ready'::text, 'running'::text, 'done'::text, 'failed'::text])))
)
WITH (fillfactor='85', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='1000', autovacuum_analyze_scale_factor='0.05', autovacuum_analyze_threshold='1000');

COMMENT ON TABLE pgwake.mail IS 'Wake-up channel: pgwake_mail';

COMMENT ON COLUMN pgwake.mail.idempotency_key IS 'The same for every attempt. Receivers use it to apply a job once.';

COMMENT ON COLUMN pgwake.mail.started_at IS 'When the last attempt was claimed.';

ALTER TABLE pgwake.mail ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME pgwake.mail_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE pgwake.outbox (
    id bigint NOT NULL,
    topic text NOT NULL,
    key text,
    payload jsonb DEFAULT '{}'::jsonb NOT NULL,
    status text DEFAULT 'PENDING'::text NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    next_attempt_at timestamp with time zone,
    locked_by text,
    locked_until timestamp with time zone,
    lease_token uuid,
    attempts integer DEFAULT 0 NOT NULL,
    max_attempts integer DEFAULT 5 NOT NULL,
    sent_at timestamp with time zone,
    last_error text,
    idempotency_key text DEFAULT "left"(translate(encode(uuid_send(gen_random_uuid()), 'base64'::text), '+/'::text, '-_'::text), 15),
    expiries integer DEFAULT 0 NOT NULL,
    started_at timestamp with time zone,
    CONSTRAINT outbox_attempts_sane CHECK (((attempts >= 0) AND (max_attempts >= 1))),
    CONSTRAINT outbox_lease_whole CHECK ((num_nonnulls(locked_by, locked_until, lease_token) =
CASE status
    WHEN 'PROCESSING'::text THEN 3
    ELSE 0
END)),
    CONSTRAINT outbox_sent_dated CHECK (((status = 'SENT'::text) = (sent_at IS NOT NULL))),
    CONSTRAINT outbox_status_known CHECK ((status = ANY (ARRAY['PENDING'::text, 'PROCESSING'::text, 'SENT'::text, 'FAILED'::text])))
)
WITH (fillfactor='85', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='1000', autovacuum_analyze_scale_factor='0.05', autovacuum_analyze_threshold='1000');

COMMENT ON TABLE pgwake.outbox IS 'Transactional outbox ledger. Wake-up channel: pgwake_outbox.';

COMMENT ON COLUMN pgwake.outbox.idempotency_key IS 'The same for every attempt. Receivers use it to apply a message once.';

COMMENT ON COLUMN pgwake.outbox.expiries IS 'Leases that ended without a result, because the worker crashed or lost its connection.';

COMMENT ON COLUMN pgwake.outbox.started_at IS 'When the last attempt was claimed.';

ALTER TABLE pgwake.outbox ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME pgwake.outbox_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE SEQUENCE pgwake.outbox_woken
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;

COMMENT ON SEQUENCE pgwake.outbox_woken IS 'Last debounced wake-up on pgwake_outbox, milliseconds since 1970. A hint.';

CREATE TABLE pgwake.pauses (
    queue text NOT NULL,
    job_type text DEFAULT ''::text NOT NULL,
    paused_at timestamp with time zone DEFAULT now() NOT NULL,
    paused_by text NOT NULL
);

COMMENT ON COLUMN pgwake.pauses.job_type IS 'Empty: the whole queue.';

COMMENT ON COLUMN pgwake.pauses.paused_by IS 'Operating system user and host of the person''s pgwake.';

CREATE TABLE pgwake.releases (
    id bigint NOT NULL,
    released_at timestamp with time zone DEFAULT now() NOT NULL,
    released_by text DEFAULT SESSION_USER NOT NULL,
    client text DEFAULT COALESCE(host(inet_client_addr()), 'local socket'::text) NOT NULL,
    operator text NOT NULL,
    how text NOT NULL,
    reason text NOT NULL,
    ledger text NOT NULL,
    job_id text NOT NULL,
    holder text NOT NULL,
    lease_token text NOT NULL,
    locked_until timestamp with time zone NOT NULL,
    attempts integer,
    was_expired boolean NOT NULL,
    CONSTRAINT releases_how_known CHECK ((how = ANY (ARRAY['one'::text, 'all expired'::text])))
);

COMMENT ON COLUMN pgwake.releases.operator IS 'Operating system user and host of the person''s pgwake.';

ALTER TABLE pgwake.releases ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME pgwake.releases_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE pgwake.schema_history (
    version integer NOT NULL,
    name character varying(255),
    applied_on character varying(255),
    checksum character varying(255)
);

CREATE TABLE pgwake.scratch (
    relation text NOT NULL,
    marked_at timestamp with time zone DEFAULT now() NOT NULL,
    marked_by text DEFAULT SESSION_USER NOT NULL
);

COMMENT ON TABLE pgwake.scratch IS 'Ledgers marked with "pgwake migrate --scratch". Handlers that do no work refuse every other ledger.';

CREATE TABLE pgwake.workers (
    name text NOT NULL,
    ledger text NOT NULL,
    host text NOT NULL,
    pid integer NOT NULL,
    version text NOT NULL,
    started_at timestamp with time zone DEFAULT now() NOT NULL,
    seen_at timestamp with time zone DEFAULT now() NOT NULL,
    found_startup bigint DEFAULT 0 NOT NULL,
    found_notify bigint DEFAULT 0 NOT NULL,
    found_fallback bigint DEFAULT 0 NOT NULL,
    found_reconnect bigint DEFAULT 0 NOT NULL,
    found_timed bigint DEFAULT 0 NOT NULL,
    claims_got bigint DEFAULT 0 NOT NULL,
    claims_empty bigint DEFAULT 0 NOT NULL,
    claims_contended bigint DEFAULT 0 NOT NULL,
    claims_error bigint DEFAULT 0 NOT NULL,
    jobs_done bigint DEFAULT 0 NOT NULL,
    jobs_failed bigint DEFAULT 0 NOT NULL,
    jobs_lost bigint DEFAULT 0 NOT NULL,
    wakeups bigint DEFAULT 0 NOT NULL,
    reconnects bigint DEFAULT 0 NOT NULL,
    recovery_p50_ms double precision,
    recovery_p95_ms double precision,
    recovery_p99_ms double precision,
    wake_p50_ms double precision,
    wake_p95_ms double precision,
    wake_p99_ms double precision,
    claim_p50_ms double precision,
    claim_p95_ms double precision,
    claim_p99_ms double precision,
    budget text DEFAULT 'open'::text NOT NULL,
    jobs_deferred bigint DEFAULT 0 NOT NULL,
    types text[] DEFAULT '{}'::text[] NOT NULL,
    backend integer,
    moments jsonb,
    moments_at timestamp with time zone,
    last_reconnects jsonb,
    earlier_claims bigint[]
);

COMMENT ON COLUMN pgwake.workers.found_timed IS 'Of the jobs found by the fallback scan, those that became due by time: no wake-up could be expected for them.';

COMMENT ON COLUMN pgwake.workers.jobs_deferred IS 'Times that jobs were put off: a command that exits with 75, or a handler that says "later".';

COMMENT ON COLUMN pgwake.workers.types IS 'Job types that the worker claims. Empty: all.';

COMMENT ON COLUMN pgwake.workers.backend IS 'Process id of the worker''s session. If it''s gone, so is the worker. Null behind a pooler.';

COMMENT ON COLUMN pgwake.workers.moments IS 'Last steps of the worker, such as hearing a wake-up. Written only while a dashboard shows them.';

COMMENT ON COLUMN pgwake.workers.last_reconnects IS 'The last reconnects, oldest first: number, at, away_ms and reason. Null: the worker keeps no such list.';

COMMENT ON COLUMN pgwake.workers.earlier_claims IS 'Earlier reports, five numbers each: milliseconds since 1970, and claims got, empty, contended and error.';

INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (1, '2024-12-29 10:43:21.207445+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'retry', 'one', 'the mailbox has room', 'jobs', '3', 'bounce', 'failed', '2024-12-29 10:43:16.909416+00', 1);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (2, '2024-12-29 10:43:21.748715+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'one', 'ordered twice', 'jobs', '8', 'report', 'ready', '2024-12-29 11:43:21.470801+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (3, '2024-12-29 10:43:21.881156+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'run now', 'one', 'needed today', 'jobs', '9', 'report', 'ready', '2024-12-29 11:43:21.585538+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (4, '2024-12-29 10:43:22.327489+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'retry', 'one', 'the mailbox has room', 'outbox', '3', 'bounce', 'FAILED', '2024-12-29 10:43:18.344114+00', 1);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (5, '2024-12-29 10:43:22.802237+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'one', 'ordered twice', 'outbox', '8', 'report', 'PENDING', '2024-12-29 11:43:22.525106+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (6, '2024-12-29 10:43:22.967052+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'run now', 'one', 'needed today', 'outbox', '9', 'report', 'PENDING', '2024-12-29 11:43:22.634022+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (7, '2024-12-29 10:43:23.940276+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'retry', 'one', 'the mailbox has room', 'mail', '3', 'bounce', 'failed', '2024-12-29 10:43:19.638239+00', 1);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (8, '2024-12-29 10:43:24.429913+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'one', 'ordered twice', 'mail', '8', 'report', 'ready', '2024-12-29 11:43:24.135526+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (9, '2024-12-29 10:43:24.624871+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'run now', 'one', 'needed today', 'mail', '9', 'report', 'ready', '2024-12-29 11:43:24.242815+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (10, '2024-12-29 10:43:25.207811+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'sent by mistake', 'jobs', '11', 'reminder', 'ready', '2024-12-29 10:43:24.810123+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (11, '2024-12-29 10:43:25.207811+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'sent by mistake', 'jobs', '12', 'reminder', 'ready', '2024-12-29 10:43:24.90038+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (12, '2024-12-29 10:43:25.207811+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'sent by mistake', 'jobs', '13', 'reminder', 'ready', '2024-12-29 11:43:24.994783+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (13, '2024-12-30 08:54:41.683228+00', 'postgres', 'local socket', 'oncall@app-1', 'give up', 'many', 'sent twice', 'jobs', '14', 'digest', 'ready', '2024-12-30 08:54:41.029588+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (14, '2024-12-30 08:54:41.683228+00', 'postgres', 'local socket', 'oncall@app-1', 'give up', 'many', 'sent twice', 'jobs', '15', 'digest', 'ready', '2024-12-30 08:54:41.163611+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (15, '2024-12-30 08:54:41.683228+00', 'postgres', 'local socket', 'oncall@app-1', 'give up', 'many', 'sent twice', 'jobs', '16', 'digest', 'ready', '2099-01-01 00:00:00+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (16, '2026-12-31 02:07:26.202501+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '17', 'survey', 'ready', '2026-12-31 02:07:25.77942+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (17, '2026-12-31 02:07:26.202501+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '18', 'survey', 'ready', '2026-12-31 02:07:25.77942+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (18, '2026-12-31 02:07:26.202501+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '19', 'survey', 'ready', '2099-01-01 00:00:00+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (19, '2026-12-31 11:15:08.570614+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '20', 'coupon', 'ready', '2026-12-31 11:15:08.303689+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (20, '2026-12-31 11:15:08.570614+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '21', 'coupon', 'ready', '2026-12-31 11:15:08.303689+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (21, '2026-12-31 11:15:08.570614+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '22', 'coupon', 'ready', '2099-01-01 00:00:00+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (22, '2027-01-01 18:35:33.117069+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '23', 'voucher', 'ready', '2027-01-01 18:35:32.828125+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (23, '2027-01-01 18:35:33.117069+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '24', 'voucher', 'ready', '2027-01-01 18:35:32.828125+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (24, '2027-01-01 18:35:33.117069+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '25', 'voucher', 'ready', '2099-01-01 00:00:00+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (25, '2027-01-03 04:45:21.480717+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '26', 'receipt', 'ready', '2027-01-03 04:45:21.082757+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (26, '2027-01-03 04:45:21.480717+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '27', 'receipt', 'ready', '2027-01-03 04:45:21.178197+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (27, '2027-01-03 04:45:21.480717+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '28', 'receipt', 'ready', '2099-01-01 00:00:00+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (28, '2027-01-04 04:30:15.556759+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '29', 'refund', 'ready', '2027-01-04 04:30:15.013628+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (29, '2027-01-04 04:30:15.556759+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '30', 'refund', 'ready', '2027-01-04 04:30:15.156366+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (30, '2027-01-04 04:30:15.556759+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'many', 'from the command line', 'jobs', '31', 'refund', 'ready', '2099-01-01 00:00:00+00', 0);

INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (1, 'invoice', '{"name": "Zoë"}', 'done', '2024-12-29 10:43:16.522408+00', '2024-12-29 10:43:16.522408+00', 1, 5, NULL, NULL, NULL, NULL, '2024-12-29 10:43:16.674289+00', '03NeCHpTQJy5wbE', '2024-12-29 10:43:16.666284+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (2, 'bounce', '{"n": 2}', 'failed', '2024-12-29 10:43:16.781019+00', '2024-12-29 10:43:16.781019+00', 1, 1, NULL, NULL, NULL, 'exit status 1: SMTP 550 mailbox is full', '2024-12-29 10:43:17.135584+00', 'fB-L85eWSHuGFT-', '2024-12-29 10:43:17.120714+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (5, 'resize', '{"n": 5}', 'running', '2024-12-29 10:43:17.417058+00', '2024-12-29 10:43:17.417058+00', 1, 5, 'w-crashed', '2024-12-29 10:43:20.698237+00', 'eb176b40-98d3-4a5c-99b1-2433b8ca55bb', NULL, NULL, '85OJzbt_Q9q-u0j', '2024-12-29 10:43:17.698237+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (6, 'resize', '{"n": 6}', 'ready', '2024-12-29 10:43:20.98275+00', '2024-12-29 10:43:17.541423+00', 1, 5, NULL, NULL, NULL, NULL, NULL, 'd8bmWQvVSum9xXO', '2024-12-29 10:43:17.698237+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (3, 'bounce', '{"n": 3}', 'ready', '2024-12-29 10:43:21.207445+00', '2024-12-29 10:43:16.909416+00', 1, 2, NULL, NULL, NULL, 'exit status 1: SMTP 550 mailbox is full', NULL, 'WknbHGhxTc-8Dij', '2024-12-29 10:43:17.120714+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (8, 'report', '{"n": 8}', 'failed', '2024-12-29 11:43:21.470801+00', '2024-12-29 10:43:21.478984+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: ordered twice', '2024-12-29 10:43:21.748715+00', '1zTW78LwToq6_T2', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (9, 'report', '{"n": 9}', 'ready', '2024-12-29 10:43:21.881156+00', '2024-12-29 10:43:21.592692+00', 0, 5, NULL, NULL, NULL, NULL, NULL, 'dyqxI3nmTfyDLYq', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (10, 'newsletter', '{"n": 10}', 'ready', '2024-12-29 10:43:21.962682+00', '2024-12-29 10:43:21.962682+00', 0, 5, NULL, NULL, NULL, NULL, NULL, 'letter-10', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (11, 'reminder', '{"n": 11}', 'failed', '2024-12-29 10:43:24.810123+00', '2024-12-29 10:43:24.810123+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: sent by mistake', '2024-12-29 10:43:25.207811+00', '3m9sfctHQMeJXYb', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (12, 'reminder', '{"n": 12}', 'failed', '2024-12-29 10:43:24.90038+00', '2024-12-29 10:43:24.90038+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: sent by mistake', '2024-12-29 10:43:25.207811+00', 'OgY-Q0aMTMKdWqE', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (13, 'reminder', '{"n": 13}', 'failed', '2024-12-29 11:43:24.994783+00', '2024-12-29 10:43:25.002232+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: sent by mistake', '2024-12-29 10:43:25.207811+00', '56l3GPB7T_itsXg', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (4, 'resize', '{"n": 4}', 'running', '2024-12-29 10:43:17.28493+00', '2024-12-29 10:43:17.28493+00', 1, 5, 'w-crashed', '2099-01-01 00:00:00+00', 'eb176b40-98d3-4a5c-99b1-2433b8ca55bb', NULL, NULL, 'grAWF8UiTwSbAkE', '2024-12-29 10:43:17.698237+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (7, 'report', '{"n": 7}', 'ready', '2099-01-01 00:00:00+00', '2024-12-29 10:43:21.342244+00', 0, 5, NULL, NULL, NULL, NULL, NULL, 'l3y-2pcMR4ibcCf', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (14, 'digest', '{"n": 1}', 'failed', '2024-12-30 08:54:41.029588+00', '2024-12-30 08:54:41.029588+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: sent twice', '2024-12-30 08:54:41.683228+00', 'AqYKCSceToOuiCh', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (15, 'digest', '{"n": 2}', 'failed', '2024-12-30 08:54:41.163611+00', '2024-12-30 08:54:41.163611+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: sent twice', '2024-12-30 08:54:41.683228+00', '_Ys05dNzRuiNoix', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (16, 'digest', '{"n": 3}', 'failed', '2099-01-01 00:00:00+00', '2024-12-30 08:54:41.289568+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: sent twice', '2024-12-30 08:54:41.683228+00', 'Mg1eFkJfTyuaRYF', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (17, 'survey', '{}', 'failed', '2026-12-31 02:07:25.77942+00', '2026-12-31 02:07:25.77942+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2026-12-31 02:07:26.202501+00', 'IOpaGA1XSVSP5q-', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (18, 'survey', '{}', 'failed', '2026-12-31 02:07:25.77942+00', '2026-12-31 02:07:25.77942+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2026-12-31 02:07:26.202501+00', 'H5m8TYCJRJ6InSn', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (19, 'survey', '{}', 'failed', '2099-01-01 00:00:00+00', '2026-12-31 02:07:25.77942+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2026-12-31 02:07:26.202501+00', '37o_6MnmRfylp1y', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (20, 'coupon', '{}', 'failed', '2026-12-31 11:15:08.303689+00', '2026-12-31 11:15:08.303689+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2026-12-31 11:15:08.570614+00', 'L5gaL6RuS7qglk5', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (21, 'coupon', '{}', 'failed', '2026-12-31 11:15:08.303689+00', '2026-12-31 11:15:08.303689+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2026-12-31 11:15:08.570614+00', 'nNqhTtZrSEaIXh5', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (22, 'coupon', '{}', 'failed', '2099-01-01 00:00:00+00', '2026-12-31 11:15:08.303689+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2026-12-31 11:15:08.570614+00', 'n79d4330STu6QJW', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (23, 'voucher', '{}', 'failed', '2027-01-01 18:35:32.828125+00', '2027-01-01 18:35:32.828125+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-01 18:35:33.117069+00', 'sqdWtYDTRtKdwLK', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (24, 'voucher', '{}', 'failed', '2027-01-01 18:35:32.828125+00', '2027-01-01 18:35:32.828125+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-01 18:35:33.117069+00', '-L5qF-5OSbilSP3', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (25, 'voucher', '{}', 'failed', '2099-01-01 00:00:00+00', '2027-01-01 18:35:32.828125+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-01 18:35:33.117069+00', 'bJTDnpWtTmK2yXX', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (26, 'receipt', '{}', 'failed', '2027-01-03 04:45:21.082757+00', '2027-01-03 04:45:21.082757+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-03 04:45:21.480717+00', 'ugNeWzR3RryP-IF', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (27, 'receipt', '{}', 'failed', '2027-01-03 04:45:21.178197+00', '2027-01-03 04:45:21.178197+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-03 04:45:21.480717+00', 'EAdPVXUwRuinib-', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (28, 'receipt', '{}', 'failed', '2099-01-01 00:00:00+00', '2027-01-03 04:45:21.277593+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-03 04:45:21.480717+00', 'pMwyPfEvQ8mRNVs', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (29, 'refund', '{}', 'failed', '2027-01-04 04:30:15.013628+00', '2027-01-04 04:30:15.013628+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-04 04:30:15.556759+00', 'IU2MakdUQk2h0ky', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (30, 'refund', '{}', 'failed', '2027-01-04 04:30:15.156366+00', '2027-01-04 04:30:15.156366+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-04 04:30:15.556759+00', 'r4BdLlRKTv6He_e', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (31, 'refund', '{}', 'failed', '2099-01-01 00:00:00+00', '2027-01-04 04:30:15.27677+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: from the command line', '2027-01-04 04:30:15.556759+00', 'QGJ-eHRPSFK6Zd-', NULL);

INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (1, 'invoice', '{"name": "Zoë"}', 'done', '2024-12-29 10:43:19.211504+00', '2024-12-29 10:43:19.211504+00', 1, 5, NULL, NULL, NULL, NULL, '2024-12-29 10:43:19.374254+00', '5wH4kAudQbemgxu', '2024-12-29 10:43:19.361129+00');
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (2, 'bounce', '{"n": 2}', 'failed', '2024-12-29 10:43:19.511928+00', '2024-12-29 10:43:19.511928+00', 1, 1, NULL, NULL, NULL, 'exit status 1: SMTP 550 mailbox is full', '2024-12-29 10:43:19.89447+00', 'ZifC2cGGQniwRR2', '2024-12-29 10:43:19.86274+00');
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (5, 'resize', '{"n": 5}', 'running', '2024-12-29 10:43:20.136273+00', '2024-12-29 10:43:20.136273+00', 1, 5, 'w-crashed', '2024-12-29 10:43:23.400102+00', 'c968dea3-cf9e-4121-b783-b9dcc91e685a', NULL, NULL, 'YOX0vtE7Th2uve8', '2024-12-29 10:43:20.400102+00');
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (6, 'resize', '{"n": 6}', 'ready', '2024-12-29 10:43:23.746821+00', '2024-12-29 10:43:20.208689+00', 1, 5, NULL, NULL, NULL, NULL, NULL, 'X_jBVvjcQDOCW0q', '2024-12-29 10:43:20.400102+00');
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (3, 'bounce', '{"n": 3}', 'ready', '2024-12-29 10:43:23.940276+00', '2024-12-29 10:43:19.638239+00', 1, 2, NULL, NULL, NULL, 'exit status 1: SMTP 550 mailbox is full', NULL, 'jPP1IvIVTjmGajw', '2024-12-29 10:43:19.86274+00');
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (8, 'report', '{"n": 8}', 'failed', '2024-12-29 11:43:24.135526+00', '2024-12-29 10:43:24.138801+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: ordered twice', '2024-12-29 10:43:24.429913+00', 'xF9LcPfqQ8idWDe', NULL);
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (9, 'report', '{"n": 9}', 'ready', '2024-12-29 10:43:24.624871+00', '2024-12-29 10:43:24.250232+00', 0, 5, NULL, NULL, NULL, NULL, NULL, 'sR9Lq8PWTn6kqrW', NULL);
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (10, 'newsletter', '{"n": 10}', 'ready', '2024-12-29 10:43:24.726232+00', '2024-12-29 10:43:24.726232+00', 0, 5, NULL, NULL, NULL, NULL, NULL, 'letter-10', NULL);
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (4, 'resize', '{"n": 4}', 'running', '2024-12-29 10:43:20.024714+00', '2024-12-29 10:43:20.024714+00', 1, 5, 'w-crashed', '2099-01-01 00:00:00+00', 'c968dea3-cf9e-4121-b783-b9dcc91e685a', NULL, NULL, 'hLErOEmmRsKGrZj', '2024-12-29 10:43:20.400102+00');
INSERT INTO pgwake.mail OVERRIDING SYSTEM VALUE VALUES (7, 'report', '{"n": 7}', 'ready', '2099-01-01 00:00:00+00', '2024-12-29 10:43:24.058244+00', 0, 5, NULL, NULL, NULL, NULL, NULL, '2hDhSkFhQiaTWmi', NULL);

INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (1, 'invoice', NULL, '{"name": "Zoë"}', 'SENT', '2024-12-29 10:43:17.915295+00', NULL, NULL, NULL, NULL, 0, 5, '2024-12-29 10:43:18.081308+00', NULL, 'PijkrrVxTM-nSYO', 0, '2024-12-29 10:43:18.064754+00');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (2, 'bounce', NULL, '{"n": 2}', 'FAILED', '2024-12-29 10:43:18.222243+00', NULL, NULL, NULL, NULL, 1, 1, NULL, 'exit status 1: SMTP 550 mailbox is full', 'qzycu7nNRRKhZrA', 0, '2024-12-29 10:43:18.551214+00');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (5, 'resize', NULL, '{"n": 5}', 'PROCESSING', '2024-12-29 10:43:18.744866+00', NULL, 'w-crashed', '2024-12-29 10:43:22.007491+00', 'b76c7b7e-78df-4fea-9c9b-c50c4865ca8d', 0, 5, NULL, NULL, 'sXvWWG2tTPCayLw', 0, '2024-12-29 10:43:19.007491+00');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (6, 'resize', NULL, '{"n": 6}', 'PENDING', '2024-12-29 10:43:18.818956+00', NULL, NULL, NULL, NULL, 0, 5, NULL, NULL, 'CE8EMBdCRtm03sM', 1, '2024-12-29 10:43:19.007491+00');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (3, 'bounce', NULL, '{"n": 3}', 'PENDING', '2024-12-29 10:43:18.344114+00', '2024-12-29 10:43:22.327489+00', NULL, NULL, NULL, 1, 2, NULL, 'exit status 1: SMTP 550 mailbox is full', 'PJ5xlPdJQDODsBT', 0, '2024-12-29 10:43:18.551214+00');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (8, 'report', NULL, '{"n": 8}', 'FAILED', '2024-12-29 10:43:22.53257+00', '2024-12-29 11:43:22.525106+00', NULL, NULL, NULL, 0, 5, NULL, 'given up by oncall@app-1: ordered twice', 'sD6zstGrRZKOW1O', 0, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (9, 'report', NULL, '{"n": 9}', 'PENDING', '2024-12-29 10:43:22.637284+00', '2024-12-29 10:43:22.967052+00', NULL, NULL, NULL, 0, 5, NULL, NULL, 'XmQizkE7SCGnsX4', 0, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (10, 'newsletter', NULL, '{"n": 10}', 'PENDING', '2024-12-29 10:43:23.036441+00', NULL, NULL, NULL, NULL, 0, 5, NULL, NULL, 'letter-10', 0, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (4, 'resize', NULL, '{"n": 4}', 'PROCESSING', '2024-12-29 10:43:18.671268+00', NULL, 'w-crashed', '2099-01-01 00:00:00+00', 'b76c7b7e-78df-4fea-9c9b-c50c4865ca8d', 0, 5, NULL, NULL, 'ug9H6Bk_TT6S0qk', 0, '2024-12-29 10:43:19.007491+00');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (7, 'report', NULL, '{"n": 7}', 'PENDING', '2024-12-29 10:43:22.438654+00', '2099-01-01 00:00:00+00', NULL, NULL, NULL, 0, 5, NULL, NULL, 'df1IQYhGTVCjXPc', 0, NULL);

INSERT INTO pgwake.pauses VALUES ('jobs', 'newsletter', '2024-12-29 10:43:25.379879+00', 'oncall@app-1');
INSERT INTO pgwake.pauses VALUES ('mail', '', '2024-12-29 10:43:25.522588+00', 'oncall@app-1');

INSERT INTO pgwake.releases OVERRIDING SYSTEM VALUE VALUES (1, '2024-12-29 10:43:20.98275+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'one', 'its host is gone', 'jobs', '6', 'w-crashed', 'eb176b40-98d3-4a5c-99b1-2433b8ca55bb', '2024-12-29 10:43:20.698237+00', 1, true);
INSERT INTO pgwake.releases OVERRIDING SYSTEM VALUE VALUES (2, '2024-12-29 10:43:22.17823+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'one', 'its host is gone', 'outbox', '6', 'w-crashed', 'b76c7b7e-78df-4fea-9c9b-c50c4865ca8d', '2024-12-29 10:43:22.007491+00', 0, true);
INSERT INTO pgwake.releases OVERRIDING SYSTEM VALUE VALUES (3, '2024-12-29 10:43:23.746821+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'one', 'its host is gone', 'mail', '6', 'w-crashed', 'c968dea3-cf9e-4121-b783-b9dcc91e685a', '2024-12-29 10:43:23.400102+00', 1, true);

INSERT INTO pgwake.schema_history VALUES (1, 'ledgers', '2024-12-29 10:43:16.098489+00', '6221691699526641334');
INSERT INTO pgwake.schema_history VALUES (2, 'producers', '2024-12-29 10:43:16.098489+00', '10619843236180839127');
INSERT INTO pgwake.schema_history VALUES (3, 'people', '2024-12-29 10:43:16.098489+00', '6136024640920581365');
INSERT INTO pgwake.schema_history VALUES (4, 'debounced', '2024-12-29 10:43:16.098489+00', '11422118618955375214');
INSERT INTO pgwake.schema_history VALUES (5, 'deferred', '2024-12-29 10:43:16.098489+00', '7246705158543366490');
INSERT INTO pgwake.schema_history VALUES (6, 'hands', '2024-12-29 10:43:16.098489+00', '2280204462933859378');
INSERT INTO pgwake.schema_history VALUES (7, 'built_in_functions', '2024-12-29 10:43:16.159025+00', '6333206009139231477');
INSERT INTO pgwake.schema_history VALUES (8, 'keys_and_expiries', '2024-12-29 10:43:16.182986+00', '4668720189400991271');
INSERT INTO pgwake.schema_history VALUES (9, 'plain_sql', '2024-12-29 10:43:16.199709+00', '4425274242597057611');
INSERT INTO pgwake.schema_history VALUES (10, 'start_times', '2024-12-29 10:43:16.206895+00', '12623921595992283470');
INSERT INTO pgwake.schema_history VALUES (11, 'pauses', '2024-12-29 10:43:16.211119+00', '6138749700441341926');
INSERT INTO pgwake.schema_history VALUES (12, 'places', '2024-12-29 10:43:16.23288+00', '8043492054111311485');
INSERT INTO pgwake.schema_history VALUES (13, 'due_wakeups', '2024-12-29 10:43:16.24313+00', '1908246268856038473');
INSERT INTO pgwake.schema_history VALUES (14, 'claims', '2024-12-29 10:43:16.251085+00', '3802999046374847111');
INSERT INTO pgwake.schema_history VALUES (15, 'lease_marks', '2024-12-29 10:43:16.254646+00', '4977127428497794899');
INSERT INTO pgwake.schema_history VALUES (16, 'reconnects', '2024-12-29 10:43:16.263743+00', '17499351229300518314');

INSERT INTO pgwake.workers VALUES ('w-crashed', 'jobs', 'app-1', 13168, '0.1.0', '2024-12-29 10:43:17.673046+00', '2024-12-29 10:43:17.673046+00', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'open', 0, '{}', 13171, NULL, NULL, '[]', NULL);
INSERT INTO pgwake.workers VALUES ('w-crashed', 'outbox', 'app-1', 13220, '0.1.0', '2024-12-29 10:43:18.954657+00', '2024-12-29 10:43:18.954657+00', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'open', 0, '{}', 13223, NULL, NULL, '[]', NULL);
INSERT INTO pgwake.workers VALUES ('w-crashed', 'mail', 'app-1', 13267, '0.1.0', '2024-12-29 10:43:20.355836+00', '2024-12-29 10:43:20.355836+00', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'open', 0, '{}', 13271, NULL, NULL, '[]', NULL);

SELECT pg_catalog.setval('pgwake.actions_id_seq', 30, true);

SELECT pg_catalog.setval('pgwake.jobs_id_seq', 31, true);

SELECT pg_catalog.setval('pgwake.jobs_woken', 0, false);

SELECT pg_catalog.setval('pgwake.mail_id_seq', 10, true);

SELECT pg_catalog.setval('pgwake.outbox_id_seq', 10, true);

SELECT pg_catalog.setval('pgwake.outbox_woken', 0, false);

SELECT pg_catalog.setval('pgwake.releases_id_seq', 3, true);

ALTER TABLE ONLY pgwake.actions
    ADD CONSTRAINT actions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.mail
    ADD CONSTRAINT mail_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.pauses
    ADD CONSTRAINT pauses_pkey PRIMARY KEY (queue, job_type);

ALTER TABLE ONLY pgwake.releases
    ADD CONSTRAINT releases_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.schema_history
    ADD CONSTRAINT schema_history_pkey PRIMARY KEY (version);

ALTER TABLE ONLY pgwake.scratch
    ADD CONSTRAINT scratch_pkey PRIMARY KEY (relation);

ALTER TABLE ONLY pgwake.workers
    ADD CONSTRAINT workers_pkey PRIMARY KEY (name, ledger);

CREATE INDEX jobs_failed ON pgwake.jobs USING btree (id) WHERE (status = 'failed'::text);

CREATE INDEX jobs_leased ON pgwake.jobs USING btree (locked_until, id) WHERE (status = 'running'::text);

CREATE INDEX jobs_place ON pgwake.jobs USING btree (run_at, id) WHERE (status = 'ready'::text);

CREATE INDEX jobs_ready_by_type ON pgwake.jobs USING btree (job_type, run_at, id) WHERE (status = 'ready'::text);

CREATE INDEX mail_failed ON pgwake.mail USING btree (id) WHERE (status = 'failed'::text);

CREATE INDEX mail_leased ON pgwake.mail USING btree (locked_until, id) WHERE (status = 'running'::text);

CREATE INDEX mail_place ON pgwake.mail USING btree (run_at, id) WHERE (status = 'ready'::text);

CREATE INDEX mail_ready_by_type ON pgwake.mail USING btree (job_type, run_at, id) WHERE (status = 'ready'::text);

CREATE INDEX outbox_failed ON pgwake.outbox USING btree (id) WHERE (status = 'FAILED'::text);

CREATE INDEX outbox_leased ON pgwake.outbox USING btree (locked_until, id) WHERE (status = 'PROCESSING'::text);

CREATE INDEX outbox_pending_by_topic ON pgwake.outbox USING btree (topic, COALESCE(next_attempt_at, created_at), id) WHERE (status = 'PENDING'::text);

CREATE INDEX outbox_place ON pgwake.outbox USING btree (COALESCE(next_attempt_at, created_at), id) INCLUDE (next_attempt_at, created_at) WHERE (status = 'PENDING'::text);

CREATE TRIGGER actions_append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON pgwake.actions FOR EACH STATEMENT EXECUTE FUNCTION pgwake.actions_are_append_only();

CREATE CONSTRAINT TRIGGER jobs_debounced AFTER INSERT ON pgwake.jobs DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((current_setting('pgwake.debounced_jobs'::text, true) = 'ask'::text)) EXECUTE FUNCTION pgwake.wake_jobs_debounced();

CREATE CONSTRAINT TRIGGER outbox_debounced AFTER INSERT ON pgwake.outbox DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((current_setting('pgwake.debounced_outbox'::text, true) = 'ask'::text)) EXECUTE FUNCTION pgwake.wake_outbox_debounced();

CREATE TRIGGER pgwake_plain_sql BEFORE UPDATE ON pgwake.jobs FOR EACH ROW WHEN (((NOT (new.lease_token IS DISTINCT FROM old.lease_token)) OR ((new.locked_by IS NULL) <> (new.locked_until IS NULL)) OR (((NOT (new.started_at IS DISTINCT FROM old.started_at)) OR (new.lease_token IS NULL)) AND ((new.locked_until IS NOT NULL) OR (new.finished_at IS NULL))))) EXECUTE FUNCTION pgwake.complete_job();

CREATE TRIGGER pgwake_plain_sql BEFORE UPDATE ON pgwake.mail FOR EACH ROW WHEN (((NOT (new.lease_token IS DISTINCT FROM old.lease_token)) OR ((new.locked_by IS NULL) <> (new.locked_until IS NULL)) OR (((NOT (new.started_at IS DISTINCT FROM old.started_at)) OR (new.lease_token IS NULL)) AND ((new.locked_until IS NOT NULL) OR (new.finished_at IS NULL))))) EXECUTE FUNCTION pgwake.complete_job();

CREATE TRIGGER pgwake_plain_sql BEFORE UPDATE ON pgwake.outbox FOR EACH ROW WHEN (((NOT (new.lease_token IS DISTINCT FROM old.lease_token)) OR ((new.locked_by IS NULL) <> (new.locked_until IS NULL)) OR (((NOT (new.started_at IS DISTINCT FROM old.started_at)) OR (new.lease_token IS NULL) OR (NOT (new.locked_by IS DISTINCT FROM old.locked_by))) AND ((new.locked_until IS NOT NULL) OR (new.sent_at IS NULL))))) EXECUTE FUNCTION pgwake.complete_message();

CREATE TRIGGER releases_append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON pgwake.releases FOR EACH STATEMENT EXECUTE FUNCTION pgwake.releases_are_append_only();

CREATE TRIGGER workers_earlier_claims BEFORE UPDATE OF seen_at ON pgwake.workers FOR EACH ROW WHEN (isfinite(old.seen_at)) EXECUTE FUNCTION pgwake.keep_earlier_claims();

REVOKE ALL ON FUNCTION pgwake.claim(worker text, types text[], max_jobs integer, lease interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.claim_mail(worker text, types text[], max_jobs integer, lease interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.claim_messages(worker text, types text[], max_messages integer, lease interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.complete_job() FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.complete_message() FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.count_work(queue text, worker text, types text[], n bigint[]) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.create_queue(name text, like_outbox boolean) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.defer(id bigint, lease_token uuid, delay interval, reason text) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.defer_mail(id bigint, lease_token uuid, delay interval, reason text) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.defer_message(id bigint, lease_token uuid, delay interval, reason text) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.fail(id bigint, lease_token uuid, error text, retry_in interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.fail_mail(id bigint, lease_token uuid, error text, retry_in interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.fail_message(id bigint, lease_token uuid, error text, retry_in interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.finish(id bigint, lease_token uuid) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.finish_mail(id bigint, lease_token uuid) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.finish_many(ids bigint[], lease_token uuid) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.finish_many_mail(ids bigint[], lease_token uuid) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.finish_many_messages(ids bigint[], lease_token uuid) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.finish_message(id bigint, lease_token uuid) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.keep_earlier_claims() FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.lease_mark(queue text, types text[]) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.move_lease_mark(queue text, types text[], since timestamp with time zone, reached timestamp with time zone, entries bigint) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.renew(id bigint, lease_token uuid, lease interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.renew_mail(id bigint, lease_token uuid, lease interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.renew_message(id bigint, lease_token uuid, lease interval) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.renew_queues() FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.unpaused(queue text, types text[]) FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.wake_jobs_debounced() FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.wake_outbox_debounced() FROM PUBLIC;

GRANT SELECT ON TABLE pgwake.pauses TO PUBLIC;
