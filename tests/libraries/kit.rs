//! What the Rust drivers share. The README here explains their commands.

#![allow(dead_code, reason = "no driver needs all of it")]

use std::fs::OpenOptions;
use std::hash::{BuildHasher, RandomState};
use std::io::Write;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;
use sqlx::PgPool;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};

pub type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub trait Driver {
    async fn install(pool: &PgPool, kinds: &[String]) -> Outcome;
    async fn produce(pool: &PgPool) -> Outcome<Value>;
    async fn work(pool: &PgPool, kinds: &[String], concurrency: usize) -> Outcome;
    async fn counts(pool: &PgPool, kinds: &[String]) -> Outcome<Value>;
}

pub fn report_start() {
    println!("started");
}

fn note(event: &str, job: &Value) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time after 1970").as_secs_f64();
    let path = std::env::var("LEDGER").expect("LEDGER");
    let mut ledger = OpenOptions::new().create(true).append(true).open(path).expect("the ledger");
    ledger.write_all(format!("{now} {event} {}\n", job["id"]).as_bytes()).expect("a line in the ledger");
}

/// A number from 0 to 1. The standard library gives each `RandomState` different keys.
fn random() -> f64 {
    RandomState::new().hash_one(()) as f64 / u64::MAX as f64
}

/// The time until a job is due, unless it's due at once.
pub fn delay(job: &Value) -> Option<Duration> {
    job["delay"].as_f64().filter(|seconds| *seconds > 0.0).map(Duration::from_secs_f64)
}

pub async fn run_job(job: Value) -> Result<(), String> {
    note("began", &job);
    if std::env::var_os("PEER_HOLD").is_some() {
        std::future::pending::<()>().await;
    }
    tokio::time::sleep(Duration::from_secs_f64(job["ms"].as_f64().expect("ms") / 1000.0)).await;
    if random() < job["fail"].as_f64().expect("fail") {
        note("failed", &job);
        return Err("the mail server refused the message".to_owned());
    }
    note("done", &job);
    Ok(())
}

/// Adds a job for each line of standard input, and returns their ids. Like a web server, it outlives a failure.
pub async fn add_jobs(mut add: impl AsyncFnMut(&str, &Value) -> Outcome<String>) -> Outcome<Value> {
    report_start();
    let mut ids = Vec::new();
    for line in std::io::stdin().lines() {
        let job: Value = serde_json::from_str(&line?)?;
        match add(job["kind"].as_str().ok_or("a job needs a kind")?, &job).await {
            Ok(id) => {
                note("added", &job);
                ids.push(id);
            }
            Err(error) => eprintln!("{error}"),
        }
    }
    Ok(ids.into())
}

/// Runs the command of the command line, and prints its answer as one line of JSON.
pub async fn main<D: Driver>() -> Outcome {
    let mut words = std::env::args().skip(1);
    let command = words.next().unwrap_or_default();
    let argument: Value = words.next().map_or(Ok(Value::Null), |word| serde_json::from_str(&word))?;
    let list = |kinds: &Value| serde_json::from_value::<Vec<String>>(kinds.clone());
    // Connections open on demand. Underway needs one for each running job, which sqlx's limit of 10 prevents.
    let pool = PgPoolOptions::new().max_connections(50).connect_with(PgConnectOptions::new()).await?;
    match command.as_str() {
        "install" => D::install(&pool, &list(&argument["kinds"])?).await?,
        "produce" => println!("{}", D::produce(&pool).await?),
        "work" => {
            let concurrency = serde_json::from_value(argument["concurrency"].clone())?;
            D::work(&pool, &list(&argument["kinds"])?, concurrency).await?;
        }
        "counts" => println!("{}", D::counts(&pool, &list(&argument)?).await?),
        _ => return Err("the commands are: install JSON, produce, work JSON, counts JSON".into()),
    }
    Ok(())
}
