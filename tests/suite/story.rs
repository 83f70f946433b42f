//! What has happened to 100 jobs. It's the only source of expected values.

use chrono::{DateTime, SubsecRound, TimeDelta, Utc};
use serde::Serialize;
use tokio_postgres::Client;

pub const REFUSED: &str = "connection refused";
pub const DECLINED: &str = "card declined";
pub const MOST_ATTEMPTS: i64 = 3;
/// Only jobs that wait for a retry have this type.
pub const RETRIED_TYPE: &str = "refund";
/// Only done jobs have this one.
pub const FINISHED_TYPE: &str = "backup";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    Ready,
    Scheduled,
    Running,
    Done,
    Failed,
    Cancelled,
}

impl State {
    pub fn word(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    pub fn waits(self) -> bool {
        matches!(self, Self::Ready | Self::Scheduled)
    }

    pub fn is_finished(self) -> bool {
        matches!(self, Self::Done | Self::Failed | Self::Cancelled)
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct Job {
    /// From 1, in the order of adding.
    pub n: i64,
    /// It's in the payload, as `order`.
    pub order_no: i64,
    pub kind: &'static str,
    pub state: State,
    pub added: DateTime<Utc>,
    pub due: DateTime<Utc>,
    /// These five are about the last attempt.
    pub started: Option<DateTime<Utc>>,
    pub lease_end: Option<DateTime<Utc>>,
    pub ended: Option<DateTime<Utc>>,
    pub worker: Option<&'static str>,
    pub error: Option<&'static str>,
    /// A running one counts.
    pub attempts: i64,
    /// Kind, worker and error in the table's spelling: a library may add a queue or a class, or number its workers.
    pub type_name: String,
    pub holder: Option<String>,
    pub error_line: Option<String>,
    /// The attempts as the table counts them. Some libraries count only ends, failures or retries.
    pub counter: i64,
}

impl Job {
    pub fn is_retry(&self) -> bool {
        self.state.waits() && self.attempts > 0
    }

    pub fn is_expired(&self) -> bool {
        self.state == State::Running && self.lease_end < Some(Utc::now())
    }
}

/// Jobs with the same fate. Times are in minutes ago, and none is near an hour or a day.
struct Chapter {
    jobs: i64,
    state: State,
    kinds: &'static [&'static str],
    added: i64,
    due: i64,
    started: Option<i64>,
    worker: &'static str,
    error: Option<&'static str>,
}

fn chapters() -> Vec<Chapter> {
    use State::*;
    let kinds = &["mail", "report", "mail", "charge"];
    let added = |jobs, state, added| Chapter {
        jobs,
        state,
        kinds,
        added,
        due: added,
        started: None,
        worker: "w-east",
        error: None,
    };
    let retry = Chapter {
        kinds: &[RETRIED_TYPE],
        started: Some(170),
        error: Some(REFUSED),
        ..added(4, Ready, 180)
    };
    vec![
        Chapter { started: Some(1800), kinds: &[FINISHED_TYPE, "mail"], ..added(10, Done, 1810) },
        Chapter { started: Some(330), error: Some(REFUSED), ..added(9, Failed, 400) },
        Chapter { started: Some(320), ..added(20, Done, 350) },
        Chapter { started: Some(230), ..added(4, Cancelled, 280) },
        Chapter { started: Some(220), worker: "w-gone", ..added(4, Running, 270) },
        Chapter { started: Some(25), error: Some(DECLINED), ..added(6, Failed, 260) },
        Chapter { started: Some(20), ..added(10, Done, 250) },
        Chapter { started: Some(15), worker: "w-west", ..added(5, Running, 240) },
        Chapter { due: 160, ..retry },
        Chapter { jobs: 2, state: Scheduled, added: 175, due: -300, ..retry },
        added(12, Ready, 150),
        Chapter { due: -2000, ..added(6, Scheduled, 140) },
        added(8, Ready, 30),
    ]
}

pub struct Story {
    pub now: DateTime<Utc>,
    pub jobs: Vec<Job>,
}

impl Story {
    pub fn until_now() -> Self {
        let now = Utc::now().trunc_subsecs(0);
        let mut jobs = Vec::new();
        for chapter in chapters() {
            for i in 0..chapter.jobs {
                let at = |minutes| now - TimeDelta::minutes(minutes) + TimeDelta::seconds(7 * i);
                let started = chapter.started.map(at);
                let n = jobs.len() as i64 + 1;
                let attempts =
                    if chapter.state == State::Failed { MOST_ATTEMPTS } else { started.is_some().into() };
                let kind = chapter.kinds[i as usize % chapter.kinds.len()];
                jobs.push(Job {
                    type_name: kind.to_owned(),
                    holder: started.map(|_| chapter.worker.to_owned()),
                    error_line: chapter.error.map(str::to_owned),
                    n,
                    order_no: 4700 + n,
                    kind,
                    state: chapter.state,
                    added: at(chapter.added),
                    due: at(chapter.due),
                    started,
                    lease_end: started.map(|at| at + TimeDelta::hours(1)),
                    ended: match chapter.state {
                        State::Running => None,
                        _ => started.map(|at| at + TimeDelta::seconds(2)),
                    },
                    worker: started.and(Some(chapter.worker)),
                    error: chapter.error,
                    attempts,
                    counter: attempts,
                });
            }
        }
        Self { now, jobs }
    }

    pub fn minutes_ago(&self, minutes: i64) -> DateTime<Utc> {
        self.now - TimeDelta::minutes(minutes)
    }

    /// Makes the temporary table `story`, with a column for each field of a job and its `payload`.
    pub async fn load(&self, client: &Client) {
        let sql = "create temporary table story as
            select *, jsonb_build_object('order', order_no, 'to', 'c' || n || '@shop.example',
              'tenant', case when n > 92 then 'north' else 't' || n end) as payload
            from jsonb_to_recordset($1) as job(n int, order_no int, kind text, state text, added timestamptz, due timestamptz,
              started timestamptz, lease_end timestamptz, ended timestamptz, worker text, error text, attempts int,
              type_name text, holder text, error_line text, counter int)";
        client.execute(sql, &[&serde_json::json!(self.jobs)]).await.unwrap();
    }

    /// Takes over what was changed in that table.
    pub async fn read_back(&mut self, client: &Client) {
        let mut jobs = Vec::new();
        for row in client.query("select * from story order by n", &[]).await.unwrap() {
            let job = &self.jobs[row.get::<_, i32>("n") as usize - 1];
            jobs.push(Job {
                added: row.get("added"),
                due: row.get("due"),
                started: row.get("started"),
                lease_end: row.get("lease_end"),
                ended: row.get("ended"),
                worker: row.get::<_, Option<&str>>("worker").and(job.worker),
                error: row.get::<_, Option<&str>>("error").and(job.error),
                attempts: row.get::<_, i32>("attempts").into(),
                type_name: row.get("type_name"),
                holder: row.get("holder"),
                error_line: row.get("error_line"),
                counter: row.get::<_, i32>("counter").into(),
                ..*job
            });
        }
        self.jobs = jobs;
    }

    /// As the waiting jobs of this kind spell it.
    pub fn type_name(&self, kind: &str) -> &str {
        &self.jobs.iter().rfind(|job| job.kind == kind).unwrap().type_name
    }

    pub fn holder<'a>(&'a self, worker: &'a str) -> &'a str {
        let job = self.jobs.iter().find(|job| job.worker == Some(worker));
        job.and_then(|job| job.holder.as_deref()).unwrap_or(worker)
    }

    pub fn error_line<'a>(&'a self, error: &'a str) -> &'a str {
        let job = self.jobs.iter().find(|job| job.error == Some(error));
        job.and_then(|job| job.error_line.as_deref()).unwrap_or(error)
    }
}
