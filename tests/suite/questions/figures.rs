//! `status`, `check` and `metrics`.

use chrono::Utc;
use serde_json::{Value, json};

use super::exam::{Exam, items};
use crate::suite::story::{Job, State};
use crate::suite::table::Fact;

const COUNTED: [State; 5] =
    [State::Ready, State::Scheduled, State::Running, State::Failed, State::Cancelled];

fn count(exam: &Exam, place: &str, state: State, said: &Value) {
    let jobs = exam.table.jobs(|job| job.state == state && exam.table.records(job, Fact::Row));
    exam.value(
        &format!("{place}: {}", state.word()),
        said,
        jobs.len(),
        exam.table.records_all(&jobs, Fact::Row),
    );
}

fn knows_ages(exam: &Exam) -> bool {
    exam.table.records_all(&exam.in_state(State::Ready), Fact::Due)
}

fn oldest_age(exam: &Exam, place: &str, said: &Value) {
    let due = exam.in_state(State::Ready).iter().map(|job| job.due).min().unwrap();
    let possible = (exam.table.story.now - due).as_seconds_f64()..=(Utc::now() - due).as_seconds_f64();
    let is_right = said.as_f64().map_or(!knows_ages(exam), |age| possible.contains(&age));
    exam.expect(is_right, || format!("{place}: the oldest age is {said}, not {possible:?}"));
}

pub fn status(exam: &Exam) {
    let table = exam.table;
    let queue = &exam.json(&["status"])["queues"][0];
    for state in COUNTED {
        let figure = &queue[state.word()];
        count(exam, "status", state, &figure["value"]);
        let is_explained = figure.is_null() || figure["quality"] == "exact" || figure["reason"].is_string();
        exam.expect(is_explained, || format!("status: {state:?} is {figure}"));
    }
    oldest_age(exam, "status", &queue["oldest_ready_job_age_seconds"]["value"]);
    let expired = table.jobs(Job::is_expired);
    exam.value(
        "status: expired",
        &queue["expired"]["value"],
        expired.len(),
        table.records_all(&expired, Fact::LeaseEnd),
    );
    for name in ["w-west", "w-gone"] {
        let jobs = table.jobs(|job| {
            job.state == State::Running && job.holder.as_deref() == Some(table.story.holder(name))
        });
        let holder = items(&queue["holders"])
            .iter()
            .find(|it| it["name"] == table.story.holder(name))
            .unwrap_or(&Value::Null);
        exam.value(
            "status: what a worker holds",
            &holder["held"],
            jobs.len(),
            table.records_all(&jobs, Fact::Worker),
        );
    }
    for rate in ["done_per_second", "failed_per_second", "arrived_per_second"] {
        let said = &queue[rate]["value"];
        exam.expect(said.as_f64().is_none_or(|rate| rate == 0.0), || format!("status: {rate} is {said}"));
    }
}

/// Jobs have waited for hours. Without their times, a short look can't know that.
pub fn check(exam: &Exam) {
    let ran = exam.table.run(&["check"]);
    let (verdict, data) = ran.out.split_once('|').unwrap_or((&ran.out, ""));
    let is_right = if knows_ages(exam) { ran.code == 2 } else { ran.code != 0 };
    exam.expect(is_right, || format!("check: {verdict}{}", ran.err));
    for state in [State::Ready, State::Running, State::Failed] {
        let after = data.split_once(&format!(" {}'=", state.word())).unwrap_or_default().1;
        count(exam, "check", state, &json!(after.split(';').next().unwrap().parse::<u64>().ok()));
    }
}

pub fn metrics(exam: &Exam) {
    let ran = exam.table.run(&["metrics", "--once"]);
    exam.expect(ran.code == 0, || format!("metrics fails: {}", ran.err));
    let metric = |name: &str, label: &str| -> Value {
        let line =
            ran.out.lines().find(|line| line.starts_with(&format!("{name}{{")) && line.contains(label));
        line.map_or(Value::Null, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
    };
    for state in COUNTED {
        count(exam, "metrics", state, &metric("pgwake_jobs", &format!("state=\"{}\"", state.word())));
    }
    oldest_age(exam, "metrics", &metric("pgwake_oldest_ready_job_age_seconds", ""));
}
