//! pgwake's own queues, and the statements that claim and finish their jobs.

mod claim;
mod finish;
mod sql_files;
