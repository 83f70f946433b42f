//! The kinds of table that a worker can serve, by how they identify a lease and count attempts.

use pgwake::queue::profile::Profile;

use crate::support::queue::{DESCRIBED, PLAIN};
use crate::work::{Bench, profile};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Table {
    Jobs,
    Outbox,
    /// Holder and attempt number stand in for a token.
    NoToken,
    /// A lease has no holder, and the profile doesn't rely on its token.
    NoHolder,
    /// An outbox with tokens, which counts neither claims nor expiries.
    Uncounted,
}

const NO_HOLDER: &str = r#"
name = "bare"
schema = "public"
table = "jobs"
fencing = "none"
attempts_count = "claims"
[columns]
id = "id"
job_type = "job_type"
status = "status"
run_at = "run_at"
created_at = "created_at"
attempts = "attempts"
max_attempts = "max_attempts"
locked_until = "locked_until"
lease_token = "lease_token"
last_error = "last_error"
[states]
ready = "ready"
running = "running"
done = "done"
failed = "failed"
"#;

const UNCOUNTED: &str = r#"
name = "messages"
schema = "public"
table = "messages"
fencing = "token"
attempts_count = "failures"
[columns]
id = "id"
job_type = "topic"
status = "status"
run_at = "next_attempt_at"
run_at_unset = "created_at"
attempts = "attempts"
lease_token = "lease_token"
locked_until = "locked_until"
[states]
ready = "PENDING"
running = "PROCESSING"
done = "SENT"
failed = "FAILED"
"#;

impl Table {
    pub const ALL: [Self; 5] = [Self::Jobs, Self::Outbox, Self::NoToken, Self::NoHolder, Self::Uncounted];

    /// Creates the table in a new database.
    pub async fn create(self) -> (Bench, Profile) {
        let bench = Bench::new().await;
        let (tables, profile) = match self {
            Self::Jobs => ("", profile("jobs")),
            Self::Outbox => ("", profile("outbox")),
            Self::NoToken => (PLAIN, profile("jobs-plain")),
            Self::NoHolder => (PLAIN, Profile::parse(NO_HOLDER, "bare.toml").unwrap()),
            Self::Uncounted => (DESCRIBED, Profile::parse(UNCOUNTED, "messages.toml").unwrap()),
        };
        bench.run(tables).await;
        if self == Self::NoHolder {
            bench.run("alter table public.jobs add lease_token uuid").await;
        }
        (bench, profile)
    }
}

/// A statement that adds `n` ready jobs of one type.
pub fn insert(p: &Profile, job_type: &str, n: usize) -> String {
    let (relation, column, ready) = (p.relation(), p.column("job_type").unwrap(), p.word("ready").unwrap());
    format!(
        "insert into {relation} ({column}, status) select '{job_type}', '{ready}' from generate_series(1, {n})"
    )
}

/// A query that counts the jobs in a state.
pub fn count(p: &Profile, state: &str) -> String {
    format!("select count(*) from {} where status = '{state}'", p.relation())
}
