//! The public paths that 045be9c9 has beyond those of earlier commits. This file compiles only while they all exist.

fn items() {
    { use pgwake::model::{Departure, HeldJob, HeldRows}; }
}

fn variants() {
    { use pgwake::model::DrainEvent::{Failed}; }
    { use pgwake::model::Intent::{SkipJob}; }
    { use pgwake::model::SessionMark::{HoldsRows}; }
    { use pgwake::profile::ActionCase::{RunNowBlocked}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::diagnosis::headline::Diagnosis: level_reason);
    fields!(pgwake::model::Activity: unserved resumed);
    fields!(pgwake::model::Clients: lacks_claims departures lacks_listener);
    fields!(pgwake::model::Departure: worker at uncertain);
    fields!(pgwake::model::HeldJob: id job_type);
    fields!(pgwake::model::HeldRows: jobs since user connected_at is_silent);
    fields!(pgwake::model::Intent, pgwake::model::Intent::SkipJob: job queues is_trial);
    fields!(pgwake::model::JobMatch: find);
    fields!(pgwake::model::JobQuery: added_since added_before);
    fields!(pgwake::model::Obstacle: is_free);
    fields!(pgwake::model::Rebuilt: lacks_failures);
    fields!(pgwake::model::Reconnected: uncertain);
    fields!(pgwake::model::Repeater: age_s previous_holder);
    fields!(pgwake::model::RowLocker: held);
    fields!(pgwake::model::RunClues: is_holder_replaced);
    fields!(pgwake::model::Sample: row_locks);
    fields!(pgwake::model::Successes: undated);
    fields!(pgwake::model::Ways: holds_by_lock zone_assumption ready_assumption lack_of_failures lack_of_schedules refuses_running_give_up run_now_moves);
    fields!(pgwake::model::WorkerSessions: last_claim first_started last_listener_started all_left_at);
    fields!(pgwake::profile::JobSql: cancelled_at is_encrypted previous_holder);
}
