//! Tests the example workers in other languages: 100 jobs are waiting, a worker is killed midway, and no job gets lost.

use std::collections::HashSet;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tokio_postgres::{Client, NoTls};

use crate::driver::kill_group;
use crate::program;

pub const WORKERS: [&str; 2] = ["python-worker", "node-worker"];

const LIMIT: Duration = Duration::from_secs(60);

/// A job that starts sooner than this was found by its wake-up: without one, the workers look every 30 s.
const BEFORE_THE_POLL: Duration = Duration::from_secs(20);

/// Installs what a worker imports, and returns the command that starts it.
fn install(name: &str, home: &Path) -> Result<Vec<PathBuf>, String> {
    let language = name.trim_end_matches("-worker");
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(language);
    std::fs::create_dir_all(home).map_err(|e| e.to_string())?;
    let step = |command: &mut Command| match command.stdout(Stdio::null()).status() {
        Ok(status) if status.success() => Ok(()),
        outcome => Err(format!("{command:?}: {outcome:?}")),
    };
    if language == "python" {
        let venv = home.join("venv");
        step(Command::new("python3").args(["-m", "venv"]).arg(&venv))?;
        step(
            Command::new(venv.join("bin/pip"))
                .args(["install", "-q", "-r"])
                .arg(examples.join("requirements.txt")),
        )?;
        return Ok(vec![venv.join("bin/python"), examples.join("worker.py")]);
    }
    for file in ["worker.mjs", "package.json"] {
        std::fs::copy(examples.join(file), home.join(file)).map_err(|e| format!("{file}: {e}"))?;
    }
    step(Command::new("npm").args(["install", "--no-audit", "--no-fund", "--silent"]).current_dir(home))?;
    Ok(vec!["node".into(), home.join("worker.mjs")])
}

struct Worker {
    child: Child,
    lines: Box<dyn Iterator<Item = String>>,
}

impl Worker {
    fn start(command: &[PathBuf], url: &str) -> Result<Self, String> {
        let mut child = Command::new(&command[0])
            .args(&command[1..])
            .arg(url)
            .stdout(Stdio::piped())
            .process_group(0)
            .spawn()
            .map_err(|e| e.to_string())?;
        let mut output = BufReader::new(child.stdout.take().ok_or("no output")?);
        // A kill can cut the last line. That job wasn't finished, so it runs again.
        let lines = std::iter::from_fn(move || {
            let mut line = String::new();
            output.read_line(&mut line).ok()?;
            line.strip_suffix('\n').map(str::to_owned)
        });
        Ok(Self { child, lines: Box::new(lines) })
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if let Ok(None) = self.child.try_wait() {
            kill_group(&mut self.child);
        }
    }
}

/// Waits until a count is reached.
async fn until(client: &Client, count: i64, sql: &str) -> Result<Duration, String> {
    let began = Instant::now();
    loop {
        let found: i64 = client.query_one(sql, &[]).await.map_err(|e| format!("{sql}: {e:?}"))?.get(0);
        if found == count {
            return Ok(began.elapsed());
        }
        if began.elapsed() > LIMIT {
            return Err(format!("{found} instead of {count}: {sql}"));
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Tests one example worker. `url` must point to an empty database.
pub async fn judge(name: &str, home: &Path, url: &str) -> Result<String, String> {
    let command = install(name, home)?;
    let migrated = program::run(&["migrate", url], &[], "");
    if migrated.code != 0 {
        return Err(migrated.err);
    }
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.map_err(|e| e.to_string())?;
    tokio::spawn(connection);
    let run = async |sql: &str| client.batch_execute(sql).await.map_err(|e| format!("{sql}: {e:?}"));
    run("select pgwake.enqueue('mail') from generate_series(1, 100)").await?;

    // While one job is locked, the first worker can't finish them all, however late it's killed.
    run("begin; select from pgwake.jobs order by id desc limit 1 for update").await?;
    // each line ends with the idempotency key of its job
    let mut first = Worker::start(&command, url)?;
    let mut seen: Vec<String> = first.lines.by_ref().take(20).collect();
    kill_group(&mut first.child);
    seen.extend(first.lines.by_ref());
    run("rollback").await?;
    // The server may still be running the killed worker's last statement.
    let others = "select count(*) from pg_stat_activity
        where datname = current_database() and backend_type = 'client backend' and pid <> pg_backend_pid()";
    until(&client, 0, others).await?;
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    let before: i64 = client.query_one(done, &[]).await.map_err(|e| e.to_string())?.get(0);
    if !(19..100).contains(&before) {
        return Err(format!("{before} jobs were done when it was killed"));
    }
    // Expire the killed worker's lease now, instead of waiting five minutes.
    run("update pgwake.jobs set locked_until = now() where status = 'running'").await?;

    let mut second = Worker::start(&command, url)?;
    until(&client, 100, done).await?;
    run("select pgwake.enqueue('mail')").await?;
    let woken = until(&client, 101, done).await?;
    let alive = "select count(*) from pgwake.workers where version = 'SQL' and seen_at > now() - interval '1 minute'";
    until(&client, 2, alive).await?;
    kill_group(&mut second.child);
    seen.extend(second.lines.by_ref());
    let keys: HashSet<&str> = seen.iter().filter_map(|line| line.split(' ').next_back()).collect();
    if keys.len() != 101 || seen.len() > 102 {
        return Err(format!("{} jobs ran {} times", keys.len(), seen.len()));
    }
    if woken > BEFORE_THE_POLL {
        return Err(format!("a wake-up was answered after {woken:.1?}"));
    }
    Ok(format!(
        "killed after {before} jobs, all 101 ran, {} of them twice, woken in {woken:.1?}",
        seen.len() - 101
    ))
}
