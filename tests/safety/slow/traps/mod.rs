//! Checks that nobody else's code runs with the rights of the user who runs pgwake.
//!
//! mallory is an ordinary role that lays traps. A superuser and a role that can read all tables run every command and
//! open every screen. No trap may spring.
//!
//! A failure lists each trap that sprang (`TRAP`), with the first statement and all the commands that set it off. It
//! also lists commands that didn't work (`FAILED`) and messages that weren't shown (`MISSING`). `attack` in
//! `record.sql` shows whether mallory could have become a superuser.

mod attached;
mod commands;
mod functions;
mod names;
mod queues;
mod relations;
mod replaced;
mod roles;
mod scene;
mod schema;
mod tour;
mod triggers;
mod trust;
