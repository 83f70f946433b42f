//! What a queue doesn't record.

use crate::model::{Reading, Sample, Trouble};

pub(super) fn is_unrecorded<T>(reading: &Reading<T>) -> bool {
    reading.value().is_none() && matches!(reading.trouble(), Some(Trouble::NotApplicable(_)))
}

pub(super) fn lacks_reports(sample: &Sample) -> bool {
    is_unrecorded(&sample.workers)
        || sample.ways.is_foreign && sample.workers.value().is_none_or(Vec::is_empty)
}

pub(super) fn lacks_heartbeats(sample: &Sample) -> bool {
    lacks_reports(sample) && (sample.library_workers.is_unread() || is_unrecorded(&sample.library_workers))
}
