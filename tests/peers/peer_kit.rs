//! Code that the Rust drivers share. Each driver is a separate program that implements the test runner's commands.

#![allow(dead_code)]

use std::error::Error;
use std::fmt::Display;
use std::io::Write;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

/// The result of a command.
pub type Answer = Result<Value, Box<dyn Error + Send + Sync>>;

/// The database's connection URL.
pub fn url() -> String {
    std::env::var("DATABASE_URL").expect("DATABASE_URL")
}

/// Whether the "send" handler blocks in this process instead of finishing.
fn holds() -> bool {
    std::env::var("PEER_HOLD").is_ok_and(|v| v == "1")
}

/// Logs the start or end of a run. A line this short is appended atomically.
pub fn note(job: impl Display, what: &str) {
    let path = std::env::var("PEER_RUNS").expect("PEER_RUNS");
    let mut runs = std::fs::OpenOptions::new().append(true).open(path).expect("the list of runs");
    runs.write_all(format!("{job} {what}\n").as_bytes()).expect("a line");
}

/// The body of the handler "send".
pub async fn run_send(job: impl Display) {
    note(&job, "start");
    if holds() {
        tokio::time::sleep(Duration::from_secs(3600)).await;
    }
    note(&job, "end");
}

/// Polls `probe` until it returns a value. Panics after 60 s.
pub async fn until<T, F: Future<Output = Option<T>>>(what: &str, mut probe: impl FnMut() -> F) -> T {
    let end = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(answer) = probe().await {
            return answer;
        }
        assert!(Instant::now() < end, "not within 60 s: {what}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Prints a result as one line of JSON. A command that never returns calls this itself.
pub fn say(answer: &Value) {
    println!("{answer}");
}

/// Waits until two jobs are running, prints their ids, and then never returns.
pub async fn tell_held<T, F: Future<Output = Option<Vec<String>>>>(mut held: impl FnMut() -> F) -> T {
    let two = |ids: &Vec<String>| ids.len() == 2;
    let ids = until("both are held", || {
        let held = held();
        async { held.await.filter(two) }
    })
    .await;
    say(&json!({"holding": ids}));
    std::future::pending().await
}

/// The test runner's commands, implemented with a library's client and worker.
#[allow(async_fn_in_trait)]
pub trait Peer {
    /// Creates the schema with the library's own migrations.
    async fn migrate(&self) -> Answer;
    /// Adds two jobs that succeed and three that fail, and runs a worker until all have finished.
    async fn finish(&self) -> Answer;
    /// Adds two jobs whose handlers block, prints their ids, and keeps running.
    async fn hold(&self) -> Answer;
    /// Adds `count` jobs that are due in `hours` hours.
    async fn add(&self, count: usize, hours: u64) -> Answer;
    /// The library's own job counts.
    async fn counts(&self) -> Answer;
    /// Runs a worker until this job has finished.
    async fn work(&self, id: &str) -> Answer;
}

/// Runs the command given on the command line and prints its result as one line of JSON. Then exits without waiting for
/// a worker's threads.
pub async fn main(peer: impl Peer) -> ! {
    let mut args = std::env::args().skip(1);
    let (name, id) = (args.next().expect("a command"), args.next());
    let answer = match name.as_str() {
        "migrate" => peer.migrate().await,
        "finish" => peer.finish().await,
        "hold" => peer.hold().await,
        "wait" => {
            peer.add(5, 0).await.expect("jobs that are due");
            peer.add(4, 1).await
        }
        "counts" => peer.counts().await,
        "work" => peer.work(&id.expect("an id")).await,
        other => panic!("no command {other}"),
    };
    match answer {
        Ok(answer) => {
            say(&answer);
            std::process::exit(0);
        }
        Err(e) => {
            eprintln!("{e}");
            std::process::exit(1);
        }
    }
}
