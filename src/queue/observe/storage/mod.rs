//! The table's size, its pages and its dead rows.

pub(super) mod dead_rows;
mod old_jobs;
pub(super) mod page_reads;
pub(super) mod places;
pub(super) mod row_changes;
pub(super) mod scans;
mod table_size;
