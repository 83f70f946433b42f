//! A session as `pg_stat_activity` shows it.

use chrono::{DateTime, Utc};

use crate::text::{channel_after, without_line_comments};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Client {
    pub address: String,
    pub user: String,
    pub application: String,
    /// Whether it's connected to the queues' database.
    pub is_here: bool,
}

impl Client {
    pub(super) fn name(&self) -> String {
        format!("{} on {}", self.short_name(), self.address)
    }

    pub(super) fn short_name(&self) -> &str {
        if self.application.is_empty() { &self.user } else { &self.application }
    }
}

/// A row of `pg_stat_activity`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backend {
    pub pid: i32,
    pub started: DateTime<Utc>,
    /// Whether this role can't see its start, address or statements.
    pub is_hidden: bool,
    pub client: Client,
    /// The last statement, if it mentions LISTEN or DISCARD ALL.
    pub statement: String,
    pub server_started: DateTime<Utc>,
    /// The signs of the queues that the last statement names.
    pub named: Vec<String>,
    /// Those of the queues that it uses as a worker may, and not as a producer or a monitor does.
    pub uses: Vec<String>,
    /// The signs of claims that it has.
    pub signs: Vec<String>,
    /// Those that no mere change of a row has, such as an operator's UPDATE.
    pub sure_signs: Vec<String>,
    /// Those that it may hide, such as a COMMIT.
    pub possible_signs: Vec<String>,
    /// Those of which it's a claim, and no other statement of a worker.
    pub claims: Vec<String>,
    pub looks_like_claim: bool,
    /// Whether it's hidden or says nothing, as COMMIT does.
    pub is_unclear: bool,
    pub waits_for_lock: bool,
    pub waits_for_row: bool,
    pub statement_began: Option<DateTime<Utc>>,
    /// When its last statement ended. That's now, unless it's idle.
    pub last_used: Option<DateTime<Utc>>,
    /// For a session of pgwake's worker: the tables that its last statement names, if any.
    pub served_tables: Option<Vec<String>>,
}

impl Backend {
    /// A pooler does that when the session's client has gone. It ends every LISTEN.
    pub(super) fn was_reset(&self) -> bool {
        without_line_comments(&self.statement)
            .split(';')
            .any(|statement| channel_after("discard", statement).is_some_and(|what| what == "all"))
    }

    /// The channels of the LISTEN commands in its last statement.
    pub(super) fn channels(&self) -> Vec<String> {
        without_line_comments(&self.statement)
            .split(';')
            .filter_map(|it| channel_after("listen", it))
            .collect()
    }
}

/// One read of the server's sessions.
#[derive(Debug, Default)]
pub(crate) struct SessionsRead {
    pub at: DateTime<Utc>,
    /// Those that the statements were compared with.
    pub signs: Vec<String>,
    /// All sessions that aren't hidden.
    pub pids: Vec<i32>,
    /// The hidden ones, and those that have been in use since the read before.
    pub changed: Vec<Backend>,
}
