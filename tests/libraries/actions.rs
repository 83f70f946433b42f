//! Compares pgwake's actions with a library's own operations.
//!
//! The library's script `actions.*` arranges jobs, and the database is copied. The library operates on
//! one copy and pgwake on the other. All rows of all tables must then agree, and again after the library's
//! worker has run in both.
//!
//! The script has three commands: `arrange VERSION` answers with a [`Scene`], `operate CALLS` makes the
//! library's calls, and `drain` runs its worker until no job is due.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::Deserialize;
use serde_json::Value;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio_postgres::{AsyncMessage, Client, NoTls};

use crate::database::{Database, Databases};
use crate::driver::Driver;
use crate::jobs::started;
use crate::program;
use crate::rows::{Difference, Owner, Period, Rows, differences};

/// How long to wait for a wake-up.
const WITHIN: Duration = Duration::from_secs(10);

/// The versions of a library's schema on which actions are compared.
pub fn versions(library: &str) -> &'static [&'static str] {
    match library {
        "procrastinate" => &["current", "3.3"],
        "bullmq" | "dbos" | "river" => &["current"],
        "pg-boss" | "graphile-worker" | "pgqueuer" => &["current"],
        "oban" | "chancy" | "awa" | "absurd" | "pgmq" => &["current"],
        "laravel" | "symfony-messenger" | "delayed-job" => &["current"],
        _ => &[],
    }
}

/// Allowed differences and their reasons. A key is a [`Difference::what`], `TABLE.*` or `runs`.
type Allowed = BTreeMap<String, String>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Scene {
    cases: Vec<Case>,
    /// By the name of a table.
    owners: BTreeMap<String, Owner>,
    differs: Allowed,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    /// The arguments of `pgwake job`.
    pgwake: Vec<String>,
    /// The calls for the script's command `operate`.
    library: Vec<Value>,
    /// The jobs of this case, and how often the worker must start each after pgwake's action.
    runs: BTreeMap<String, usize>,
    /// pgwake's exit code.
    #[serde(default)]
    code: i32,
    /// A part of pgwake's output.
    #[serde(default)]
    says: String,
    #[serde(default)]
    wakes: Vec<Wakeup>,
    /// Each of these must occur.
    #[serde(default)]
    differs: Allowed,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Wakeup {
    channel: String,
    /// A part of the payload.
    payload: String,
}

/// One of the two copies of the database.
struct Side {
    database: Database,
    driver: Driver,
    client: Client,
    wakeups: UnboundedReceiver<Wakeup>,
}

impl Side {
    async fn open(driver: &Driver, database: Database) -> Result<Self, String> {
        let (client, mut connection) =
            tokio_postgres::connect(&database.conninfo, NoTls).await.map_err(|e| e.to_string())?;
        let (heard, wakeups) = unbounded_channel();
        tokio::spawn(async move {
            while let Some(Ok(message)) = std::future::poll_fn(|cx| connection.poll_message(cx)).await {
                if let AsyncMessage::Notification(n) = message {
                    let _ = heard.send(Wakeup { channel: n.channel().into(), payload: n.payload().into() });
                }
            }
        });
        Ok(Self { driver: driver.for_actions(&database)?, database, client, wakeups })
    }

    /// Runs pgwake's action, and checks its exit code, output and wake-ups.
    async fn act(&mut self, case: &Case, role: &str) -> Result<(), String> {
        let listen: Vec<String> = case.wakes.iter().map(|w| format!("listen \"{}\";", w.channel)).collect();
        let listen = format!("unlisten *; {}", listen.concat());
        self.client.batch_execute(&listen).await.map_err(|e| e.to_string())?;
        while self.wakeups.try_recv().is_ok() {}

        let mut args = vec!["job"];
        args.extend(case.pgwake.iter().map(String::as_str));
        // The cases compare what a release writes, also where pgwake only assumes the limit of a lease.
        if args[1] == "release" && !args.contains(&"--live") && !case.says.contains("--live") {
            args.push("--live");
        }
        args.extend(["--yes", "-U", role, "-d", &self.database.conninfo]);
        let ran = program::run(&args, &[], "");
        let output = format!("{}{}", ran.out, ran.err);
        if ran.code != case.code || !output.contains(&case.says) {
            return Err(format!(
                "expected exit {} and {:?}, got {}: {output}",
                case.code, case.says, ran.code
            ));
        }

        let mut missing: Vec<&Wakeup> = case.wakes.iter().collect();
        while !missing.is_empty() {
            let Ok(Some(heard)) = tokio::time::timeout(WITHIN, self.wakeups.recv()).await else {
                return Err(format!("no wake-up: {missing:?}"));
            };
            missing.retain(|w| w.channel != heard.channel || !heard.payload.contains(&w.payload));
        }
        Ok(())
    }
}

/// Sorts differences into allowed ones and faults.
struct Judge<'a> {
    scene: &'a Scene,
    faults: Vec<String>,
    /// The allowed differences that occurred, by the name of their case.
    occurred: BTreeSet<(&'a str, String)>,
}

impl Judge<'_> {
    fn weigh(&mut self, when: &str, difference: Difference) {
        let Difference { job, what, library, pgwake } = difference;
        let whole_table = format!("{}.*", what.split('.').next().unwrap_or_default());
        let case = self.scene.cases.iter().find(|case| case.runs.contains_key(&job));
        if let Some(case) = case.filter(|case| case.differs.contains_key(&what)) {
            self.occurred.insert((&case.name, what));
        } else if ![&what, &whole_table].iter().any(|key| self.scene.differs.contains_key(*key)) {
            let name = case.map_or("no case", |case| &case.name);
            self.faults
                .push(format!("{name}, {when}: {what} of {job:?} is {pgwake}, the library's is {library}"));
        }
    }

    async fn weigh_rows(
        &mut self,
        when: &str,
        [theirs, ours]: [&Side; 2],
        began: f64,
    ) -> Result<(), String> {
        let library = Rows::read(&theirs.client, &self.scene.owners).await?;
        let pgwake = Rows::read(&ours.client, &self.scene.owners).await?;
        for difference in differences(&library, &pgwake, Period { began, ended: now() }) {
            self.weigh(when, difference);
        }
        Ok(())
    }

    fn weigh_runs(&mut self, [theirs, ours]: [&Side; 2]) {
        for case in &self.scene.cases {
            for (job, expected) in &case.runs {
                let (library, pgwake) =
                    (started(&theirs.database.runs, job), started(&ours.database.runs, job));
                if pgwake != *expected {
                    self.faults.push(format!("{}: {job} ran {pgwake} times, not {expected}", case.name));
                }
                if pgwake != library {
                    let (job, what) = (job.clone(), "runs".to_owned());
                    let difference =
                        Difference { job, what, library: library.into(), pgwake: pgwake.into() };
                    self.weigh("in the worker", difference);
                }
            }
        }
    }

    fn verdict(mut self) -> Result<usize, String> {
        for case in &self.scene.cases {
            for what in case.differs.keys() {
                if !self.occurred.contains(&(case.name.as_str(), what.clone())) {
                    self.faults.push(format!("{}: {what} is listed, but doesn't differ", case.name));
                }
            }
        }
        if self.faults.is_empty() { Ok(self.scene.cases.len()) } else { Err(self.faults.join("\n     ")) }
    }
}

fn now() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64()
}

/// Runs all cases of a library on one version of its schema.
pub async fn compare(driver: &Driver, databases: &Databases<'_>, version: &str) -> Result<String, String> {
    let name = format!("{}_{version}", driver.name).replace(['-', '.', '@'], "_");
    let original = databases.create(&name, "template1").await?;
    let scene: Scene = driver.for_actions(&original)?.ask("arrange", &[version.into()])?;
    let copy = databases.create(&format!("{name}_copy"), &original.name).await?;
    let (theirs, mut ours) = (Side::open(driver, original).await?, Side::open(driver, copy).await?);
    let mut judge = Judge { scene: &scene, faults: Vec::new(), occurred: BTreeSet::new() };

    let role = crate::doctor::make_operator(&ours.database).await?;
    let began = now();
    let calls: Value = scene.cases.iter().flat_map(|case| case.library.clone()).collect();
    theirs.driver.run("operate", &[calls])?;
    for case in &scene.cases {
        if let Err(fault) = ours.act(case, &role).await {
            judge.faults.push(format!("{}: {fault}", case.name));
        }
    }
    judge.weigh_rows("after the action", [&theirs, &ours], began).await?;

    for side in [&theirs, &ours] {
        judge.faults.extend(side.driver.run("drain", &[]).err());
    }
    judge.weigh_rows("after the worker", [&theirs, &ours], began).await?;
    judge.weigh_runs([&theirs, &ours]);
    Ok(format!("{} cases on the schema {version:?}", judge.verdict()?))
}
