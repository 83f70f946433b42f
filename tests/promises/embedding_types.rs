//! An embedder may name every field and variant of these types. This file stops compiling if one of them gains any.

use pgwake::config::WorkerSettings;
use pgwake::model::{Event, WorkerEvent};
use pgwake::postgres::{Conninfo, Options};
use pgwake::queue::Job;
use pgwake::queue::profile::{Columns, Profile, States};
use pgwake::worker::{ExecError, Practice, Setup, Summary, WorkerError};

macro_rules! all_fields {
    ($of:ident: $($field:ident)*) => { const _: fn($of) = |$of { $($field: _),* }| {}; };
}

macro_rules! all_variants {
    ($of:ident: $($variant:pat),* $(,)?) => {
        const _: fn($of) = |value| {
            use $of::*;
            match value { $($variant)|* => {} }
        };
    };
}

all_fields!(Setup: name conninfo profiles settings until_empty);
all_fields!(Options: conninfo host port user dbname listen);
all_fields!(WorkerSettings: batch concurrency sessions keep lease fallback debounce eager budget budget_window grace
    heartbeat backoff backoff_max max_expiries);
all_fields!(Job: queue id idempotency_key token job_type payload is_payload_missing key attempt max_attempts expires
    lease was_expired was_scheduled reason);
all_fields!(Profile: name schema table channel fencing attempts_count columns states library also only_queue optional
    layout is_newly_known);
all_fields!(Columns: id status run_at run_at_unset created_at job_type payload key idempotency_key attempts
    max_attempts expiries locked_by locked_until lease_token last_error started_at finished_at done_at);
all_fields!(States: ready running done failed cancelled);

all_variants!(WorkerError: Pg(_), Queue(_), NotScratch(_), UnfitQueue(_, _), Channel(_));
all_variants!(ExecError: Missing(_), NotExecutable(_));
all_variants!(Practice: Noop, Simulate { pace: _ });
all_variants!(Event: Link(_), Sample(_), Backlog(_), Jobs(_), Job(_), Listen(_), Wake(_), Moments(_), Worker(_),
    Action(_), Guide(_), Note(_), Table(_), Handler(_), LastHour(_), Audited(_), Plan(_));
all_variants!(WorkerEvent:
    Started { name: _ },
    Stopped { given_back: _, trouble: _ },
    Drained { queue: _, reason: _, jobs: _ },
    Claim { queue: _, outcome: _, jobs: _, ms: _ },
    ClaimFailed { queue: _, loss: _ },
    Lost { queue: _, id: _, what: _, unanswered: _ },
    Exhausted { queue: _, jobs: _ },
    Pruned { queue: _, jobs: _ },
    PruneFailed { queue: _, loss: _ },
    Budget { state: _, why: _ },
    Recovered(_),
);

// Like `Exec`, `HandlerError` and `Stop`, it has private fields, so no program can name them all.
const _: fn(Conninfo) = |all| {
    let _ = (all.hosts, all.user, all.dbname, all.tls, all.connect_timeout, all.application_name);
    let _ = (all.options, all.target, all.trusted, all.warnings);
};

#[test]
fn a_summary_that_names_every_field_adds_up() {
    let times = |n: u8| Summary {
        done: n.into(),
        failed: n.into(),
        lost: n.into(),
        deferred: n.into(),
        pruned: n.into(),
        given_back: n.into(),
        unrecorded: n.into(),
        left_running: n.into(),
        left: None,
    };
    let mut sum = times(1);
    sum.add(&times(2));
    assert_eq!(sum, times(3));
}
