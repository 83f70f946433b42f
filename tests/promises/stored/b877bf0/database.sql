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

CREATE FUNCTION pgwake.enqueue(job_type text, payload jsonb DEFAULT '{}'::jsonb, run_at timestamp with time zone DEFAULT now()) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.jobs (job_type, payload, run_at)
    values (enqueue.job_type, coalesce(enqueue.payload, '{}'), coalesce(enqueue.run_at, now()))
    returning jobs.id into new_id;
    perform pg_notify('pgwake_work', 'ready');
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.enqueue(job_type text, payload jsonb, run_at timestamp with time zone) IS 'Adds one job and sends one wake-up in the caller''s transaction. Returns the job id.';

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

CREATE FUNCTION pgwake.enqueue_many(job_types text[], payloads jsonb[], run_ats timestamp with time zone[] DEFAULT NULL::timestamp with time zone[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if cardinality(job_types) is distinct from cardinality(payloads)
       or (run_ats is not null and cardinality(run_ats) <> cardinality(job_types)) then
        raise exception 'enqueue_many: the arrays differ in length (% types, % payloads, % times)',
            cardinality(job_types), cardinality(payloads), cardinality(run_ats)
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload and, if at all, one time for each job type.';
    end if;
    if cardinality(job_types) = 0 then
        return;
    end if;
    return query
        insert into pgwake.jobs (job_type, payload, run_at)
        select j.job_type, coalesce(j.payload, '{}'), coalesce(j.run_at, now())
        from unnest(job_types, payloads, run_ats) with ordinality as j(job_type, payload, run_at, n)
        order by j.n
        returning jobs.id;
    perform pg_notify('pgwake_work', 'ready');
end
$$;

COMMENT ON FUNCTION pgwake.enqueue_many(job_types text[], payloads jsonb[], run_ats timestamp with time zone[]) IS 'Adds many jobs and sends one wake-up in the caller''s transaction. Returns the job ids in order.';

CREATE FUNCTION pgwake.enqueue_many_debounced(job_types text[], payloads jsonb[], run_ats timestamp with time zone[] DEFAULT NULL::timestamp with time zone[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if cardinality(job_types) is distinct from cardinality(payloads)
       or (run_ats is not null and cardinality(run_ats) <> cardinality(job_types)) then
        raise exception 'enqueue_many_debounced: the arrays differ in length (% types, % payloads, % times)',
            cardinality(job_types), cardinality(payloads), cardinality(run_ats)
            using errcode = 'array_subscript_error',
                  hint = 'Give one payload and, if at all, one time for each job type.';
    end if;
    if cardinality(job_types) = 0 then
        return;
    end if;
    -- The first one asks for all.
    return next pgwake.enqueue_debounced(job_types[array_lower(job_types, 1)],
        payloads[array_lower(payloads, 1)], run_ats[array_lower(run_ats, 1)]);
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

CREATE FUNCTION pgwake.publish(topic text, key text, payload jsonb DEFAULT '{}'::jsonb) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
    new_id bigint;
begin
    insert into pgwake.outbox (topic, key, payload)
    values (publish.topic, publish.key, coalesce(publish.payload, '{}'))
    returning outbox.id into new_id;
    perform pg_notify('pgwake_outbox', 'ready');
    return new_id;
end
$$;

COMMENT ON FUNCTION pgwake.publish(topic text, key text, payload jsonb) IS 'Adds one message and sends one wake-up in the caller''s transaction. Returns the message id, by which readers de-duplicate.';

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

CREATE FUNCTION pgwake.publish_many(topics text[], keys text[], payloads jsonb[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if cardinality(topics) is distinct from cardinality(payloads)
       or cardinality(topics) is distinct from cardinality(keys) then
        raise exception 'publish_many: the arrays differ in length (% topics, % keys, % payloads)',
            cardinality(topics), cardinality(keys), cardinality(payloads)
            using errcode = 'array_subscript_error',
                  hint = 'Give one key (null is allowed) and one payload for each topic.';
    end if;
    if cardinality(topics) = 0 then
        return;
    end if;
    return query
        insert into pgwake.outbox (topic, key, payload)
        select m.topic, m.key, coalesce(m.payload, '{}')
        from unnest(topics, keys, payloads) with ordinality as m(topic, key, payload, n)
        order by m.n
        returning outbox.id;
    perform pg_notify('pgwake_outbox', 'ready');
end
$$;

COMMENT ON FUNCTION pgwake.publish_many(topics text[], keys text[], payloads jsonb[]) IS 'Adds many messages and sends one wake-up in the caller''s transaction. Returns the message ids in order.';

CREATE FUNCTION pgwake.publish_many_debounced(topics text[], keys text[], payloads jsonb[]) RETURNS SETOF bigint
    LANGUAGE plpgsql
    AS $$
begin
    if cardinality(topics) is distinct from cardinality(payloads)
       or cardinality(topics) is distinct from cardinality(keys) then
        raise exception 'publish_many_debounced: the arrays differ in length (% topics, % keys, % payloads)',
            cardinality(topics), cardinality(keys), cardinality(payloads)
            using errcode = 'array_subscript_error',
                  hint = 'Give one key (null is allowed) and one payload for each topic.';
    end if;
    if cardinality(topics) = 0 then
        return;
    end if;
    return next pgwake.publish_debounced(topics[array_lower(topics, 1)], keys[array_lower(keys, 1)],
        payloads[array_lower(payloads, 1)]);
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

CREATE FUNCTION pgwake.releases_are_append_only() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
    raise exception 'pgwake.releases is append only'
        using errcode = 'insufficient_privilege',
              hint = 'To archive old rows, a superuser may disable the trigger.';
end
$$;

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
    perform pg_notify('pgwake_work', 'ready');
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
    perform pg_notify('pgwake_outbox', 'ready');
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
    jobs_deferred bigint DEFAULT 0 NOT NULL
);

COMMENT ON COLUMN pgwake.workers.found_timed IS 'Of the jobs found by the fallback scan, those that became due by time: no wake-up could be expected for them.';

COMMENT ON COLUMN pgwake.workers.jobs_deferred IS 'Times that jobs were put off: a command that exits with 75, or a handler that says "later".';

INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (1, '2024-12-26 00:37:47.002056+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'retry', 'one', 'the mailbox has room', 'jobs', '3', 'bounce', 'failed', '2024-12-26 00:37:46.34853+00', 1);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (2, '2024-12-26 00:37:47.107236+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'one', 'ordered twice', 'jobs', '8', 'report', 'ready', '2024-12-26 01:37:47.043302+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (3, '2024-12-26 00:37:47.136057+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'run now', 'one', 'needed today', 'jobs', '9', 'report', 'ready', '2024-12-26 01:37:47.065874+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (4, '2024-12-26 00:37:47.886123+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'retry', 'one', 'the mailbox has room', 'outbox', '3', 'bounce', 'FAILED', '2024-12-26 00:37:47.2876+00', 1);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (5, '2024-12-26 00:37:47.971565+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'give up', 'one', 'ordered twice', 'outbox', '8', 'report', 'PENDING', '2024-12-26 01:37:47.925757+00', 0);
INSERT INTO pgwake.actions OVERRIDING SYSTEM VALUE VALUES (6, '2024-12-26 00:37:48.001483+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'run now', 'one', 'needed today', 'outbox', '9', 'report', 'PENDING', '2024-12-26 01:37:47.944039+00', 0);

INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (1, 'invoice', '{"name": "Zoë"}', 'done', '2024-12-26 00:37:46.275061+00', '2024-12-26 00:37:46.275061+00', 1, 5, NULL, NULL, NULL, NULL, '2024-12-26 00:37:46.30859+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (2, 'bounce', '{"n": 2}', 'failed', '2024-12-26 00:37:46.327314+00', '2024-12-26 00:37:46.327314+00', 1, 1, NULL, NULL, NULL, 'exit status 1: SMTP 550 mailbox is full', '2024-12-26 00:37:46.427459+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (4, 'resize', '{"n": 4}', 'running', '2024-12-26 00:37:46.446636+00', '2024-12-26 00:37:46.446636+00', 1, 5, 'w-crashed', '2099-01-01 00:00:00+00', '6ad80633-d89f-4054-9f36-0693978f2f13', NULL, NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (5, 'resize', '{"n": 5}', 'running', '2024-12-26 00:37:46.463327+00', '2024-12-26 00:37:46.463327+00', 1, 5, 'w-crashed', '2024-12-26 00:37:46.919468+00', '6ad80633-d89f-4054-9f36-0693978f2f13', NULL, NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (6, 'resize', '{"n": 6}', 'ready', '2024-12-26 00:37:46.96142+00', '2024-12-26 00:37:46.480821+00', 1, 5, NULL, NULL, NULL, NULL, NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (3, 'bounce', '{"n": 3}', 'ready', '2024-12-26 00:37:47.002056+00', '2024-12-26 00:37:46.34853+00', 1, 2, NULL, NULL, NULL, 'exit status 1: SMTP 550 mailbox is full', NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (8, 'report', '{"n": 8}', 'failed', '2024-12-26 01:37:47.043302+00', '2024-12-26 00:37:47.043363+00', 0, 5, NULL, NULL, NULL, 'given up by oncall@app-1: ordered twice', '2024-12-26 00:37:47.107236+00');
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (9, 'report', '{"n": 9}', 'ready', '2024-12-26 00:37:47.136057+00', '2024-12-26 00:37:47.065922+00', 0, 5, NULL, NULL, NULL, NULL, NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (7, 'report', '{"n": 7}', 'ready', '2099-01-01 00:00:00+00', '2024-12-26 00:37:47.023237+00', 0, 5, NULL, NULL, NULL, NULL, NULL);
INSERT INTO pgwake.jobs OVERRIDING SYSTEM VALUE VALUES (10, 'newsletter', '{"n": 10}', 'ready', '2024-12-26 00:37:47.194169+00', '2024-12-26 00:37:47.194169+00', 0, 5, NULL, NULL, NULL, NULL, NULL);

INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (1, 'invoice', 'order-7', '{"name": "Zoë"}', 'SENT', '2024-12-26 00:37:47.211687+00', NULL, NULL, NULL, NULL, 0, 5, '2024-12-26 00:37:47.250902+00', NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (2, 'bounce', 'order-7', '{"n": 2}', 'FAILED', '2024-12-26 00:37:47.269892+00', NULL, NULL, NULL, NULL, 1, 1, NULL, 'exit status 1: SMTP 550 mailbox is full');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (4, 'resize', 'order-7', '{"n": 4}', 'PROCESSING', '2024-12-26 00:37:47.377185+00', NULL, 'w-crashed', '2099-01-01 00:00:00+00', '526864ec-4124-490e-8e26-70829b52e9a6', 0, 5, NULL, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (5, 'resize', 'order-7', '{"n": 5}', 'PROCESSING', '2024-12-26 00:37:47.389347+00', NULL, 'w-crashed', '2024-12-26 00:37:47.81463+00', '526864ec-4124-490e-8e26-70829b52e9a6', 0, 5, NULL, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (6, 'resize', 'order-7', '{"n": 6}', 'PENDING', '2024-12-26 00:37:47.403879+00', '2024-12-26 00:37:47.847913+00', NULL, NULL, NULL, 0, 5, NULL, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (3, 'bounce', 'order-7', '{"n": 3}', 'PENDING', '2024-12-26 00:37:47.2876+00', '2024-12-26 00:37:47.886123+00', NULL, NULL, NULL, 1, 2, NULL, 'exit status 1: SMTP 550 mailbox is full');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (8, 'report', 'order-7', '{"n": 8}', 'FAILED', '2024-12-26 00:37:47.925827+00', '2024-12-26 01:37:47.925757+00', NULL, NULL, NULL, 0, 5, NULL, 'given up by oncall@app-1: ordered twice');
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (9, 'report', 'order-7', '{"n": 9}', 'PENDING', '2024-12-26 00:37:47.944089+00', '2024-12-26 00:37:48.001483+00', NULL, NULL, NULL, 0, 5, NULL, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (7, 'report', 'order-7', '{"n": 7}', 'PENDING', '2024-12-26 00:37:47.906815+00', '2099-01-01 00:00:00+00', NULL, NULL, NULL, 0, 5, NULL, NULL);
INSERT INTO pgwake.outbox OVERRIDING SYSTEM VALUE VALUES (10, 'newsletter', 'order-7', '{"n": 10}', 'PENDING', '2024-12-26 00:37:48.068597+00', NULL, NULL, NULL, NULL, 0, 5, NULL, NULL);

INSERT INTO pgwake.releases OVERRIDING SYSTEM VALUE VALUES (1, '2024-12-26 00:37:46.96142+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'one', 'its host is gone', 'jobs', '6', 'w-crashed', '6ad80633-d89f-4054-9f36-0693978f2f13', '2024-12-26 00:37:46.919468+00', 1, true);
INSERT INTO pgwake.releases OVERRIDING SYSTEM VALUE VALUES (2, '2024-12-26 00:37:47.847913+00', 'postgres', '127.0.0.1', 'oncall@app-1', 'one', 'its host is gone', 'outbox', '6', 'w-crashed', '526864ec-4124-490e-8e26-70829b52e9a6', '2024-12-26 00:37:47.81463+00', 0, true);

INSERT INTO pgwake.schema_history VALUES (1, 'ledgers', '2024-12-26T00:37:46.238235497Z', '6221691699526641334');
INSERT INTO pgwake.schema_history VALUES (2, 'producers', '2024-12-26T00:37:46.238239523Z', '10619843236180839127');
INSERT INTO pgwake.schema_history VALUES (3, 'people', '2024-12-26T00:37:46.238240605Z', '6136024640920581365');
INSERT INTO pgwake.schema_history VALUES (4, 'debounced', '2024-12-26T00:37:46.238241997Z', '11422118618955375214');
INSERT INTO pgwake.schema_history VALUES (5, 'deferred', '2024-12-26T00:37:46.23824378Z', '7246705158543366490');
INSERT INTO pgwake.schema_history VALUES (6, 'hands', '2024-12-26T00:37:46.238245022Z', '2280204462933859378');

INSERT INTO pgwake.workers VALUES ('w-crashed', 'jobs', 'app-1', 29109, '0.1.0', '2024-12-26 00:37:46.502484+00', '2024-12-26 00:37:46.502484+00', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'open', 0);
INSERT INTO pgwake.workers VALUES ('w-crashed', 'outbox', 'app-1', 29168, '0.1.0', '2024-12-26 00:37:47.431346+00', '2024-12-26 00:37:47.431346+00', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'open', 0);

SELECT pg_catalog.setval('pgwake.actions_id_seq', 6, true);

SELECT pg_catalog.setval('pgwake.jobs_id_seq', 10, true);

SELECT pg_catalog.setval('pgwake.jobs_woken', 0, false);

SELECT pg_catalog.setval('pgwake.outbox_id_seq', 10, true);

SELECT pg_catalog.setval('pgwake.outbox_woken', 0, false);

SELECT pg_catalog.setval('pgwake.releases_id_seq', 2, true);

ALTER TABLE ONLY pgwake.actions
    ADD CONSTRAINT actions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.releases
    ADD CONSTRAINT releases_pkey PRIMARY KEY (id);

ALTER TABLE ONLY pgwake.schema_history
    ADD CONSTRAINT schema_history_pkey PRIMARY KEY (version);

ALTER TABLE ONLY pgwake.scratch
    ADD CONSTRAINT scratch_pkey PRIMARY KEY (relation);

ALTER TABLE ONLY pgwake.workers
    ADD CONSTRAINT workers_pkey PRIMARY KEY (name, ledger);

CREATE INDEX jobs_due ON pgwake.jobs USING btree ((
CASE status
    WHEN 'ready'::text THEN run_at
    WHEN 'running'::text THEN locked_until
    ELSE NULL::timestamp with time zone
END), id) WHERE (status = ANY (ARRAY['ready'::text, 'running'::text]));

CREATE INDEX jobs_failed ON pgwake.jobs USING btree (id) WHERE (status = 'failed'::text);

CREATE INDEX jobs_leased ON pgwake.jobs USING btree (locked_until, id) WHERE (status = 'running'::text);

CREATE INDEX jobs_ready ON pgwake.jobs USING btree (run_at) WHERE (status = 'ready'::text);

CREATE INDEX outbox_due ON pgwake.outbox USING btree ((
CASE status
    WHEN 'PENDING'::text THEN COALESCE(next_attempt_at, created_at)
    WHEN 'PROCESSING'::text THEN locked_until
    ELSE NULL::timestamp with time zone
END), id) WHERE (status = ANY (ARRAY['PENDING'::text, 'PROCESSING'::text]));

CREATE INDEX outbox_failed ON pgwake.outbox USING btree (id) WHERE (status = 'FAILED'::text);

CREATE INDEX outbox_leased ON pgwake.outbox USING btree (locked_until, id) WHERE (status = 'PROCESSING'::text);

CREATE INDEX outbox_ready ON pgwake.outbox USING btree (COALESCE(next_attempt_at, created_at)) INCLUDE (next_attempt_at, created_at) WHERE (status = 'PENDING'::text);

CREATE TRIGGER actions_append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON pgwake.actions FOR EACH STATEMENT EXECUTE FUNCTION pgwake.actions_are_append_only();

CREATE CONSTRAINT TRIGGER jobs_debounced AFTER INSERT ON pgwake.jobs DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((current_setting('pgwake.debounced_jobs'::text, true) = 'ask'::text)) EXECUTE FUNCTION pgwake.wake_jobs_debounced();

CREATE CONSTRAINT TRIGGER outbox_debounced AFTER INSERT ON pgwake.outbox DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((current_setting('pgwake.debounced_outbox'::text, true) = 'ask'::text)) EXECUTE FUNCTION pgwake.wake_outbox_debounced();

CREATE TRIGGER releases_append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON pgwake.releases FOR EACH STATEMENT EXECUTE FUNCTION pgwake.releases_are_append_only();

REVOKE ALL ON FUNCTION pgwake.wake_jobs_debounced() FROM PUBLIC;

REVOKE ALL ON FUNCTION pgwake.wake_outbox_debounced() FROM PUBLIC;
