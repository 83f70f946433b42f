//! Finishes, renews or defers claimed jobs. Each statement checks the lease, so a job that another worker has taken
//! over is left unchanged and reported as lost.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use tokio_postgres::types::Type;

use super::batch::{Batch, ChangedRow, IdAndToken};
use super::finished::Finished;
use crate::model::{ErrorDetails, Trouble};
use crate::postgres::{Arg, Error, Fields, Session, sqlstate};
use crate::queue::Queue;
use crate::queue::statement::parameters::{DELAYS_S, ERRORS, LEASE_S, REFUNDS, TOKENS, WANTED_IDS};
use crate::queue::statement::{Named, Statement, required};
use crate::text::clean_block;

/// A failed or deferred attempt.
#[derive(Clone, Debug, PartialEq)]
pub struct Failure {
    pub id: String,
    pub token: String,
    /// The error or reason; cleaned and cut before it is stored.
    pub error: String,
    /// The job may run again after this delay.
    pub delay: Duration,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Giveback {
    pub id: String,
    pub token: String,
    /// Whether a handler had begun. If not, the attempt doesn't count.
    pub started: bool,
}

/// Ids and tokens of claimed jobs.
type Claims = [IdAndToken];

/// Longest error text that is stored, in characters.
const MAX_ERROR: usize = 2000;
/// Fallback length for errors, because another program's table may have a short error column.
const SHORT_ERROR: usize = 200;

/// Longest wait for a locked row before it is skipped: too short to notice, and far below deadlock_timeout (1 s).
const LOCK_WAIT: Duration = Duration::from_millis(20);

impl Queue {
    pub async fn done(&self, session: &Session, claims: &Claims) -> Result<Finished, Error> {
        let sql = &self.inner.sql;
        self.finish_at_once(session, &sql.done_at_once, &sql.done, claims).await
    }

    pub async fn remove_done(&self, session: &Session, claims: &Claims) -> Result<Finished, Error> {
        let sql = &self.inner.sql;
        self.finish_at_once(session, &sql.remove_at_once, &sql.remove, claims).await
    }

    /// Records failed attempts: clears the lease and stores the error. The job is due again after its delay, or has
    /// failed for good if its attempts are used up.
    pub async fn failed(&self, session: &Session, failures: &[Failure]) -> Result<Finished, Error> {
        self.record_failures(session, &self.inner.sql.failed, failures).await
    }

    /// Defers jobs: each is ready again after its delay, with the reason stored as its last error. The attempt doesn't
    /// count. Without a token column, worker and attempt number identify a claim, so the number can't be reused and
    /// `max_attempts` is raised instead. If that limit has already reached 32,000, the job fails.
    pub async fn defer(&self, session: &Session, claims: &[Failure]) -> Result<Finished, Error> {
        self.record_failures(session, &self.inner.sql.defer, claims).await
    }

    /// Records failures. If the table can't store their delays, this worker remembers them.
    async fn record_failures(
        &self,
        session: &Session,
        write: &Option<Statement>,
        failures: &[Failure],
    ) -> Result<Finished, Error> {
        if self.work_sql().map_or(self.why_run_at_is_fixed().is_none(), |work| work.holds_delays) {
            return self.write_failures(session, write, failures).await;
        }
        // The delays come first, because a claim on another session sees the jobs as soon as they're written.
        let postponed = &self.inner.postponed;
        let postpone = || failures.iter().for_each(|job| postponed.add(&job.id, job.delay, Instant::now()));
        postpone();
        let finished = self.write_failures(session, write, failures).await?;
        // A short delay may have ended during the write, and been forgotten before its job was ready.
        postpone();
        finished.gave_up.iter().chain(&finished.lost).for_each(|id| postponed.forget(id));
        Ok(finished)
    }

    async fn write_failures(
        &self,
        session: &Session,
        write: &Option<Statement>,
        failures: &[Failure],
    ) -> Result<Finished, Error> {
        let claims: Vec<_> = failures.iter().map(|f| (f.id.clone(), f.token.clone())).collect();
        let errors: Vec<String> =
            failures.iter().map(|f| clean_block(&f.error).chars().take(MAX_ERROR).collect()).collect();
        let delays: Vec<f64> = failures.iter().map(|f| f.delay.as_secs_f64()).collect();
        let first_try = self.write_errors(session, write, &claims, &errors, &delays).await;
        // If the error doesn't fit the encoding or the column, saving the result matters more than the exact text.
        let most = match first_try.as_ref().err().and_then(Error::sqlstate) {
            Some(sqlstate::UNTRANSLATABLE) => MAX_ERROR,
            Some(sqlstate::TOO_LONG) => SHORT_ERROR,
            _ => return first_try,
        };
        let plain: Vec<String> = errors.iter().map(|error| as_ascii(error, most)).collect();
        self.write_errors(session, write, &claims, &plain, &delays).await
    }

    async fn write_errors(
        &self,
        session: &Session,
        write: &Option<Statement>,
        claims: &Claims,
        errors: &[String],
        delays: &[f64],
    ) -> Result<Finished, Error> {
        let errors: Vec<&str> = errors.iter().map(String::as_str).collect();
        let more = [ERRORS.with(Arg::Texts(&errors)), DELAYS_S.with(Arg::Floats(delays))];
        self.finish(session, write, &self.inner.sql.still, claims, &more).await
    }

    /// Gives claimed jobs back to the queue with their due times unchanged.
    pub async fn give_back(&self, session: &Session, claims: &[Giveback]) -> Result<Finished, Error> {
        let refunds: Vec<i32> = claims.iter().map(|c| i32::from(!c.started)).collect();
        let claims: Vec<_> = claims.iter().map(|c| (c.id.clone(), c.token.clone())).collect();
        let sql = &self.inner.sql;
        self.finish(session, &sql.give_back, &sql.still, &claims, &[REFUNDS.with(Arg::Ints(&refunds))])
            .await
    }

    /// Renews leases. An expired lease isn't revived, because another worker may be claiming the job right now. The
    /// caller must stop a lost job and never renew it again.
    pub async fn renew(
        &self,
        session: &Session,
        claims: &Claims,
        lease: Duration,
    ) -> Result<Finished, Error> {
        let sql = &self.inner.sql;
        let more = [LEASE_S.with(Arg::Float(lease.as_secs_f64()))];
        self.finish(session, &sql.renew, &sql.still_alive, claims, &more).await
    }

    /// Whether the job's row still has this claim, even if its lease has expired.
    pub(crate) async fn has_claim(&self, session: &Session, id: &str, token: &str) -> Result<bool, Error> {
        let (ids, tokens) = ([id], [token]);
        let claim = [WANTED_IDS.with(Arg::Texts(&ids)), TOKENS.with(Arg::Texts(&tokens))];
        Ok(!required(&self.inner.sql.still)?.text_rows(session, &claim).await?.is_empty())
    }

    /// Whether a constraint, trigger or policy has caused this error of a result. Another try won't help then.
    pub(crate) async fn is_refusal(&self, session: &Session, error: &Error) -> bool {
        // Errors of routines, a change in a trigger's way, a view's check option, and two that triggers like to raise.
        const CODES: [&str; 7] = ["2F", "38", "39", "27", "44", "0A", "55000"];
        if error.trouble() == Trouble::NoPrivilege {
            // A grant that was taken away may come back.
            let sql = "select has_any_column_privilege(to_regclass($1), 'update') and has_any_column_privilege(to_regclass($1), 'select')";
            let granted = session.query_catalog_one(sql, &[(&self.profile().relation(), Type::TEXT)]).await;
            return granted.is_ok_and(|row| row.field(0).unwrap_or(false));
        }
        error.is_about_a_row()
            || error.sqlstate().is_some_and(|code| CODES.iter().any(|start| code.starts_with(start)))
    }

    /// Tries the cheaper statement first, which waits briefly for locked rows. If a row stays locked, runs the one that
    /// skips locked rows.
    async fn finish_at_once(
        &self,
        session: &Session,
        at_once: &Option<Statement>,
        skipping: &Option<Statement>,
        claims: &Claims,
    ) -> Result<Finished, Error> {
        if claims.is_empty() {
            return Ok(Finished::default());
        }
        let (batch, still) = (Batch::of(claims), &self.inner.sql.still);
        let at_once = required(at_once)?;
        let args = at_once.bind(&batch.short_values())?;
        let lines = match session.query_prepared_with(at_once.text(), &args, Some(LOCK_WAIT)).await {
            Err(e) if e.sqlstate() == Some(sqlstate::LOCK_NOT_AVAILABLE) || e.is_retryable() => {
                return self.finish(session, skipping, still, claims, &[]).await;
            }
            lines => lines?,
        };
        let mut changed = Vec::new();
        for claim in batch.claims_in(lines.first(), "finished") {
            changed.push(ChangedRow { claim, gave_up: false, new_token: None });
        }
        let mut finished = sort_outcomes(session, still, &batch, &changed).await?;
        for (id, _) in batch.claims_in(lines.first(), "kept_open") {
            finished.refuse(id, ErrorDetails::new(None, "a trigger kept the job open"));
        }
        // This statement waits for locked rows, so no lock has kept it from these.
        for id in finished.busy.clone() {
            finished.refuse_as_skipped(&id);
        }
        Ok(finished)
    }

    /// Runs a fenced statement on a batch. `still` finds the claims whose lease is still the caller's.
    async fn finish(
        &self,
        session: &Session,
        write: &Option<Statement>,
        still: &Option<Statement>,
        claims: &Claims,
        more: &[Named<Arg<'_>>],
    ) -> Result<Finished, Error> {
        if claims.is_empty() {
            return Ok(Finished::default());
        }
        let batch = Batch::of(claims);
        let (mut changed, mut skipped) = (Vec::new(), Vec::new());
        for line in required(write)?.text_rows(session, &batch.values(more)).await? {
            let Some(claim) = batch.claim_of(&line) else { continue };
            if line.is_true_in("is_skipped") {
                skipped.push(claim);
            } else {
                let new_token = line.text_in("token").map(str::to_owned);
                changed.push(ChangedRow { claim, gave_up: line.is_true_in("gave_up"), new_token });
            }
        }
        let mut finished = sort_outcomes(session, still, &batch, &changed).await?;
        for (id, _) in skipped {
            finished.refuse_as_skipped(id);
        }
        Ok(finished)
    }
}

/// Groups a batch by outcome. If some jobs are unchanged, `still` finds out whether each is locked or lost.
async fn sort_outcomes(
    session: &Session,
    still: &Option<Statement>,
    batch: &Batch<'_>,
    changed: &[ChangedRow<'_>],
) -> Result<Finished, Error> {
    let mut finished = Finished::default();
    finished.record(changed);
    if changed.len() >= batch.claims.len() {
        return Ok(finished);
    }
    let lines = required(still)?.text_rows(session, &batch.values(&[])).await?;
    let locked: HashSet<&IdAndToken> = lines.iter().filter_map(|line| batch.claim_of(line)).collect();
    // The same claim may be in the batch twice.
    let changed: HashSet<&IdAndToken> = changed.iter().map(|job| job.claim).collect();
    for claim @ (id, _) in batch.claims {
        if changed.contains(claim) {
            continue;
        }
        if locked.contains(claim) {
            finished.busy.push(id.clone());
        } else {
            finished.lost.push(id.clone());
        }
    }
    Ok(finished)
}

fn as_ascii(text: &str, most: usize) -> String {
    text.chars().take(most).map(|c| if c.is_ascii() { c } else { '?' }).collect()
}
