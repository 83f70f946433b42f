//! What's kept of each queue from pass to pass: its estimator, and how far each of its reads has got.

use std::collections::HashMap;

use super::activity::ActivityReader;
use super::calm::Calm;
use super::glimpses::Glimpses;
use super::newest_job::NewestJobReader;
use super::readings::Readings;
use super::unserved::UnservedReader;
use crate::estimate::Estimator;
use crate::queue::{Queue, RowChanges};
use crate::sampler::pacer::Periodic;

#[derive(Default)]
pub(in crate::sampler) struct QueueMemory {
    pub estimator: Estimator,
    pub readings: Readings,
    pub glimpses: Glimpses,
    pub calm: Calm,
    pub activity: ActivityReader,
    pub(super) unserved: UnservedReader,
    pub(super) newest_job: NewestJobReader,
    pub(super) row_changes: Periodic<Option<RowChanges>>,
}

/// By the queue's name.
pub(in crate::sampler) type Memories = HashMap<String, QueueMemory>;

/// Those of these queues, in their order.
pub(super) fn memories_of<'a>(all: &'a mut Memories, queues: &[Queue]) -> Vec<&'a mut QueueMemory> {
    for queue in queues {
        all.entry(queue.name().to_owned()).or_default();
    }
    let mut by_name: HashMap<&String, &mut QueueMemory> = all.iter_mut().collect();
    queues.iter().filter_map(|queue| by_name.remove(&queue.name().to_owned())).collect()
}
