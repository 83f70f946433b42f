//! Gives back the jobs of a claim whose response was lost.
//!
//! The worker chooses the token, so it can find these jobs by it. In a table without token and holder, it can only warn.

use std::time::{Duration, Instant};

use tokio_postgres::types::Type;

use super::batch::Batch;
use crate::postgres::{Arg, Error, Fields, Session};
use crate::queue::statement::parameters::{HOLDER, LEASE_S, SENT_AGO_S, TOKEN};
use crate::queue::statement::required;
use crate::queue::{ClaimRequest, Queue};

/// A claim whose response was lost. The server may have run it, or may still do so.
#[derive(Clone, Debug)]
pub struct LostClaim {
    pub request: ClaimRequest,
    pub sent: Instant,
    /// The backend that got the claim; `None` behind a pooler, where it may serve another client by now.
    pub pid: Option<i32>,
    /// Ids and tokens of the jobs that the worker still has. They're needed if the table has no token column.
    pub held: Vec<(String, String)>,
}

/// A claim sent through a pooler is certain to have ended after this time. The session times out after 10 s, the pooler
/// then drops anything it hasn't forwarded, and the server cancels a statement after 15 s.
const OVER_BEHIND_POOLER: Duration = Duration::from_secs(30);

/// Terminates the backend that received a claim. A backend that started later merely reuses the pid, and is spared. So is
/// one with another name: after a fail-over, the pid may belong to any older session of the new server.
const END_BACKEND: &str = "\
select count(pg_terminate_backend(pid)) from pg_stat_activity
where pid = $1 and usename = session_user and application_name = current_setting('application_name')
  and backend_start < clock_timestamp() - make_interval(secs => $2)";

impl Queue {
    /// Gives back the jobs of a lost claim with their due times unchanged. The attempt doesn't count. Returns the
    /// number of jobs given back, and whether the claim has definitely ended. If it hasn't, the server may still commit
    /// it, so call this again. Safe to retry after an error.
    pub async fn undo_claim(&self, session: &Session, lost: &LostClaim) -> Result<(u64, bool), Error> {
        let is_over = match lost.pid {
            Some(pid) => {
                let age = lost.sent.elapsed().as_secs_f64();
                let row =
                    session.query_one(END_BACKEND, &[(&pid, Type::INT4), (&age, Type::FLOAT8)]).await?;
                row.field::<i64>(0)? == 0
            }
            None => lost.sent.elapsed() > OVER_BEHIND_POOLER,
        };
        let held = Batch::of(&lost.held);
        let values = held.values(&[
            HOLDER.with(Arg::Text(&lost.request.holder)),
            TOKEN.with(Arg::Text(&lost.request.token)),
            SENT_AGO_S.with(Arg::Float(lost.sent.elapsed().as_secs_f64())),
            LEASE_S.with(Arg::Float(lost.request.lease.as_secs_f64())),
        ]);
        let lines = required(&self.inner.sql.undo_claim)?.text_rows(session, &values).await?;
        let jobs = lines.first().and_then(|line| line.number_in("jobs")).unwrap_or(0);
        Ok((jobs, is_over || jobs > 0))
    }
}
