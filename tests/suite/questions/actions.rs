//! Each action changes the jobs that it names, as their application would, and no other row. Repeated, it changes nothing.

use std::collections::BTreeSet;

use chrono::Utc;

use super::exam::Exam;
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

/// Where the table doesn't allow the change, or doesn't record what the command goes by, nothing may change.
async fn act(
    exam: &Exam<'_>,
    change: Change,
    command: &[&str],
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
    let command = [&["job"], command, &["--yes"]].concat();
    let began = Utc::now();
    let ran = table.run(&command);
    let during = since(began);
    let what = format!("{command:?}: {ran:?}");
    exam.expect(ran.code == 0 || orders.is_empty(), || format!("a refusal of {what}"));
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
    let again = table.run(&command);
    has_changed(exam, &format!("the second {command:?}: {again:?}"), &after, &[], &[]).await;
    ran
}

/// Acts on the last job of a state.
async fn act_by_id(exam: &Exam<'_>, change: Change, command: &[&str], state: State) {
    let Some(job) = exam.in_state(state).pop() else { return };
    let Some(row) = exam.table.rows().await.remove(&job.order_no) else { return };
    act(exam, change, &[command, &[&row.id]].concat(), Fact::Row, |other| other.n == job.n).await;
}

async fn give_up_and_undo(exam: &Exam<'_>) {
    let has_types = exam.table.records_all(&exam.in_state(State::Ready), Fact::Type);
    let mail = exam.table.story.type_name("mail");
    let command: &[&str] = if has_types { &["give-up", "--type", mail] } else { &["give-up", "--all"] };
    let chosen = |job: &Job| job.state.waits() && (!has_types || job.kind == "mail");
    let ran = act(exam, Change::GiveUp, command, Fact::Row, chosen).await;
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

/// The worker that's gone comes first, so that its release could take the other's leases by mistake.
async fn release_by_holder(exam: &Exam<'_>) {
    for worker in ["w-gone", "w-west"] {
        let has_names = exam.table.records_all(&exam.in_state(State::Running), Fact::Worker);
        let holder = if has_names { exam.table.story.holder(worker) } else { worker };
        let command = ["release", "--live", "--worker", holder];
        let is_held = |job: &Job| job.state == State::Running && job.worker == Some(worker);
        act(exam, Change::Release, &command, Fact::Worker, is_held).await;
    }
}

pub async fn each_action(exam: &Exam<'_>) {
    let story = &exam.table.story;
    give_up_and_undo(exam).await;
    let is_later_mail = |job: &Job| job.state == State::Scheduled && job.kind == "mail";
    let mail = if story.type_name("mail").contains("mail") { story.type_name("mail") } else { "mail" };
    act(exam, Change::RunNow, &["run-now", "--type", mail], Fact::Type, is_later_mail).await;
    act_by_id(exam, Change::RunNow, &["run-now"], State::Scheduled).await;
    act_by_id(exam, Change::Release, &["release", "--live"], State::Running).await;
    act(exam, Change::ReleaseExpired, &["release", "--all"], Fact::LeaseEnd, Job::is_expired).await;
    release_by_holder(exam).await;
    act_by_id(exam, Change::Retry, &["retry"], State::Failed).await;
    act(exam, Change::Retry, &["retry", "--cause", story.error_line(DECLINED)], Fact::Error, |job| {
        job.error == Some(DECLINED)
    })
    .await;
    act(exam, Change::Retry, &["retry", "--all"], Fact::Row, |job| job.state == State::Failed).await;
    act_by_id(exam, Change::GiveUp, &["give-up"], State::Ready).await;
}
