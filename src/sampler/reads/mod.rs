//! The reads of a pass. They run on the session that a loop gives them.

mod activity;
pub(super) mod answers;
pub(super) mod ask_server;
pub(super) mod audience;
pub(super) mod calm;
pub(super) mod chosen_name;
pub(super) mod clients;
pub(super) mod deeds;
mod ends;
pub(super) mod fast;
mod first_jobs;
mod glimpses;
pub(super) mod locks;
pub(super) mod memory;
mod newest_job;
pub(super) mod past;
mod periodic;
pub(super) mod readings;
mod row_holders;
mod schedules;
pub(super) mod second_round;
pub(crate) mod server_figures;
pub(super) mod site;
pub(super) mod spellings;
pub(super) mod standby;
mod unserved;
pub(super) mod vacuum_blockers;
