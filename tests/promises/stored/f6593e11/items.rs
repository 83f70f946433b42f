//! The public paths that f6593e11 has beyond those of earlier commits. This file compiles only while they all exist.

fn items() {
    { use pgwake::model::{Arrival, TypeHour, TypeStretch}; }
}

fn variants() {
    { use pgwake::diagnosis::series::Curve::{ClaimSuccess}; }
    { use pgwake::model::Intent::{JobsAtOnce}; }
    { use pgwake::model::SessionMark::{IdleWithLock}; }
    { use pgwake::queue::QueueError::{Resembles}; }
    { use pgwake::tui::state::Msg::{TypedLines}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
    ($of:ty, $variant:path: $($field:ident)*) => { let _ = |value: &$of| matches!(value, $variant { $($field: _,)* .. }); };
}

fn fields() {
    fields!(pgwake::config::Handling: is_concurrency_set is_fallback_set);
    fields!(pgwake::model::Arrival: worker at);
    fields!(pgwake::model::Cause: left_behind);
    fields!(pgwake::model::Clients: arrivals);
    fields!(pgwake::model::Departure: application);
    fields!(pgwake::model::HeldRows: waited_s);
    fields!(pgwake::model::Intent, pgwake::model::Intent::JobsAtOnce: jobs queues);
    fields!(pgwake::model::Rebuilt: types);
    fields!(pgwake::model::Stretch: oldest_s running);
    fields!(pgwake::model::TypeHour: job_type ends);
    fields!(pgwake::model::TypeStretch: at done failed);
    fields!(pgwake::model::UnreadQueue: table);
    fields!(pgwake::model::Ways: hides_retries);
    fields!(pgwake::model::WorkReview: grave_warnings jobs_at_once);
    fields!(pgwake::queue::QueueError, pgwake::queue::QueueError::Resembles: table difference);
}
