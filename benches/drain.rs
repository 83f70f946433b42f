//! Compares the worker with the server's own speed: `cargo bench --bench drain [-- PART…]`.
//!
//! The parts are `rates`, `wake`, `snapshot`, `due`, `idle` and `memory`. All of them run by default. `quick` makes
//! everything smaller, and a number limits `rates` to that batch size. Runs that are compared take turns on one
//! throwaway server, and their medians are printed.
//!
//! * rates: jobs per second with no-op handlers, by batch size and number of sessions. The baseline is pgbench running
//!   the same prepared claim and finish statements, with the same plans and number of clients.
//! * wake: the time from the commit's return to the handler's start, compared with a bare NOTIFY.
//! * snapshot: claim times while a million jobs pass under an old snapshot.
//! * due: the number of statements for jobs that become due one after another.
//! * memory and idle: the memory and CPU use of the worker process.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use pgwake::config;
use pgwake::demo::{Options, Server};
use pgwake::model::{Event, WorkerEvent};
use pgwake::postgres::{self, Conninfo, Purpose, Session};
use pgwake::queue::profile::Profile;
use pgwake::queue::{ClaimRequest, Job, JobFilter, Mark, Queue};
use pgwake::worker::{self, Handler, HandlerError, Practice, Setup, Stop};
use tokio_postgres::{AsyncMessage, Client, NoTls};

const LEASE: Duration = Duration::from_secs(120);

fn main() {
    let words: Vec<String> = std::env::args().skip(1).filter(|a| !a.starts_with('-')).collect();
    let quick = words.iter().any(|w| w == "quick");
    let batch: Option<usize> = words.iter().find_map(|w| w.parse().ok());
    let is_part = |w: &&str| *w != "quick" && w.parse::<usize>().is_err();
    let parts: Vec<&str> = words.iter().map(String::as_str).filter(is_part).collect();
    let wanted = |part: &str| parts.is_empty() || parts.contains(&part);
    let settings = [
        ("shared_preload_libraries", "pg_stat_statements"),
        ("pg_stat_statements.track_utility", "on"),
        ("max_wal_size", "8GB"),
    ];
    let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    let server = Server::start(Options { settings, ..Options::default() }).expect("a server");
    let runtime = runtime();
    runtime.block_on(async {
        connect(&server.conninfo("postgres")).await.batch_execute("create database bench").await.unwrap();
        let bench = Bench::new(&server, quick).await;
        println!(
            "PostgreSQL {}, {} cores, fsync {}, synchronous_commit {}",
            server.binaries().version(),
            std::thread::available_parallelism().map_or(0, usize::from),
            bench.text("select current_setting('fsync')").await,
            bench.text("select current_setting('synchronous_commit')").await
        );
        if wanted("rates") {
            bench.rates(server.binaries().program("pgbench"), batch).await;
        }
        if wanted("wake") {
            bench.wake().await;
        }
        if wanted("memory") {
            bench.memory().await;
        }
        if wanted("snapshot") {
            bench.snapshot().await;
        }
        if wanted("due") {
            bench.due().await;
        }
        if wanted("idle") {
            bench.idle().await;
        }
    });
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

async fn connect(conninfo: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(conninfo, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

fn quantile(values: &mut [f64], q: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    let last = values.len().saturating_sub(1);
    values.get(((last as f64) * q).round() as usize).copied().unwrap_or(f64::NAN)
}

fn median(mut values: Vec<f64>) -> f64 {
    quantile(&mut values, 0.5)
}

fn three(mut values: Vec<f64>) -> String {
    let at = [0.5, 0.95, 0.99].map(|q| quantile(&mut values, q));
    format!("p50 {:.3} ms  p95 {:.3} ms  p99 {:.3} ms ({} times)", at[0], at[1], at[2], values.len())
}

struct Bench {
    text: String,
    conninfo: Conninfo,
    db: Client,
    queue: Queue,
    quick: bool,
}

/// A handler that reports when it started.
struct Tell(mpsc::Sender<(String, Instant)>);

impl Handler for Tell {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        let _ = self.0.send((job.id, Instant::now()));
        Ok(())
    }
}

/// A worker on its own thread and runtime, which stand in for a separate process.
struct Running {
    stop: Stop,
    claims: Arc<Mutex<Vec<(Instant, f64, u64)>>>,
    thread: std::thread::JoinHandle<worker::Summary>,
}

impl Running {
    fn start<H: Handler>(setup: Setup, handler: H) -> Self {
        let (stop, ear) = Stop::new();
        let claims: Arc<Mutex<Vec<_>>> = Arc::default();
        let told = claims.clone();
        let sink = Arc::new(move |event: Event| {
            if let Event::Worker(WorkerEvent::Claim { ms, jobs, .. }) = event {
                told.lock().unwrap().push((Instant::now(), ms, jobs));
            }
        });
        let thread = std::thread::spawn(move || {
            runtime().block_on(worker::run(setup, handler, None, sink, ear)).unwrap()
        });
        Self { stop, claims, thread }
    }

    fn stop(self) {
        self.stop.stop();
        self.thread.join().unwrap();
    }
}

impl Bench {
    async fn new(server: &Server, quick: bool) -> Self {
        let text = server.conninfo("bench");
        let migrated = Command::new(env!("CARGO_BIN_EXE_pgwake"))
            .args(["migrate", &text, "--scratch"])
            .output()
            .unwrap();
        assert!(migrated.status.success(), "{migrated:?}");
        let options = postgres::Options { conninfo: Some(text.clone()), ..postgres::Options::default() };
        let conninfo = Conninfo::resolve(&options, &|_| None).unwrap();
        let session = Session::connect(&conninfo, Purpose::Work).await.unwrap();
        let queue = Queue::open(&session, Profile::find("jobs").unwrap()).await.unwrap();
        let db = connect(&text).await;
        db.batch_execute("create extension pg_stat_statements").await.unwrap();
        Self { text, conninfo, db, queue, quick }
    }

    async fn text(&self, sql: &str) -> String {
        self.db.query_one(&format!("select ({sql})::text"), &[]).await.unwrap().get(0)
    }

    fn setup(&self, settings: config::WorkerSettings, until_empty: bool) -> Setup {
        Setup {
            name: "bench".to_owned(),
            conninfo: self.conninfo.clone(),
            profiles: vec![Profile::find("jobs").unwrap()],
            settings,
            until_empty,
        }
    }

    /// Replaces all jobs with `jobs` due jobs, whose due times are 3 ms apart.
    async fn fill(&self, jobs: usize) {
        self.db
            .batch_execute(&format!(
                "truncate pgwake.jobs;
                 insert into pgwake.jobs (job_type, run_at)
                 select 't', now() - ({jobs} - i) * interval '3 ms' from generate_series(1, {jobs}) i"
            ))
            .await
            .unwrap();
        for sql in ["vacuum analyze pgwake.jobs", "checkpoint"] {
            self.db.batch_execute(sql).await.unwrap();
        }
    }

    fn open_up(batch: usize, sessions: usize) -> config::WorkerSettings {
        let concurrency = (batch * 2).max(10);
        config::WorkerSettings {
            batch,
            concurrency,
            sessions,
            budget: None,
            ..config::WorkerSettings::default()
        }
    }

    /// Drains the queue. Returns jobs per second, from sending the first claim to recording the last result.
    async fn drain(&self, jobs: usize, settings: config::WorkerSettings) -> f64 {
        self.fill(jobs).await;
        let running = Running::start(self.setup(settings, true), Practice::Noop);
        let claims = running.claims.clone();
        let done = tokio::task::spawn_blocking(move || (running.thread.join().unwrap(), Instant::now()));
        let (summary, end) = done.await.unwrap();
        assert_eq!(usize::try_from(summary.done).unwrap(), jobs);
        let (first, ms, _) = claims.lock().unwrap()[0];
        jobs as f64 / (end.duration_since(first).as_secs_f64() + ms / 1000.0)
    }

    /// The baseline: jobs per second of pgbench running the queue's own statements. `finish` names the statement that
    /// finishes jobs, `done_at_once` or `remove_at_once`.
    async fn floor(
        &self,
        pgbench: &std::path::Path,
        jobs: usize,
        batch: usize,
        sessions: usize,
        finish: &str,
    ) -> f64 {
        self.fill(jobs).await;
        let all = self.queue.statements();
        let of = |name: &str| all.iter().find(|(n, _)| *n == name).unwrap().1.to_owned();
        let claim = of("claim")
            .replace("$1", &batch.to_string())
            .replace("$2", "'bench'")
            .replace("$3", "120")
            .replace("$4", "'-infinity'")
            .replace("$5", "(select gen_random_uuid())")
            .replace("$6", "'{}'")
            .replace("$7", "'{}'")
            .replace("$8", "0");
        // the last SELECT names its columns on two lines
        let columns = claim.rfind("select k.id").unwrap();
        let from = columns + claim[columns..].find("from (\n").unwrap();
        let all =
            "select array_agg(k.id)::text as ids, array_agg(k.token)::text as tokens, max(g.n) as n\n";
        let claim = format!("{}{all}{}", &claim[..columns], &claim[from..]);
        assert!(claim.contains("array_agg"), "{claim}");
        let finish = of(finish).replace("$1", ":ids").replace("$2", ":tokens");
        let script = std::env::temp_dir().join(format!("pgwake-drain-{}.sql", std::process::id()));
        std::fs::write(&script, format!("{claim} \\gset\n{finish};\n")).unwrap();
        let passes = jobs / batch / sessions;
        let out = Command::new(pgbench)
            .args(["-n", "-M", "prepared", "-j", &sessions.min(2).to_string()])
            .args(["-c", &sessions.to_string(), "-t", &passes.to_string(), "-f"])
            .arg(&script)
            .arg(&self.text)
            .env(
                "PGOPTIONS",
                "-c jit=off -c enable_seqscan=off -c enable_bitmapscan=off -c enable_sort=off \
                 -c enable_hashjoin=off -c enable_mergejoin=off",
            )
            .output()
            .unwrap();
        let _ = std::fs::remove_file(&script);
        let said = String::from_utf8_lossy(&out.stdout).into_owned();
        assert!(out.status.success(), "{said}{}", String::from_utf8_lossy(&out.stderr));
        let tps = said.lines().find_map(|l| l.strip_prefix("tps = ")).unwrap();
        let tps: f64 = tps.split(' ').next().unwrap().parse().unwrap();
        tps * batch as f64
    }

    async fn rates(&self, pgbench: std::path::PathBuf, only: Option<usize>) {
        println!("\njobs per second     |          history kept          |      gone when done (keep 0)");
        println!("batch sessions jobs | pgwake   pgbench   ratio       | pgwake   pgbench   ratio");
        for (batch, jobs) in [(1, 2_000), (10, 20_000), (100, 100_000)] {
            if only.is_some_and(|only| only != batch) {
                continue;
            }
            for sessions in [1, 2, 4] {
                let jobs =
                    if self.quick { jobs / 4 } else { jobs } / (batch * sessions) * (batch * sessions);
                let mut all = [const { Vec::new() }; 4];
                for _ in 0..if self.quick { 1 } else { 3 } {
                    let kept = Self::open_up(batch, sessions);
                    let gone = config::WorkerSettings { keep: Some(Duration::ZERO), ..kept };
                    all[0].push(self.drain(jobs, kept).await);
                    all[1].push(self.floor(&pgbench, jobs, batch, sessions, "done_at_once").await);
                    all[2].push(self.drain(jobs, gone).await);
                    all[3].push(self.floor(&pgbench, jobs, batch, sessions, "remove_at_once").await);
                }
                let m = all.map(median);
                println!(
                    "{batch:>5} {sessions:>8} {jobs:>6} | {:>6.0}    {:>6.0}   {:>5.2}        | {:>6.0}    {:>6.0}   {:>5.2}",
                    m[0],
                    m[1],
                    m[0] / m[1],
                    m[2],
                    m[3],
                    m[2] / m[3]
                );
            }
        }
        for (batch, sessions) in [(500, 2)] {
            if only.is_some_and(|only| only != batch) {
                continue;
            }
            let jobs = if self.quick { 50_000 } else { 200_000 };
            let kept = Self::open_up(batch, sessions);
            let gone = config::WorkerSettings { keep: Some(Duration::ZERO), ..kept };
            let (a, b) = (self.drain(jobs, kept).await, self.drain(jobs, gone).await);
            println!("{batch:>5} {sessions:>8} {jobs:>6} | {a:>6.0}                         | {b:>6.0}");
        }
    }

    async fn wake(&self) {
        self.fill(0).await;
        println!("\nwake-up, from the return of the commit");
        let n = if self.quick { 20 } else { 100 };
        println!("  bare NOTIFY to a listener      {}", three(self.bare(n).await));
        for (eager, what) in
            [(true, "eager, to the handler's start "), (false, "debounced, to the handler's start")]
        {
            let (tell, told) = mpsc::channel();
            let s = config::WorkerSettings { eager, ..config::WorkerSettings::default() };
            let running = Running::start(self.setup(s, false), Tell(tell));
            let claims = running.claims.clone();
            while claims.lock().unwrap().is_empty() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            let mut waits = Vec::new();
            let enqueue = self.db.prepare("select pgwake.enqueue('t')").await.unwrap();
            for _ in 0..if eager { n } else { n / 2 } {
                // Stay quiet for longer than the debounce interval.
                tokio::time::sleep(Duration::from_millis(260)).await;
                self.db.query_one(&enqueue, &[]).await.unwrap();
                let committed = Instant::now();
                let (_, began) = told.recv_timeout(Duration::from_secs(10)).unwrap();
                waits.push(began.saturating_duration_since(committed).as_secs_f64() * 1000.0);
            }
            println!("  {what} {}", three(waits));
            running.stop();
        }
    }

    /// Measures the latency of a bare NOTIFY between two sessions of this program, in milliseconds.
    async fn bare(&self, n: usize) -> Vec<f64> {
        let (tell, told) = mpsc::channel();
        let text = self.text.clone();
        std::thread::spawn(move || {
            runtime().block_on(async {
                let (client, mut connection) = tokio_postgres::connect(&text, NoTls).await.unwrap();
                let listen = client.batch_execute("listen bare");
                let read = async {
                    loop {
                        let message = std::future::poll_fn(|cx| connection.poll_message(cx)).await;
                        match message {
                            Some(Ok(AsyncMessage::Notification(_))) => {
                                if tell.send(Instant::now()).is_err() {
                                    return;
                                }
                            }
                            Some(Ok(_)) => {}
                            _ => return,
                        }
                    }
                };
                let _ = tokio::join!(listen, read);
            });
        });
        tokio::time::sleep(Duration::from_millis(300)).await;
        let mut waits = Vec::new();
        for _ in 0..n {
            tokio::time::sleep(Duration::from_millis(50)).await;
            self.db.batch_execute("notify bare").await.unwrap();
            let committed = Instant::now();
            let heard = told.recv_timeout(Duration::from_secs(5)).unwrap();
            waits.push(heard.saturating_duration_since(committed).as_secs_f64() * 1000.0);
        }
        waits
    }

    /// Times three kinds of claim in turn, each for ten fresh jobs: from the head, from the mark, and from the mark
    /// without expired leases. Also times the query for when the next job is due, with and without leases.
    async fn claims(&self, session: &Session, mark: Mark, times: usize) -> ([Vec<f64>; 5], Mark) {
        let (mut all, mut last) = ([const { Vec::new() }; 5], mark);
        for i in 0..times * 3 {
            let add = "insert into pgwake.jobs (job_type) select 't' from generate_series(1, 10)";
            self.db.batch_execute(add).await.unwrap();
            let (from, only_waiting) = ([Mark::HEAD, last, last][i % 3], i % 3 == 2);
            let began = Instant::now();
            let claim = self
                .queue
                .claim_with(
                    session,
                    &ClaimRequest { from, only_waiting, ..ClaimRequest::new("bench", 10, LEASE) },
                )
                .await
                .unwrap();
            let ms = began.elapsed().as_secs_f64() * 1000.0;
            assert_eq!(claim.jobs.len(), 10);
            all[i % 3].push(ms);
            last = last.max(claim.last_due.earlier_by(Duration::from_secs(2)));
            let claims: Vec<_> = claim.jobs.iter().map(|j| (j.id.clone(), j.token.clone())).collect();
            self.queue.done(session, &claims).await.unwrap();
            if i % 3 == 2 {
                for (i, only_waiting) in [(3, false), (4, true)] {
                    let began = Instant::now();
                    let which = JobFilter::default();
                    self.queue.next_due(session, last, &which, only_waiting).await.unwrap();
                    all[i].push(began.elapsed().as_secs_f64() * 1000.0);
                }
            }
        }
        (all, last)
    }

    async fn snapshot(&self) {
        let jobs = if self.quick { 100_000 } else { 1_000_000 };
        let times = if self.quick { 20 } else { 100 };
        println!("\nclaims of 10 while {jobs} jobs pass under an old snapshot");
        let session = Session::connect(&self.conninfo, Purpose::Work).await.unwrap();
        let show = |when: &str, all: [Vec<f64>; 5]| {
            let what = [
                "from the head",
                "from the mark",
                "only waiting jobs",
                "when the next is due",
                "when the next waiting one is",
            ];
            for (what, times) in what.iter().zip(all) {
                println!("  {when:<7} {what:<28}  {}", three(times));
            }
        };
        self.fill(0).await;
        let (all, mark) = self.claims(&session, Mark::HEAD, times).await;
        show("before", all);
        self.fill(jobs).await;
        let old = connect(&self.text).await;
        old.batch_execute("begin isolation level repeatable read; select 1 from pgwake.jobs limit 1")
            .await
            .unwrap();
        let began = Instant::now();
        let settings = Self::open_up(100, 1);
        let running = Running::start(self.setup(settings, true), Practice::Noop);
        let claims = running.claims.clone();
        tokio::task::spawn_blocking(move || running.thread.join().unwrap()).await.unwrap();
        let of: Vec<f64> = claims.lock().unwrap().iter().filter(|c| c.2 == 100).map(|c| c.1).collect();
        let tenth = (of.len() / 10).max(1);
        println!(
            "  the worker's own claims of 100, first tenth of the way  {}",
            three(of[..tenth].to_vec())
        );
        println!(
            "  the worker's own claims of 100, last tenth of the way   {}",
            three(of[of.len() - tenth..].to_vec())
        );
        // Claims are slowest when the first jobs' leases would have expired: then their dead index entries are in the
        // way.
        let worst = settings.lease + Duration::from_secs(5);
        tokio::time::sleep(worst.saturating_sub(began.elapsed())).await;
        let (all, mark) = self.claims(&session, mark, times).await;
        show("during", all);
        old.batch_execute("commit").await.unwrap();
        self.db.batch_execute("vacuum pgwake.jobs").await.unwrap();
        let (all, _) = self.claims(&session, mark, times).await;
        show("after", all);
    }

    fn work(&self, more: &[&str]) -> std::process::Child {
        Command::new(env!("CARGO_BIN_EXE_pgwake"))
            .args(["work", &self.text, "--handler", "noop", "--profile", "jobs"])
            .args(more)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    }

    async fn memory(&self) {
        let jobs = if self.quick { 50_000 } else { 200_000 };
        self.fill(jobs).await;
        let args = [
            "--batch",
            "100",
            "--concurrency",
            "100",
            "--sessions",
            "2",
            "--budget",
            "off",
            "--until-empty",
        ];
        let mut child = self.work(&args);
        let mut most: f64 = 0.0;
        while child.try_wait().unwrap().is_none() {
            most = most.max(status(child.id(), "VmHWM:"));
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        println!("\nmemory: {most:.1} MiB at the most, 100 concurrent no-op jobs, {jobs} jobs");
    }

    /// Counts the worker's statements for 500 jobs that become due 10 ms apart.
    async fn due(&self) {
        self.fill(0).await;
        let add = "insert into pgwake.jobs (job_type, run_at)
                   select 't', now() + interval '4 s' + n * interval '10 ms' from generate_series(1, 500) n";
        self.db.batch_execute(add).await.unwrap();
        let mut child = self.work(&["--budget", "off"]);
        tokio::time::sleep(Duration::from_secs(3)).await;
        self.db.batch_execute("select pg_stat_statements_reset()").await.unwrap();
        let rest = "select count(*)::text from pgwake.jobs where status <> 'done'";
        while self.text(rest).await != "0" {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        // Only the worker quotes the table's name, so this leaves out the benchmark's own statements.
        let calls = "select sum(calls) from pg_stat_statements where query like '%\"jobs\"%'";
        let late = "select round(1000 * extract(epoch from max(finished_at - run_at))) from pgwake.jobs";
        println!(
            "\n500 jobs that become due 10 ms apart: {} statements in 5 s, each job done within {} ms",
            self.text(calls).await,
            self.text(late).await
        );
        child.kill().unwrap();
        child.wait().unwrap();
    }

    async fn idle(&self) {
        self.fill(0).await;
        let fallback = 15;
        let mut child = self.work(&["--eager", "--fallback", "15s"]);
        tokio::time::sleep(Duration::from_secs(4)).await;
        self.db.batch_execute("select pg_stat_statements_reset()").await.unwrap();
        let (cpu, began) = (status_cpu(child.id()), Instant::now());
        tokio::time::sleep(Duration::from_secs(if self.quick { 16 } else { 45 })).await;
        let seconds = began.elapsed().as_secs_f64();
        let share = (status_cpu(child.id()) - cpu) / seconds * 100.0;
        let found = self
            .db
            .query(
                "select calls, left(regexp_replace(query, '\\s+', ' ', 'g'), 60) from pg_stat_statements
                 where query !~ '(pg_stat_statements|pgwake.workers|pg_listening_channels)' and query !~* '^set local'
                 order by 1 desc",
                &[],
            )
            .await
            .unwrap();
        let calls: i64 = found.iter().map(|r| r.get::<_, i64>(0)).sum();
        println!(
            "\nidle, eager, {seconds:.0} s: {share:.3} % of a core, {:.1} MiB, {:.1} statements per fallback interval of \
             {fallback} s beside heartbeats (SET LOCAL not counted)",
            status(child.id(), "VmRSS:"),
            calls as f64 / seconds * f64::from(fallback)
        );
        child.kill().unwrap();
        child.wait().unwrap();
    }
}

/// A figure of `/proc/PID/status` in MiB.
fn status(pid: u32, name: &str) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find(|l| l.starts_with(name)).unwrap_or_default();
    line.split_whitespace().nth(1).and_then(|kb| kb.parse::<f64>().ok()).unwrap_or(0.0) / 1024.0
}

/// CPU time of all live threads, in seconds. Reads the nanoseconds in the first field of `schedstat`, because 10 ms
/// clock ticks would round an idle worker down to zero. Manual: proc(5); kernel documentation, sched-stats.
fn status_cpu(pid: u32) -> f64 {
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let spent = |task: std::fs::DirEntry| {
        let stat = std::fs::read_to_string(task.path().join("schedstat")).unwrap_or_default();
        stat.split(' ').next().and_then(|ns| ns.parse::<f64>().ok()).unwrap_or(0.0)
    };
    tasks.flatten().map(spent).sum::<f64>() / 1e9
}
