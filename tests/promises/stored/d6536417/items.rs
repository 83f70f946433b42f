//! The public paths that d6536417 has beyond those of earlier commits. This file compiles only while they all exist.

fn variants() {
    { use pgwake::model::DrainEvent::{KeepsFailing, FailedWithoutRule}; }
    { use pgwake::model::Intent::{TryOnceMore}; }
}

macro_rules! fields {
    ($of:ty: $($field:ident)*) => { let _ = |value: &$of| { $(let _ = value.$field;)* }; };
}

fn fields() {
    fields!(pgwake::model::Activity: done_source);
    fields!(pgwake::model::Cause: at_limit);
    fields!(pgwake::model::Clients: steps_to_estimate);
    fields!(pgwake::model::FirstJob: stderr);
    fields!(pgwake::model::Reconnected: nameless_on);
    fields!(pgwake::model::Surge: relapse_s);
    fields!(pgwake::model::TypeCount: at_limit);
    fields!(pgwake::queue::profile::JobSql: waits_since);
}
