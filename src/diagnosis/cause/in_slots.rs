//! The type that holds most leases while other jobs wait. The longest line is then a victim's.
//!
//! Example: reports have run for a minute in five of six slots, and mails are late. The reports are named, and the mails aren't.

use std::collections::BTreeMap;

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::lingering::DominantType;
use crate::model::constants::{JUST_NOW_S, LINGERS_S, SENTENCE_CELLS, SLOWER, WAITS_S};
use crate::model::{Lease, TypeCount};
use crate::text::{age, ago, count, counted, width};

impl<'a> Facts<'a> {
    /// A name stays for a while, because slow jobs end now and then, and let others through.
    pub(in crate::diagnosis) fn dominant_type(&self) -> Option<DominantType> {
        let earlier = self.lingering().dominant_type.filter(|it| self.ago_s(it.seen_at) < LINGERS_S);
        if earlier.is_none() && !self.is_any_late() || self.is_blocked() || self.are_workers_gone() {
            return None;
        }
        match (earlier, self.find_dominant_type()) {
            (Some(earlier), Some(now)) if earlier.job_type == now.job_type => Some(now),
            (earlier, now) => earlier.or(now),
        }
    }

    fn are_workers_gone(&self) -> bool {
        self.about_missing_workers().is_some() || self.why_probably_no_worker().is_some()
    }

    fn find_dominant_type(&self) -> Option<DominantType> {
        let mut waiting: Vec<&TypeCount> = self.ready_types().collect();
        waiting.sort_by(|a, b| b.edge.unwrap_or(0.0).total_cmp(&a.edge.unwrap_or(0.0)));
        let mut tried = Vec::new();
        for of in waiting {
            if tried.contains(&&of.named_queue) {
                continue;
            }
            let waited_s = self.wait_of(of).min(self.oldest_free());
            if waited_s <= self.wait_limit(Some(&of.job_type)) || self.why_unserved(&of.job_type).is_some()
            {
                continue;
            }
            tried.push(&of.named_queue);
            if let Some(found) = self.dominant_type_of(&of.named_queue, waited_s) {
                return Some(found);
            }
        }
        None
    }

    /// `waited_s` is the longest wait in that queue.
    fn dominant_type_of(&self, named_queue: &Option<String>, waited_s: f64) -> Option<DominantType> {
        let now = self.sample.taken_at;
        let roster = self.roster();
        let mut listed = 0;
        let mut live = Vec::new();
        for lease in self.leases().iter().filter(|lease| lease.named_queue == *named_queue) {
            listed += 1;
            let status = roster.of_lease(lease);
            // A session that ended before the jobs began to wait is the likelier cause.
            let came_first = status.since.is_some_and(|at| self.ago_s(at) + WAITS_S >= waited_s);
            let is_gone = status.is_missing() || status.is_in_doubt() && came_first;
            if !lease.has_lapsed(now) && !self.is_forgotten(lease) && !is_gone {
                live.push(lease);
            }
        }
        let mut old_runs_s: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        for lease in &live {
            if let Some(seconds) = lease.known_run_s(now).filter(|seconds| *seconds > JUST_NOW_S) {
                old_runs_s.entry(&lease.job_type).or_default().push(seconds);
            }
        }
        let (job_type, runs_s) =
            old_runs_s.into_iter().find(|(_, runs_s)| runs_s.len() * 2 > live.len())?;
        if job_type.is_empty() || self.do_newer_jobs_start(named_queue, waited_s, &live) {
            return None;
        }
        let found = DominantType {
            job_type: job_type.to_owned(),
            named_queue: named_queue.clone(),
            longest_s: runs_s.into_iter().fold(0.0, f64::max),
            held: live.iter().filter(|lease| lease.job_type == job_type).count() as u64,
            of_all: listed as u64,
            is_part_of_table: listed < self.leases().len(),
            seen_at: now,
        };
        if self.sample.has_all_leases() && !self.sample.activity.are_leases_cut {
            return Some(found);
        }
        self.with_unlisted_leases(found)
    }

    /// Of many leases only the first are listed, so the counts by type have to agree.
    fn with_unlisted_leases(&self, found: DominantType) -> Option<DominantType> {
        let running = self.backlog?.running.current().filter(|all| !all.more && !all.is_cut)?;
        let of_queue = running.types.iter().filter(|of| of.named_queue == found.named_queue);
        let of_all = of_queue.map(|of| of.jobs).sum();
        let held = running.types.iter().find(|of| of.job_type == found.job_type)?.jobs;
        (held * 2 > of_all).then_some(DominantType { held, of_all, ..found })
    }

    /// Jobs that others pass don't wait for a free slot.
    fn do_newer_jobs_start(&self, named_queue: &Option<String>, waited_s: f64, live: &[&Lease]) -> bool {
        let is_newer = |lease: &&&Lease| lease.run.due.is_some_and(|due| self.ago_s(due) < waited_s / 2.0);
        if live.iter().filter(is_newer).count() * 2 > live.len() {
            return true;
        }
        let is_overtaken = self.sample.activity.pace.as_ref().is_some_and(|pace| pace.is_first_overtaken);
        if !is_overtaken || !self.leftover_jobs().is_empty() {
            return false;
        }
        // Jobs of other queues have their own workers.
        let Some(queue) = named_queue else { return true };
        self.types_of_queue(queue).into_iter().any(|name| {
            let waits = |of: &TypeCount| of.job_type == name && of.edge > Some(waited_s / 2.0);
            self.has_started_within(name, waited_s - WAITS_S) && !self.ready_types().any(waits)
        })
    }

    /// `report holds 5 of 6 leases, for up to 94s, usually 3.5s`.
    pub(in crate::diagnosis) fn describe_dominant(&self, found: &DominantType) -> String {
        let name = &found.job_type;
        let mut share = match found.of_all {
            1 => "the only lease".to_owned(),
            all => format!("{} of {}", count(found.held), counted(all, "lease")),
        };
        if found.is_part_of_table {
            share += " in its queue";
        }
        if found.seen_at != self.sample.taken_at {
            return format!("{name} held {share} {}", ago(self.ago_s(found.seen_at)));
        }
        let mut text = format!("{name} holds {share}");
        let are_dated =
            self.leases().iter().filter(|lease| lease.job_type == *name).all(Lease::is_start_known);
        let bound = if are_dated { "up to" } else { "at least" };
        let mut times = vec![format!(", for {bound} {}", age(found.longest_s))];
        if let Some(usual_s) = self.typical_run_s(name).filter(|it| found.longest_s >= it * SLOWER) {
            times.push(format!(", usually {}", age(usual_s.max(0.1))));
        }
        for time in times {
            if width(&text) + width(&time) > SENTENCE_CELLS {
                break;
            }
            text += &time;
        }
        text
    }
}
