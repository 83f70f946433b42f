//! Harm: work has been owed for minutes, and no job has succeeded in that time, whatever the cause.

use super::{Facts, Judged, Verdict, finding};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::rule::figures;
use crate::model::constants::{MANY_HELD, STOPPED_AFTER_S, WAITS_S};
use crate::model::{JobMatch, JobState, Quality};
use crate::text::{age, count};

finding! {
    name: "stopped",
    title: "work has stopped",
    when_over: "work no longer stands still",
    fires_when: "jobs are due, and [none has succeeded for too long](../verdict.md#what-pages)",
    gauge: Gauge::Harm(figures::OLDEST),
    policy: Policy::Harm(Harm::Stopped),
    kind: Kind::Standstill,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.ago(clues.facts.work().queue.without_success_s())),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| cause.explains_waiting() || *cause == super::job_repeats::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let work = facts.work();
    if !work.has(Harm::Stopped) {
        // If the alert ended with the first success, `very-late` might page again for the same backlog.
        let may_get_very_late = work.queue.stays_later_than(STOPPED_AFTER_S.max(work.queue.wait_limit_s))
            && !work.has(Harm::VeryLate);
        // Nor does it end because the waiting jobs have all been taken, and lost.
        let running = facts.at_work().unwrap_or(0);
        let lacks_success = work.queue.last_success_s.is_none_or(|seconds| seconds > STOPPED_AFTER_S);
        let are_lost = lacks_success && (running >= MANY_HELD || running > 0 && facts.oldest() > WAITS_S);
        let verdict = if may_get_very_late || are_lost { Verdict::Near } else { Verdict::Good };
        // Work may be owed for overdue jobs or for leases, which a read that failed doesn't show.
        let failure = facts.sample.activity.overdue.missed().or(facts.sample.leases.failure());
        if let Some(why) = failure
            && lacks_success
        {
            return Judged::skipped(why.to_string());
        }
        return Judged { verdict, ..Judged::good("no") };
    }
    if let Some(why) = facts.why_work_may_go_on() {
        return Judged::skipped(why);
    }
    let time = age(work.queue.without_success_s());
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
    let title = facts.probably_moves().then_some("no job is seen to succeed");
    let judged = Judged { title, ..Judged::bad(time.clone()) }
        .about(JobMatch::in_state(JobState::Ready))
        .because(format!("no sign of work for {time} · {owed} · {}", facts.about_workers(),))
        .advising(facts.on_demand_advice().filter(|_| facts.at_work() <= Some(0)));
    super::naming_dominant_type(facts, judged)
}
