//! A dashboard beside an application, and the questions that are asked whatever came before.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use pgwake::demo::{Options, Server};
use serde_json::Value;

use super::application::Application;
use super::episodes::Episode;
use super::figures::Figures;
use super::frame::{Frame, Headline};
use super::ledger::{Ledger, State};
use super::tables::{Table, Unknown};
use crate::program::{self, LIMIT, Ran, Screen};
use crate::support::server_errors::{self, NoServerErrors};
use crate::support::{Db, copied, database_on};

/// A busy machine must not make a statement time out.
const PATIENT: &str = "[sampling]\nprobe_timeout = '8s'\n";
const SHORT_LIMITS: &str =
    "budget = 0.25\n[thresholds]\noldest_ready = '30s'\nclaim_p99 = '1h'\n[alerts]\nresolve_after = '3s'\n";
/// A state has to last while this many jobs arrive.
const STEADY_JOBS: usize = 14;

#[derive(Clone, Copy)]
pub struct Plan {
    pub table: Table,
    pub has_statement_statistics: bool,
    pub has_default_limits: bool,
}

impl Plan {
    pub const fn on(table: Table) -> Self {
        Self { table, has_statement_statistics: true, has_default_limits: false }
    }
}

pub struct Shift {
    pub table: Table,
    pub log: Vec<Episode>,
    pub application: Application,
    pub screen: Screen,
    /// Off while the ledger lacks what pgwake's own worker does.
    pub compares_figures: bool,
    pub unknown: Vec<Unknown>,
    /// The drain's command adds each job's id to this file.
    pub drained: PathBuf,
    home: Home,
    first_profile: toml::Table,
    _errors: NoServerErrors,
    _server: Server,
}

/// The files of the person on call.
struct Home {
    folder: tempfile::TempDir,
    db: Db,
}

impl Home {
    fn env(&self) -> [(&str, &str); 2] {
        let folder = self.folder.path().to_str().unwrap();
        [("XDG_CONFIG_HOME", folder), ("XDG_STATE_HOME", folder)]
    }

    fn run(&self, args: &[&str]) -> Ran {
        let ran = program::run(&[args, &["-d", self.db.conninfo()]].concat(), &self.env(), "");
        assert_eq!(ran.code, 0, "{args:?}: {ran:?}");
        ran
    }

    fn profile_file(&self) -> PathBuf {
        self.folder.path().join("pgwake/profiles/table.toml")
    }

    fn profile(&self) -> toml::Table {
        std::fs::read_to_string(self.profile_file()).unwrap().parse().unwrap()
    }

    /// Saves the profile that pgwake suggests, and the limits for its queue.
    fn furnish(&self, plan: Plan) {
        let config = self.folder.path().join("pgwake/config.toml");
        std::fs::create_dir_all(self.profile_file().parent().unwrap()).unwrap();
        let mut settings = PATIENT.to_owned() + if plan.has_default_limits { "" } else { SHORT_LIMITS };
        std::fs::write(&config, &settings).unwrap();
        std::fs::write(self.profile_file(), self.run(&["profile", "suggest", plan.table.name]).out)
            .unwrap();
        if plan.table.needs_run_limit {
            settings += &format!("[limits.{}]\nlongest_run = '12s'\n", self.profile()["name"]);
            std::fs::write(&config, &settings).unwrap();
        }
    }
}

impl Shift {
    pub async fn begin(plan: Plan) -> Self {
        let settings = [
            ("shared_preload_libraries", "pg_stat_statements"),
            ("log_line_prefix", server_errors::PREFIX),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
        let server = Server::start(Options { settings, ..copied() }).unwrap();
        let db = database_on(&server).await;
        let mut unknown = plan.table.unknown.to_vec();
        if plan.has_statement_statistics {
            db.connect().await.batch_execute("create extension pg_stat_statements").await.unwrap();
        } else {
            unknown.push(Unknown::ClaimSuccess);
        }

        // No job runs or has failed, as on most days when somebody saves a profile.
        let mut application = Application::new(plan.table, db.conninfo()).await;
        application.add_backlog(3, chrono::TimeDelta::zero()).await;
        let _errors = NoServerErrors::on(&server, &db);
        let home = Home { folder: tempfile::tempdir().unwrap(), db };
        home.furnish(plan);
        application.start_new_worker().await;
        application.start_new_worker().await;
        application.start_producer().await;

        let drained = home.folder.path().join("drained");
        let command = format!("echo $PGWAKE_JOB_ID >> {}", drained.display());
        let screen = Screen::start(&[home.db.conninfo(), "--command", &command], &home.env(), (140, 42));
        let shift = Self {
            table: plan.table,
            log: Vec::new(),
            application,
            screen,
            compares_figures: true,
            unknown,
            drained,
            first_profile: home.profile(),
            home,
            _errors,
            _server: server,
        };
        shift.until_healthy().await;
        shift
    }

    pub fn fail(&self, what: &str, frame: &Frame) -> ! {
        let truth = frame.read_in().map(|span| self.application.ledger().truth(span));
        panic!("{}, after {:?}: {what}\nthe ledger: {truth:?}\n{}", self.table.name, self.log, frame.text)
    }

    /// Waits for a state. The figures of every frame on the way must agree with the ledger.
    pub async fn until(&self, what: &str, mut is_reached: impl FnMut(&Frame, &Ledger) -> bool) -> Frame {
        let began = Instant::now();
        loop {
            let frame = Frame::new(self.screen.text());
            let outcome = {
                let _settled = self.application.settle().await;
                let ledger = self.application.ledger();
                let span = frame.read_in().filter(|_| self.compares_figures);
                span.map_or(Ok(()), |span| Figures::of(&frame).compare(&ledger, span))
                    .map(|()| is_reached(&frame, &ledger))
            };
            match outcome {
                Ok(true) => return frame,
                Ok(false) if began.elapsed() < LIMIT => {
                    tokio::time::sleep(Duration::from_millis(200)).await
                }
                Ok(false) => self.fail(&format!("not within {LIMIT:?}: {what}"), &frame),
                Err(wrong) => self.fail(&wrong, &frame),
            }
        }
    }

    pub async fn until_shown(&self, part: &str) -> Frame {
        self.until(part, |frame, _| frame.has(part)).await
    }

    /// Fails unless something holds on every fresh frame, while some more jobs arrive.
    pub async fn keeps(&self, what: &str, holds: impl Fn(&Frame) -> bool) {
        let enough = self.application.ledger().jobs.len() + STEADY_JOBS;
        let is_over = |frame: &Frame, ledger: &Ledger| {
            frame.read_in().is_some() && (!holds(frame) || ledger.jobs.len() >= enough)
        };
        let frame = self.until(what, is_over).await;
        if !holds(&frame) {
            self.fail(&format!("it doesn't stay so: {what}"), &frame);
        }
    }

    /// Waits for a headline that warns or pages, and then sees that it stays with its keys.
    pub async fn steady_fault(&self, what: &str, is_it: impl Fn(&Headline) -> bool) -> Headline {
        let is_shown = |frame: &Frame, _: &Ledger| {
            frame.read_in().is_some() && frame.headline().is_some_and(|it| is_it(&it))
        };
        let headline = self.until(what, is_shown).await.headline().unwrap();
        self.keeps(&format!("{headline:?}"), |frame| frame.headline().as_ref() == Some(&headline)).await;
        headline
    }

    async fn until_healthy(&self) {
        let is_complete = |frame: &Frame| Figures::of(frame).are_complete(&self.unknown);
        self.until("healthy, with all figures", |frame, _| {
            frame.read_in().is_some() && frame.is_healthy() && is_complete(frame)
        })
        .await;
        self.keeps("all figures are known", is_complete).await;
    }

    pub async fn ask_after_episode(&mut self) {
        let last = self.application.ledger().last_id();
        self.until("the episode's jobs are done", |_, ledger| ledger.is_done_up_to(last)).await;
        self.until_healthy().await;
        let frame = Frame::new(self.screen.text());
        let unfinished = self.application.unfinished().await;
        let checks =
            [self.compare_fresh_start(), self.compare_runs(last, &unfinished), self.compare_profile()];
        if let Some(wrong) = checks.into_iter().find_map(Result::err) {
            self.fail(&wrong, &frame);
        }
    }

    fn compare_fresh_start(&self) -> Result<(), String> {
        let status: Value = serde_json::from_str(&self.home.run(&["status", "--json"]).out).unwrap();
        let verdict = &status["queues"][0]["diagnosis"];
        if verdict["level"] == "ok" { Ok(()) } else { Err(format!("a fresh start says {verdict}")) }
    }

    fn compare_runs(&self, last: i64, unfinished: &[i64]) -> Result<(), String> {
        for (id, job) in self.application.ledger().jobs.range(..=last) {
            let has_run_once = job.successes == 1 && (job.runs == 1 || job.may_run_again);
            if !has_run_once || *job.state() != State::Done || unfinished.contains(id) {
                return Err(format!("job {id} didn't get done in one run: {job:?}"));
            }
        }
        Ok(())
    }

    /// The saved profile may have gained something, but has lost no column, word or state.
    fn compare_profile(&self) -> Result<(), String> {
        let (first, now) = (&self.first_profile, self.home.profile());
        let has = |section: &str, key: &str| now.get(section).and_then(|section| section.get(key));
        for section in ["columns", "states", "conditions"] {
            for (key, value) in first.get(section).and_then(toml::Value::as_table).into_iter().flatten() {
                if has(section, key) != Some(value) {
                    return Err(format!("the profile has lost {section}.{key} = {value}:\n{now}"));
                }
            }
        }
        let usual = |profile: &toml::Table| {
            profile.get("usual_words").and_then(toml::Value::as_array).cloned().unwrap_or_default()
        };
        for state in usual(first) {
            if !usual(&now).contains(&state) && has("states", state.as_str().unwrap()).is_none() {
                return Err(format!("the profile has lost the state {state}:\n{now}"));
            }
        }
        Ok(())
    }
}
