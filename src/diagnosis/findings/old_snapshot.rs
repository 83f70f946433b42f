//! A transaction, replication slot or standby holds back VACUUM, so every read of the queue has to skip dead rows.

use super::{Culprit, Facts, Judged, finding};
use crate::diagnosis::rule::finding::Gap;
use crate::model::VacuumBlockerKind;
use crate::text::{age, millis};

finding! {
    name: "old-snapshot",
    title: "dead rows slow claims down",
    step: "end what holds back VACUUM",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.evidence.old_snapshot;
    if reading.is_unread() {
        return Judged::skipped("what keeps the dead rows isn't read yet").with_gap(Gap::Undecided);
    }
    let Some(found) = reading.current() else { return Judged::unread(reading) };
    let Some(old) = found else { return Judged::good("none") };
    if facts.sample.row_lockers().any(|locker| locker.is_own_job() && locker.pid == old.blocker.pid) {
        return Judged::good("only a job within its time limit");
    }
    let name = old.blocker.who();
    // For a standby, `seconds` is the replication lag, not a transaction's age.
    let open = old.blocker.seconds.filter(|_| old.blocker.kind != VacuumBlockerKind::Standby);
    let lasted = open.map_or_else(String::new, |s| format!(", open for {}", age(s)));
    Judged::bad(name.clone()).blaming([Culprit::of_blocker(&old.blocker)]).because(format!(
        "{name}{lasted}, keeps dead rows · finding the first job takes {}",
        millis(Some(old.read_ms))
    ))
}
