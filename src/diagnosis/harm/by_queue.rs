//! Which named queues does a harm hit?
//!
//! The empty name stands for what no named queue covers, such as overdue jobs or those of an unread type. So a harm of the table
//! always hits at least one name.
//!
//! A named queue has stopped only with proof. Either the table's record of finished jobs covers those minutes, or pgwake
//! has watched the queue's oldest job stay, and none of its jobs leave. Until pgwake knows a queue's own pace, the forecast
//! for the whole table counts. Where finished jobs are deleted, that takes a minute of watching.

use std::collections::BTreeSet;

use super::{Harm, Harms, Ruling};
use crate::diagnosis::records::record::{Records, WorkRecord};
use crate::model::constants::BROKEN_SHARE;

impl Harms {
    pub(crate) fn queues_with<'a>(&self, harm: Harm, records: &'a Records) -> BTreeSet<&'a str> {
        let is_hit = match harm {
            Harm::Stopped => |ruling: &Ruling| ruling.stopped_s.is_some(),
            Harm::VeryLate => Ruling::is_very_late,
            Harm::Broken => return failing_queues(records, BROKEN_SHARE),
        };
        let mut names = BTreeSet::new();
        for (record, ruling) in records.named_queues.iter().zip(&self.named_queues) {
            if is_hit(ruling) {
                names.insert(record.queue_name());
            }
        }
        if !is_hit(&self.table) {
            return names;
        }
        if is_hit(&Ruling::on(&without_named_queues(&records.table), records)) {
            names.insert("");
        } else if names.is_empty() {
            // The table's proof of a stop may come a little before that of its queue.
            let latest = self.table.latest.as_ref().filter(|wait| wait.is_late());
            names.insert(latest.map_or("", |wait| records.queue_of(wait).queue_name()));
        }
        names
    }
}

/// A type counts for its named queue.
pub(crate) fn failing_queues(records: &Records, share: f64) -> BTreeSet<&str> {
    let parts = records.named_queues.iter().chain(&records.types);
    let mut names =
        BTreeSet::from_iter(parts.filter(|it| it.keeps_failing(share)).map(WorkRecord::queue_name));
    if names.is_empty() && records.table.keeps_failing(share) {
        names.insert("");
    }
    names
}

fn without_named_queues(table: &WorkRecord) -> WorkRecord {
    let mut rest = WorkRecord { owed_for_s: None, owed_beside_waits_s: 0.0, ..table.clone() };
    rest.waits.retain(|wait| wait.queue.is_none());
    rest
}
