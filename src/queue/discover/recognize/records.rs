//! Tells a queue from the tables that record what its jobs did: logs, runs and steps. They have the same states.

use super::names::fits;
use crate::model::JobState;
use crate::queue::profile::{Layout, Role, Shape};

/// What the rows are, by the end of the table's name in the singular.
const JOBS: &str = "queue outbox inbox job$ task$ workitem$";
const LOGS: &str = "jobevent taskevent runevent stepevent workflowevent executionevent queueevent statusevent \
                    statuschange statechange statusupdate transition logentr jobhistor taskhistor joblog tasklog queuelog queuehistor \
                    journal timeline trace$ span$ olap progre$";
const PARTS: &str = "step stage$ phase$ node$ checkpoint$";
const RUNS: &str = "log$+!backlog attempt$ run$ execution$ invocation$ instance$ statu$ statuse$ state$";
/// Columns of a row that belongs to a job in another table.
const PARENTS: &str =
    "jobid$ taskid$ runid$ executionid$ workflowid$ instanceid$ sagaid$ pipelineid$ buildid$";
const STEP_ORDER: &str =
    "^stepindex ^steporder ^stepnumber ^stepno$ ^stepname ^stepkey ^stageindex ^stageorder";
const CHANGES: &str = "^fromstat ^tostat ^oldstat ^newstat";

/// Why the table looks like a record. `singular` is its name, and `words` are the states that it's known to take.
pub(super) fn why_record(
    shape: &Shape,
    singular: &str,
    layout: &Layout,
    words: &[String],
) -> Option<&'static str> {
    let has_lock =
        [Role::LockedAt, Role::LockedUntil, Role::LeaseToken].iter().any(|role| layout.has(*role));
    let has_due = layout.has(Role::RunAt) && layout.column(Role::RunAt) != layout.column(Role::CreatedAt);
    // Such a table is often a copy of the queue's, with all its columns.
    if fits(singular, "history$ historie$ archive$ backup$ ^archived") {
        return Some("its name");
    }
    if has_lock || fits(singular, "queue$ outbox") {
        return None;
    }
    if fits(singular, LOGS) && !layout.has(Role::DoneAt) || has_column(shape, CHANGES) && !has_due {
        return Some("it looks like a log");
    }
    let is_named_as_jobs = fits(singular, JOBS);
    let has_parent = has_column(shape, PARENTS);
    if !is_named_as_jobs
        && (fits(singular, PARTS) || has_column(shape, STEP_ORDER))
        && (has_parent || !has_due)
    {
        return Some("its rows look like the steps of a job");
    }
    if is_named_as_jobs || has_due || !layout.has(Role::Status) {
        return None;
    }
    if has_parent || fits(singular, RUNS) && !layout.has(Role::MaxAttempts) {
        return Some("its rows look like records of runs");
    }
    let is_ready_assumed = !layout.words(JobState::Ready).is_empty()
        && layout.words(JobState::Ready).iter().all(|word| !words.contains(word))
        && layout
            .column(Role::Status)
            .and_then(|name| shape.column(name))
            .is_some_and(|status| status.refers_to.is_none());
    (is_ready_assumed && !layout.has(Role::MaxAttempts) && !fits(singular, "job task"))
        .then_some("nothing shows that its rows ever wait")
}

/// A key of one column names the row itself, and doesn't count.
fn has_column(shape: &Shape, patterns: &str) -> bool {
    shape.columns.iter().any(|column| fits(&column.name, patterns) && shape.key != [column.name.as_str()])
}
