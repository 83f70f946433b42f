//! Which queues a report covers, and what it says about the rest.

mod choosing_queues;
mod failing_outbox;
mod found_tables;
mod hand_over;
mod history;
mod late;
pub(super) mod migrated_tables;
mod partner_tables;
mod unread;
