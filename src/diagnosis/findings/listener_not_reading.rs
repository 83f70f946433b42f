//! A listener doesn't read what the server sends, and keeps the notification queue from shrinking.

use super::{Culprit, Facts, Judged, finding};
use crate::diagnosis::state::wake_ups::listeners;
use crate::text::count;

finding! {
    name: "listener-not-reading",
    title: "listener doesn't read",
    step: "restart that listener",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Server,
    needs: Needs::Sessions,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == super::notify_queue_fills::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.sessions;
    if !reading.is_current() {
        return Judged::unread(reading);
    }
    let all: Vec<_> = listeners::not_reading(facts).collect();
    match all.first() {
        None if facts.sample.are_sessions_cut() => Judged::good("0 among the sessions that were read"),
        None => Judged::good("0").unless_hidden(facts),
        Some(s) => Judged::bad(count(all.len() as u64))
            .blaming([Culprit::Session(s.pid)])
            .because(format!("pid {} ({}) doesn't read what the server sends", s.pid, s.application)),
    }
}
