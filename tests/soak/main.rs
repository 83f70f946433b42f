//! The soak test: producers, three workers and the dashboard in a pseudo-terminal run while a random fault hits every
//! few seconds. At the end, the queue and an independent witness (`witness.sql`) show whether every promise held.
//! Run it with `tests/soak/run [--seconds N] [--seed N]`.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod evidence;
mod failover;
mod faults;
mod fleet;
mod guest;
mod job;
mod judge;
mod keys;
mod producers;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/proxy.rs"]
#[allow(dead_code)]
mod proxy;
mod report;
mod scene;
mod watch;

use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fastrand::Rng;
use pgwake::text::count;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;

use evidence::Evidence;
use faults::Breaker;
use fleet::{Fleet, WORKERS};
use judge::{Findings, SESSIONS};
use producers::Producers;
use report::{Report, Trouble, say};
use scene::Scene;
use watch::{AllTaken, Dashboard, Heads, heads};

const USAGE: &str = "usage: soak [--seconds N] [--seed N]";
/// Time limit for the workers and the dashboard to start and open their sessions.
const WARM_WITHIN: Duration = Duration::from_secs(60);
/// Time limit, after the last fault, for all jobs to finish and all sessions to reconnect.
const SETTLED_WITHIN: Duration = Duration::from_secs(120);
/// The number of sessions counts as steady once it hasn't changed for this long.
const STEADY: Duration = Duration::from_secs(3);

struct Options {
    seconds: u64,
    seed: u64,
}

impl Options {
    fn parse(mut args: impl Iterator<Item = String>) -> Option<Self> {
        let mut options = Self { seconds: 60, seed: fastrand::u64(..1_000_000) };
        while let Some(arg) = args.next() {
            let value = args.next()?.parse().ok()?;
            match arg.as_str() {
                "--seconds" => options.seconds = value,
                "--seed" => options.seed = value,
                _ => return None,
            }
        }
        Some(options)
    }
}

fn main() -> ExitCode {
    let mut args = std::env::args().skip(1).peekable();
    if args.peek().is_some_and(|arg| arg == "--job") {
        return job::run();
    }
    let Some(options) = Options::parse(args) else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    println!("soak of {} s, --seed {}", options.seconds, options.seed);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    let held = runtime.block_on(async {
        tokio::select! {
            held = soak(&options) => held,
            () = told_to_end() => false,
        }
    });
    if held {
        return ExitCode::SUCCESS;
    }
    println!("again: tests/soak/run --seconds {} --seed {}", options.seconds, options.seed);
    ExitCode::FAILURE
}

/// Waits for a signal that would otherwise kill this program and leave its workers running.
async fn told_to_end() {
    let kinds = [SignalKind::terminate(), SignalKind::interrupt(), SignalKind::hangup()];
    let mut all = kinds.map(|kind| signal(kind).unwrap());
    futures_util::future::select_all(all.iter_mut().map(|s| Box::pin(s.recv()))).await;
    println!("interrupted");
}

/// Runs the whole soak test. Returns whether all promises held.
async fn soak(options: &Options) -> bool {
    let mut rng = Rng::with_seed(options.seed);
    let trouble = Trouble::default();
    let scene = Scene::set().await;
    let fleet = Fleet::start(&scene, &trouble);
    let dashboard = Dashboard::start(&scene.conninfo);
    let sessions = warm_up(&scene, &dashboard).await;
    say(&format!("{WORKERS} workers and the dashboard are there, {sessions} sessions"));

    let all_heads = Arc::new(Mutex::new(Heads::default()));
    let taken = AllTaken::default();
    let mut watchers = JoinSet::new();
    watchers.spawn(watch::watch_heads(dashboard.clone(), all_heads.clone()));
    watchers.spawn(watch::watch_processes(dashboard.pid(), fleet.clone(), taken.clone()));
    let keeper = {
        let fleet = fleet.clone();
        tokio::spawn(async move { fleet.look_after().await })
    };
    let began = Instant::now();
    let producers = Producers::start(&scene, &mut rng);
    let mut breaker = Breaker {
        scene: scene.clone(),
        fleet: fleet.clone(),
        dashboard: dashboard.clone(),
        told: producers.told.clone(),
        trouble: trouble.clone(),
        rng,
        counts: std::collections::BTreeMap::new(),
        lasting: JoinSet::new(),
    };
    breaker.run(began + Duration::from_secs(options.seconds)).await;
    say("no more faults");
    let told = producers.stop().await;
    say("no more jobs");

    let unfinished = "select count(*) from pgwake.jobs where status not in ('done', 'failed')";
    let unfinished = scene.until(unfinished, SETTLED_WITHIN, |n| n == 0).await;
    say("every job has ended, or will not");
    let sessions_end = scene.until(SESSIONS, SETTLED_WITHIN, |n| n == sessions).await;
    let took = began.elapsed();
    let last_heads = last_look(&scene, &dashboard).await;
    let quit = dashboard.quit();
    keeper.abort();
    let slowest_leave = fleet.stop().await;
    watchers.shutdown().await;
    let left = scene.until(SESSIONS, SETTLED_WITHIN, |n| n == 0).await;

    let all_heads = std::mem::take(&mut *all_heads.lock().unwrap());
    let taken = std::mem::take(&mut *taken.lock().unwrap());
    let findings = Findings {
        counts: std::mem::take(&mut breaker.counts),
        told: &told,
        unfinished,
        sessions: (sessions, sessions_end),
        left,
        took,
        heads: &all_heads,
        last_heads,
        taken: &taken,
        quit,
        slowest_leave,
        trouble: trouble.take(),
        evidence: Evidence { folder: fleet.folder(), server_log: scene.log_path() },
    };
    let mut report = Report::default();
    judge::judge(&scene.hand().await, &findings, &mut report).await;
    report.print()
}

/// Waits until all workers and the dashboard are up and the number of sessions is steady. Returns that number.
async fn warm_up(scene: &Scene, dashboard: &Dashboard) -> i64 {
    let workers = "select count(*) from pgwake.workers";
    let all = i64::try_from(WORKERS).unwrap();
    scene.until(workers, WARM_WITHIN, |n| n == all).await.expect("every worker");
    let listens = |text: &str| heads(text).0.contains("● pgwake listens");
    dashboard.until(WARM_WITHIN, listens).await.expect("a dashboard that listens");
    let (mut sessions, mut since) = (0, Instant::now());
    let steady = scene.until(SESSIONS, WARM_WITHIN, |n| {
        if std::mem::replace(&mut sessions, n) != n {
            since = Instant::now();
        }
        since.elapsed() > STEADY
    });
    steady.await.expect("a steady number of sessions")
}

/// Waits until the overview shows the final state: listening, no jobs left, and the right number of failed jobs.
/// Returns its header lines, or the whole screen on a timeout.
async fn last_look(scene: &Scene, dashboard: &Dashboard) -> Result<String, String> {
    let failed = scene.number("select count(*) from pgwake.jobs where status = 'failed'").await;
    let tidy = keys::tidy(dashboard).await;
    dashboard.resize(watch::SIZES[0]);
    let failed = format!("Why jobs failed · {} failed for good", count(failed.unsigned_abs()));
    let true_now = |text: &str| {
        let (first, second) = heads(text);
        let is_calm = ["healthy", "oldest 0s"].iter().all(|words| second.contains(words));
        // Poison jobs never succeed, which is a finding for five minutes after the last of them.
        first.contains("● pgwake listens")
            && (is_calm || second.contains("poison jobs fail"))
            && [" 0 ready  ", " 0 held  "].iter().all(|words| text.contains(words))
    };
    let mut seen = dashboard.until(SETTLED_WITHIN, true_now).await;
    if seen.is_ok() {
        dashboard.press("f");
        seen = dashboard.until(SETTLED_WITHIN, |text| text.contains(&failed)).await;
    }
    seen.map(|text| format!("{} / {}", heads(&text).0.trim(), heads(&text).1.trim()))
        .map_err(|text| format!("after {tidy}, with {failed}:\n{text}"))
}
