//! Rows are in a state that the profile doesn't know, so they may be jobs that wait.

use super::{Facts, Judged, Lasts, finding};

finding!("unknown-state", "rows in an unknown state", Unknown, Lasts::Value);

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.other_states;
    match reading.current() {
        None => Judged::without(reading, "not checked in this table"),
        Some(others) if others.words.is_empty() => Judged::good("none"),
        Some(others) => {
            let rows = others.describe();
            Judged::bad(&rows).because(format!("{rows} · the profile doesn't say whether they wait"))
        }
    }
}
