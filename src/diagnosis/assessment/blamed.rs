//! The workers and types that lists mark as sick.

use std::collections::{HashMap, HashSet};

use super::problem::Problem;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::figures::{CLAIM_SUCCESS, OLDEST, QUEUE_USAGE};
use crate::diagnosis::rule::finding::{Finding, Judged, Level, Rows, Verdict};
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::facts::Facts;

/// While jobs fail, a type shares the blame from this many failures in a minute, if they outnumber its successes.
const FAILURES: u64 = 3;

/// The types and workers that have a part in a problem. A finding names only the worst of them.
///
/// Each has the level of its problem, so that a row and the verdict have the same mark. Ok means no alarm yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blamed {
    pub workers: HashMap<String, Level>,
    /// Running jobs, by id.
    pub jobs: HashSet<String>,
    pub types: HashMap<String, Level>,
    pub late_types: HashSet<String>,
    pub failing_types: HashSet<String>,
    /// `None` unless jobs fail.
    pub failing: Option<Level>,
    /// `None` unless a problem has stuck jobs.
    pub stuck: Option<Level>,
    /// These are `None` while their figure is fine.
    pub oldest: Option<Level>,
    pub claims: Option<Level>,
    pub notify_queue: Option<Level>,
}

fn raise(levels: &mut HashMap<String, Level>, name: String, level: Level) {
    let worst = levels.entry(name).or_insert(level);
    *worst = level.max(*worst);
}

/// A finding may tolerate a value that's beyond its limit. That still gets a mark.
fn of_figure(ranked: &[(&'static Finding, Judged)], figure: &str, is_beyond_limit: bool) -> Option<Level> {
    let bad =
        ranked.iter().filter(|(finding, judged)| finding.rates(figure) && judged.verdict == Verdict::Bad);
    bad.map(|(finding, judged)| finding.level_for(judged)).max().or(is_beyond_limit.then_some(Level::Ok))
}

impl Blamed {
    pub(super) fn find(facts: Facts<'_>, ranked: &[(&'static Finding, Judged)], rows: &[Problem]) -> Self {
        let (vitals, limits) = (&facts.sample.vitals, facts.thresholds());
        let oldest_s = vitals.oldest_ready.current().copied().flatten();
        let success = vitals.claim_success.current().copied().flatten();
        let usage = vitals.queue_usage.current().copied();
        let mut blamed = Self {
            stuck: rows.iter().filter(|row| row.summary.stuck.is_some()).map(Problem::level).max(),
            oldest: of_figure(ranked, OLDEST, oldest_s > Some(limits.oldest_ready_s)),
            claims: of_figure(ranked, CLAIM_SUCCESS, success.is_some_and(|it| it < limits.claim_success)),
            notify_queue: of_figure(ranked, QUEUE_USAGE, usage > Some(limits.queue_usage_warn)),
            ..Self::default()
        };
        for (finding, judged) in ranked {
            // Behind a cause, such as a locked table, the types that wait or are stuck are victims.
            let is_consequence =
                rows.iter().flat_map(|row| &row.consequences).any(|it| it.finding == *finding);
            blamed.add(facts, finding, judged, is_consequence);
        }
        let records = facts.records();
        let late = records.table.waits.iter().filter(|wait| wait.is_late());
        blamed.late_types.extend(late.filter_map(|wait| wait.job_type.clone()));
        if records.table.has_leftovers {
            let late = records.types.iter().filter(|of| of.oldest_due_s > Some(of.wait_limit_s));
            blamed.late_types.extend(late.filter_map(|of| of.job_type.clone()));
        }
        if blamed.failing.is_some()
            && let Some(attempts) = facts.sample.activity.attempts.current()
        {
            for of in &attempts.types {
                let minute = of.outcomes.last_minute;
                if minute.failed >= FAILURES && minute.failed > minute.succeeded {
                    blamed.failing_types.insert(of.job_type.clone());
                }
            }
        }
        blamed
    }

    fn add(&mut self, facts: Facts<'_>, finding: &Finding, judged: &Judged, is_consequence: bool) {
        let level = finding.level_for(judged);
        if let Rows::By(rows) | Rows::Amended(rows) = finding.rows
            && judged.verdict == Verdict::Bad
            && judged.culprits.iter().any(|culprit| matches!(culprit, Culprit::Lease(_)))
        {
            for stuck in rows(facts, Summary { culprits: judged.culprits.clone(), ..Summary::default() })
                .into_iter()
                .filter_map(|row| row.stuck)
            {
                for holder in stuck.holders {
                    raise(&mut self.workers, holder, level);
                }
                self.jobs.extend(stuck.ids);
            }
        }
        for culprit in judged.culprits.clone() {
            match culprit {
                Culprit::Worker(name) => raise(&mut self.workers, name, level),
                Culprit::Type(name) if !is_consequence => raise(&mut self.types, name, level),
                Culprit::Failures { job_type, .. } => {
                    self.failing = self.failing.max(Some(level));
                    self.failing_types.extend(job_type);
                }
                _ => {}
            }
        }
    }
}
