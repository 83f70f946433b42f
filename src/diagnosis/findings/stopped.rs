//! Harm: work has been owed for minutes, and no job has succeeded in that time, whatever the cause.

use super::{Facts, Judged, Verdict, finding};
use crate::diagnosis::harm::{Harm, Ruling};
use crate::diagnosis::records::record::WorkRecord;
use crate::diagnosis::rule::by_queue::ByQueue;
use crate::diagnosis::rule::figures;
use crate::diagnosis::state::jobs::type_flow::probably_moves;
use crate::diagnosis::words;
use crate::model::constants::{MANY_HELD, STOPPED_AFTER_S, WAITS_S};
use crate::model::{JobMatch, JobState, Quality};
use crate::text::{age, count};

finding! {
    name: "stopped",
    title: "work has stopped",
    step: "read the workers' log",
    gauge: Gauge::Harm(figures::OLDEST),
    policy: Policy::Harm(Harm::Stopped),
    kind: Kind::Standstill,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.ago(worst(clues.facts)?.seconds)),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| cause.explains_waiting() || *cause == super::job_repeats::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
    remedies: &[],
}

pub(super) struct Stop {
    /// `None` if the whole table has stopped.
    pub named_queue: Option<String>,
    seconds: f64,
}

/// The table, or else the named queue that has stood for longest.
fn worst(facts: Facts<'_>) -> Option<Stop> {
    let mut worst: Option<Stop> = None;
    for (record, ruling) in facts.records().all().zip(facts.harms().rulings()) {
        let Some(seconds) = ruling.stopped_s else { continue };
        if worst.as_ref().is_none_or(|it| it.named_queue.is_some() && seconds > it.seconds) {
            worst = Some(Stop { named_queue: record.named_queue.clone(), seconds });
        }
    }
    worst
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let (records, harms) = (facts.records(), facts.harms());
    let mut unharmed = Vec::new();
    for (record, ruling) in records.named_queues.iter().zip(&harms.named_queues) {
        unharmed.push((record.queue_name(), without_stop(facts, record, ruling, ruling.is_very_late())));
    }
    unharmed
        .extend(facts.sample.activity.overdue.missed().map(|why| ("", Verdict::Skipped(why.to_string()))));
    Judged { by_queue: ByQueue::new(facts, Harm::Stopped, unharmed), ..judge_table(facts) }
}

fn judge_table(facts: Facts<'_>) -> Judged {
    let Some(stop) = worst(facts) else { return judge_without_stop(facts) };
    let time = age(stop.seconds);
    if let Some(name) = &stop.named_queue {
        let evidence = format!("no sign of work in {} for {time}", words::describe_queue(name));
        return super::with_cause(facts, Judged::bad(time).because(evidence));
    }
    let mut owed = match facts.sample.counts.running.current() {
        Some(running @ 1..) if facts.awaited_ready() == Some(0) => format!("{} running", count(*running)),
        _ => facts.waiting(),
    };
    if let Some(unserved) = facts.sample.activity.unserved {
        owed = format!(
            "{} cancelled while they waited · {owed}",
            Quality::of_list(unserved.more).counted(unserved.jobs, "job")
        );
    }
    // A hint doesn't end the harm, but the words mustn't contradict it.
    let title = probably_moves(facts).then_some("no job is seen to succeed");
    let judged = Judged { title, ..Judged::bad(time.clone()) }
        .about(JobMatch::in_state(JobState::Ready))
        .because(format!("no sign of work for {time} · {owed}{}", super::about_other_workers(facts)))
        .advising(facts.on_demand_advice().filter(|_| facts.at_work() <= Some(0)));
    super::with_cause(facts, judged)
}

fn judge_without_stop(facts: Facts<'_>) -> Judged {
    let (records, harms) = (facts.records(), facts.harms());
    let mut judged = records.why_unread.as_deref().map_or_else(|| Judged::good("no"), Judged::skipped);
    for (record, ruling) in records.all().zip(harms.rulings()) {
        match without_stop(facts, record, ruling, harms.has(Harm::VeryLate)) {
            Verdict::Skipped(why) => return Judged::skipped(why),
            Verdict::Near if judged.verdict == Verdict::Good => judged.verdict = Verdict::Near,
            _ => {}
        }
    }
    judged
}

/// An alert ends only once work is known to go on.
fn without_stop(facts: Facts<'_>, record: &WorkRecord, ruling: &Ruling, is_very_late: bool) -> Verdict {
    if let Some(why) = ruling.doubt {
        return Verdict::Skipped(why.to_owned());
    }
    let lacks_success = record.since_success_s() > STOPPED_AFTER_S;
    // Work may be owed for overdue jobs or for leases, which a read that failed doesn't show.
    let failure = facts.sample.activity.overdue.missed().or(facts.sample.leases.failure());
    if let Some(why) = failure.filter(|_| lacks_success) {
        return Verdict::Skipped(why.to_string());
    }
    // If the alert ended with the first success, `very-late` might page again for the same backlog.
    let may_page_again = ruling.stays_late() && !is_very_late;
    // Nor does it end because the waiting jobs have all been taken, and lost.
    let do_jobs_wait = ruling.latest.as_ref().is_some_and(|wait| wait.seconds > WAITS_S);
    let are_many_lost = record.running >= MANY_HELD && !record.has_usual_long_run;
    let may_be_lost = lacks_success && (are_many_lost || record.running > 0 && do_jobs_wait);
    if may_page_again || may_be_lost { Verdict::Near } else { Verdict::Good }
}
