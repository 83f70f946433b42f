//! What the Rust drivers share. A driver's command line is: FOLDER_OF_THE_LIBRARY COMMAND [JSON]

use std::fs::OpenOptions;
use std::hash::{BuildHasher, RandomState};
use std::io::Write;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;
use sqlx::PgPool;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};

pub type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub trait Driver {
    async fn install(pool: &PgPool) -> Outcome;
    async fn produce(pool: &PgPool) -> Outcome;
    async fn work(pool: &PgPool, kinds: &[String], concurrency: usize) -> Outcome;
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

pub async fn run_job(job: Value) -> Result<(), String> {
    note("began", &job);
    tokio::time::sleep(Duration::from_secs_f64(job["ms"].as_f64().expect("ms") / 1000.0)).await;
    if random() < job["fail"].as_f64().expect("fail") {
        note("failed", &job);
        return Err("the mail server refused the message".to_owned());
    }
    note("done", &job);
    Ok(())
}

/// Adds a job for each line of standard input. Like a web server, it outlives a failed attempt.
pub async fn add_jobs(mut add: impl AsyncFnMut(&str, &Value) -> Outcome) -> Outcome {
    report_start();
    for line in std::io::stdin().lines() {
        let job: Value = serde_json::from_str(&line?)?;
        match add(job["kind"].as_str().ok_or("a job needs a kind")?, &job).await {
            Ok(()) => note("added", &job),
            Err(error) => eprintln!("{error}"),
        }
    }
    Ok(())
}

pub async fn main<D: Driver>() -> Outcome {
    let arguments: Vec<String> = std::env::args().skip(2).collect();
    // Connections open on demand. Underway needs one for each running job, which sqlx's limit of 10 prevents.
    let pool = PgPoolOptions::new().max_connections(50).connect_with(PgConnectOptions::new()).await?;
    match arguments.as_slice() {
        [command] if command == "install" => D::install(&pool).await,
        [command] if command == "produce" => D::produce(&pool).await,
        [command, worker] if command == "work" => {
            let worker: Value = serde_json::from_str(worker)?;
            let kinds: Vec<String> = serde_json::from_value(worker["kinds"].clone())?;
            D::work(&pool, &kinds, serde_json::from_value(worker["concurrency"].clone())?).await
        }
        _ => Err("the commands are: install, produce, work JSON".into()),
    }
}
