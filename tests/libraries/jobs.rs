//! Brings jobs into each state, with a driver's producer and worker. The README here lists the fields.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::{Value, json};

use crate::driver::{Driver, Worker};

const HOUR: u64 = 3600;

/// A job that a driver has added.
pub struct Job {
    /// Its id as pgwake shows it.
    pub id: String,
    /// Its name in the ledger.
    number: String,
}

impl Job {
    /// How often it has started so far.
    pub fn runs(&self, driver: &Driver) -> usize {
        started(&driver.ledger, &self.number)
    }

    /// When it first started, in seconds since 1970.
    pub fn first_start(&self, driver: &Driver) -> Option<f64> {
        let text = std::fs::read_to_string(&driver.ledger).ok()?;
        let end = format!(" began {}", self.number);
        text.lines().find_map(|line| line.strip_suffix(&end)?.parse().ok())
    }
}

/// Counts how often the job with this name in the ledger has started so far.
pub fn started(ledger: &Path, name: &str) -> usize {
    noted(ledger, "began", name)
}

fn noted(ledger: &Path, event: &str, name: &str) -> usize {
    let text = std::fs::read_to_string(ledger).unwrap_or_default();
    text.lines().filter(|line| line.splitn(3, ' ').skip(1).eq([event, name])).count()
}

/// Jobs that succeed are of the first kind. Those that fail take the others in turn, so no batch has both.
fn kinds(driver: &Driver) -> &'static [&'static str] {
    match driver.library() {
        // Each kind has a table of its own there, and the tests expect one queue.
        "absurd" | "pgmq" | "pgmq-rs" => &["mail"],
        // Messages of the last kind are stored as JSON.
        "symfony-messenger" => &["mail", "invoice", "json"],
        _ => &["mail", "invoice"],
    }
}

/// Adds a job for each object, which has the fields in which it differs from the usual job.
fn add(driver: &Driver, changes: impl IntoIterator<Item = Value>) -> Result<Vec<Job>, String> {
    static NUMBERS: AtomicU64 = AtomicU64::new(1);
    let mut jobs = Vec::new();
    for change in changes {
        let id = NUMBERS.fetch_add(1, Ordering::Relaxed);
        let mut job = json!({
            "id": id, "kind": "mail", "ms": 0, "fail": 0, "delay": 0, "attempts": 3, "lease": HOUR,
        });
        job.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
        jobs.push(job);
    }
    let ids = driver.produce(&jobs)?;
    Ok(ids.into_iter().zip(jobs).map(|(id, job)| Job { id, number: job["id"].to_string() }).collect())
}

fn start_worker<'a>(driver: &'a Driver, kinds: &[&str], holds: bool) -> Result<Worker<'a>, String> {
    let settings =
        json!({"kinds": kinds, "concurrency": 4, "batches": true, "patient": true, "keeps_failed": true});
    driver.start_worker(settings, holds)
}

fn wait_for_ledger(driver: &Driver, worker: &mut Worker, event: &str, jobs: &[Job]) -> Result<(), String> {
    worker.until(|| {
        let lacking = jobs.iter().find(|job| noted(&driver.ledger, event, &job.number) == 0);
        Ok(lacking.map(|job| format!("{event:?} of job {}", job.id)))
    })
}

/// Waits until the library has recorded these counts, as far as it has them. Then it stops the worker.
fn stop_at(driver: &Driver, mut worker: Worker, wanted: &Value) -> Result<Value, String> {
    let mut own = Value::Null;
    worker.until(|| {
        own = counts(driver)?;
        let mut states = wanted.as_object().unwrap().iter();
        let agrees = states.all(|(state, count)| own[state].is_null() || own[state] == *count);
        Ok((!agrees).then(|| format!("the counts {wanted} instead of {own}")))
    })?;
    worker.stop()?;
    Ok(own)
}

/// Creates the schema with the library's own migrations.
pub fn create_schema(driver: &Driver) -> Result<(), String> {
    driver.run("install", &[json!({"kinds": kinds(driver), "eager": true})])
}

/// The library's own counts. One that it doesn't have is null.
pub fn counts(driver: &Driver) -> Result<Value, String> {
    driver.ask("counts", &[json!(kinds(driver))])
}

/// Runs two jobs that succeed and three that fail, in an empty queue. Returns the library's counts.
pub fn finish(driver: &Driver) -> Result<Value, String> {
    let kinds = kinds(driver);
    // pgmq has no state for a message that failed.
    let failures = if driver.library().starts_with("pgmq") { 0 } else { 3 };
    let failing = kinds[1.min(kinds.len() - 1)..].iter().cycle().take(failures);
    let failing = failing.map(|kind| json!({"kind": kind, "fail": 1, "attempts": 1}));
    let jobs = add(driver, [json!({}), json!({})].into_iter().chain(failing))?;
    let mut worker = start_worker(driver, kinds, false)?;
    wait_for_ledger(driver, &mut worker, "done", &jobs[..2])?;
    wait_for_ledger(driver, &mut worker, "failed", &jobs[2..])?;
    let ended = json!({"ready": 0, "scheduled": 0, "running": 0, "failed": failures, "done": 2});
    stop_at(driver, worker, &ended)
}

/// Starts two jobs that never finish, and returns them with their workers.
pub fn hold(driver: &Driver) -> Result<(Vec<Worker<'_>>, Vec<Job>), String> {
    // Graphile Worker locks the key, too.
    let jobs = add(driver, [json!({"key": "held"}), json!({})])?;
    // A worker of Underway starts its second task only after a wake-up or a minute.
    let count = if driver.library() == "underway" { 2 } else { 1 };
    let mut workers: Vec<Worker> =
        (0..count).map(|_| start_worker(driver, &["mail"], true)).collect::<Result<_, _>>()?;
    wait_for_ledger(driver, &mut workers[0], "began", &jobs)?;
    Ok((workers, jobs))
}

/// Adds five jobs that are due, and four that are due in an hour. Returns them in this order.
pub fn add_waiting(driver: &Driver) -> Result<(Vec<Job>, Vec<Job>), String> {
    let due = (0..5).map(|n| json!({"form": n % 4}));
    let later = (0..4).map(|n| json!({"form": n, "delay": HOUR}));
    match driver.name.as_str() {
        // These releases have no delays.
        "dbos@1.14.0" | "dbos@2.10.0" => Ok((add(driver, due)?, Vec::new())),
        // A task waits for a time only after a worker has put it to sleep.
        "absurd" => {
            let later = add(driver, later)?;
            stop_at(driver, start_worker(driver, &["mail"], false)?, &json!({"scheduled": later.len()}))?;
            Ok((add(driver, due)?, later))
        }
        _ => {
            let mut due = add(driver, due.chain(later))?;
            let later = due.split_off(5);
            Ok((due, later))
        }
    }
}

/// Runs a worker until these jobs are done, none is due, and only the `held` ones run. Returns the library's counts.
pub fn work_off(driver: &Driver, jobs: &[Job], held: usize) -> Result<Value, String> {
    let mut worker = start_worker(driver, &["mail"], false)?;
    wait_for_ledger(driver, &mut worker, "done", jobs)?;
    stop_at(driver, worker, &json!({"ready": 0, "running": held}))
}
