//! Work gets done, but jobs become due faster.

use super::{Facts, Judged, finding};
use crate::diagnosis::cause::backlog::does_table_grow;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::state::jobs::forecast::empty_in_s;
use crate::diagnosis::words::backlog::with_backlog;
use crate::model::constants::LARGE_BACKLOG;
use crate::text::rate;

finding! {
    name: "falling-behind",
    title: "falling behind",
    when_over: "no longer falling behind",
    fires_when: "jobs wait longer than usual, and more become due than get done",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Backlog,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.backlog_start()),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        cause.delays_jobs() || [super::type_waits::FINDING, super::oldest_ready::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    if !facts.sample.vitals.oldest_ready.is_current() {
        return Judged::not_applicable("the age of the oldest ready job is unknown");
    }
    if let Some(growth) = facts.causes().first().and_then(|cause| cause.growth) {
        let surplus = growth.rates.map(|rates| rates.arrived - rates.done).filter(|jobs| *jobs > 0.0);
        let judged = Judged::bad(surplus.map_or_else(|| facts.waiting(), rate)).pending_until_late(facts);
        return with_backlog(facts, judged, None);
    }
    // Once a job is late, that's the finding.
    if !facts.waits().latest.is_late() && has_long_backlog(facts) {
        let judged = Judged { title: Some("a long backlog"), ..Judged::bad(facts.waiting()) };
        return with_backlog(facts, judged.pending_until(false), None);
    }
    does_table_grow(facts).map_or_else(Judged::skipped, |_| Judged::good("no"))
}

/// Whether the backlog will last for longer than a job may wait, at the pace at which jobs get done.
fn has_long_backlog(facts: Facts<'_>) -> bool {
    let jobs = facts.awaited_ready().unwrap_or(0);
    let Some(done) = facts.trend.now.done.filter(|done| *done > 0.0) else { return false };
    let mut seconds = jobs as f64 / done;
    // Many jobs that each wait only a moment are no backlog, however slowly their number falls.
    if facts.waits().longest_s > facts.shortest_patience(None) {
        seconds = seconds.max(empty_in_s(facts).unwrap_or(0.0));
    }
    let main_type = facts.ready_types().find(|of| of.jobs * 2 > jobs && !of.job_type.is_empty());
    let limit_s = facts.wait_limit(main_type.map(|of| of.job_type.as_str()));
    jobs >= LARGE_BACKLOG && !facts.sample.flow.done.is_bound() && seconds > limit_s
}
