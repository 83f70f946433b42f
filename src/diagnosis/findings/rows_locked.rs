//! Another transaction has locked the rows that workers would claim next.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::model::{LockedRows, Trouble, locker_name};
use crate::text::ago;

finding! {
    name: "rows-locked",
    title: "ready rows are locked",
    fires_when: "another transaction has locked the due jobs",
    gauge: Gauge::None,
    level: Level::Critical,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.evidence.locked_rows;
    let Some(rows) = reading.current() else {
        return match reading.trouble() {
            Some(Trouble::NotApplicable(why)) if why == LockedRows::NOT_ASKED => {
                Judged::good("none").unless_blind(facts)
            }
            _ => Judged::unread(reading),
        };
    };
    let Some(locker) = rows.stuck_by() else { return Judged::good("none") };
    let name = locker_name(locker.pid, locker.prepared.as_ref(), &locker.application);
    let rows = match rows.seen {
        seen if seen == locker.rows => format!("the first {seen} jobs"),
        seen => format!("{} of the first {seen} jobs", locker.rows),
    };
    let since = locker.seconds.map_or_else(String::new, |s| format!(" {}", ago(s)));
    let text = format!("{name} locked {rows}{since} · {}", facts.waiting());
    Judged::bad(name).blaming(Culprit::of_locker(locker.pid, locker.prepared.as_ref())).because(text)
}

fn began(clues: Clues<'_>) -> Option<Since> {
    clues.ago(clues.facts.sample.evidence.locked_rows.current()?.stuck_by()?.seconds?)
}
