//! The workers and types that lists mark as sick.

use std::collections::{HashMap, HashSet};

use super::problem::Problem;
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::figures::{CLAIM_SUCCESS, OLDEST, QUEUE_USAGE};
use crate::diagnosis::rule::finding::{Finding, Judged, Level, Rows, Verdict};
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::facts::Facts;
use crate::model::Lease;

/// While jobs fail, a type shares the blame from this many failures in a minute, if they outnumber its successes.
const FAILURES: u64 = 3;

/// The types and workers that have a part in a problem. A finding names only the worst of them.
///
/// Each has the level of its problem, so that a row and the verdict have the same mark. Ok means no alarm yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blamed {
    pub workers: HashMap<String, Level>,
    /// The running jobs that a problem calls stuck, by id.
    pub jobs: HashSet<String>,
    /// The running jobs that lists and graphs mark, and their holders. They may be healthy, so no key goes by them.
    pub leases: HashSet<String>,
    pub holders: HashSet<String>,
    pub types: HashMap<String, Level>,
    pub late_types: HashSet<String>,
    pub failing_types: HashSet<String>,
    /// `None` unless jobs fail.
    pub failing: Option<Level>,
    /// `None` unless a problem blames running jobs.
    pub stuck: Option<Level>,
    /// These are `None` while their figure is fine.
    pub oldest: Option<Level>,
    pub claims: Option<Level>,
    pub notify_queue: Option<Level>,
}

fn is_blamed(facts: Facts<'_>, cause: &Cause, lease: &Lease) -> bool {
    if let Blame::InSlots(found) = &cause.blame {
        return lease.job_type == found.runs.job_type;
    }
    let queue = cause.record.named_queue.as_deref();
    queue.is_none() || lease.served_as(facts.sample.ways.workers_serve) == queue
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
        blamed.settle_leases(facts, rows);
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

    /// Which leases count as stuck depends on what pgwake has seen before. Their cause doesn't, so it chooses where it can.
    fn settle_leases(&mut self, facts: Facts<'_>, rows: &[Problem]) {
        let mut by_cause = HashSet::new();
        for cause in facts.causes().iter() {
            let level = self.level_of(cause, rows);
            if level <= Some(Level::Ok) {
                continue;
            }
            for lease in facts.leases() {
                if is_blamed(facts, cause, lease) {
                    self.stuck = self.stuck.max(level);
                    by_cause.insert(lease.id.clone());
                }
            }
        }
        if !by_cause.is_empty() {
            self.leases = by_cause;
        } else if self.leases.is_empty() {
            // Beside those of an alarm, the jobs of a mere suspicion would get its colour.
            self.leases.clone_from(&self.jobs);
        }
        let marked = facts.leases().iter().filter(|lease| self.leases.contains(&lease.id));
        self.holders = marked.map(|lease| lease.holder.clone()).collect();
    }

    /// `None` unless the cause blames running jobs.
    fn level_of(&self, cause: &Cause, rows: &[Problem]) -> Option<Level> {
        let tells_it = |row: &&Problem| {
            row.summary.waiting.as_ref().is_some_and(|it| it.named_queue == cause.served_as)
        };
        match &cause.blame {
            Blame::InSlots(found) => self.types.get(&found.runs.job_type).copied(),
            Blame::OnlyStarts => rows.iter().filter(tells_it).map(Problem::level).max(),
            _ => None,
        }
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
                if level > Level::Ok {
                    self.leases.extend(stuck.ids.clone());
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
