//! Weighs whether a table is a queue. Orders and tickets have a state, too, but no parts for workers.

use super::names::{attempts_left, fits, is_sent};
use super::records::why_record;
use crate::model::JobState;
use crate::queue::profile::{Layout, Role, Shape, is_set_by_people};

/// A table with this many points is opened.
pub(super) const SURE: i32 = 5;
/// A table with this many points is mentioned.
pub(super) const CLOSE: i32 = 2;

/// Tables that are worth a closer look, as a regular expression for the server.
pub(super) const TELLING_TABLES: &str = "job|queue|outbox|inbox|task|work|messag|event|deliver|hook";

/// What the rows of a table are, by the end of its name, if they aren't jobs.
const RECORDS: &str = "order$ invitation$ invite$ ticket$ payment$ user$ account$ subscription$ invoice$ booking$ \
                       application$ session$ token$ verification$ otp$ code$ migration$ log$+!backlog audit$ \
                       deadletter$ dlq$ attempt$ posting$ listing$ post$ transaction$ reset$ challenge$ \
                       lock$ setting$ config$ definition$ schedule$ result$ stat$ statistic$ metric$ template$ \
                       ^failed ^dead ^completed";
/// Columns that people fill in or read.
const FOR_PEOPLE: &str = "^title$ assignee assignedto reporter salary company price amount currency password \
                          firstname lastname duedate approv reviewer reviewed codehash ^otp ^readat$ ^isread$";
/// Columns about a person who stands in line.
const IN_LINE: &str = "patient customer guest visitor student client+!key party ^name$ fullname phone counter desk \
                       window ticket tokennumber tokenno queuenumber queueno position called served doctor";
const RECURRING: &str = "cron+!id$+!key+!secret+!token lastrun checkinterval pollinterval syncinterval";

pub(super) struct Score {
    pub points: i32,
    /// The strongest reason against it.
    pub doubt: Option<&'static str>,
}

pub(super) fn is_queue_by_name(table: &str) -> bool {
    fits(table, "queue$ queues$ outbox$ outboxes$")
}

/// `words` are those of the state column. `is_claimed` says that a session takes its rows with SKIP LOCKED.
pub(super) fn weigh(shape: &Shape, layout: &Layout, words: &[String], is_claimed: bool) -> Score {
    let singular = shape.table.to_lowercase().trim_end_matches('s').to_owned();
    let is_named = |role, patterns| layout.all(role).iter().any(|name| fits(name, patterns));
    let has_word = |state| !layout.words(state).is_empty();
    // No job needs to have failed yet.
    let may_fail = fits(&singular, "queue outbox job$") && layout.usual_words.contains(&JobState::Failed);
    let is_sent_later = fits(&singular, "message$ mail$ sm$")
        && is_named(Role::RunAt, "schedul send deliver next retry")
        && has_word(JobState::Ready);
    let for_workers = [
        (2, layout.has(Role::Attempts) || attempts_left(shape).is_some()),
        (1, layout.has(Role::MaxAttempts)),
        (2, [Role::LockedAt, Role::LockedUntil, Role::LeaseToken].iter().any(|role| layout.has(*role))),
        (1, is_named(Role::LockedBy, "lock claim lease workerid workername")),
        (1, layout.has(Role::RunAt)),
        (
            1,
            is_named(
                Role::RunAt,
                "^run ^next+!bill availab notbefore execut process retry visib ^send ^deliver",
            ),
        ),
        (1, layout.has(Role::LastError)),
        (1, layout.has(Role::Payload)),
        (1, is_named(Role::Payload, "payload args serialized")),
        (1, is_named(Role::JobType, "job task topic event messagetype handler queue")),
        (1, has_word(JobState::Ready) && (has_word(JobState::Failed) || may_fail)),
        (
            1,
            is_named(Role::DoneAt, "process handled consumed")
                || layout.column(Role::DoneAt).is_some_and(is_sent),
        ),
        (1, layout.has(Role::DoneAt) && is_queue_by_name(&shape.table)),
        (1, layout.has(Role::StartedAt) && layout.has(Role::FinishedAt)),
        (2, shape.code.iter().any(|code| fits(&code.text, "notify"))),
        (2, is_sent_later),
        (3, has_index_of_undone_rows(shape, layout)),
        (5, is_claimed),
    ];
    let of_name = [
        (3, "queue outbox job$ workitem"),
        (2, "job task inbox"),
        (1, "work messag event deliver mail hook"),
    ];
    let of_name = of_name.into_iter().find(|(_, patterns)| fits(&singular, patterns));
    let columns = |patterns| shape.columns.iter().filter(|column| fits(&column.name, patterns)).count();
    // `success = false` is an attempt that failed, unless something says when to try again.
    let has_only_results = is_named(Role::DoneAt, "succe")
        && ![Role::Status, Role::LockedAt, Role::LockedUntil].iter().any(|role| layout.has(*role))
        && layout.column(Role::RunAt).is_none_or(|due| layout.column(Role::CreatedAt) == Some(due));
    let for_jobs =
        [Role::Payload, Role::Attempts, Role::LastError, Role::LockedAt, Role::LockedUntil, Role::LockedBy];
    let is_waiting_room = columns(IN_LINE) > 0
        && !fits(&singular, "outbox job task mail sms hook")
        && !for_jobs.iter().any(|role| layout.has(*role));
    let against = [
        (4, has_only_results, "its rows record results"),
        (
            4,
            fits(&singular, RECORDS) && !fits(&singular, "outbox+!log+!archive+!history+!dead"),
            "its name",
        ),
        (4, columns(RECURRING) > 0, "it looks like a list of schedules"),
        (
            3,
            words
                .iter()
                .any(|word| is_set_by_people(word) && layout.state_of(word).is_none() && word != "todo"),
            "people set its states",
        ),
        (3, is_waiting_room, "its rows look like people who wait"),
        (2, columns(FOR_PEOPLE) > 0 && !is_queue_by_name(&shape.table), "it has columns for people"),
        (2, columns(FOR_PEOPLE) > 1, "it has columns for people"),
    ];
    let parts: i32 = for_workers.iter().filter(|(_, holds)| *holds).map(|(points, _)| points).sum();
    let against: Vec<_> = against.into_iter().filter(|(_, holds, _)| *holds).collect();
    let lost: i32 = against.iter().map(|(points, ..)| points).sum();
    let has_state = layout.has(Role::Status) as i32;
    let mut points = parts + of_name.map_or(0, |(points, _)| points) - lost;
    if is_queue_by_name(&shape.table) || fits(&singular, "job$ task$") {
        points = points.max(CLOSE);
    }
    if !is_claimed && let Some(why) = why_record(shape, &singular, layout, words) {
        return Score { points: points.min(CLOSE), doubt: Some(why) };
    }
    Score {
        // Any table with a state column comes close enough to be named, if nothing speaks against it.
        points: if lost == 0 { points.max(has_state * CLOSE) } else { points },
        doubt: against.first().map(|(.., why)| *why).or((points < SURE).then_some("few parts for workers")),
    }
}

/// Only a worker looks for the rows that aren't processed or sent often enough to need such an index.
fn has_index_of_undone_rows(shape: &Shape, layout: &Layout) -> bool {
    let Some(done) = layout.column(Role::DoneAt) else { return false };
    let is_for_workers = is_sent(done) || fits(done, "process");
    is_for_workers && layout.has(Role::LastError) && shape.predicates.iter().any(|sql| sql.contains(done))
}
