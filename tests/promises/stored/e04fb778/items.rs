//! The public paths that e04fb778 has beyond those of earlier commits. This file compiles only while they all exist.

fn items() {
    { use pgwake::model::{CountedClaims}; }
}

fn variants() {
    { use pgwake::config::keys::Action::{NextLesson}; }
    { use pgwake::config::keys::Key::{Delete}; }
    { use pgwake::diagnosis::series::Curve::{Held}; }
    { use pgwake::model::FleetEvent::{Note}; }
    { use pgwake::model::Intent::{LeaveOut}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::model::Activity: missed);
    fields!(pgwake::model::Clients: counted_claims rollback_rate);
    fields!(pgwake::model::CountedClaims: claims empty are_more_empty seconds);
    fields!(pgwake::model::HeldRows: free_waited_s);
    fields!(pgwake::model::Intent, pgwake::model::Intent::ReviewWork: proposal);
    fields!(pgwake::model::JobFacts: unseen);
    fields!(pgwake::model::Pace: is_first_overtaken unheard_job);
    fields!(pgwake::model::Reconnected: listens);
    fields!(pgwake::model::RowLocker: is_probable);
    fields!(pgwake::model::SeenRuns: slowed);
    fields!(pgwake::model::TableReading: proposal assumptions hold_line);
    fields!(pgwake::model::WorkReview: holds due);
    fields!(pgwake::model::WorkerSessions: waiting_pid);
    fields!(pgwake::tui::state::timeline::Line: at);
    let _ = |value: &pgwake::queue::Mark| value.0;
}

fn methods_of_traits<T: pgwake::worker::Handler>() {
    let _ = T::command_deadline;
}
