//! Compares how pgwake would count attempts with what the rows show: what's counted, and up to which limit.

use super::difference::{Difference, Fix, Harm};
use super::rows::{Row, Rows};
use super::values::SEVERAL;
use crate::model::JobState;
use crate::queue::discover::recognize::limit_in_index;
use crate::queue::profile::{AttemptsCount, Column, Kind, LayoutSql, Role, Transition, Written};
use crate::text::counted;

pub(super) fn compare(table: LayoutSql<'_>, rows: &Rows, at: Transition) -> Option<Difference> {
    let made = table.column(Role::Attempts).filter(|made| made.kind == Kind::Integer)?;
    if table.layout.written(at, &made.name).is_some() {
        return None;
    }
    let attempts = Attempts { table, rows, made };
    match at {
        Transition::Claim => attempts.counted_otherwise(),
        Transition::Done if table.layout.locks_rows() => attempts.counted_otherwise(),
        Transition::Done | Transition::GiveUp => None,
        Transition::Failed => attempts.unknown_limit(),
        Transition::Release | Transition::Retry => attempts.used_up(at),
    }
}

#[derive(Clone, Copy)]
struct Attempts<'a> {
    table: LayoutSql<'a>,
    rows: &'a Rows,
    made: &'a Column,
}

struct Limit {
    attempts: u32,
    /// Otherwise too few jobs have failed with it.
    is_sure: bool,
    evidence: String,
}

impl Attempts<'_> {
    fn of(self, row: &Row) -> u32 {
        row.get(self.made).unwrap_or(0.0) as u32
    }

    fn in_state(self, state: JobState) -> Vec<u32> {
        self.rows.theirs(state).iter().map(|row| self.of(row)).collect()
    }

    fn counted_otherwise(self) -> Option<Difference> {
        let running = self.in_state(JobState::Running);
        let done = self.in_state(JobState::Done);
        let is_uncounted = |all: &[u32]| all.iter().filter(|made| **made == 0).count() * 2 > all.len();
        let difference = |verb: &str, theirs: &str, count: AttemptsCount| Difference {
            at: Transition::Claim,
            harm: Harm::Slight,
            ours: format!("{verb} {}", self.made.name),
            theirs: theirs.to_owned(),
            fix: Some(Fix::Count(count)),
        };
        if self.table.counts_claims() {
            let counts_failures = is_uncounted(&running) || done.len() >= SEVERAL && is_uncounted(&done);
            return counts_failures
                .then(|| difference("raises", "jobs run with a count of 0", AttemptsCount::Failures));
        }
        let counts_claims = !running.is_empty()
            && done.len() >= SEVERAL
            && !running.contains(&0)
            && !done.contains(&0)
            && self.in_state(JobState::Ready).contains(&0);
        counts_claims
            .then(|| difference("doesn't raise", "every started job has 1 or more", AttemptsCount::Claims))
    }

    /// The limit that's only in the application's code.
    fn limit(self) -> Option<Limit> {
        if self.table.layout.has(Role::MaxAttempts) || self.table.layout.attempt_limit.is_some() {
            return None;
        }
        if let Some(attempts @ 1..) =
            limit_in_index(self.table.shape, self.made).and_then(|n| u32::try_from(n).ok())
        {
            return Some(Limit {
                attempts,
                is_sure: true,
                evidence: format!("an index ends at {attempts} attempts"),
            });
        }
        let failed = self.in_state(JobState::Failed);
        let attempts = *failed.iter().max()?;
        let started = [self.in_state(JobState::Running), self.in_state(JobState::Done)].concat();
        if attempts == 0 || started.iter().any(|made| *made > attempts) {
            return None;
        }
        let is_sure = failed.iter().filter(|made| **made == attempts).count() >= SEVERAL
            && self.in_state(JobState::Ready).iter().all(|made| *made <= attempts);
        // A job may fail for good at its first attempt, whatever the limit is.
        let evidence = format!("failed jobs stop at {}", counted(attempts.into(), "attempt"));
        (is_sure || attempts > 1).then_some(Limit { attempts, is_sure, evidence })
    }

    fn unknown_limit(self) -> Option<Difference> {
        let limit = self.limit().filter(|limit| limit.is_sure)?;
        Some(Difference {
            at: Transition::Failed,
            harm: Harm::Likely,
            ours: "goes by pgwake's own limit".to_owned(),
            theirs: limit.evidence,
            fix: Some(Fix::AttemptLimit(limit.attempts)),
        })
    }

    fn used_up(self, at: Transition) -> Option<Difference> {
        let rows = self.rows.ours(at);
        let ours = format!("leaves {} unchanged", self.made.name);
        if let Some(most) = self.table.number(Role::MaxAttempts) {
            let is_used_up =
                |row: &Row| row.get(most).is_some_and(|most| most > 0.0 && f64::from(self.of(row)) >= most);
            // Without a word, such a job counts as failed, and the preview says so.
            let waits = self.table.layout.has_all_words(JobState::Failed) && rows.iter().any(is_used_up);
            let theirs = format!("a job has reached {}", most.name);
            return waits.then_some(Difference { at, harm: Harm::Likely, ours, theirs, fix: None });
        }
        let limit = self.limit()?;
        if rows.iter().all(|row| self.of(row) < limit.attempts) {
            return None;
        }
        let mut fix = None;
        if limit.is_sure {
            fix = Some(Fix::AttemptLimit(limit.attempts));
        } else if at == Transition::Retry {
            fix = Some(Fix::Write { at, column: self.made.name.clone(), how: Written::Clear });
        }
        Some(Difference { at, harm: Harm::Likely, ours, theirs: limit.evidence, fix })
    }
}
