//! Each action changes the jobs that it names, as their application would, and no other row. Repeated, it changes nothing.

use std::collections::BTreeSet;

use chrono::{DateTime, Utc};
use pgwake::model::{JobAction, JobMatch, Operation, Which};

use super::exam::{Exam, items};
use super::operator::OpenOperator;
use crate::program::{Ran, undo};
use crate::suite::story::{DECLINED, Job, State};
use crate::suite::table::{Change, Fact, Rows};
use crate::suite::writes::since;

/// Stands for a row that was deleted.
pub const GONE: &str = "gone";
const READY: &[&str] = &["ready"];
const STOPPED: &[&str] = &["cancelled", "failed"];

/// The jobs with these order numbers are in one of `states` now, and all other rows are as they were.
pub async fn has_changed(exam: &Exam<'_>, what: &str, before: &Rows, orders: &[i64], states: &[&str]) {
    let after = exam.table.rows().await;
    let mut faults = BTreeSet::new();
    let mut example = String::new();
    for (order, was) in before {
        let row = after.get(order);
        let state = row.map_or(GONE, |row| &row.state);
        if orders.contains(order) && !states.contains(&state) {
            faults.insert(format!("a {} job is {state}", was.state));
        }
        if !orders.contains(order) && row.map(|row| &row.whole) != Some(&was.whole) {
            faults.insert(format!("another {} job has changed, and is {state}", was.state));
            example = format!("\n  {was:?}\n  {row:?}");
        }
    }
    exam.expect(faults.is_empty(), || format!("{faults:?} after {what}{example}"));
}

/// The jobs that an action names.
#[derive(Clone, Copy, Debug)]
enum Jobs<'a> {
    All,
    Id(&'a str),
    Type(&'a str),
    Cause(&'a str),
    Worker(&'a str),
}

/// Without an operator, it runs a command.
async fn request(exam: &Exam<'_>, operator: Option<&OpenOperator>, change: Change, jobs: Jobs<'_>) -> Ran {
    let (action, verb) = match change {
        Change::Release | Change::ReleaseExpired => (JobAction::Release, "release"),
        Change::Retry | Change::RetryCancelled => (JobAction::Retry, "retry"),
        Change::RunNow => (JobAction::RunNow, "run-now"),
        Change::GiveUp => (JobAction::GiveUp, "give-up"),
        Change::Postpone | Change::Undo | Change::Work => panic!("{change:?} names no jobs"),
    };
    let live = change == Change::Release;
    let all = JobMatch { live, ..JobMatch::default() };
    let (options, which) = match jobs {
        Jobs::All => (vec!["--all"], Which::All(all)),
        Jobs::Id(id) => (vec![id], Which::Job(id.to_owned())),
        Jobs::Type(name) => {
            (vec!["--type", name], Which::All(JobMatch { job_type: Some(name.to_owned()), ..all }))
        }
        Jobs::Cause(text) => {
            (vec!["--cause", text], Which::All(JobMatch { cause: Some(text.to_owned()), ..all }))
        }
        Jobs::Worker(name) => {
            (vec!["--worker", name], Which::All(JobMatch { workers: Some(vec![name.to_owned()]), ..all }))
        }
    };
    if let Some(operator) = operator {
        return operator
            .run(&Operation::Jobs {
                queue: operator.queue.clone(),
                action,
                which,
                consent: Default::default(),
                delay: Default::default(),
            })
            .await;
    }
    let mut command = vec!["job", verb, "--yes"];
    command.extend(live.then_some("--live"));
    command.extend(options);
    let ran = exam.table.run(&command);
    // Their rows have only the time of the claim.
    let is_limit_assumed = matches!(exam.table.built_in, Some("laravel" | "river"));
    // Each request is made twice, and the second finds no lease.
    if change != Change::ReleaseExpired || !is_limit_assumed || ran.out.contains("nothing to release") {
        return ran;
    }
    // Even then, no lease that's within its limit may go.
    exam.expect(ran.code == 1, || format!("a release by an assumed limit: {ran:?}"));
    command.push("--live");
    exam.table.run(&command)
}

/// Where the table doesn't allow the change, or doesn't record what the command goes by, nothing may change.
async fn act(
    exam: &Exam<'_>,
    operator: Option<&OpenOperator>,
    change: Change,
    named: Jobs<'_>,
    needs: Fact,
    chosen: impl Fn(&Job) -> bool,
) -> Ran {
    let table = exam.table;
    let before = table.rows().await;
    let is_untouched =
        |job: &Job| before.get(&job.order_no).is_some_and(|row| row.state == job.state.word());
    let is_allowed = table.changes.contains(&change)
        || change == Change::ReleaseExpired && table.changes.contains(&Change::Release);
    let jobs =
        table.jobs(|job| is_allowed && chosen(job) && is_untouched(job) && table.records(job, needs));
    let orders: Vec<i64> = jobs.iter().map(|job| job.order_no).collect();
    let began = Utc::now();
    let ran = request(exam, operator, change, named).await;
    let during = since(began);
    let what = format!("{change:?} of {named:?}: {ran:?}");
    exam.expect(ran.code == 0 || orders.is_empty(), || format!("a refusal of {what}"));
    exam.expect(!ran.err.contains("permission denied"), || format!("no right for {what}"));
    has_changed(exam, &what, &before, &orders, if change == Change::GiveUp { STOPPED } else { READY })
        .await;
    if orders.is_empty() {
        return ran;
    }

    let after = table.rows().await;
    for order in orders.iter().filter(|order| after.contains_key(order)) {
        for fault in table.writes.faults(change, &before[order].whole, &after[order].whole, &during) {
            exam.wrong(format!("after {change:?}, {fault}"));
        }
    }
    let again = request(exam, operator, change, named).await;
    has_changed(exam, &format!("the second {change:?} of {named:?}: {again:?}"), &after, &[], &[]).await;
    ran
}

/// Acts on the last job of a state.
async fn act_by_id(exam: &Exam<'_>, operator: Option<&OpenOperator>, change: Change, state: State) {
    let Some(job) = exam.in_state(state).pop() else { return };
    let Some(row) = exam.table.rows().await.remove(&job.order_no) else { return };
    act(exam, operator, change, Jobs::Id(&row.id), Fact::Row, |other| other.n == job.n).await;
}

async fn give_up_and_undo(exam: &Exam<'_>) {
    let has_types = exam.table.records_all(&exam.in_state(State::Ready), Fact::Type);
    let mail = exam.table.story.type_name("mail");
    let named = if has_types { Jobs::Type(mail) } else { Jobs::All };
    let chosen = |job: &Job| job.state.waits() && (!has_types || job.kind == "mail");
    let ran = act(exam, None, Change::GiveUp, named, Fact::Row, chosen).await;
    if !exam.table.changes.contains(&Change::Undo) {
        return;
    }
    if !ran.err.contains("to undo this") {
        return exam.wrong(format!("no way back: {ran:?}"));
    }
    let undone = undo(&ran.err);
    exam.expect(undone.code == 0, || format!("undo fails: {undone:?}"));
    has_changed(exam, "the undo", &exam.rows, &[], &[]).await;
}

/// With their older releases and variants.
const POSTPONES: [&str; 8] =
    ["jobs", "outbox", "graphile-worker", "pg-boss", "oban", "river", "procrastinate", "delayed-job"];

/// Six waiting jobs are due later than in ten hours.
async fn postpone_and_undo(exam: &Exam<'_>) {
    let table = exam.table;
    let is_allowed = match table.built_in {
        Some(name) => POSTPONES.iter().any(|library| name.starts_with(library)),
        None => table.changes.contains(&Change::Postpone),
    };
    let before = table.rows().await;
    let ran = table.run(&["job", "postpone", "--all", "--by", "10h", "--yes"]);
    let what = format!("a postponement: {ran:?}");
    let after = table.rows().await;
    let waits = |job: &Job| {
        job.state.waits() && before.get(&job.order_no).is_some_and(|row| row.state == job.state.word())
    };
    let jobs = table.jobs(|job| waits(job) && job.due < table.story.minutes_ago(-600));
    let mut orders: Vec<i64> = jobs.iter().map(|job| job.order_no).collect();
    if !is_allowed {
        // Where only jobs that were put off have a due time, those may move.
        let may_move = table.built_in.is_none() && table.changes.contains(&Change::RunNow);
        let has_moved = |job: &&&Job| {
            (job.is_retry() || job.state == State::Scheduled)
                && after[&job.order_no] != before[&job.order_no]
        };
        orders = jobs.iter().filter(|job| may_move && has_moved(job)).map(|job| job.order_no).collect();
        let why = if may_move { "it has no due time" } else { "postpone" };
        exam.expect(ran.code == 1 && ran.err.contains(why), || format!("no refusal of {what}"));
    }
    has_changed(exam, &what, &before, &orders, &["scheduled"]).await;
    if orders.is_empty() {
        return;
    }
    let said = exam.json(&["job", "--list", "--state", "scheduled"]);
    for job in jobs.iter().filter(|job| orders.contains(&job.order_no)) {
        let id = &after[&job.order_no].id;
        let entry = items(&said).iter().find(|entry| entry["id"] == **id).cloned().unwrap_or_default();
        let due = serde_json::from_value::<DateTime<Utc>>(entry["due"].clone()).ok();
        let minutes = due.map(|due| (due - Utc::now()).num_minutes());
        exam.expect(matches!(minutes, Some(590..=600)), || {
            format!("due in {minutes:?} minutes after {what}")
        });
        exam.value(
            "attempts of a postponed job",
            &entry["attempts"],
            job.counter,
            table.records(job, Fact::Attempts),
        );
    }
    let undone = undo(&ran.err);
    exam.expect(undone.code == 0, || format!("the undo of a postponement fails: {undone:?}"));
    has_changed(exam, "the undo of a postponement", &before, &[], &[]).await;
}

/// The worker that's gone comes first, so that its release could take the other's leases by mistake.
async fn release_by_holder(exam: &Exam<'_>, operator: Option<&OpenOperator>) {
    for worker in ["w-gone", "w-west"] {
        let has_names = exam.table.records_all(&exam.in_state(State::Running), Fact::Worker);
        let holder = if has_names { exam.table.story.holder(worker) } else { worker };
        let is_held = |job: &Job| job.state == State::Running && job.worker == Some(worker);
        act(exam, operator, Change::Release, Jobs::Worker(holder), Fact::Worker, is_held).await;
    }
}

pub async fn each_action(exam: &Exam<'_>, operator: Option<&OpenOperator>) {
    let story = &exam.table.story;
    give_up_and_undo(exam).await;
    postpone_and_undo(exam).await;
    let is_later_mail = |job: &Job| job.state == State::Scheduled && job.kind == "mail";
    let mail = if story.type_name("mail").contains("mail") { story.type_name("mail") } else { "mail" };
    act(exam, operator, Change::RunNow, Jobs::Type(mail), Fact::Type, is_later_mail).await;
    act_by_id(exam, operator, Change::RunNow, State::Scheduled).await;
    act_by_id(exam, operator, Change::Release, State::Running).await;
    act(exam, operator, Change::ReleaseExpired, Jobs::All, Fact::LeaseEnd, Job::is_expired).await;
    release_by_holder(exam, operator).await;
    act_by_id(exam, operator, Change::Retry, State::Failed).await;
    act(exam, operator, Change::Retry, Jobs::Cause(story.error_line(DECLINED)), Fact::Error, |job| {
        job.error == Some(DECLINED)
    })
    .await;
    act(exam, operator, Change::Retry, Jobs::All, Fact::Row, |job| job.state == State::Failed).await;
    act_by_id(exam, operator, Change::GiveUp, State::Ready).await;
}
