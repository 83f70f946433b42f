-- A worker's row keeps its last reconnects and its earlier counts of claims. The SQL functions count reconnects,
-- and claims that got nothing although jobs were due.

alter table pgwake.workers add column if not exists last_reconnects jsonb,
    add column if not exists earlier_claims bigint[];

comment on column pgwake.workers.last_reconnects is
    'The last reconnects, oldest first: number, at, away_ms and reason. Null: the worker keeps no such list.';

comment on column pgwake.workers.earlier_claims is
    'Earlier reports, five numbers each: milliseconds since 1970, and claims got, empty, contended and error.';

-- Keeps 15 reports that are at least 4 s apart, so that one read of the row shows the claims of the last minute.
create or replace function pgwake.keep_earlier_claims() returns trigger
language plpgsql
set search_path = pg_catalog, pg_temp
as $$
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

revoke execute on function pgwake.keep_earlier_claims from public;

create or replace trigger workers_earlier_claims before update of seen_at on pgwake.workers
for each row when (pg_catalog.isfinite(old.seen_at)) execute function pgwake.keep_earlier_claims();

-- Reports what a worker does to pgwake.workers, at most every two seconds. In between, its session keeps the
-- counts. If the row is locked, because another session of the worker has a transaction open, it reports later.
-- n: claims that got something, claims that found nothing due, done, failed, and optionally claims that got
-- nothing although jobs were due.
-- A session's first report is a reconnect if the session that reported last has ended. The worker was away for
-- at most the time since that report.
create or replace function pgwake.count_work(queue text, worker text, types text[], n bigint[]) returns void
language plpgsql
set search_path = pg_catalog, pg_temp
as $$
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

create or replace function pgwake.claim(
    worker text, types text[] default null, max_jobs int default 10, lease interval default '2 minutes')
returns table (id bigint, lease_token uuid, job_type text, payload jsonb, attempts int, max_attempts int,
               idempotency_key text, locked_until timestamptz)
language plpgsql security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set jit = off
set enable_seqscan = off
set enable_bitmapscan = off
set enable_sort = off
set enable_hashjoin = off
set enable_mergejoin = off
as $$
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

create or replace function pgwake.claim_messages(
    worker text, types text[] default null, max_messages int default 10, lease interval default '2 minutes')
returns table (id bigint, lease_token uuid, topic text, key text, payload jsonb, attempts int, max_attempts int,
               idempotency_key text, locked_until timestamptz)
language plpgsql security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set jit = off
set enable_seqscan = off
set enable_bitmapscan = off
set enable_sort = off
set enable_hashjoin = off
set enable_mergejoin = off
as $$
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

select pgwake.renew_queues();
