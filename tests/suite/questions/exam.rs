//! Collects the wrong answers about one table.

use std::collections::BTreeSet;
use std::sync::Mutex;

use chrono::{DateTime, Utc};
use serde_json::{Value, json};

use crate::program::Ran;
use crate::suite::story::{Job, State};
use crate::suite::table::{Fact, Rows, Table};

/// How pgwake says that a table lacks something.
const LACKS: [&str; 3] = ["doesn't record", "doesn't say", "has no payload"];

pub fn admits_a_lack(ran: &Ran) -> bool {
    LACKS.iter().any(|words| ran.err.contains(words))
}

pub fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub struct Exam<'a> {
    pub table: &'a Table,
    /// As the story has left them.
    pub rows: Rows,
    wrong: Mutex<Vec<String>>,
}

impl<'a> Exam<'a> {
    pub async fn of(table: &'a Table) -> Self {
        let rows = table.rows().await;
        for job in &table.story.jobs {
            let told = table.records(job, Fact::Row).then(|| job.state.word());
            let stored = rows.get(&job.order_no).map(|row| row.state.clone());
            assert_eq!(stored, told, "the table doesn't store {job:?}: {}", table.description);
        }
        Self { table, rows, wrong: Mutex::default() }
    }

    pub fn wrong(&self, what: String) {
        self.wrong.lock().unwrap().push(format!("WRONG {what}"));
    }

    pub fn expect(&self, is_right: bool, what: impl FnOnce() -> String) {
        if !is_right {
            self.wrong(what());
        }
    }

    pub fn end(self) {
        let mut wrong = self.wrong.into_inner().unwrap();
        // Many jobs may have one fault.
        let mut kinds = BTreeSet::new();
        wrong.retain(|line| kinds.insert(line.replace(|c: char| c.is_ascii_digit(), "")));
        assert!(wrong.is_empty(), "{}\n{}", self.table.description, wrong.join("\n"));
    }

    /// Runs a command that must succeed, with `--json`.
    pub fn json(&self, command: &[&str]) -> Value {
        let ran = self.table.run(&[command, &["--json"]].concat());
        self.expect(ran.code == 0, || format!("{command:?} fails: {}", ran.err.trim()));
        serde_json::from_str(&ran.out).unwrap_or_default()
    }

    pub fn id(&self, job: &Job) -> &str {
        &self.rows[&job.order_no].id
    }

    pub fn job_with_id(&self, id: &Value) -> Option<&'a Job> {
        self.table
            .story
            .jobs
            .iter()
            .find(|job| self.rows.get(&job.order_no).is_some_and(|row| *id == row.id))
    }

    pub fn in_state(&self, state: State) -> Vec<&'a Job> {
        self.table.jobs(|job| job.state == state)
    }

    /// An answer is the truth. It may be null or empty instead, unless it's recorded.
    pub fn value(&self, what: &str, said: &Value, truth: impl serde::Serialize, is_recorded: bool) {
        let truth = json!(truth);
        let is_unknown = said.is_null() || said == "";
        self.expect(*said == truth || is_unknown && !is_recorded, || {
            format!("{what} is {said}, not {truth}")
        });
    }

    /// The start of a run of seconds may stand in for an end that isn't recorded.
    pub fn time(&self, what: &str, said: &Value, truth: Option<DateTime<Utc>>, is_recorded: bool) {
        let time = serde_json::from_value::<DateTime<Utc>>(said.clone()).ok();
        let is_near = time.zip(truth).is_some_and(|(said, truth)| (said - truth).num_seconds().abs() < 5);
        if is_recorded || !is_near {
            self.value(what, said, truth, is_recorded);
        }
    }

    /// The keys that a list and the page of one job share.
    pub fn describes(&self, place: &str, said: &Value, job: &Job) {
        let what = |key: &str| format!("{place}: {key} of a {} job", job.state.word());
        let has = |fact| self.table.records(job, fact);
        self.value(&what("state"), &said["state"], job.state, true);
        self.value(&what("type"), &said["type"], &job.type_name, has(Fact::Type));
        self.value(&what("attempts"), &said["attempts"], job.counter, has(Fact::Attempts));
        // A list goes on with the start of the trace.
        let error = &said["error_headline"];
        if !error.as_str().zip(job.error_line.as_ref()).is_some_and(|(said, line)| said.starts_with(line)) {
            self.value(&what("error"), error, &job.error_line, has(Fact::Error));
        }
        self.value(&what("worker"), &said["worker"], &job.holder, has(Fact::Worker));
        self.time(&what("end"), &said["ended"], job.ended, has(Fact::Ended) && !job.is_retry());
        self.time(&what("lease end"), &said["lease_expires"], job.lease_end, has(Fact::LeaseEnd));
        self.time(&what("due time"), &said["due"], Some(job.due), job.state.waits() && has(Fact::Due));
    }
}
