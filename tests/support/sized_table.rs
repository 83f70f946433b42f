//! A queue table from `tests/suite/schemas`, which can be filled to any size, and what pgwake's commands say about it.

use pgwake::queue::profile::{BUILTIN, builtin};
use serde_json::Value;
use tokio_postgres::Client;

use crate::program::{self, Ran};
use crate::support::queue::{ask, run};
use crate::support::schemas::{header, load_schema};
use crate::support::server_errors::NoServerErrors;
use crate::support::{Db, database};

/// Counting stops here, so that small tables show what large ones do.
pub const CAP: u64 = 500;
/// With more rows than this, a statement that lacks an index isn't run.
pub const SMALL: u64 = 20_000;

/// How much of the table pgwake may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// All of it, at the first look.
    Whole,
    /// The first look ends long before the table does, as it does with many millions of rows.
    Part,
}

pub struct Table {
    pub db: Db,
    pub client: Client,
    args: Vec<String>,
    /// What pgwake calls the kinds `mail` and `report`. Empty if the table has no types.
    pub types: Vec<String>,
    /// A test that breaks a statement on purpose forgets it.
    pub errors: Option<NoServerErrors>,
}

impl Table {
    pub async fn of(name: &str) -> Self {
        let db = database().await;
        let client = db.connect().await;
        let sql = load_schema(&db, &client, name).await;
        let words = |name| header(&sql, name).unwrap().split(' ').map(str::to_owned).collect::<Vec<_>>();
        let types = words("types").into_iter().filter(|word| word != "none").collect();
        Self { errors: Some(NoServerErrors::of(&db)), db, client, args: words("args"), types }
    }

    /// Makes a library's table count as large from `rows` on.
    pub fn lower_limit(&mut self, rows: u64) {
        self.change_profile(|text| format!("scan_up_to = {rows}\n{text}"));
    }

    /// Makes the commands read a library's table with a changed copy of its profile.
    pub fn change_profile(&mut self, change: impl Fn(&str) -> String) {
        let Some(name) = self.args.iter_mut().skip_while(|arg| *arg != "--profile").nth(1) else { return };
        let (_, text) = BUILTIN.iter().find(|(builtin, _)| builtin == name).unwrap();
        if builtin(name).unwrap().unwrap().library().is_some() {
            let file = program::home().join(format!("{}-profile.toml", self.db.name));
            std::fs::write(&file, change(text)).unwrap();
            *name = file.display().to_string();
        }
    }

    /// Makes the commands read a hand-written table with the profile that pgwake suggests.
    pub fn save_guess(&mut self) {
        let at = self.args.iter().position(|arg| arg == "--table").unwrap();
        let mut words = vec!["profile", "suggest", "-d", self.db.conninfo()];
        // the table's name, and the role
        words.extend(self.args[at + 1..].iter().map(String::as_str));
        let suggested = program::run(&words, &[], "");
        let file = program::home().join(format!("{}-profile.toml", self.db.name));
        assert_eq!(suggested.code, 0, "{suggested:?}");
        std::fs::write(&file, suggested.out).unwrap();
        self.args.splice(at..at + 2, ["--profile".to_owned(), file.display().to_string()]);
    }

    /// Makes the commands connect as this role.
    pub fn connect_as(&mut self, role: &str) {
        self.args.extend(["-U".to_owned(), role.to_owned()]);
    }

    /// Whether the table has jobs in this state.
    pub async fn has(&self, state: &str) -> bool {
        ask(&self.client, &format!("select 1 from pg_proc where proname = 'add_{state}'")).await.is_some()
    }

    /// Adds jobs in a state, with the further arguments of its function.
    pub async fn add(&self, state: &str, jobs: u64, more: &str) {
        self.sql(&format!("select public.add_{state}({jobs}, {more})")).await;
    }

    pub async fn add_late(&self, jobs: u64, kind: &str) {
        self.add("ready", jobs, &format!("'{kind}', '40 min'")).await;
    }

    pub async fn sql(&self, sql: &str) {
        run(&self.client, sql).await;
        // Its last statement would make this session look like a worker's.
        run(&self.client, "select 1").await;
    }

    pub fn args(&self, reach: Reach, command: &[&str]) -> Vec<String> {
        let pages = if reach == Reach::Whole { 300 } else { 1 };
        let sampling =
            format!("cap = {CAP}\nby_type = {CAP}\npages = {pages}\nprobe_timeout = '8s'\nbudget = 0.25");
        self.args_with(&pages.to_string(), &sampling, command)
    }

    /// Runs a command with these settings under `[sampling]`.
    pub fn run_with(&self, sampling: &str, command: &[&str]) -> Ran {
        let args = self.args_with("own", sampling, command);
        program::run(&args.iter().map(String::as_str).collect::<Vec<_>>(), &[], "")
    }

    fn args_with(&self, name: &str, sampling: &str, command: &[&str]) -> Vec<String> {
        let config = program::home().join(format!("{}-{name}.toml", self.db.name));
        std::fs::create_dir_all(program::home()).unwrap();
        let settings = format!("[sampling]\n{sampling}\n");
        if !config.exists() {
            let unfinished = tempfile::NamedTempFile::new_in(program::home()).unwrap();
            std::fs::write(&unfinished, settings).unwrap();
            unfinished.persist(&config).unwrap();
        }
        let patience: &[&str] = if command[0] == "check" { &["-t", "200s"] } else { &[] };
        let own = ["--config", config.to_str().unwrap(), "-d", self.db.conninfo()];
        let all = command.iter().chain(patience).chain(&own).map(|arg| (*arg).to_owned());
        all.chain(self.args.iter().cloned()).collect()
    }

    pub fn run(&self, reach: Reach, command: &[&str]) -> Ran {
        self.run_all(&[(reach, command)]).remove(0)
    }

    /// Runs commands side by side, because each mostly waits.
    pub fn run_all(&self, commands: &[(Reach, &[&str])]) -> Vec<Ran> {
        let all: Vec<Vec<String>> =
            commands.iter().map(|(reach, command)| self.args(*reach, command)).collect();
        let run = |args: &Vec<String>| {
            program::run(&args.iter().map(String::as_str).collect::<Vec<_>>(), &[], "")
        };
        std::thread::scope(|scope| {
            let running: Vec<_> = all.iter().map(|args| scope.spawn(move || run(args))).collect();
            running.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }
}

pub fn json(ran: &Ran) -> Value {
    serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"))
}

/// Asserts that a value is what its quality promises.
#[track_caller]
pub fn assert_keeps_promise(value: &Value, quality: &Value, truth: u64, what: &str) {
    let is_kept = match (quality.as_str(), value.as_u64()) {
        (Some("exact"), Some(jobs)) => jobs == truth,
        (Some("estimate"), Some(jobs)) => jobs.abs_diff(truth) * 5 <= truth,
        (Some("at_least"), Some(jobs)) => jobs <= truth,
        (Some("unknown"), None) => true,
        _ => false,
    };
    assert!(is_kept, "{what} is {truth}, but pgwake says {value} ({quality})");
}
