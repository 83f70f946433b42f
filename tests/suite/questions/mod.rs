//! Every command, filter and action, each written once.

mod actions;
mod advice;
mod drain;
pub mod enter_alone;
mod exam;
mod figures;
pub mod guess;
mod jobs;
mod lists;
mod operator;
mod rights;
mod screens;

use super::table::Table;
use crate::support::grants::follow;
use crate::support::server_errors::NoServerErrors;
use exam::Exam;
use operator::OpenOperator;

/// These change nothing, and wait for samples, so they run side by side.
const READING: [&[fn(&Exam)]; 4] = [
    &[figures::status, figures::check, figures::metrics],
    &[jobs::by_id, jobs::by_type, jobs::missing, lists::common],
    &[jobs::types, screens::each_screen, jobs::latest_of_a_type],
    &[lists::all_jobs, lists::filters, lists::cut, jobs::leases, jobs::failures],
];

/// These and the hand-written tables get their actions from the command line.
const BY_COMMANDS: [&str; 4] = ["jobs", "laravel", "solid-queue", "river"];

/// Panics with all wrong answers.
pub async fn ask(table: &Table) {
    table.save_on_request();
    // Reported late, the story's rows would look like new jobs.
    let report = "do $$ begin perform pg_stat_force_next_flush(); exception when undefined_function then perform pg_sleep(1); end $$";
    table.client.batch_execute(report).await.unwrap();
    let log = NoServerErrors::of(&table.db);
    let exam = Exam::of(table).await;
    rights::allow_watching(&exam).await;
    std::thread::scope(|scope| {
        for questions in READING {
            scope.spawn(|| questions.iter().for_each(|question| question(&exam)));
        }
    });
    let report = rights::allow_actions(&exam).await;
    exam.expect(table.rows().await == exam.rows, || "reading has changed rows".to_owned());
    advice::profile_check(&exam).await;
    let operator = OpenOperator::of(table, &report);
    let uses_commands = table.built_in.is_none_or(|name| BY_COMMANDS.contains(&name));
    actions::each_action(&exam, operator.as_ref().filter(|_| !uses_commands)).await;
    if let Some(operator) = operator {
        rights::pauses(&exam, &operator).await;
        follow(&table.client, &report, &["drain"]).await;
    }
    drain::work(&exam).await;
    drain::failures(&exam).await;
    for line in log.found() {
        exam.wrong(format!("in the server's log: {line}"));
    }
    exam.end();
}
