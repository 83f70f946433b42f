//! Another transaction has locked the rows that workers would claim next.

use super::{Culprit, Facts, Judged, Lasts, finding};
use crate::model::{LockedRows, Trouble, locker_name};
use crate::text::ago;

finding!("rows-locked", "ready rows are locked", Critical, Lasts::Fact);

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
