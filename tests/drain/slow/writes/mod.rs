//! What pgwake writes to a hand-written table.

mod assumed;
mod assumed_leases;
mod creation_time;
mod draining;
mod like_the_application;
mod saved_writes;
mod whole_rows;
