//! Counts jobs by state, type and cause, and reads the oldest job and the leases.

mod causes;
pub(super) mod first_groups;
pub(super) mod groups;
pub(super) mod last_count;
pub(super) mod question;
pub(super) mod read;
pub(super) mod subcounts;
pub(super) mod sums;
