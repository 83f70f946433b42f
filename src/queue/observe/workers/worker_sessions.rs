//! Finds workers that don't report to pgwake among the server's sessions.

use tokio_postgres::types::Type;

use crate::model::WorkerSessions;
use crate::postgres::{Error, Param, Session, column, fill, raw_text, word_for_table};
use crate::queue::Queue;

const MAX_PIDS: i32 = 200;

/// The other sessions of the database at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Connected {
    pub counts: WorkerSessions,
    /// All of them. `None` if there are too many to follow.
    pub pids: Option<Vec<i32>>,
    /// Those that are a worker's, or may be.
    pub candidates: Vec<i32>,
    /// Those that listen, or whose last statement is a worker's.
    pub workers: Vec<i32>,
    /// The one that began such a statement last.
    pub active: Option<i32>,
}

impl Queue {
    /// The profile's pattern for a worker's statement.
    pub(crate) fn worker_pattern(&self) -> Option<&str> {
        self.inner.library.sessions.as_ref().map(|sessions| sessions.worker.as_str())
    }

    pub(crate) async fn worker_sessions(&self, session: &Session) -> Result<Connected, Error> {
        let profile = self.profile();
        let pattern = self.worker_pattern();
        let mut names = vec![profile.table.clone()];
        if self.is_watched_through_sql() && profile.schema != "public" {
            names.push(profile.schema.clone());
        }
        let channels: Vec<&str> = self.channels().collect();
        let claims = Vec::from_iter(&self.claim_patterns().rough_likes);
        let word = word_for_table(&profile.schema, &profile.table);
        let params: [Param<'_>; 6] = [
            (&pattern, Type::TEXT),
            (&names, Type::TEXT_ARRAY),
            (&channels, Type::TEXT_ARRAY),
            (&MAX_PIDS, Type::INT4),
            (&claims, Type::TEXT_ARRAY),
            (&word, Type::TEXT),
        ];
        let sql = fill!("../sql/worker_sessions.sql", query = raw_text("query", 2048));
        let row = session.query_one(&sql, &params).await?;
        let counts = WorkerSessions {
            workers: column::<i64>(&row, "workers")?.unsigned_abs(),
            listeners: column::<i64>(&row, "listeners")?.unsigned_abs(),
            unclear: column::<i64>(&row, "unclear")?.unsigned_abs(),
            last_active: column(&row, "last_active")?,
            last_claim: column(&row, "last_claim")?,
            first_started: column(&row, "first_started")?,
            last_listener_started: column(&row, "last_listener_started")?,
            waiting_pid: column(&row, "waiting_pid")?,
            ended: None,
            all_left_at: None,
        };
        let candidates: Option<Vec<i32>> = column(&row, "candidates")?;
        let workers: Option<Vec<i32>> = column(&row, "worker_pids")?;
        Ok(Connected {
            counts,
            pids: column(&row, "pids")?,
            candidates: candidates.unwrap_or_default(),
            workers: workers.unwrap_or_default(),
            active: column(&row, "active_pid")?,
        })
    }
}
