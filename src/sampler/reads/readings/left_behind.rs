//! Reads the errors of the rows that are in no state, as often as their cost allows.

use std::time::{Duration, Instant};

use super::budget::Budget;
use crate::model::Quality;
use crate::postgres::Session;
use crate::queue::{Group, Queue, Share};
use crate::sampler::pacer::{Periodic, Read};

const MOST_ROWS: u64 = 10_000;

#[derive(Default)]
pub(super) struct LeftBehind {
    groups: Periodic<Vec<Group>>,
    took: Duration,
}

impl LeftBehind {
    pub(super) async fn follow(&mut self, session: &Session, queue: &Queue, budget: &Budget) {
        let began = Instant::now();
        if !queue.may_leave_rows_behind() {
            *self = Self::default();
        } else if !self.groups.is_newer_than(budget.pacer.pause(Read::Errors, self.took, began)) {
            // A failed read leaves the last errors. The verdict doesn't rest on them.
            let last = self.groups.value().cloned().unwrap_or_default();
            self.groups.keep_value(Box::pin(queue.left_behind(session, MOST_ROWS)).await.unwrap_or(last));
            self.took = began.elapsed();
            budget.pacer.spend(Read::Errors, self.took, Instant::now());
        }
    }

    pub(super) fn shares(&self) -> Vec<Share<'_>> {
        let groups = self.groups.value().map_or(&[][..], Vec::as_slice);
        let is_cut = groups.iter().map(|group| group.jobs).sum::<u64>() > MOST_ROWS;
        let quality = if is_cut { Quality::Estimate } else { Quality::Exact };
        groups.iter().map(|group| Share { quality, ..Share::whole(group) }).collect()
    }
}
