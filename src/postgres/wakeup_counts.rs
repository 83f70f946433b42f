//! Counts wake-ups by channel.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::model::Wake;

/// Longest recommended payload, in bytes. A payload is only a hint, because workers read the table.
const LONGEST: usize = 128;

/// Wake-ups that arrived since the last [`Inbox::take`], by channel.
#[derive(Default)]
pub(super) struct Inbox {
    wakes: Mutex<BTreeMap<String, Wake>>,
    pub(super) arrived: Notify,
}

impl Inbox {
    pub(super) fn add(&self, channel: &str, payload: &str) {
        let mut wakes = self.wakes.lock();
        let wake = wakes.entry(channel.to_owned()).or_insert_with(|| Wake::new(channel, 0));
        wake.count += 1;
        wake.too_long = wake.too_long.max(Some(payload.len()).filter(|bytes| *bytes > LONGEST));
        match due_time(payload) {
            Some(due) => wake.due.push(due),
            None => wake.is_due_unknown = true,
        }
        drop(wakes);
        self.arrived.notify_one();
    }

    pub(super) fn take(&self) -> impl Iterator<Item = Wake> + use<> {
        std::mem::take(&mut *self.wakes.lock()).into_values()
    }

    pub(super) fn count(&self, channel: &str) -> u64 {
        self.wakes.lock().get(channel).map_or(0, |wake| wake.count)
    }
}

/// The time in a payload such as "ready 1767225600.123456".
fn due_time(payload: &str) -> Option<f64> {
    const YEAR_5138: f64 = 1e11;
    payload.strip_prefix("ready ")?.parse().ok().filter(|due| (0.0..YEAR_5138).contains(due))
}
