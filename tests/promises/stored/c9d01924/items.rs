//! The public paths that c9d01924 has beyond those of earlier commits. This file compiles only while they all exist.

fn items() {
    { use pgwake::model::{JobGroups, LessonAction, LessonScript, SessionStage, SlowClaims, WriteNeed}; }
}

fn variants() {
    { use pgwake::config::keys::Key::{Alt, Other}; }
    { use pgwake::model::Intent::{UseCommand}; }
    { use pgwake::model::Lesson::{StartRace, PooledConnection}; }
    { use pgwake::model::Operation::{Undo}; }
    { use pgwake::model::SessionMark::{HoldsLocks}; }
    { use pgwake::model::SessionStage::{FoundNothing, Listening, InTransaction, Woken, Working, Lent, InPool, Idle}; }
    { use pgwake::model::TableIntent::{Prepare}; }
    { use pgwake::model::WriteNeed::{Action, Work, Failures}; }
    { use pgwake::tui::state::dialog::Dialog::{Command}; }
    { use pgwake::tui::state::outcome::Outcome::{Unused, TooEarly}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::model::Activity: slow_claims);
    fields!(pgwake::model::Attempts: only_last_runs);
    fields!(pgwake::model::Cause: given_up);
    fields!(pgwake::model::Counts: given_up paused);
    fields!(pgwake::model::FailedJobs: failure_gap_s);
    fields!(pgwake::model::FoundHandler: typed);
    fields!(pgwake::model::Guide: script);
    fields!(pgwake::model::JobGroups: by_type causes);
    fields!(pgwake::model::LessonAction: at who sql stage);
    fields!(pgwake::model::LessonScript: actions listen claim finish);
    fields!(pgwake::model::Operation, pgwake::model::Operation::Undo: queue file);
    fields!(pgwake::model::Pace: late_since);
    fields!(pgwake::model::QueueFacts: asks_before);
    fields!(pgwake::model::Rescue: beats);
    fields!(pgwake::model::Sample: groups);
    fields!(pgwake::model::SlowClaims: sessions pid seconds);
    fields!(pgwake::model::Surge: last_jobs last_jobs_s failed_share is_too_early);
    fields!(pgwake::model::TableIntent, pgwake::model::TableIntent::Prepare: queue need);
    fields!(pgwake::model::TableReading: needed);
    fields!(pgwake::model::TypeCount: given_up retrying);
    fields!(pgwake::tui::state::Setup: asks_for_command typed_command);
}

macro_rules! methods {
    ($of:ty: $($method:ident)*) => { $(let _ = <$of>::$method;)* };
}

fn methods_and_constants() {
    methods!(pgwake::diagnosis::QueueWatch<()>: server_time holders);
}
