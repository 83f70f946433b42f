-- Claims by the SQL functions skip the lease entries that they know to be dead.
--
-- An old snapshot keeps an entry in the index of leases for every job that has run. So each session remembers, in a setting,
-- the time before which it found no expired lease, and starts there. That mark is used only if a search had to read more than
-- 1,000 entries. The whole index is read again after 20 microseconds for each entry, or after 30 s, because somebody may have
-- moved a lease into the past.

-- The time from which a claim looks for expired leases. The setting holds a hash of the types, the mark, and the time of the
-- next whole search. Times are in seconds since 1970.
create or replace function pgwake.lease_mark(queue text, types text[]) returns timestamptz
language plpgsql
set search_path = pg_catalog, pg_temp
as $$
declare
    kept constant float8[] := nullif(current_setting('pgwake.' || queue || '_lease_mark', true), '')::float8[];
begin
    if kept[1] = hashtext(coalesce(types::text, '')) and kept[3] > extract(epoch from clock_timestamp()) then
        return to_timestamp(kept[2]);
    end if;
    return '-infinity';
end
$$;

-- Moves the mark after a search that began at "since", read this many entries, and found no expired lease before "reached".
create or replace function pgwake.move_lease_mark(
    queue text, types text[], since timestamptz, reached timestamptz, entries bigint) returns void
language plpgsql
set search_path = pg_catalog, pg_temp
as $$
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

revoke execute on function pgwake.lease_mark, pgwake.move_lease_mark from public;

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
    perform pgwake.count_work('jobs', claim.worker, wanted, array[(claimed > 0)::int, (claimed = 0)::int, 0, 0]);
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
    perform pgwake.count_work(
        'outbox', claim_messages.worker, wanted, array[(claimed > 0)::int, (claimed = 0)::int, 0, 0]);
end
$$;

select pgwake.renew_queues();
