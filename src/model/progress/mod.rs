//! How jobs have ended, lately and in the past.

pub(super) mod activity;
pub(super) mod done_source;
pub(super) mod failure_times;
pub(super) mod last_hour;
pub(super) mod last_jobs;
pub(super) mod past;
pub(super) mod proof;
pub(super) mod unserved;
