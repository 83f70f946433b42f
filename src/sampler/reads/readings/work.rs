//! The work of a reading, from the rows and pages that it has to read. It's the same on a quick and on a busy server.
//!
//! The unit is one small job that an index finds and the statement groups. That takes a server about a microsecond.

use crate::queue::Extent;

/// A type that's cut out of a payload costs this much more, besides the payload's bytes.
const PARSED_TYPE: u64 = 10;
/// An error costs this much more, besides its bytes.
const ERROR: u64 = 2;
const BYTES_PER_UNIT: u64 = 100;
/// Stands in for the size of a payload until one has been read.
pub(super) const ASSUMED_BYTES: u64 = 1_000;
const UNITS_PER_PAGE: u64 = 5;
const PASSED_ROWS_PER_UNIT: u64 = 10;

/// What a statement reads of each job.
#[derive(Clone, Copy, Debug)]
pub(super) struct JobWork {
    pub parses_type: bool,
    pub reads_error: bool,
    /// Of the payload and the error, as far as they're read.
    pub bytes: u64,
}

impl JobWork {
    pub(super) fn units(self) -> u64 {
        let mut units = 1 + self.bytes / BYTES_PER_UNIT;
        if self.parses_type {
            units += PARSED_TYPE;
        }
        if self.reads_error {
            units += ERROR;
        }
        units
    }
}

/// The work of passing all rows of a table.
pub(super) fn of_scan(extent: &Extent) -> u64 {
    extent.all_pages * UNITS_PER_PAGE + extent.live_rows / PASSED_ROWS_PER_UNIT
}
