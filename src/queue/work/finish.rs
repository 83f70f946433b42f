//! Finishes, renews or defers claimed jobs. Each statement checks the lease, so a job that another worker has taken
//! over is left unchanged and reported as lost.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use tokio_postgres::types::Type;

use crate::model::{ErrorDetails, Trouble};
use crate::postgres::{Arg, Error, Fields, Session, sqlstate};
use crate::queue::Queue;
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

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Finished {
    pub recorded: Vec<String>,
    /// Recorded jobs that have now failed for good.
    pub gave_up: Vec<String>,
    /// Unchanged, because another worker has the lease.
    pub lost: Vec<String>,
    /// Unchanged, because another session has the row locked. Try again.
    pub busy: Vec<String>,
    /// Unchanged, because the server rejects this row (a constraint or a trigger).
    pub refused: Vec<(String, ErrorDetails)>,
    /// The new tokens by id, in a table where a renewal changes them.
    pub new_tokens: HashMap<String, String>,
}

impl Finished {
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.recorded.extend(other.recorded);
        self.gave_up.extend(other.gave_up);
        self.lost.extend(other.lost);
        self.busy.extend(other.busy);
        self.refused.extend(other.refused);
        self.new_tokens.extend(other.new_tokens);
        self
    }
}

impl Finished {
    /// The code of a refusal without an error: the statement has left the row as it was. It's "no data".
    pub(crate) const SKIPPED: &str = "02000";

    fn refuse(&mut self, id: &str, why: ErrorDetails) {
        self.busy.retain(|other| other != id);
        self.lost.retain(|other| other != id);
        self.refused.push((id.to_owned(), why));
    }

    fn refuse_as_skipped(&mut self, id: &str) {
        self.refuse(id, ErrorDetails::new(Some(Self::SKIPPED), "a trigger or policy skipped the update"));
    }
}

/// Ids and tokens of claimed jobs.
type Claims = [(String, String)];

/// Longest error text that is stored, in characters.
const MAX_ERROR: usize = 2000;
/// Fallback length for errors, because another program's table may have a short error column.
const SHORT_ERROR: usize = 200;

/// Longest wait for a locked row before it is skipped: too short to notice, and far below deadlock_timeout (1 s).
const LOCK_WAIT: Duration = Duration::from_millis(20);

impl Queue {
    pub async fn done(&self, session: &Session, claims: &Claims) -> Result<Finished, Error> {
        let sql = &self.inner.sql;
        self.finish_at_once(session, (&sql.done_at_once, &sql.done), claims).await
    }

    pub async fn remove_done(&self, session: &Session, claims: &Claims) -> Result<Finished, Error> {
        let sql = &self.inner.sql;
        self.finish_at_once(session, (&sql.remove_at_once, &sql.remove), claims).await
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
        sql: &str,
        failures: &[Failure],
    ) -> Result<Finished, Error> {
        if self.work_sql().map_or(!self.profile().has_fixed_run_at(), |work| work.holds_delays) {
            return self.write_failures(session, sql, failures).await;
        }
        // The delays come first, because a claim on another session sees the jobs as soon as they're written.
        let postponed = &self.inner.postponed;
        let postpone = || failures.iter().for_each(|job| postponed.add(&job.id, job.delay, Instant::now()));
        postpone();
        let finished = self.write_failures(session, sql, failures).await?;
        // A short delay may have ended during the write, and been forgotten before its job was ready.
        postpone();
        finished.gave_up.iter().chain(&finished.lost).for_each(|id| postponed.forget(id));
        Ok(finished)
    }

    async fn write_failures(
        &self,
        session: &Session,
        sql: &str,
        failures: &[Failure],
    ) -> Result<Finished, Error> {
        let claims: Vec<_> = failures.iter().map(|f| (f.id.clone(), f.token.clone())).collect();
        let errors: Vec<String> =
            failures.iter().map(|f| clean_block(&f.error).chars().take(MAX_ERROR).collect()).collect();
        let errors: Vec<&str> = errors.iter().map(String::as_str).collect();
        let delays: Vec<f64> = failures.iter().map(|f| f.delay.as_secs_f64()).collect();
        let more = [Arg::Texts(&errors), Arg::Floats(&delays)];
        match self.finish(session, (sql, &self.inner.sql.still), &claims, &more).await {
            // The error doesn't fit the encoding or the column. Saving the result matters more than the exact text.
            Err(e) if matches!(e.sqlstate(), Some(sqlstate::UNTRANSLATABLE | sqlstate::TOO_LONG)) => {
                let most = if e.sqlstate() == Some(sqlstate::TOO_LONG) { SHORT_ERROR } else { MAX_ERROR };
                let plain = |text: &&str| {
                    text.chars().take(most).map(|c| if c.is_ascii() { c } else { '?' }).collect::<String>()
                };
                let plain: Vec<String> = errors.iter().map(plain).collect();
                let plain: Vec<&str> = plain.iter().map(String::as_str).collect();
                let more = [Arg::Texts(&plain), Arg::Floats(&delays)];
                self.finish(session, (sql, &self.inner.sql.still), &claims, &more).await
            }
            finished => finished,
        }
    }

    /// Gives claimed jobs back to the queue with their due times unchanged.
    pub async fn give_back(&self, session: &Session, claims: &[Giveback]) -> Result<Finished, Error> {
        let refunds: Vec<i32> = claims.iter().map(|c| i32::from(!c.started)).collect();
        let claims: Vec<_> = claims.iter().map(|c| (c.id.clone(), c.token.clone())).collect();
        let sql = &self.inner.sql;
        self.finish(session, (&sql.give_back, &sql.still), &claims, &[Arg::Ints(&refunds)]).await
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
        let more = [Arg::Float(lease.as_secs_f64())];
        self.finish(session, (&sql.renew, &sql.still_alive), claims, &more).await
    }

    /// Whether the job's row still has this claim, even if its lease has expired.
    pub(crate) async fn has_claim(&self, session: &Session, id: &str, token: &str) -> Result<bool, Error> {
        let claim = [Arg::Texts(&[id]), Arg::Texts(&[token])];
        Ok(!session.query_prepared(&self.inner.sql.still, &claim).await?.is_empty())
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
        (at_once, skipping): (&str, &str),
        claims: &Claims,
    ) -> Result<Finished, Error> {
        if claims.is_empty() {
            return Ok(Finished::default());
        }
        let (ids, tokens) = columns(claims);
        let pairs = [Arg::Texts(&ids), Arg::Texts(&tokens)];
        match session.query_prepared_with(at_once, &pairs, Some(LOCK_WAIT)).await {
            Ok(lines) => {
                let places: Vec<isize> = match lines.first().and_then(|line| line.cell(0)) {
                    Some("all") => (1..=claims.len().cast_signed()).collect(),
                    places => parse_places(places.unwrap_or_default()),
                };
                let changed = places
                    .iter()
                    .filter_map(|place| Some((usize::try_from(*place).ok()?, false)))
                    .collect();
                let mut finished =
                    self.sort_outcomes(session, &self.inner.sql.still, claims, changed).await?;
                for (id, _) in places.iter().filter_map(|place| claim_behind(*place, claims)) {
                    finished.refuse(id, ErrorDetails::new(None, "a trigger kept the job open"));
                }
                // This statement waits for locked rows, so no lock has kept it from these.
                for id in finished.busy.clone() {
                    finished.refuse_as_skipped(&id);
                }
                Ok(finished)
            }
            Err(e) if e.sqlstate() == Some(sqlstate::LOCK_NOT_AVAILABLE) || e.is_retryable() => {
                self.finish(session, (skipping, &self.inner.sql.still), claims, &[]).await
            }
            Err(e) => Err(e),
        }
    }

    /// Runs a fenced statement on a batch; `still` finds the claims whose lease is still the caller's.
    async fn finish(
        &self,
        session: &Session,
        (sql, still): (&str, &str),
        claims: &Claims,
        more: &[Arg<'_>],
    ) -> Result<Finished, Error> {
        if claims.is_empty() {
            return Ok(Finished::default());
        }
        let (ids, tokens) = columns(claims);
        let pairs = [Arg::Texts(&ids), Arg::Texts(&tokens)];
        let args: Vec<Arg<'_>> = pairs.iter().chain(more).copied().collect();
        let lines = session.query_prepared(sql, &args).await?;
        let changed = lines.iter().filter_map(|line| Some((line.number(0)?, line.is_true(1))));
        let mut finished = self.sort_outcomes(session, still, claims, changed.collect()).await?;
        for line in &lines {
            if let Some((id, _)) = line.cell(0).and_then(|place| claim_behind(place.parse().ok()?, claims))
            {
                finished.refuse_as_skipped(id);
            }
            if let Some(token) = line.cell(2)
                && let Some((id, _)) = line.number(0).and_then(|place| claim_at(place, claims))
            {
                finished.new_tokens.insert(id.clone(), token.to_owned());
            }
        }
        Ok(finished)
    }

    /// Groups a batch by outcome. `changed` has each changed job's 1-based position, and whether the job has now failed
    /// permanently. A second query finds out whether each remaining job is locked or lost.
    async fn sort_outcomes(
        &self,
        session: &Session,
        still: &str,
        claims: &Claims,
        changed: Vec<(usize, bool)>,
    ) -> Result<Finished, Error> {
        let mut out = Finished::default();
        if changed.len() < claims.len() {
            let (ids, tokens) = columns(claims);
            let pairs = [Arg::Texts(&ids), Arg::Texts(&tokens)];
            let lines = session.query_prepared(still, &pairs).await?;
            let locked: HashSet<_> =
                lines.iter().filter_map(|line| claim_at(line.number(0)?, claims)).collect();
            let changed: HashSet<_> =
                changed.iter().filter_map(|(place, _)| claim_at(*place, claims)).collect();
            // the same claim may be in the batch twice
            for claim in claims.iter().filter(|claim| !changed.contains(claim)) {
                let ids = if locked.contains(claim) { &mut out.busy } else { &mut out.lost };
                ids.push(claim.0.clone());
            }
        }
        for (place, gave_up) in changed {
            let Some((id, _)) = claim_at(place, claims) else { continue };
            out.gave_up.extend(gave_up.then(|| id.clone()));
            out.recorded.push(id.clone());
        }
        Ok(out)
    }
}

pub(in crate::queue) fn columns(claims: &Claims) -> (Vec<&str>, Vec<&str>) {
    claims.iter().map(|(id, token)| (id.as_str(), token.as_str())).unzip()
}

/// The claim at a 1-based position in the batch.
fn claim_at(place: usize, claims: &Claims) -> Option<&(String, String)> {
    claims.get(place.checked_sub(1)?)
}

/// The claim that a negative position stands for.
fn claim_behind(place: isize, claims: &Claims) -> Option<&(String, String)> {
    claim_at(usize::try_from(-place).ok()?, claims)
}

fn parse_places(array: &str) -> Vec<isize> {
    array.trim_matches(['{', '}']).split(',').filter_map(|place| place.parse().ok()).collect()
}
