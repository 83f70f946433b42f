//! For how long have the jobs of each type waited?
//!
//! A wait counts from when the job became due, was released, was retried or was resumed. That goes for this job, and never for
//! its neighbours. The oldest row of a type may be a leftover, or may have kept an old due time. The wait of that type's next job
//! is then unknown, unless it's the first in the table's line, or a watcher saw it join.

use std::cmp::Reverse;

use chrono::TimeDelta;

use super::long_runs::is_long;
use super::queues::{Queues, Waiting};
use super::record::{Wait, Waits};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::leftovers::{are_jobs_held_back, first_in_line_s};
use crate::model::constants::{FORGOTTEN_AFTER, MOST_LEFTOVERS, SAME_AGE_S, STOPPED_AFTER_S, WAITS_S};
use crate::model::{Pace, Quality, TypeCount};

/// A type whose oldest row says nothing about its wait.
#[derive(Clone, Copy)]
struct Hidden<'a> {
    of: &'a TypeCount,
    queue: &'a Waiting<'a>,
}

pub(in crate::diagnosis) fn find(facts: Facts<'_>) -> Waits {
    let mut waits = of_types(facts);
    let ready = waits.all.iter().filter(|wait| !wait.is_overdue);
    let none = Wait { limit_s: facts.wait_limit(None), ..Wait::default() };
    waits.latest = ready.clone().next().cloned().unwrap_or(none);
    waits.longest_s = ready.map(|wait| wait.seconds).fold(0.0, f64::max);
    waits.longest_free_s = match facts.sample.activity.held_back.current() {
        Some(held) if !(held.blocked.is_empty() && held.unclaimable.is_empty()) => {
            held.oldest_free_s.map_or(0.0, |free_s| free_s.min(waits.longest_s))
        }
        _ => waits.longest_s,
    };
    waits
}

fn of_types(facts: Facts<'_>) -> Waits {
    let queues = Queues::find(facts).all;
    let mut waits = Waits::default();
    if !facts.sample.vitals.oldest_ready.is_current() {
        return waits;
    }
    let first_s = first_in_line_s(facts);
    let read_ago_s = facts.ago_s(facts.sample.types_read_at()).max(0.0);
    let has_leftovers = !facts.leftover_jobs().is_empty();
    let mut is_first_found = false;
    let mut all_hidden = Vec::new();
    for queue in queues.values() {
        let own_first_s = queue.pace.and_then(|pace| pace.waits_since).map(|at| facts.ago_s(at));
        let longest_s = own_first_s.unwrap_or(first_s).min(first_s);
        let first_of_queue = waits.all.len();
        let mut hidden = Vec::new();
        for of in &queue.types {
            let Some(waited_s) = of.edge else { continue };
            // Its oldest job may be the first in the table's line, and has then waited on since it was read.
            let is_first = (waited_s + read_ago_s - first_s).abs() <= WAITS_S;
            if waited_s > longest_s + SAME_AGE_S {
                hidden.push(Hidden { of, queue });
            } else {
                is_first_found |= is_first;
                waits.add(facts, of, queue, if is_first { first_s } else { waited_s.min(first_s) });
            }
        }
        if has_leftovers && !hidden.is_empty() {
            waits.with_leftovers.push(queue.place);
        }
        match own_first_s.zip(largest(&hidden)) {
            Some((seconds, it)) => waits.add(facts, it.of, queue, seconds.min(first_s)),
            None => all_hidden.extend(hidden),
        }
        mark_leftovers(facts, queue, &mut waits.all[first_of_queue..]);
    }
    if !is_first_found && first_s > 0.0 {
        if let Some(name) = facts.sample.activity.line.as_ref().and_then(|line| line.others_in.as_ref()) {
            all_hidden.retain(|it| it.of.served_as(facts.sample.ways.workers_serve).unwrap_or("") == name);
        }
        match largest(&all_hidden) {
            Some(it) => waits.add(facts, it.of, it.queue, first_s),
            None => waits.add_unread(facts, first_s),
        }
    }
    waits.all.extend(overdue(facts));
    waits.all.sort_by(|a, b| b.lateness().total_cmp(&a.lateness()));
    waits
}

fn largest<'a>(hidden: &[Hidden<'a>]) -> Option<Hidden<'a>> {
    hidden.iter().copied().min_by_key(|it| Reverse(it.of.jobs))
}

/// The table's line shows only its first jobs. Behind those of another queue, leftovers are known by their type.
fn mark_leftovers(facts: Facts<'_>, queue: &Waiting<'_>, waits: &mut [Wait]) {
    let Some(pace) = queue.pace.filter(|_| !are_jobs_held_back(facts)) else { return };
    let last_work = facts.sample.activity.pace.as_ref().and_then(Pace::last_work);
    let may_be_passed_unseen = pace.is_overtaken
        && !pace.is_recorded
        && last_work.is_some_and(|at| facts.ago_s(at) <= STOPPED_AFTER_S);
    // The line has judged its first job, unless a pause kept it from being read.
    let is_out_of_sight =
        |wait: &Wait| wait.seconds + WAITS_S < first_in_line_s(facts) || !facts.pauses().is_empty();
    let is_left_behind = |wait: &Wait| {
        let waited = TimeDelta::milliseconds((wait.seconds * 1e3) as i64);
        wait.is_late()
            && (may_be_passed_unseen && is_out_of_sight(wait)
                || waited > FORGOTTEN_AFTER
                || pace.has_passed(facts.sample.taken_at - waited))
    };
    let jobs: u64 = waits.iter().filter(|wait| is_left_behind(wait)).map(|wait| wait.jobs).sum();
    // The jobs of unlisted types may be as old.
    let are_few = queue.left_out.is_some_and(|others| jobs + others <= MOST_LEFTOVERS as u64);
    for wait in waits {
        wait.is_leftover = are_few && is_left_behind(wait);
    }
}

impl Waits {
    fn add(&mut self, facts: Facts<'_>, of: &TypeCount, queue: &Waiting<'_>, seconds: f64) {
        let limit_s = facts.wait_limit(Some(&of.job_type));
        let seconds = since_resume_s(facts, &of.job_type, seconds);
        let ready = facts.sample.groups.ready().value();
        self.all.push(Wait {
            job_type: Some(of.job_type.clone()),
            count: Some(of.clone()),
            quality: ready.map_or(Quality::Exact, |ready| ready.quality_of(&of.key)),
            do_retry_in_line: facts.sample.ways.customs.may_retry_in_line && of.retrying * 2 > of.jobs,
            queue: queue.place,
            jobs: of.jobs,
            seconds,
            limit_s,
            // Looking up the past of thousands of types would be costly, and it matters only behind a long run.
            is_long: Some(seconds > limit_s.min(STOPPED_AFTER_S) && is_long(facts, &of.job_type)),
            ..Wait::default()
        });
    }

    /// The first job of the table, whose type may have the longest limit.
    fn add_unread(&mut self, facts: Facts<'_>, seconds: f64) {
        let ways = &facts.sample.ways;
        let has_one_limit = ways.workers_serve.is_table() && !facts.has_type_limits();
        let is_known = has_one_limit && (ways.unrecorded.types || facts.run_limit("").is_some());
        let seconds = since_resume_s(facts, "", seconds);
        self.all.push(Wait {
            jobs: facts.awaited_ready().unwrap_or(0),
            seconds,
            limit_s: facts.longest_wait_limit(),
            is_long: is_known.then(|| is_long(facts, "")),
            ..Wait::default()
        });
    }
}

fn since_resume_s(facts: Facts<'_>, job_type: &str, seconds: f64) -> f64 {
    seconds.min(facts.sample.resumed_s(job_type).unwrap_or(seconds))
}

/// The scheduled jobs that are past their time, unless they may be leftovers. Their types aren't read, so they get the table's limit.
fn overdue(facts: Facts<'_>) -> Option<Wait> {
    let overdue = facts.sample.activity.overdue.current()?;
    let wait = Wait {
        jobs: overdue.jobs,
        seconds: overdue.longest_s,
        limit_s: facts.wait_limit(None),
        is_overdue: true,
        ..Wait::default()
    };
    let are_awaited = wait.jobs > MOST_LEFTOVERS as u64 && wait.seconds < FORGOTTEN_AFTER.as_seconds_f64();
    (are_awaited && wait.is_late()).then_some(wait)
}
