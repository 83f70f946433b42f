//! Causes an outage while a dashboard and a worker run, and checks what must hold in every outage:
//!
//! * Neither program exits or busy-loops.
//! * The dashboard reports the outage, and `q` still quits.
//! * Both programs recover by themselves and leak no sessions.
//! * Every job runs exactly once.

#![allow(dead_code)]

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use pgwake::demo::{Options, Server};
use tokio_postgres::Client;

use super::program::Screen;
use super::support::figures::{assert_no_busy_loop, report, report_time};
use super::support::queue::{number, run};
use super::support::{DEADLINE, Db, database_on, on_tcp, premigrated, wait_until};
use crate::support::processes::busy;

/// The figure for the time until the dashboard reports a fault that causes an error.
pub const AT_ONCE: &str = "error reported";
/// The figure for the time until the dashboard reports a silent fault, such as a frozen session.
pub const SILENT: &str = "silent fault reported";
/// How long an outage lasts after the dashboard has reported it.
const LASTS: Duration = Duration::from_secs(4);

/// A server, a dashboard and a worker that runs a command for each job.
pub struct Stage {
    pub server: Server,
    pub db: Db,
    pub screen: Screen,
    /// The key=value connection string that both programs use.
    pub text: String,
    worker: Child,
    log: PathBuf,
    effects: PathBuf,
    wanted: i64,
}

/// How the dashboard must report an outage.
pub struct Outage {
    /// The outage's name in failure messages.
    pub name: &'static str,
    /// Which of the benchmark's limits applies to the report.
    pub within: &'static str,
    /// Checks whether the text of the screen reports the outage.
    pub says: fn(&str) -> bool,
    /// Whether the outage lasts until the test fixes it. If not, it ends by itself.
    pub lasts: bool,
}

/// Opens a session, retrying until the server accepts it. The server's idle timeout doesn't apply to it.
async fn patiently(conninfo: &str) -> Client {
    let conninfo = format!("{conninfo} options='-c idle_session_timeout=0'");
    let attempt = async || tokio_postgres::connect(&conninfo, tokio_postgres::NoTls).await.ok();
    let (client, connection) = wait_until("a session", DEADLINE, attempt).await;
    tokio::spawn(connection);
    client
}

/// The connection string for the superuser on the server's Unix socket.
pub async fn plainly(_: &Server, db: &Db) -> String {
    db.conninfo().to_owned()
}

/// The top three lines of the screen, down to the headline.
pub fn head(text: &str) -> String {
    text.lines().take(3).collect::<Vec<_>>().join("\n")
}

/// Whether the top of the screen shows a working listener, fresh figures and a healthy queue.
pub fn is_well(text: &str) -> bool {
    let head = head(text);
    head.contains("● pgwake listens") && !head.contains("s old") && head.contains("\n ✔ healthy")
}

impl Stage {
    /// Starts the server, the dashboard and the worker. `way` builds the connection string for both programs.
    pub async fn new(settings: &[(&str, &str)], way: impl AsyncFnOnce(&Server, &Db) -> String) -> Self {
        Self::with(settings, way, &[]).await
    }

    /// Starts the server, the dashboard and the worker, with extra environment variables for both programs.
    pub async fn with(
        settings: &[(&str, &str)],
        way: impl AsyncFnOnce(&Server, &Db) -> String,
        env: &[(&str, &str)],
    ) -> Self {
        let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let server = on_tcp(Options { settings, ..premigrated() });
        let db = database_on(&server).await;
        let text = way(&server, &db).await;
        let folder =
            PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("outage-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let at = |what: &str| folder.join(format!("{}-{what}", server.port()));
        let (log, effects) = (at("log"), at("effects"));
        fs::write(&effects, "").unwrap();
        let command = format!("echo $PGWAKE_JOB_ID >> {}", effects.display());
        let worker = Command::new(env!("CARGO_BIN_EXE_pgwake"))
            .args(["work", &text, "--profile", "jobs", "--name", "w", "--fallback", "2s", "--grace", "1s"])
            .args(["--budget", "off", "--", "sh", "-c", &command])
            .env_clear()
            .env("PATH", std::env::var("PATH").unwrap())
            .env("HOME", &folder)
            .envs(env.iter().copied())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(&log).unwrap())
            .spawn()
            .unwrap();
        // The dashboard must see the worker before its first job, or that job is missing from the worker's figures.
        let admin = patiently(db.conninfo()).await;
        let has_reported = async || number(&admin, "select count(*) from pgwake.workers").await == 1;
        wait_until("the worker reports", DEADLINE, async || has_reported().await.then_some(())).await;
        drop(admin);
        let screen = Screen::start(&[&text, "--profile", "jobs"], env, (200, 50));
        screen.wait("all is well", is_well);
        let mut stage = Self { server, db, screen, text, worker, log, effects, wanted: 0 };
        stage.enqueue().await;
        stage.until_all_done().await;
        stage.until_settled().await;
        stage
    }

    /// Opens a direct session in the test's database, bypassing any proxy.
    pub async fn admin(&self) -> Client {
        patiently(self.db.conninfo()).await
    }

    /// Opens a direct session in the database `postgres`, for work that can't be done inside the test's database.
    pub async fn outside(&self) -> Client {
        patiently(&self.server.conninfo("postgres")).await
    }

    /// Enqueues ten more jobs.
    pub async fn enqueue(&mut self) {
        run(&self.admin().await, "select pgwake.enqueue('mail', '{}') from generate_series(1, 10)").await;
        self.wanted += 10;
    }

    /// How many jobs have been enqueued.
    pub fn wanted(&self) -> i64 {
        self.wanted
    }

    /// Forgets all jobs so far. Call this after dropping and recreating the table.
    pub fn begin_anew(&mut self) {
        self.wanted = 0;
        fs::write(&self.effects, "").unwrap();
    }

    /// Waits until every enqueued job is done, and checks that each ran once.
    pub async fn until_all_done(&self) {
        let client = self.admin().await;
        let done = "select count(*) from pgwake.jobs where status = 'done'";
        wait_until("every job is done", DEADLINE, async || {
            (number(&client, done).await == self.wanted).then_some(())
        })
        .await;
        assert_eq!(number(&client, "select max(attempts) from pgwake.jobs").await, 1);
        let text = fs::read_to_string(&self.effects).unwrap();
        let mut ran: Vec<&str> = text.lines().collect();
        ran.sort_unstable();
        let all = ran.len();
        ran.dedup();
        assert_eq!((all as i64, ran.len() as i64), (self.wanted, self.wanted), "each ran once: {text}");
    }

    /// Counts the sessions of the dashboard and the worker.
    pub async fn sessions(&self) -> i64 {
        let sql = "select count(*) from pg_stat_activity where application_name like 'pgwake/%'";
        number(&self.outside().await, sql).await
    }

    /// Waits until there are six sessions. The worker has two. The dashboard has one each for the fast sampler, the
    /// slow sampler, LISTEN and operations.
    async fn until_settled(&self) {
        wait_until("as many sessions as ever", DEADLINE, async || {
            (self.sessions().await == 6).then_some(())
        })
        .await;
    }

    /// The backend pids of both programs' sessions with this purpose.
    pub async fn pids(&self, purpose: &str) -> Vec<i32> {
        let sql = format!("select pid from pg_stat_activity where application_name ~ '^pgwake/{purpose}'");
        self.outside().await.query(&sql, &[]).await.unwrap().iter().map(|r| r.get(0)).collect()
    }

    /// Terminates all sessions of both programs.
    pub async fn terminate(&self) {
        let sql =
            "select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgwake/%'";
        run(&self.outside().await, sql).await;
    }

    /// Causes the outage and checks both programs, then fixes it and checks that they recover. Finally causes it
    /// again and checks that both can exit during it.
    pub async fn survives(
        mut self,
        outage: Outage,
        mut breaks: impl AsyncFnMut(&mut Self),
        mut mends: impl AsyncFnMut(&mut Self),
    ) {
        // Figures that a slow machine has let go stale must not pass for the report.
        self.screen.wait("all is well", is_well);
        let began = Instant::now();
        breaks(&mut self).await;
        self.screen.wait(outage.name, outage.says);
        report_time(outage.within, began.elapsed());

        let since = Instant::now();
        let programs = [("the dashboard", self.screen.pid()), ("the worker", self.worker.id())];
        let before = programs.map(|(_, pid)| busy(pid));
        // Watch for a fixed time: neither program may busy-loop, and a lasting outage must never look healthy.
        while since.elapsed() < LASTS {
            let text = self.screen.text();
            assert!(!outage.lasts || !is_well(&text), "{}: a false light\n{}", outage.name, head(&text));
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        for ((program, pid), before) in programs.into_iter().zip(before) {
            let spent = busy(pid) - before;
            report("processor use", 100.0 * spent.div_duration_f64(since.elapsed()));
            assert_no_busy_loop(&format!("{}: {program}", outage.name), spent, since.elapsed());
        }
        assert!(self.worker.try_wait().unwrap().is_none(), "the worker lives: {}", self.says());

        mends(&mut self).await;
        self.screen.wait("all is well again", is_well);
        self.enqueue().await;
        self.until_all_done().await;
        self.until_settled().await;

        breaks(&mut self).await;
        self.screen.wait(outage.name, outage.says);
        self.screen.press("q");
        let (code, left) = self.screen.end();
        assert_eq!(code, 0);
        report_time("exit of the dashboard", left);
        let asked = Instant::now();
        let pid = self.worker.id().to_string();
        assert!(Command::new("kill").args(["-TERM", &pid]).status().unwrap().success());
        let status = loop {
            if let Some(status) = self.worker.try_wait().unwrap() {
                break status;
            }
            assert!(asked.elapsed() < DEADLINE, "the worker does not end: {}", self.says());
            tokio::time::sleep(Duration::from_millis(10)).await;
        };
        report_time("exit of the worker", asked.elapsed());
        assert!(status.success(), "{status}: {}", self.says());
        mends(&mut self).await;
        let gone = async || (self.sessions().await == 0).then_some(());
        wait_until("no session is left", DEADLINE, gone).await;
    }

    /// What the worker has logged.
    pub fn says(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        let _ = self.worker.kill();
        let _ = self.worker.wait();
    }
}
