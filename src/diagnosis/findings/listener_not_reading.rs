//! A listener doesn't read what the server sends, and keeps the notification queue from shrinking.

use super::{Culprit, Facts, Judged, Lasts, finding};
use crate::diagnosis::listeners;
use crate::text::count;

finding!("listener-not-reading", "listener doesn't read", Warn, Lasts::Fact);

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.sessions;
    if !reading.is_current() {
        return Judged::unread(reading);
    }
    let all: Vec<_> = listeners::not_reading(facts).collect();
    match all.first() {
        None => Judged::good("0").unless_hidden(facts),
        Some(s) => Judged::bad(count(all.len() as u64))
            .blaming([Culprit::Session(s.pid)])
            .because(format!("pid {} ({}) doesn't read what the server sends", s.pid, s.application)),
    }
}
