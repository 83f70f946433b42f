//! Which alerts has this watch seen to be well?
//!
//! A watch may begin in the middle of an outage that the watch before it has paged for. Its alerts start as ok, but that's
//! no news, and a monitoring system mustn't take it for the end of the page. So an alert counts as clear only after it has
//! fired, or after its verdict was good. Where a fresh start may miss what a watcher knows, the verdict must stay good for
//! as long as it takes to find that out.

use std::collections::BTreeMap;

use crate::diagnosis::findings::{failing, no_worker, read_only, table_locked, table_missing};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::records::record::WorkRecord;
use crate::diagnosis::rule::finding::{Finding, Verdict};
use crate::diagnosis::rule::kind::Story;
use crate::diagnosis::rule::policy::Policy;
use crate::diagnosis::state::facts::Facts;
use crate::model::Proof;
use crate::model::constants::{
    BROKEN_IS_OVER_S, FEW_FAILED, FRESH_ATTEMPTS, MANY_STUCK, STOPPED_AFTER_S, VERY_LATE, WAITS_S,
};

use super::alert_state::Phase;
use super::named_alerts::NamedAlerts;
use super::verdicts::Verdicts;

/// Rates, forecasts and the reads that follow a suspicion take up to this long.
const WARM_UP_S: f64 = 60.0;
/// A harm that only watching can show has fired by then. The example rules remember a page for longer.
const HARM_SHOWS_S: f64 = 2.0 * STOPPED_AFTER_S;

/// By the alert's name.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct SeenWell(BTreeMap<&'static str, OfAlert>);

#[derive(Clone, Debug, Default, PartialEq)]
struct OfAlert {
    table: Seen,
    /// Whether the alert has fired, and its finding doesn't apply any more.
    is_moot: bool,
    /// Only for a harm, and only until the whole table was well.
    named_queues: BTreeMap<String, Seen>,
    /// Whether a good verdict is enough for a named queue without a record.
    are_others_clear: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Seen {
    /// For how long the verdict has been good without a break.
    good_s: Option<f64>,
    was_well: bool,
    has_fired: bool,
}

impl Seen {
    fn step(&mut self, verdict: &Verdict, phase: Phase, dt: f64, needed_s: impl FnOnce() -> f64) {
        self.has_fired |= phase.is_firing();
        if *verdict != Verdict::Good {
            self.good_s = None;
        } else if !self.was_well {
            let good_s = self.good_s.map_or(0.0, |seconds| seconds + dt);
            self.good_s = Some(good_s);
            self.was_well = good_s >= needed_s();
        }
    }

    fn is_known(self) -> bool {
        self.was_well || self.has_fired
    }
}

/// One alert after a sample.
#[derive(Clone, Copy)]
pub(super) struct Stepped<'a> {
    pub alert: &'static Finding,
    pub phase: Phase,
    pub named_alerts: &'a NamedAlerts,
    pub no_longer_applies: bool,
    /// Seconds since the sample before, or zero after a gap.
    pub dt: f64,
}

impl SeenWell {
    pub(super) fn follow(&mut self, stepped: Stepped<'_>, facts: Facts<'_>, verdicts: &Verdicts) {
        let Stepped { alert, phase, named_alerts, no_longer_applies, dt } = stepped;
        let (records, judged) = (facts.records(), verdicts.of(alert));
        let needed_s = |record: &WorkRecord| watch_needed_s(alert, record, facts, verdicts);
        let of = self.0.entry(alert.name).or_default();
        of.table.step(&judged.verdict, phase, dt, || {
            records.named_queues.iter().map(needed_s).fold(needed_s(&records.table), f64::max)
        });
        // Failures whose share has become unknown aren't over.
        of.is_moot = of.table.has_fired && no_longer_applies && alert.policy != Policy::Harm(Harm::Broken);
        let before = std::mem::take(&mut of.named_queues);
        if of.table.was_well || !alert.is_harm() {
            return;
        }
        let table_s = needed_s(&records.table);
        of.are_others_clear = table_s == 0.0 || !records.named_queues.is_empty();
        let mut names = BTreeMap::from_iter(named_alerts.names().into_iter().map(|name| (name, None)));
        names.extend(records.named_queues.iter().map(|record| (record.queue_name(), Some(record))));
        // A harm of the table that a named queue accounts for needs no second page.
        let rest = (judged.verdict != Verdict::Bad).then_some(&records.table);
        names.entry("").or_insert(rest);
        for (name, record) in names {
            let mut seen = before.get(name).copied().unwrap_or_default();
            let phase = named_alerts.phase(name, alert);
            seen.step(judged.verdict_in(name), phase, dt, || record.map_or(0.0, needed_s));
            of.named_queues.insert(name.to_owned(), seen);
        }
    }

    pub(super) fn is_known(&self, alert: &Finding) -> bool {
        self.0.get(alert.name).is_some_and(|of| of.table.is_known())
    }

    pub(super) fn is_moot(&self, alert: &Finding) -> bool {
        self.0.get(alert.name).is_some_and(|of| of.is_moot)
    }

    /// `verdict` is the newest one of that named queue.
    pub(super) fn is_known_in(&self, named_queue: &str, alert: &Finding, verdict: &Verdict) -> bool {
        let Some(of) = self.0.get(alert.name) else { return false };
        match of.named_queues.get(named_queue) {
            Some(seen) => seen.is_known(),
            None => of.table.was_well || of.are_others_clear && *verdict == Verdict::Good,
        }
    }
}

/// For how long a verdict on the table or a named queue must be good before it shows that an earlier alert is over.
fn watch_needed_s(alert: &Finding, record: &WorkRecord, facts: Facts<'_>, verdicts: &Verdicts) -> f64 {
    let is_stop_possible = may_have_stopped(record, facts);
    let unless = |is_in_doubt: bool, seconds: f64| if is_in_doubt { seconds } else { 0.0 };
    match alert.policy {
        Policy::Harm(Harm::Stopped) => {
            unless(is_stop_possible, HARM_SHOWS_S.max(record.wait_limit_s + WARM_UP_S))
        }
        Policy::Harm(Harm::VeryLate) => {
            // Such a table's ages count from the start of the watch.
            if facts.sample.ways.lacks_due_times && !record.waits.is_empty() {
                return VERY_LATE * record.wait_limit_s + WARM_UP_S;
            }
            let is_excused = record.waits.first().is_some_and(|wait| wait.lateness() > VERY_LATE);
            unless(is_stop_possible && record.has_leftovers, HARM_SHOWS_S)
                .max(unless(is_excused, WARM_UP_S))
        }
        Policy::Harm(Harm::Broken) => unless(may_be_broken(record, facts, verdicts), HARM_SHOWS_S),
        // One read settles these.
        _ if [table_missing::FINDING, table_locked::FINDING, read_only::FINDING].contains(alert) => 0.0,
        // A fresh start can't see the workers leave.
        _ if *alert == no_worker::FINDING => {
            let is_absence_possible = record.named_queue.is_none() && !facts.has_active_worker();
            unless(is_stop_possible && is_absence_possible, f64::INFINITY)
        }
        _ => match alert.story() {
            Story::Flow => unless(is_stop_possible || record.owed_for_s > Some(WAITS_S), WARM_UP_S),
            Story::Failures => unless(may_be_broken(record, facts, verdicts), WARM_UP_S),
            Story::Leftovers => unless(record.waits.iter().any(|wait| wait.is_late()), WARM_UP_S),
            Story::Own(_) => 0.0,
        },
    }
}

/// Whether work may have been owed for longer than the rows say, and none was seen lately.
fn may_have_stopped(record: &WorkRecord, facts: Facts<'_>) -> bool {
    let has_job_ended = record.has_seen_work() && record.proof != Some(Proof::StartSeen);
    if has_job_ended && record.since_success_s() <= STOPPED_AFTER_S {
        return false;
    }
    let (sample, name) = (facts.sample, record.named_queue.as_deref());
    let mut leases = facts.leases().iter().filter(|lease| {
        name.is_none_or(|name| lease.served_as(sample.ways.workers_serve).unwrap_or("") == name)
    });
    record.owed_for_s > Some(record.wait_limit_s)
        // At first, the ids that other named queues have used up make its jobs look overtaken.
        || record.has_leftovers
        || sample.ways.lacks_due_times && !record.waits.is_empty()
        || record.running >= MANY_STUCK as u64
        || leases.any(|lease| lease.attempts > Some(FRESH_ATTEMPTS) || lease.has_lapsed(sample.taken_at))
}

/// Whether jobs fail, and only watching can show how many succeed.
fn may_be_broken(record: &WorkRecord, facts: Facts<'_>, verdicts: &Verdicts) -> bool {
    let are_successes_recorded =
        facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.known_since.is_none());
    let is_own =
        |part: &&WorkRecord| record.named_queue.is_none() || part.queue_name() == record.queue_name();
    facts.records().all().filter(is_own).any(may_keep_failing)
        || !are_successes_recorded && verdicts.of(&failing::FINDING).verdict != Verdict::Good
}

fn may_keep_failing(record: &WorkRecord) -> bool {
    let Some(last_failure_s) = record.last_failure_s else { return false };
    let is_success_unseen = record.failed_in_a_row.is_some() || record.failed_share.is_none();
    is_success_unseen && last_failure_s <= STOPPED_AFTER_S
        || record.failed_in_a_row >= Some(FEW_FAILED) && last_failure_s <= BROKEN_IS_OVER_S
}
