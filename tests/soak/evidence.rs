//! Evidence for debugging a broken promise: the handlers' traces, which are kept outside the database, the logs of the
//! workers and the server, and the witness's records.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chrono::{DateTime, Utc};
use tokio_postgres::Client;

use super::report::Report;

/// Environment variable with the evidence folder. Handlers inherit it from their worker.
pub const FOLDER: &str = "SOAK_EVIDENCE";
/// Environment variable with the name of the worker that runs a handler.
pub const WORKER: &str = "SOAK_WORKER";
/// The file that all handlers write to.
const RUNS: &str = "runs";
/// How much of each log is shown before a job's first event and after its last.
const AROUND: Duration = Duration::from_secs(12);
/// The maximum number of jobs to show evidence for.
const JOBS: usize = 3;

fn stamp(at: DateTime<Utc>) -> String {
    at.format("%Y-%m-%d %H:%M:%S%.3f").to_string()
}

/// The trace of one handler run. Each line is a single append, so lines of concurrent handlers don't get mixed up.
pub struct Trace {
    file: Option<File>,
    who: String,
}

impl Trace {
    /// Starts the trace of this process for one attempt of a job.
    pub fn new(job: i64, attempt: i32) -> Self {
        let folder = std::env::var_os(FOLDER).map(PathBuf::from);
        let file =
            folder.and_then(|f| OpenOptions::new().create(true).append(true).open(f.join(RUNS)).ok());
        let worker = std::env::var(WORKER).unwrap_or_default();
        Self {
            file,
            who: format!("job {job} attempt {attempt} of {worker}, process {}", std::process::id()),
        }
    }

    /// Appends a line with a timestamp.
    pub fn note(&self, what: &str) {
        let line = format!("{} {}: {what}\n", stamp(Utc::now()), self.who);
        if let Some(mut file) = self.file.as_ref() {
            let _ = file.write_all(line.as_bytes());
        }
    }
}

/// The locations of the evidence.
pub struct Evidence {
    /// Holds the handlers' traces, one log named after each worker, and subfolders with the workers' diagnostics.
    pub folder: PathBuf,
    pub server_log: PathBuf,
}

impl Evidence {
    /// Adds a timeline to the report for the first few jobs with a broken promise.
    pub async fn tell(&self, client: &Client, jobs: &[i64], report: &mut Report) {
        for job in jobs.iter().take(JOBS) {
            let mut lines = vec![format!("job {job}")];
            let mut all = witnessed(client, *job).await;
            all.extend(self.runs(*job));
            all.sort();
            if let (Some(first), Some(last)) = (all.first(), all.last())
                && let (Some(from), Some(to)) = (time_of(first), time_of(last))
            {
                all.extend(self.logs(from - AROUND, to + AROUND));
                all.sort();
            }
            lines.extend(all);
            report.evidence(lines);
        }
    }

    fn runs(&self, job: i64) -> Vec<String> {
        let text = std::fs::read_to_string(self.folder.join(RUNS)).unwrap_or_default();
        let mark = format!(" job {job} ");
        text.lines().filter(|line| line.contains(&mark)).map(|line| format!("{line} [run]")).collect()
    }

    /// Log lines of the server and of all workers, since any of them may have held or taken over the job.
    fn logs(&self, from: DateTime<Utc>, to: DateTime<Utc>) -> Vec<String> {
        let workers = std::fs::read_dir(&self.folder).into_iter().flatten().flatten();
        let workers = workers.map(|entry| entry.path()).filter(|path| is_worker(path));
        let mut all = Vec::new();
        for path in workers {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let more = self.folder.join(format!("{name}.state/pgwake/pgwake.log"));
            for (path, name) in [(path, name.clone()), (more, format!("{name}, diagnostics"))] {
                all.extend(lines_of(&path, from, to).into_iter().map(|line| format!("{line} [{name}]")));
            }
        }
        all.extend(lines_of(&self.server_log, from, to).into_iter().map(|line| format!("{line} [server]")));
        all
    }
}

fn is_worker(path: &Path) -> bool {
    path.is_file() && path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("soak-"))
}

/// Parses the timestamp at the start of a log line. All logs use UTC, including the server's.
fn time_of(line: &str) -> Option<DateTime<Utc>> {
    let text = line.get(..23)?.replace('T', " ");
    let time = chrono::NaiveDateTime::parse_from_str(&text, "%Y-%m-%d %H:%M:%S%.3f").ok()?;
    Some(time.and_utc())
}

fn lines_of(path: &Path, from: DateTime<Utc>, to: DateTime<Utc>) -> Vec<String> {
    let text = std::fs::read(path).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let within = |line: &&str| time_of(line).is_some_and(|at| from <= at && at <= to);
    text.lines()
        .filter(within)
        .map(|line| format!("{} {}", stamp(time_of(line).unwrap_or_default()), &line[23..]))
        .collect()
}

/// The witness's records of a job, and the job's row in the queue.
async fn witnessed(client: &Client, job: i64) -> Vec<String> {
    let time = "to_char(at at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS.MS')";
    let sql = format!(
        "select {time} || ' ' || move || ' as attempt ' || attempt || ', then ' || state || ', by ' || who
             || ', transaction ' || xid || ' before ' || lsn || ' [witness]' from soak.moves where job = $1
         union all select {time} || ' BREACH: ' || why || ', by ' || who || ' [witness]' from soak.breaches where job = $1
         union all select {time} || ' run ' || id || ' of attempt ' || attempt || ', good ' || good
             || ', transaction ' || xmin || ' [table of runs]' from soak.runs where job = $1
         union all select to_char(coalesce(finished_at, now()) at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS.MS')
             || ' ' || to_jsonb(j)::text || ' [queue]' from pgwake.jobs j where id = $1"
    );
    let rows = client.query(&sql, &[&job]).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
    rows.iter().map(|row| row.get(0)).collect()
}
