//! The statements of the demo's lessons. They're shown as they run, so they have no parameters, and work in psql.

/// The channel of `pgwake.jobs`.
pub(crate) const JOBS_CHANNEL: &str = "pgwake_work";
pub(crate) const LISTEN: &str = "listen pgwake_work";
pub(crate) const UNLISTEN: &str = "unlisten *";
pub(crate) const SHOW_CHANNELS: &str = "select pg_listening_channels()";
/// The server sends the wake-ups that it has for a session before it ends the answer.
pub(crate) const FETCH_WAKEUPS: &str = "select 1 /* lets psql print the wake-ups */";
/// Since PostgreSQL 19, a listener holds back only notifications on its own channels.
pub(crate) const LISTEN_TO_BALLAST: &str = "listen drill_ballast";
/// A session in psql has no such limit.
pub(crate) const ALLOW_LONG_TRANSACTION: &str = "set idle_in_transaction_session_timeout = 0";

pub(crate) const BEGIN: &str = "begin";
pub(crate) const COMMIT: &str = "commit";
pub(crate) const ROLLBACK: &str = "rollback";

/// The job runs long enough to be seen on the screen.
pub(crate) const ADD_JOB: &str =
    r#"insert into pgwake.jobs (job_type, payload) values ('mail', '{"ms": 300}')"#;
pub(crate) const NOTIFY: &str = "notify pgwake_work";
pub(crate) const ADD_1000_JOBS: &str = concat!(
    "insert into pgwake.jobs (job_type, payload) ",
    r#"select 'mail', '{"ms": 15}' from generate_series(1, 1000)"#
);
pub(crate) const NOTIFY_1000_TIMES: &str =
    "select count(pg_notify('pgwake_work', '')) from generate_series(1, 1000)";
pub(crate) const ADD_3_JOBS_QUIETLY: &str = concat!(
    "insert into pgwake.jobs (job_type, payload) ",
    r#"select 'mail', '{"ms": 300}' from generate_series(1, 3)"#
);

pub(crate) const SHOW_WAITING: &str =
    "select id from pgwake.jobs where status = 'ready' and run_at <= now()";
pub(crate) const CLAIM_JOBS: &str = "select * from pgwake.claim('me')";
pub(crate) const FINISH_JOBS: &str =
    "select pgwake.finish(id, lease_token) from pgwake.jobs where locked_by = 'me'";
/// A claim registers its worker, which would later count as dead.
pub(crate) const FORGET_WORKER: &str = "delete from pgwake.workers where name = 'me'";

/// Stands for whoever gets the messages. It applies a key once, however often that's delivered.
pub(crate) const NEW_RECEIVER: [&str; 2] = [
    "drop table if exists public.receiver",
    "create table public.receiver (idempotency_key text primary key, deliveries int not null default 1)",
];
pub(crate) const ADD_MESSAGE: &str = "insert into pgwake.outbox (topic) values ('receipt')";
pub(crate) const SHOW_MESSAGE: &str = "select status, locked_by, locked_until < now() as has_expired \
     from pgwake.outbox where topic = 'receipt' order by id desc limit 1";
pub(crate) const SHOW_RECEIVER: &str = "select deliveries from public.receiver";
pub(crate) const DIE: &str = "select pg_terminate_backend(pg_backend_pid())";
pub(crate) const FORGET_RELAYS: &str = "delete from pgwake.workers where name in ('worker A', 'worker B')";

pub(crate) fn claim_message(worker: &str, lease_s: u64) -> String {
    format!(
        "select id::text, lease_token::text, idempotency_key::text \
         from pgwake.claim_messages('{worker}', '{{receipt}}', 1, '{lease_s} s')"
    )
}

pub(crate) fn send_message(key: &str) -> String {
    format!(
        "insert into public.receiver as r values ({}) \
         on conflict (idempotency_key) do update set deliveries = r.deliveries + 1 returning deliveries",
        crate::text::quote_literal(key)
    )
}

pub(crate) fn record_sent(id: &str, token: &str) -> String {
    format!("select 'sent' where pgwake.finish_message('{id}', '{token}')")
}

/// Pages of the notification queue that can't be reused yet. The queue has 2^20 pages of 8 kB.
pub(crate) const NOTIFICATION_PAGES: &str = "select ceil(pg_notification_queue_usage() * 1048576)::int8";

/// Sends `n` notifications that each take most of a page.
pub(crate) fn send_ballast(n: i64) -> String {
    format!(
        "select count(pg_notify('drill_ballast', rpad(i::text, 7900, '.'))) from generate_series(1, {n}) i"
    )
}

/// The statements as one line for psql.
pub(crate) fn for_psql(statements: &[&str]) -> String {
    format!("{};", statements.join("; "))
}
