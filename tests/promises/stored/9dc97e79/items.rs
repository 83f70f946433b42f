//! The public paths that 9dc97e79 has beyond those of earlier commits. This file compiles only while they all exist.

use pgwake::model::ReportedPast;

fn variants() {
    { use pgwake::model::DrainEvent::{Progress}; }
    { use pgwake::model::Intent::{Payloads}; }
    { use pgwake::model::TableEvent::{Payloads}; }
    { use pgwake::queue::profile::ActionCase::{RetryAtLimit}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
}

fn fields() {
    fields!(pgwake::model::Activity: named_queues reclaimed);
    fields!(pgwake::model::FailedJobs: without_any_success);
    fields!(pgwake::model::FirstJob: stdout);
    fields!(pgwake::model::LastHour: reported);
    fields!(pgwake::model::LastJobs: named_queues);
    fields!(pgwake::model::RunClues: has_successor);
    fields!(pgwake::model::Successes: unwatched);
    fields!(pgwake::model::Ways: attempt_limit give_up_kills only_drain_locks_rows puts_jobs_off workers_serve);
    fields!(pgwake::queue::profile::JobSql: has_successor is_put_off);
}
