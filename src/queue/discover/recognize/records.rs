//! Tells a queue from the tables that record what its jobs did: logs, runs and steps. They have the same states.

use super::names::fits;
use super::sample::Group;
use super::states::LOCKS;
use crate::model::JobState;
use crate::queue::profile::{Layout, Role, Shape, squash};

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
/// What an archive adds to the name of its queue.
const ENDED: &str = "completed complete finished done processed succeeded executed sent failed dead deadletter dlq \
                     archived old past hist log result bak copy";
/// In a queue with this many locked rows, some others would wait.
const MANY_LOCKED: i64 = 200;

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

/// Whether the finished jobs of the table `queue` are moved to this one, which has the same columns.
pub(super) fn is_archive_of(shape: &Shape, layout: &Layout, groups: &[Group], queue: &Shape) -> bool {
    let shared = queue.columns.iter().filter(|column| shape.column(&column.name).is_some()).count();
    if shape.schema != queue.schema || shape.table == queue.table || shared * 3 < queue.columns.len() * 2 {
        return false;
    }
    let name = squash(&shape.table);
    let queue_name = squash(&queue.table);
    let stem = queue_name.trim_end_matches('s');
    let rest = name.replacen(stem, "", 1);
    for word in ENDED.split(' ').filter(|word| !queue_name.contains(word)) {
        // The queue's name may leave its plural behind.
        let after = rest.strip_prefix(word).or_else(|| rest.strip_prefix('s')?.strip_prefix(word));
        if after.is_some_and(|after| {
            ["", "job", "task", "message", "item"].contains(&after.trim_end_matches('s'))
        }) {
            return true;
        }
    }
    name.contains(stem)
        && ![Role::Status, Role::DoneAt, Role::FinishedAt].iter().any(|role| layout.has(*role))
        && groups.iter().all(|group| group.has_any(layout, &LOCKS))
        && groups.iter().map(|group| group.rows).sum::<i64>() >= MANY_LOCKED
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(name: &str) -> Shape {
        let columns = serde_json::from_str(r#"[{"name": "locked_at"}]"#).unwrap();
        Shape { table: name.to_owned(), columns, ..Shape::default() }
    }

    #[test]
    fn a_twin_is_an_archive_by_its_name_or_by_its_locks() {
        let mut layout = Layout::default();
        layout.add(Role::LockedAt, "locked_at");
        for (name, queue, locked, expected) in [
            ("app_task_completedtask", "app_task", 1, true),
            ("jobs_done", "jobs", 1, true),
            ("finished_jobs", "pending_jobs", 1, true),
            ("jobs_fertig", "jobs", 900, true),
            ("jobs_urgent", "jobs", 30, false),
            ("jobs", "jobs_done", 900, false),
            ("unprocessed_jobs", "jobs", 1, false),
            ("order_completed_jobs", "jobs", 1, false),
        ] {
            let groups =
                [Group { rows: locked, marks: ["locked_at".to_owned()].into(), ..Group::default() }];
            assert_eq!(is_archive_of(&table(name), &layout, &groups, &table(queue)), expected, "{name}");
        }
    }
}
