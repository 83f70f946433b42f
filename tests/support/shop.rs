//! A custom queue table with its own column names and configurable types, described by a profile file.

use std::io::Write;

use pgwake::model::{Intent, JobDetail, JobList, JobQuery, Message};
use pgwake::postgres::Session;
use pgwake::queue::Queue;
use pgwake::queue::profile::Profile;
use pgwake::sampler::{Sampler, Setup, SlowSampler};
use serde_json::Value;
use tempfile::NamedTempFile;
use tokio_postgres::Client;

use super::program::{Ran, run};
use super::support::Db;
use super::support::queue::{migrated, open_profile, patient, run as sql, session};

/// The table's column types and profile options, and SQL to run before and after creating it.
pub struct Shape {
    pub before: &'static str,
    pub schema: &'static str,
    pub id: &'static str,
    pub kind: &'static str,
    pub body: &'static str,
    pub state: &'static str,
    pub time: &'static str,
    pub count: &'static str,
    pub holder: &'static str,
    pub partition: &'static str,
    pub after: &'static str,
    pub fencing: &'static str,
    pub attempts_count: &'static str,
}

impl Default for Shape {
    fn default() -> Self {
        Self {
            before: "",
            schema: "shop",
            id: "bigserial primary key",
            kind: "text",
            body: "text",
            state: "text not null default 'new'",
            time: "timestamptz",
            count: "int",
            holder: "text",
            partition: "",
            after: "",
            fencing: "token",
            attempts_count: "claims",
        }
    }
}

/// A database with the custom table, plus the sessions, the queue and the profile file for it.
pub struct Shop {
    pub db: Db,
    pub client: Client,
    pub session: Session,
    pub queue: Queue,
    pub profile: NamedTempFile,
}

/// The text of the profile of a [`Shape`].
pub fn profile_text(shape: &Shape) -> String {
    let token = if shape.fencing == "token" { "lease_token = 'token'\n" } else { "" };
    format!(
        "name = 'shop'\nschema = '{}'\ntable = 'work'\nchannel = 'shop'\nfencing = '{}'\nattempts_count = '{}'\n\
         [columns]\nid = 'id'\nstatus = 'state'\nrun_at = 'due'\ncreated_at = 'made'\njob_type = 'kind'\n\
         payload = 'body'\nattempts = 'tries'\nmax_attempts = 'most'\nlocked_by = 'holder'\n\
         locked_until = 'until'\n{token}last_error = 'error'\nfinished_at = 'ended'\n\
         [states]\nready = 'new'\nrunning = 'busy'\ndone = 'over'\nfailed = 'dead'\n",
        shape.schema, shape.fencing, shape.attempts_count
    )
}

pub fn profile_file(text: &str) -> NamedTempFile {
    let mut file = tempfile::Builder::new().suffix(".toml").tempfile().unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file
}

pub fn profile_of(file: &NamedTempFile) -> Profile {
    Profile::find(file.path().to_str().unwrap()).unwrap_or_else(|e| panic!("{e}"))
}

/// Creates the table in a fresh database.
pub async fn shop(shape: Shape) -> Shop {
    shop_in(migrated().await, shape).await
}

/// Creates the table in `db`.
pub async fn shop_in(db: Db, shape: Shape) -> Shop {
    let client = db.connect().await;
    let Shape { before, schema, id, kind, body, state, time, count, holder, partition, after, .. } = &shape;
    sql(
        &client,
        &format!(
            "create schema if not exists {schema}; {before};
             create table {schema}.work (id {id}, kind {kind} default 'mail', body {body} default '{{}}', state {state},
               due {time} default now(), made {time} default now(), tries {count} default 0, most {count} default 5,
               holder {holder}, until {time}, token uuid, error text, ended {time}) {partition}; {after}"
        ),
    )
    .await;
    let session = session(&db).await;
    let profile = profile_file(&profile_text(&shape));
    let queue = open_profile(&session, profile_of(&profile)).await;
    Shop { db, client, session, queue, profile }
}

impl Shop {
    pub async fn sql(&self, text: &str) {
        sql(&self.client, text).await;
    }

    /// Runs pgwake on this table.
    pub fn run(&self, args: &[&str]) -> Ran {
        self.run_with(args, &[])
    }

    pub fn run_with(&self, args: &[&str], env: &[(&str, &str)]) -> Ran {
        run_on(self.db.conninfo(), &self.profile, args, env)
    }

    /// This queue's entry in the output of `status --json`.
    pub fn status(&self) -> Value {
        status_of(&self.run(&["status", "--json"]))
    }

    /// A slow sampler for this table.
    pub fn slow(&self) -> SlowSampler {
        slow(self.db.conninfo(), profile_of(&self.profile))
    }

    /// The jobs by type, as one sample has them.
    pub async fn groups(&self) -> pgwake::model::JobGroups {
        let setup = Setup { profiles: vec![profile_of(&self.profile)], ..patient(self.db.conninfo()) };
        Sampler::connect(setup).await.unwrap().sample().await.unwrap().remove(0).groups
    }

    /// The list of all jobs, as the dashboard gets it.
    pub async fn jobs(&self) -> JobList {
        jobs(&mut self.slow(), "shop").await
    }

    /// A job's details, including the start of its payload.
    pub async fn job(&self, id: &str) -> JobDetail {
        job(&mut self.slow(), "shop", id).await
    }
}

/// Runs pgwake with a profile file.
pub fn run_on(conninfo: &str, profile: &NamedTempFile, args: &[&str], env: &[(&str, &str)]) -> Ran {
    let profile = profile.path().to_str().unwrap();
    let (end, args) = match args.iter().position(|a| *a == "--") {
        Some(at) => (&args[at..], &args[..at]),
        None => (&args[args.len()..], args),
    };
    // pgwake COMMAND OPTIONS -d CONNINFO --profile FILE [-- COMMAND]
    run(&[args, &["-d", conninfo, "--profile", profile], end].concat(), env, "")
}

pub fn status_of(ran: &Ran) -> Value {
    assert_eq!(ran.code, 0, "{ran:?}");
    let json: Value = serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"));
    json["queues"][0].clone()
}

pub fn slow(text: &str, profile: Profile) -> SlowSampler {
    SlowSampler::new(Setup { profiles: vec![profile], ..patient(text) })
}

pub async fn jobs(slow: &mut SlowSampler, queue: &str) -> JobList {
    match slow.answer(&Intent::Jobs { queue: queue.into(), query: JobQuery::default() }).await {
        Some(Message::Jobs(list)) => *list,
        other => panic!("{other:?}"),
    }
}

pub async fn job(slow: &mut SlowSampler, queue: &str, id: &str) -> JobDetail {
    match slow.answer(&Intent::Job { queue: queue.into(), id: id.into(), payload: true }).await {
        Some(Message::Job(detail)) => *detail,
        other => panic!("{other:?}"),
    }
}

/// Lists a queue's figures that are unexpectedly unknown, each with the reason.
pub fn unknown(status: &Value) -> Vec<String> {
    let members = status.as_object().unwrap().iter();
    let not = |v: &Value| v.get("reason").map(|r| r.to_string());
    members
        .filter_map(|(name, v)| Some(format!("{name}: {}", not(v)?)))
        // These reasons are normal for a custom table on a quiet server.
        .filter(|line| {
            [
                "not a standby",
                "no worker is reporting",
                "needs a second sample",
                "due rows don't wait",
                "has no sequence",
                "not read yet",
                "don't report to pgwake",
                "or workers that claim with pgwake",
                "needs the extension pg_stat_statements",
                "not reported",
                "needs PostgreSQL 14",
                "no session is known to listen",
            ]
            .iter()
            .all(|known| !line.contains(known))
        })
        .collect()
}

/// The integer value of a figure in a queue's status.
pub fn figure(status: &Value, name: &str) -> i64 {
    status[name]["value"].as_i64().unwrap_or_else(|| panic!("{name}: {}", status[name]))
}
