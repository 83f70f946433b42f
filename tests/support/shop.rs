//! Somebody else's table, of whatever types and names, behind a profile in a file.
#![allow(dead_code, reason = "each test binary uses a part of it")]

use std::io::Write;

use pgwake::model::{Event, Intent, JobDetail, JobList, JobQuery};
use pgwake::postgres::Session;
use pgwake::queue::Queue;
use pgwake::queue::profile::Profile;
use pgwake::sampler::{Setup, SlowSampler};
use serde_json::Value;
use tempfile::NamedTempFile;
use tokio_postgres::Client;

use super::program::{Ran, run};
use super::support::Db;
use super::support::queue::{conninfo, migrated, open_profile, run as sql, session};

/// The types of a table, and what stands before and behind its making.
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

/// A database with the table, and all that is needed to look at it and to work on it.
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

/// Makes the table in a fresh database.
pub async fn shop(shape: Shape) -> Shop {
    shop_in(migrated().await, shape).await
}

/// Makes the table.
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

    /// The program on this table.
    pub fn run(&self, args: &[&str]) -> Ran {
        self.run_with(args, &[])
    }

    pub fn run_with(&self, args: &[&str], env: &[(&str, &str)]) -> Ran {
        run_on(self.db.conninfo(), &self.profile, args, env)
    }

    /// `status --json`, the entry of the queue.
    pub fn status(&self) -> Value {
        status_of(&self.run(&["status", "--json"]))
    }

    /// What the slow lane answers.
    pub fn slow(&self) -> SlowSampler {
        slow(self.db.conninfo(), profile_of(&self.profile))
    }

    /// The list of all jobs, as the screen has it.
    pub async fn jobs(&self) -> JobList {
        jobs(&mut self.slow(), "shop").await
    }

    /// One job in full, with the beginning of its payload.
    pub async fn job(&self, id: &str) -> JobDetail {
        job(&mut self.slow(), "shop", id).await
    }
}

/// The program with a profile of a file.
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
    SlowSampler::new(Setup { profiles: vec![profile], ..Setup::new(conninfo(text)) })
}

pub async fn jobs(slow: &mut SlowSampler, queue: &str) -> JobList {
    match slow.answer(&Intent::Jobs { queue: queue.into(), query: JobQuery::default() }).await {
        Some(Event::Jobs(list)) => *list,
        other => panic!("{other:?}"),
    }
}

pub async fn job(slow: &mut SlowSampler, queue: &str, id: &str) -> JobDetail {
    match slow.answer(&Intent::Job { queue: queue.into(), id: id.into(), payload: true }).await {
        Some(Event::Job(detail)) => *detail,
        other => panic!("{other:?}"),
    }
}

/// Every figure of a queue that is not known, with the reason.
pub fn unknown(status: &Value) -> Vec<String> {
    let members = status.as_object().unwrap().iter();
    let not = |v: &Value| v.get("reason").map(|r| r.to_string());
    members
        .filter_map(|(name, v)| Some(format!("{name}: {}", not(v)?)))
        // what has no meaning for a table of somebody else's, on a quiet server
        .filter(|line| {
            [
                "not a standby",
                "no worker is reporting",
                "needs a second sample",
                "due rows don't wait",
                "has no sequence",
                "not read yet",
            ]
            .iter()
            .all(|known| !line.contains(known))
        })
        .collect()
}

/// What a figure of a queue says.
pub fn figure(status: &Value, name: &str) -> i64 {
    status[name]["value"].as_i64().unwrap_or_else(|| panic!("{name}: {}", status[name]))
}
