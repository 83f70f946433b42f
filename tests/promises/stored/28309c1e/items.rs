//! The public paths that 28309c1e has beyond those of earlier commits. This file compiles only while they all exist.

fn items() {
    { use pgwake::model::{Past}; }
}

fn variants() {
    { use pgwake::model::Fault::{StopScheduler}; }
    { use pgwake::model::Intent::{StopSearch}; }
    { use pgwake::tui::state::lists::List::{Recurring}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::model::Activity: past recurring);
    fields!(pgwake::model::Attempts: has_all_successes);
    fields!(pgwake::model::Cause: began_earlier times);
    fields!(pgwake::model::Clients: claim_success);
    fields!(pgwake::model::JobList: progress);
    fields!(pgwake::model::JobMatch: ended_since ended_before state has_failed is_unclaimable columns);
    fields!(pgwake::model::JobQuery: ended_since ended_before is_brief);
    fields!(pgwake::model::JobRow: ended ran_s);
    fields!(pgwake::model::LastJobs: reach_s);
    fields!(pgwake::model::LessonScript: hear);
    fields!(pgwake::model::Obstacle: is_waiting);
    fields!(pgwake::model::Operation, pgwake::model::Operation::Undo: same_database);
    fields!(pgwake::model::Outcomes: successes_in_a_row);
    fields!(pgwake::model::Pace: proof dropped);
    fields!(pgwake::model::Past: types is_cut lacks_types reach is_reading);
    fields!(pgwake::model::Server: why_unencrypted);
    fields!(pgwake::model::Ways: is_hand_written);
    fields!(pgwake::tui::state::JobsView: is_stopped asked_at);
    fields!(pgwake::worker::Summary: left_running);
}
