//! Remembers the problems of a queue, for the report and for what they leave to do.

use std::sync::Arc;

use chrono::{DateTime, TimeDelta, Utc};

use super::alerts::Phase;
use super::grounds::Grounds;
use super::problem::{self, Problem, Stage};
use super::ranking::rank;
use crate::diagnosis::findings::FINDINGS;
use crate::diagnosis::rule::finding::{Finding, Judged, Rows};
use crate::diagnosis::rule::summary::Spell;

const KEPT: usize = 50;
/// A problem that returns within this time is still the same one.
const SAME_WITHIN: TimeDelta = TimeDelta::minutes(2);

/// Each problem as it was at its worst, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProblemLog(Vec<Problem>);

impl ProblemLog {
    /// Takes a sample that the alerts have already observed.
    pub(in crate::diagnosis) fn observe(&mut self, grounds: Grounds<'_>) {
        let Grounds { facts, verdicts, alerts, .. } = grounds;
        let now = facts.sample.taken_at;
        let ranked = rank(verdicts, alerts, |finding| alerts.phase_of(finding) != Phase::Ok);
        let rows = problem::current(grounds, &ranked);
        let open: Vec<Problem> = rows.into_iter().filter(|row| row.stage == Stage::Open).collect();
        for known in self.0.iter_mut().filter(|known| known.until.is_none()) {
            if open.iter().flat_map(Problem::with_consequences).any(|row| row.is_same(known)) {
                continue;
            }
            if alerts.phase_of(known.finding) == Phase::Ok
                || verdicts.of(known.finding).verdict.why_unjudged().is_none()
            {
                known.stage = Stage::Over;
                known.until = Some(now);
            }
        }
        for row in open {
            // A brief lock or the like isn't worth a place in the report.
            if row.has_lasted || row.summary.jobs > 0 || row.summary.error.is_some() {
                self.keep(row, now);
            }
        }
    }

    fn keep(&mut self, row: Problem, now: DateTime<Utc>) {
        let mut recent =
            self.0.iter_mut().filter(|known| known.until.is_none_or(|until| now - until < SAME_WITHIN));
        let Some(known) = recent.find(|known| known.is_same(&row)) else {
            if self.0.len() >= KEPT {
                self.0.remove(0);
            }
            self.0.push(row);
            return;
        };
        let since = row.since.into_iter().chain(known.since).min_by_key(|since| since.at);
        if row.summary.jobs >= known.summary.jobs {
            let error = row.summary.error.clone().or(known.summary.error.take());
            *known = row;
            known.summary.error = error;
        }
        known.stage = Stage::Open;
        known.since = since;
        known.until = None;
    }

    /// The problems that were over at this time, newest first.
    pub(crate) fn solved(&self, at: DateTime<Utc>) -> impl Iterator<Item = &Problem> {
        self.0.iter().rev().filter(move |known| known.until.is_some_and(|until| until <= at))
    }

    /// The problems of this moment, worst first, and then those that are over but have left something to do.
    pub(super) fn rows(
        &self,
        grounds: Grounds<'_>,
        ranked: &[(&'static Finding, Judged)],
    ) -> Arc<[Problem]> {
        let facts = grounds.facts;
        let mut rows = problem::current(grounds, ranked);
        if facts.staleness().is_some() {
            return rows.into();
        }
        rows.extend(problem::ignored_rows(grounds));
        for finding in FINDINGS {
            let Rows::Lasting { left, .. } = finding.rows else { continue };
            let mut known = Vec::new();
            for row in rows.iter().chain(self.solved(facts.sample.taken_at)) {
                if row.finding == finding && row.stage != Stage::Recovering {
                    known.push(Spell { summary: row.summary.clone(), since: row.since, until: row.until });
                }
            }
            rows.extend(
                left(facts, &known).into_iter().map(|spell| Problem::new(finding, Stage::Over, spell)),
            );
        }
        rows.into()
    }
}
