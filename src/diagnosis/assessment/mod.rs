//! Makes the one [`Assessment`] of a sample. The dashboard, `status`, `check`, the metrics and the report only print it.
//!
//! 1. `verdicts`: each finding is judged. Its level follows from `rule::policy`.
//! 2. `alerts`: a finding that lasts fires its alert.
//! 3. `ranking`: each harm is linked to its best cause, and the worst comes first. The `leader` keeps its place.
//! 4. `headline`: the first of them, or else the evidence of `health`.
//! 5. `problem`: one row for each cause, with its consequences below it.

mod alert_state;
pub(super) mod alerts;
pub(super) mod blamed;
pub(super) mod grounds;
pub(super) mod headline;
pub(super) mod health;
mod known_onsets;
#[cfg(test)]
mod lock_tests;
mod missed_reads;
mod named_alerts;
pub(super) mod onset;
mod open_questions;
pub(super) mod problem;
pub(super) mod problem_log;
pub(super) mod ranking;
#[cfg(test)]
mod reason_tests;
mod seen_well;
mod steps;
pub(super) mod untroubled;
pub(super) mod verdicts;

use std::sync::Arc;

use chrono::{DateTime, Utc};

use self::blamed::Blamed;
use self::grounds::Grounds;
use self::headline::{Diagnosis, diagnose, worst_problem};
use self::health::Health;
use self::problem::{Problem, Stage};
use self::problem_log::ProblemLog;
use self::ranking::rank;
use self::verdicts::Verdicts;
use crate::diagnosis::harm::Harms;
use crate::diagnosis::leases::counts::{StuckLeases, stuck_leases};
use crate::diagnosis::records::record::Records;
use crate::diagnosis::rule::finding::{Finding, Judged, Scope};
use crate::diagnosis::state::jobs::deaths::about_deaths;
use crate::diagnosis::state::jobs::schedules::Schedule;

/// All that pgwake concludes about one queue.
#[derive(Debug)]
pub(crate) struct Assessment {
    /// The figures that decide whether the jobs are worth a page.
    pub records: Arc<Records>,
    pub harms: Arc<Harms>,
    pub verdicts: Verdicts,
    /// The findings that hold or whose alerts still fire, worst first, each with its final level.
    pub ranked: Vec<(&'static Finding, Judged)>,
    pub health: Health,
    pub headline: Diagnosis,
    /// For a list of queues, in which a problem of their server has its own row.
    pub headline_of_queue: Diagnosis,
    pub headline_of_server: Option<Diagnosis>,
    /// Worst first, and then those that are over but have left something to do.
    pub problems: Arc<[Problem]>,
    pub stuck_leases: Arc<StuckLeases>,
    pub blamed: Blamed,
    /// The recurring jobs, worst first.
    pub schedules: Vec<Schedule>,
    /// Whether a few more seconds may change the headline's level.
    pub needs_longer_look: bool,
}

impl Assessment {
    /// By the problem that blames the job, so that it doesn't matter when pgwake started. Otherwise by the job's own limit.
    pub(crate) fn stuck_since(&self, id: &String) -> Option<DateTime<Utc>> {
        let by_limit = self.stuck_leases.since.get(id).copied();
        if !self.blamed.leases.contains(id) {
            return by_limit;
        }
        let blames_it = |row: &&Problem| {
            let names_it = row.summary.stuck.as_ref().is_some_and(|stuck| stuck.ids.contains(id));
            row.stage == Stage::Open && (names_it || row.summary.waiting.is_some() && by_limit.is_none())
        };
        self.problems.iter().find(blames_it).and_then(|row| Some(row.since?.at)).or(by_limit)
    }

    pub(in crate::diagnosis) fn new(grounds: Grounds<'_>, log: &ProblemLog) -> Self {
        let Grounds { facts, verdicts, alerts, .. } = grounds;
        let health = Health::new(facts, verdicts);
        let ranked = rank(verdicts, alerts, |_| true);
        let mut headline = diagnose(grounds, &ranked, &health);
        let is_of_queue = |finding: &Finding| matches!(finding.scope, Scope::Queue | Scope::Samples);
        let of_server = rank(verdicts, alerts, |finding| !is_of_queue(finding));
        let problems = log.rows(grounds, &ranked);
        // A second number of failed jobs would seem to contradict that of their row.
        if problems.iter().any(|row| row.summary.failed_jobs > 0) {
            let deaths = about_deaths(facts);
            headline.notes.retain(|note| Some(note) != deaths.as_ref());
        }
        Self {
            records: facts.records(),
            harms: facts.harms(),
            verdicts: verdicts.clone(),
            headline_of_queue: match of_server.is_empty() {
                true => headline.clone(),
                false => diagnose(grounds, &rank(verdicts, alerts, is_of_queue), &health),
            },
            headline_of_server: worst_problem(grounds, &of_server),
            stuck_leases: Arc::new(stuck_leases(facts)),
            schedules: facts.schedules(),
            blamed: Blamed::find(facts, &ranked, &problems),
            problems,
            needs_longer_look: health.needs_longer_look(facts, verdicts, headline.level),
            ranked,
            health,
            headline,
        }
    }
}
