//! An outage under a running dashboard and a running worker, and what has to hold in all of them: nobody exits,
//! nobody spins, the head line tells the truth in time, everything comes back by itself, no session is left over,
//! every job is done once, and `q` leaves at once while it lasts.

#![allow(dead_code)]

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use pgwake::demo::{Options, Server};
use tokio_postgres::Client;

use super::program::{self, Screen};
use super::support::queue::{number, run};
use super::support::{DEADLINE, Db, database_on, on_tcp, wait_until};

/// A fault that can be noticed is told within this time.
pub const AT_ONCE: Duration = Duration::from_secs(2);
/// One that says nothing, within this.
pub const SILENT: Duration = Duration::from_secs(10);
/// How long an outage lasts after it was told.
const LASTS: Duration = Duration::from_secs(4);
/// Longest that `q` may take.
const LEAVES: Duration = Duration::from_secs(2);
/// Share of a core that either program may use while it lasts.
const CALM: f64 = 0.10;

/// A server, a dashboard and a worker that runs a command for each job.
pub struct Stage {
    pub server: Server,
    pub db: Db,
    pub screen: Screen,
    /// What connects, in key=value form.
    pub text: String,
    worker: Child,
    log: PathBuf,
    effects: PathBuf,
    wanted: i64,
}

/// How an outage is to be told.
pub struct Outage {
    /// Its name, in the table of outages.
    pub name: &'static str,
    /// Within this time.
    pub within: Duration,
    /// By the screen, of which the two head lines come first.
    pub says: fn(&str) -> bool,
    /// Whether it lasts until it is mended; otherwise it is over by itself.
    pub lasts: bool,
}

/// A session as soon as the server takes one.
async fn patiently(conninfo: &str) -> Client {
    let attempt = async || tokio_postgres::connect(conninfo, tokio_postgres::NoTls).await.ok();
    let (client, connection) = wait_until("a session", DEADLINE, attempt).await;
    tokio::spawn(connection);
    client
}

/// By its socket, as superuser.
pub async fn plainly(_: &Server, db: &Db) -> String {
    db.conninfo().to_owned()
}

/// Processor time of a process so far.
fn busy(pid: u32) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).expect("a living process");
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap().split_whitespace().collect();
    let ticks: u64 = fields[11].parse::<u64>().unwrap() + fields[12].parse::<u64>().unwrap();
    Duration::from_millis(ticks * 10)
}

/// The first line of a screen, the tabs and the verdict.
pub fn head(text: &str) -> String {
    text.lines().take(3).collect::<Vec<_>>().join("\n")
}

/// Whether all is well, by the head lines.
pub fn is_well(text: &str) -> bool {
    let head = head(text);
    head.contains("● listening") && !head.contains("s old") && head.contains("\n ✔ healthy")
}

impl Stage {
    /// Starts all three; `way` makes the connection string of the two programs from that of the database.
    pub async fn new(settings: &[(&str, &str)], way: impl AsyncFnOnce(&Server, &Db) -> String) -> Self {
        Self::with(settings, way, &[]).await
    }

    /// The same with an environment for the two programs.
    pub async fn with(
        settings: &[(&str, &str)],
        way: impl AsyncFnOnce(&Server, &Db) -> String,
        env: &[(&str, &str)],
    ) -> Self {
        let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let server = on_tcp(Options { settings, ..Options::default() });
        let db = database_on(&server).await;
        assert_eq!(program::run(&["migrate", db.conninfo()], &[], "").code, 0);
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
        let screen = Screen::start(&[&text, "--profile", "jobs"], env, (200, 50));
        screen.wait("all is well", is_well);
        let mut stage = Self { server, db, screen, text, worker, log, effects, wanted: 0 };
        stage.enqueue().await;
        stage.until_all_done().await;
        stage.until_settled().await;
        stage
    }

    /// A session of the test's own, past whatever is between.
    pub async fn admin(&self) -> Client {
        patiently(self.db.conninfo()).await
    }

    /// The same in another database, for what cannot be done from within.
    pub async fn outside(&self) -> Client {
        patiently(&self.server.conninfo("postgres")).await
    }

    /// Ten jobs more.
    pub async fn enqueue(&mut self) {
        run(&self.admin().await, "select pgwake.enqueue('mail', '{}') from generate_series(1, 10)").await;
        self.wanted += 10;
    }

    /// How many there are.
    pub fn wanted(&self) -> i64 {
        self.wanted
    }

    /// The table was made anew: what was in it is gone by somebody's hand, and what is wanted begins anew.
    pub fn begin_anew(&mut self) {
        self.wanted = 0;
        fs::write(&self.effects, "").unwrap();
    }

    /// Until all that was enqueued is done, each once.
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

    /// Sessions of the two programs.
    pub async fn sessions(&self) -> i64 {
        let sql = "select count(*) from pg_stat_activity where application_name like 'pgwake/%'";
        number(&self.outside().await, sql).await
    }

    /// One to watch with, one for the slow lane, one to listen with, one for actions; the worker has two.
    async fn until_settled(&self) {
        wait_until("as many sessions as ever", DEADLINE, async || {
            (self.sessions().await == 6).then_some(())
        })
        .await;
    }

    /// Pids of their sessions of one purpose.
    pub async fn pids(&self, purpose: &str) -> Vec<i32> {
        let sql = format!("select pid from pg_stat_activity where application_name ~ '^pgwake/{purpose}'");
        self.outside().await.query(&sql, &[]).await.unwrap().iter().map(|r| r.get(0)).collect()
    }

    /// Ends all their sessions.
    pub async fn terminate(&self) {
        let sql =
            "select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgwake/%'";
        run(&self.outside().await, sql).await;
    }

    fn share(&self, since: (Instant, Duration, Duration)) -> (f64, f64) {
        let (began, screen, worker) = since;
        let lasted = began.elapsed().as_secs_f64();
        let of = |pid: u32, before: Duration| (busy(pid) - before).as_secs_f64() / lasted;
        (of(self.screen.pid(), screen), of(self.worker.id(), worker))
    }

    /// Breaks, looks at everything, mends, looks again; then breaks once more and leaves.
    pub async fn survives(
        mut self,
        outage: Outage,
        mut breaks: impl AsyncFnMut(&mut Self),
        mut mends: impl AsyncFnMut(&mut Self),
    ) {
        let began = Instant::now();
        breaks(&mut self).await;
        let text = self.screen.wait(outage.name, outage.says);
        let told = began.elapsed();
        assert!(told <= outage.within, "{}: told after {told:?}", outage.name);
        let said = head(&text);

        let since = (Instant::now(), busy(self.screen.pid()), busy(self.worker.id()));
        // a time to look at, not to wait for something: nobody may spin, or change the tale
        while since.0.elapsed() < LASTS {
            let text = self.screen.text();
            assert!(!outage.lasts || !is_well(&text), "{}: a false light\n{}", outage.name, head(&text));
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let (screen, worker) = self.share(since);
        assert!(screen < CALM && worker < CALM, "{}: {screen:.3} and {worker:.3} of a core", outage.name);
        assert!(self.worker.try_wait().unwrap().is_none(), "the worker lives: {}", self.says());

        let mended = Instant::now();
        mends(&mut self).await;
        self.screen.wait("all is well again", is_well);
        let back = mended.elapsed();
        self.enqueue().await;
        self.until_all_done().await;
        self.until_settled().await;

        breaks(&mut self).await;
        self.screen.wait(outage.name, outage.says);
        self.screen.press("q");
        let (code, left) = self.screen.end();
        assert_eq!(code, 0);
        assert!(left <= LEAVES, "{}: q took {left:?}", outage.name);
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
        let stopped = asked.elapsed();
        assert!(status.success(), "{status}: {}", self.says());
        assert!(stopped < Duration::from_secs(6), "{}: the worker took {stopped:?}", outage.name);
        mends(&mut self).await;
        let gone = async || (self.sessions().await == 0).then_some(());
        wait_until("no session is left", DEADLINE, gone).await;

        let row = format!(
            "{} | {} | {:.2} s | {:.1} % / {:.1} % | {:.1} s | {:.2} s | {:.2} s\n",
            outage.name,
            words(&said),
            told.as_secs_f64(),
            screen * 100.0,
            worker * 100.0,
            back.as_secs_f64(),
            left.as_secs_f64(),
            stopped.as_secs_f64()
        );
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("outages");
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join(outage.name.replace(' ', "-")), row).unwrap();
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

/// What the head lines say, without what they always say.
fn words(head: &str) -> String {
    let (first, second) = head.split_once('\n').unwrap_or((head, ""));
    let light = first.find(['✖', '▲', '○', '●']).map_or("", |at| &first[at..]);
    let light = light.split("  ").next().unwrap_or_default();
    format!("{} / {}", light.trim(), second.split_whitespace().collect::<Vec<_>>().join(" "))
}
