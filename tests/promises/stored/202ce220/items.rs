//! The public paths that 202ce220 has beyond those of 17509d3e. This file compiles only while they all exist.

fn items() {
    { use pgwake::model::{ColumnChange, DrainEvent, FailedJobs, FirstJob, JobResult, JobShare, LastJobs, Line,
        ListedJob, Moment, OvertakenJob, Successes, Surge, UnreadQueue, WorkReview}; }
}

fn variants() {
    { use pgwake::config::keys::Action::{GiveUpAll, RunAllNow, StopAction}; }
    { use pgwake::config::keys::Scope::{Sets, LongAction}; }
    { use pgwake::model::ActionEvent::{JobChanged}; }
    { use pgwake::model::DrainEvent::{Reviewed, Tried}; }
    { use pgwake::model::Intent::{Recount, ReviewWork, TryOneJob}; }
    { use pgwake::model::Moment::{SecondsAgo, Clock, At}; }
    { use pgwake::model::TableEvent::{Drain}; }
    { use pgwake::model::Which::{Listed}; }
    { use pgwake::queue::profile::ActionCase::{GiveUpRunning}; }
    { use pgwake::tui::state::dialog::Dialog::{Drain}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::config::Thresholds: is_broken_for_set);
    fields!(pgwake::demo::Options: parent);
    fields!(pgwake::diagnosis::headline::Diagnosis: is_pending);
    fields!(pgwake::diagnosis::series::Heard: chain);
    fields!(pgwake::model::Activity: last_jobs successes line);
    fields!(pgwake::model::Audited: is_local);
    fields!(pgwake::model::ColumnChange: column before after);
    fields!(pgwake::model::DrainEvent, pgwake::model::DrainEvent::Reviewed: queues reviews);
    fields!(pgwake::model::Ended: undo each);
    fields!(pgwake::model::FailedJobs: last_failure_s recent lasting in_a_row has_success surge);
    fields!(pgwake::model::FirstJob: outcome is_done changes unchanged);
    fields!(pgwake::model::Intent, pgwake::model::Intent::Recount: outdated);
    fields!(pgwake::model::Intent, pgwake::model::Intent::ReviewWork: queues);
    fields!(pgwake::model::Intent, pgwake::model::Intent::TryOneJob: queues);
    fields!(pgwake::model::JobMatch: added_since added_before search);
    fields!(pgwake::model::JobResult: id ok text);
    fields!(pgwake::model::JobShare: jobs failed since_s);
    fields!(pgwake::model::LastJobs: all types has_failed_jobs);
    fields!(pgwake::model::Limits: expect_every_s ignore);
    fields!(pgwake::model::Line: overtaken has_more others_s);
    fields!(pgwake::model::ListedJob: id target worker row);
    fields!(pgwake::model::OvertakenJob: id due);
    fields!(pgwake::model::Pace: only_restarts_since may_move seems_to_move had_worker lacks_jobs shrinks_by);
    fields!(pgwake::model::Preview: may_try_again differences command takes_live_jobs listed);
    fields!(pgwake::model::Repeater: backs_off);
    fields!(pgwake::model::RunClues: due);
    fields!(pgwake::model::SeenEnds: lately);
    fields!(pgwake::model::Server: unread);
    fields!(pgwake::model::Successes: by_type untyped known_since);
    fields!(pgwake::model::Surge: jobs since_s is_unusual stands_out paused_s);
    fields!(pgwake::model::UnreadQueue: name reason is_denied);
    fields!(pgwake::model::WorkFacts: is_final);
    fields!(pgwake::model::WorkReview: queue takes order writes gives ignores refusal warnings unchecked notes);
    fields!(pgwake::queue::Claim: rows has_own_order);
    fields!(pgwake::queue::profile::ActionSql: locks id_after);
    fields!(pgwake::queue::profile::Library: give_up_running);
}

macro_rules! methods {
    ($of:ty: $($method:ident)*) => { $(let _ = <$of>::$method;)* };
}

fn methods_and_constants() {
    methods!(pgwake::diagnosis::Finding: level_for);
    methods!(pgwake::diagnosis::Judged: is_pending);
}

fn methods_of_traits<T: pgwake::demo::drill::Worker + pgwake::worker::Handler>() {
    let _ = (T::has_gone_wrong, T::runs_command);
}
