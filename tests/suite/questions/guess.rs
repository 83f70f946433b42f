//! Without its profile, each count of a table is right, a true lower bound, or unknown. It may lack the rows that pgwake
//! reports as being in an unknown state.

use super::exam::Exam;
use crate::suite::story::State;
use crate::suite::table::{Fact, Table};

pub async fn ask(table: &Table) {
    let exam = Exam::of(table).await;
    let queue = &exam.json(&["status"])["queues"][0];
    let unclear: u64 = queue["other_states"]["value"]
        .as_object()
        .map_or(0, |words| words.values().flat_map(|rows| rows.as_u64()).sum());
    for state in [State::Ready, State::Scheduled, State::Running, State::Failed] {
        let jobs = table.jobs(|job| job.state == state && table.records(job, Fact::Row)).len() as u64;
        let figure = &queue[state.word()];
        let is_right = match figure["value"].as_u64() {
            Some(said) if figure["quality"] == "at_least" => said <= jobs,
            Some(said) => (said..=said + unclear).contains(&jobs),
            None => figure["reason"].is_string(),
        };
        exam.expect(is_right, || format!("the guess has {figure} {} jobs, not {jobs}", state.word()));
    }
    exam.end();
}
