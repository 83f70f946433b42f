//! The tables of the shifts. Their applications know nothing of pgwake.

/// A figure that a table can't give.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unknown {
    ClaimSuccess,
    /// The names of the lease holders.
    Holders,
}

#[derive(Clone, Copy)]
pub struct Table {
    pub name: &'static str,
    /// With ten minutes of finished jobs, if it keeps them.
    pub create: &'static str,
    /// $1 is the type, and $2 the due time. Returns `id`.
    pub add: &'static str,
    /// $1 is the worker. Returns `id`, `kind` and `token`.
    pub claim: &'static str,
    /// $1 is the id, and $2 the token.
    pub finish: &'static str,
    /// The same. Returns `is_final`, and the `due` time of the next attempt.
    pub fail: &'static str,
    /// Lets the jobs in $1 look as their worker's crash would some time later.
    pub age_leases: Option<&'static str>,
    /// Where no row can fail for good, this takes the place of a retry of the jobs in $1.
    pub reset_attempts: Option<&'static str>,
    /// Selects the ids of the jobs that aren't done.
    pub unfinished: &'static str,
    pub channel: Option<&'static str>,
    /// Whether a worker holds a job by an open transaction.
    pub locks_rows: bool,
    /// Nothing in the rows can show that a job has run for long, so the configuration has a limit.
    pub needs_run_limit: bool,
    pub unknown: &'static [Unknown],
}

/// A durable queue with a wake-up signal. Its workers claim as tutorials teach.
pub const JOBS: Table = Table {
    name: "jobs",
    create: "
        create table jobs (
          id bigserial primary key, job_type text not null, payload jsonb not null default '{}', status text not null,
          run_at timestamptz not null default now(), created_at timestamptz not null default now(),
          locked_by text, locked_until timestamptz, attempts int not null default 0, last_error text, finished_at timestamptz);
        insert into jobs (job_type, status, attempts, run_at, created_at, finished_at)
        select (array['mail', 'bill'])[1 + n % 2], 'done', 1, at, at, at + interval '0.4 s'
        from generate_series(1, 300) n, lateral (select now() - (301 - n) * interval '2 s') t(at)",
    add: "
        with job as (insert into jobs (job_type, status, run_at, created_at) values ($1, 'ready', $2, $2) returning id)
        select id, pg_notify('jobs_ready', '')::text from job",
    claim: "
        with picked as (
          select id from jobs where status = 'ready' and run_at <= now() order by run_at, id for update skip locked limit 10)
        update jobs j set status = 'running', locked_by = $1, locked_until = now() + interval '2 min', attempts = attempts + 1
        from picked where j.id = picked.id returning j.id, job_type as kind, locked_by as token",
    finish: "
        update jobs set status = 'done', finished_at = now(), locked_by = null, locked_until = null
        where id = $1 and locked_by = $2",
    fail: "
        update jobs set status = case when attempts >= 3 then 'failed' else 'ready' end, last_error = 'card declined',
          finished_at = case when attempts >= 3 then now() end, run_at = now(), locked_by = null, locked_until = null
        where id = $1 and locked_by = $2 returning status = 'failed' as is_final, run_at as due",
    age_leases: Some("update jobs set locked_until = now() - interval '3 min' where id = any ($1)"),
    reset_attempts: None,
    unfinished: "select id from jobs where status <> 'done'",
    channel: Some("jobs_ready"),
    locks_rows: false,
    needs_run_limit: false,
    unknown: &[],
};

/// An outbox with leases and tokens, and without a column for the worker. Only failures count as attempts.
pub const LEASED_OUTBOX: Table = Table {
    name: "outbox",
    create: "
        create table outbox (
          id bigserial primary key, topic text not null, payload jsonb not null default '{}',
          status text not null default 'PENDING', created_at timestamptz not null default now(), next_attempt_at timestamptz,
          lease_token uuid, lease_expires_at timestamptz, attempts int not null default 0, last_error text, sent_at timestamptz);
        insert into outbox (topic, status, created_at, sent_at)
        select (array['mail', 'bill'])[1 + n % 2], 'SENT', at, at + interval '0.4 s'
        from generate_series(1, 300) n, lateral (select now() - (301 - n) * interval '2 s') t(at)",
    add: "insert into outbox (topic, created_at) values ($1, $2) returning id",
    claim: "
        with picked as (
          select id from outbox
          where sent_at is null and status in ('PENDING', 'PROCESSING') and $1::text is not null
            and (next_attempt_at is null or next_attempt_at <= now()) and (lease_expires_at is null or lease_expires_at < now())
          order by coalesce(next_attempt_at, created_at), id limit 10 for update skip locked)
        update outbox o set status = 'PROCESSING', lease_token = gen_random_uuid(), lease_expires_at = now() + interval '1 h'
        from picked where o.id = picked.id returning o.id, topic as kind, lease_token::text as token",
    finish: "
        update outbox set status = 'SENT', sent_at = now(), lease_token = null, lease_expires_at = null
        where id = $1 and lease_token::text = $2",
    fail: "
        update outbox set status = case when attempts >= 4 then 'FAILED' else 'PENDING' end, attempts = attempts + 1,
          last_error = 'card declined', next_attempt_at = now(), lease_token = null, lease_expires_at = null
        where id = $1 and lease_token::text = $2 returning status = 'FAILED' as is_final, next_attempt_at as due",
    age_leases: None,
    reset_attempts: None,
    unfinished: "select id from outbox where status <> 'SENT'",
    channel: None,
    locks_rows: false,
    needs_run_limit: true,
    unknown: &[Unknown::Holders],
};

/// The relay locks a row while it sends it, and leaves it behind after five attempts.
pub const PLAIN_OUTBOX: Table = Table {
    name: "outbox_messages",
    create: "
        create table outbox_messages (
          id bigserial primary key, topic text not null, payload jsonb not null default '{}',
          created_at timestamptz not null default now(), published_at timestamptz, attempts int not null default 0, last_error text);
        insert into outbox_messages (topic, created_at, published_at)
        select (array['mail', 'bill'])[1 + n % 2], at, at + interval '0.4 s'
        from generate_series(1, 300) n, lateral (select now() - (301 - n) * interval '2 s') t(at)",
    add: "insert into outbox_messages (topic, created_at) values ($1, $2) returning id",
    claim: "
        select id, topic as kind, $1::text as token from outbox_messages where published_at is null and attempts < 5
        order by id limit 1 for update skip locked",
    finish: "update outbox_messages set published_at = clock_timestamp() where id = $1 and $2::text is not null",
    fail: "
        update outbox_messages set attempts = attempts + 1, last_error = 'card declined'
        where id = $1 and $2::text is not null returning attempts >= 5 as is_final, created_at as due",
    age_leases: None,
    reset_attempts: Some("update outbox_messages set attempts = 0 where id = any ($1)"),
    unfinished : "select id from outbox_messages where published_at is null",
    channel: None,
    locks_rows: true,
    needs_run_limit: true,
    unknown: &[],
};

/// A finished job is deleted.
pub const DELETING: Table = Table {
    name: "task_queue",
    create: "
        create table task_queue (
          id bigserial primary key, kind text not null, payload jsonb not null default '{}',
          run_at timestamptz not null default now(), created_at timestamptz not null default now(),
          locked_by text, locked_at timestamptz, attempts int not null default 0, last_error text, failed_at timestamptz);
        insert into task_queue (kind) select 'mail' from generate_series(1, 300);
        delete from task_queue",
    add: "insert into task_queue (kind, run_at, created_at) values ($1, $2, $2) returning id",
    claim: "
        with picked as (
          select id from task_queue where locked_at is null and failed_at is null and run_at <= now()
          order by run_at, id limit 1 for update skip locked)
        update task_queue t set locked_by = $1, locked_at = now(), attempts = attempts + 1
        from picked where t.id = picked.id returning t.id, kind, locked_by as token",
    finish: "delete from task_queue where id = $1 and locked_by = $2",
    fail: "
        update task_queue set failed_at = case when attempts >= 3 then now() end, last_error = 'card declined',
          run_at = now(), locked_by = null, locked_at = null
        where id = $1 and locked_by = $2 returning failed_at is not null as is_final, run_at as due",
    age_leases: Some("update task_queue set locked_at = now() - interval '2 h' where id = any ($1)"),
    reset_attempts: None,
    unfinished: "select id from task_queue",
    channel: None,
    locks_rows: false,
    needs_run_limit: false,
    unknown: &[],
};
