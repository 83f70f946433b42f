//! Jobs look ready, but the library's claim passes over them.

use super::{Facts, Judged, Lasts, finding};
use crate::text::counted;

finding!("never-claimed", "no worker can claim a job", Warn, Lasts::Fact);

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.held_back;
    let Some(held) = reading.current() else {
        return Judged::without(reading, "the profile doesn't describe it");
    };
    let Some(first) = held.unclaimable.first() else { return Judged::good("none") };
    let jobs = counted(held.unclaimable.iter().map(|group| group.jobs).sum(), "ready job");
    Judged::bad(jobs.clone())
        .blaming(facts.latest_type())
        .because(format!("{jobs} will never start · job {}: {}", first.example, first.why))
}
