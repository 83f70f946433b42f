//! Stage 1: what waits, what runs, and when did work last get done?
//!
//! The table, each named queue and each type get one record, once for each sample. A record is plain data, and judges nothing.
//! A named queue's record has only its own jobs, successes and pace. Work is *owed* while a job is due, or while many are stuck.
//!
//! Example: 900 mails have waited for up to 30 minutes in `default`, and a report runs in `reports`. The record of `default` has
//! a wait of 1,800 s, a last success of 1,800 s ago, and no long run. The record of `reports` has the long run.

pub(crate) mod evidence;
mod failures;
mod long_runs;
mod make;
mod obstacles;
mod piles;
mod queues;
pub(crate) mod record;
mod runs;
mod stuck;
pub(in crate::diagnosis) mod waits;

pub(in crate::diagnosis) use make::make;
pub(in crate::diagnosis) use stuck::late_restart_s;
