//! Regenerates the recordings in `tests/recordings/` from real servers and real workers:
//!
//! ```text
//! cargo test --test offline -- --ignored stage      # takes six minutes, writes raw recordings to target/stories
//! cargo test --test offline -- --ignored compose    # trims them and writes them to tests/recordings
//! PGWAKE_WRITE_DOCS=1 cargo test --test offline     # redraws the pictures from them
//! ```
//!
//! `-- --ignored record_the_tour` makes the tour's recording, in four minutes.
//!
//! Filling the notification queue would take gigabytes, so `compose` derives that recording from the calm one
//! by raising the queue usage. Everything else is real, except that the server's address and the workers' host
//! get neutral names, and the unused queue is left out.

use std::fs::{self, File};
use std::io::{BufWriter, Cursor, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use chrono::SubsecRound;
use pgwake::demo::{Options, Server};
use pgwake::model::*;
use pgwake::recording;
use portable_pty::{CommandBuilder, PtySize, native_pty_system};
use tokio_postgres::{Client, NoTls};

/// How long a scenario is recorded, in seconds. The overview's chart shows five minutes.
const LENGTH: u64 = 320;
/// How long the incident of the tour and the animated picture is recorded, in seconds.
const INCIDENT: u64 = 250;
/// The seconds from the lock until its session is ended.
const LOCKED: std::ops::Range<u64> = 76..120;
/// The seconds at which both workers are killed, and at which the dashboard gets the keys `r` and `w`.
const KILLED: u64 = 148;
const RELEASE: u64 = 192;
const DRAIN: u64 = 203;
/// The workers come back, and the dashboard's worker stops.
const BACK: u64 = 221;
/// A question is open for this many seconds.
const ASKED: u64 = 7;
/// The seconds of the incident that show only in the graphs. They are kept without leases and job types, and with fewer samples.
const SKIPPED: [std::ops::Range<u64>; 3] = [4..58, 152..178, 222..238];
/// How many seconds are kept from the end of a raw recording.
const KEPT: u64 = 305;

/// How many seconds are used from the start of the calm recording.
const CALM: u64 = 289;

/// Individual leases are kept only for this many final seconds, because they make up most of a recording.
const LEASES: u64 = 9;

/// Workers' steps are kept for this many final seconds. The timelines on the wake-ups screen are that long.
const STEPS: u64 = 10;

fn raw() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("stories")
}

fn recordings() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings")
}

/// A server with a queue, and the workers on it.
struct Stage {
    server: Server,
    client: Client,
    workers: Vec<Child>,
    /// To be typed into the dashboard.
    keys: String,
}

impl Stage {
    async fn build() -> Self {
        let server = Server::start(Options::default()).unwrap();
        let admin = connect(&server.conninfo("postgres")).await;
        admin.batch_execute("create database orders").await.unwrap();
        let conninfo = server.conninfo("orders");
        let made = pgwake().args(["migrate", "--scratch", &conninfo]).status().unwrap();
        assert!(made.success());
        let client = connect(&conninfo).await;
        // Start with some jobs that have already failed.
        let failed = "insert into pgwake.jobs (job_type, status, attempts, created_at, finished_at, last_error)
                      select job_type, 'failed', 5, now() - ago * 2, now() - ago * (1 + 0.1 * i), error
                      from (values ('mail.send', 12, '3 min'::interval, 'SMTP 421: try again later'),
                                   ('invoice.render', 5, '9 min', 'no such customer: 4711'),
                                   ('search.index', 2, '40 min', 'timeout after 30 s')) f (job_type, n, ago, error),
                           generate_series(1, n) i";
        client.batch_execute(failed).await.unwrap();
        Self { server, client, workers: Vec::new(), keys: String::new() }
    }

    fn conninfo(&self) -> String {
        self.server.conninfo("orders")
    }

    fn worker(&mut self, name: &str, lease: &str) {
        let conninfo = self.conninfo();
        let args = [
            "work",
            "--queue",
            "jobs",
            "--handler",
            "simulate",
            "--budget",
            "off",
            "--name",
            name,
            "--lease",
            lease,
        ];
        let child = pgwake().args(args).arg(conninfo).stdout(Stdio::null()).spawn().unwrap();
        self.workers.push(child);
    }

    /// Freezes worker `n` with SIGSTOP. It keeps its leases and stops reporting.
    fn stop_worker(&self, n: usize) {
        let pid = self.workers[n].id().to_string();
        assert!(Command::new("kill").args(["-STOP", &pid]).status().unwrap().success());
    }

    /// Ends every listen session.
    async fn end_listeners(&self) {
        let sql = "select pg_terminate_backend(pid) from pg_stat_activity
                   where application_name like '%/listen' and datname = 'orders'";
        self.client.query(sql, &[]).await.unwrap();
    }

    /// Enqueues one second's worth of jobs that take about `ms` each. Most are due now, some later, and a few fail.
    async fn enqueue(&self, second: u64, ms: f64) {
        let wave = 22.0 + 14.0 * (second as f64 / 31.0).sin() + 5.0 * (second as f64 / 4.0).sin();
        let sql = "select count(pgwake.enqueue(
                       (array['mail.send', 'invoice.render', 'search.index'])[1 + i % 3],
                       jsonb_build_object('ms', $2::float8 * (0.2 + 1.6 * random()), 'fail', case when i = 3 then 0.2 else 0 end),
                       now() + case when i % 10 = 9 then '15s'::interval else '0' end))
                   from generate_series(1, $1::int) i";
        self.client.query_one(sql, &[&(wave as i32), &ms]).await.unwrap();
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        for worker in &mut self.workers {
            let _ = worker.kill();
            let _ = worker.wait();
        }
    }
}

fn pgwake() -> Command {
    Command::new(env!("CARGO_BIN_EXE_pgwake"))
}

async fn connect(conninfo: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(conninfo, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// Records a scenario with the dashboard for `length` seconds. `happens` is called every second.
async fn watch(name: &str, mut stage: Stage, length: u64, mut happens: impl AsyncFnMut(&mut Stage, u64)) {
    let out = raw().join(name).with_extension("jsonl");
    let _ = fs::remove_file(&out);
    let size = PtySize { rows: 36, cols: 120, pixel_width: 0, pixel_height: 0 };
    let pair = native_pty_system().openpty(size).unwrap();
    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_pgwake"));
    command.args(["--record", out.to_str().unwrap(), "--handler", "simulate", &stage.conninfo()]);
    command.env("TERM", "xterm-256color");
    command.env("TZ", "UTC");
    let mut child = pair.slave.spawn_command(command).unwrap();
    drop(pair.slave);
    let mut screen = pair.master.try_clone_reader().unwrap();
    std::thread::spawn(move || {
        let mut chunk = [0u8; 4096];
        while screen.read(&mut chunk).is_ok_and(|n| n > 0) {}
    });
    let mut beat = tokio::time::interval(Duration::from_secs(1));
    let mut keyboard = pair.master.take_writer().unwrap();
    for second in 0..length {
        beat.tick().await;
        happens(&mut stage, second).await;
        keyboard.write_all(std::mem::take(&mut stage.keys).as_bytes()).unwrap();
    }
    keyboard.write_all(b"q").unwrap();
    child.wait().unwrap();
}

#[test]
#[ignore = "takes six minutes and makes files; see the module"]
fn stage() {
    fs::create_dir_all(raw()).unwrap();
    let begun = Instant::now();
    let run = |story: fn() -> std::pin::Pin<Box<dyn Future<Output = ()>>>| {
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(story());
        })
    };
    let stories = [run(|| Box::pin(calm())), run(|| Box::pin(stuck())), run(|| Box::pin(deaf()))];
    for story in stories {
        story.join().unwrap();
    }
    println!("staged in {:?}", begun.elapsed());
}

/// Nothing is wrong. Partway through, the LISTEN sessions are ended and reconnect.
async fn calm() {
    let mut stage = Stage::build().await;
    for name in ["mail-worker-3", "mail-worker-4", "mail-worker-7"] {
        stage.worker(name, "2m");
    }
    watch("calm", stage, LENGTH, async |stage, second| {
        stage.enqueue(second, 600.0).await;
        if second == 200 {
            stage.end_listeners().await;
        }
    })
    .await;
}

/// The only worker stops in the middle of its jobs.
async fn stuck() {
    let mut stage = Stage::build().await;
    stage.worker("mail-worker-7", "1m");
    watch("stuck-holder", stage, LENGTH, async |stage, second| {
        stage.enqueue(second, 150.0).await;
        if second == 170 {
            let held = "select count(*) from pgwake.jobs where status = 'running'";
            loop {
                stage.stop_worker(0);
                if stage.client.query_one(held, &[]).await.unwrap().get::<_, i64>(0) >= 3 {
                    break;
                }
                let pid = stage.workers[0].id().to_string();
                Command::new("kill").args(["-CONT", &pid]).status().unwrap();
                tokio::time::sleep(Duration::from_millis(30)).await;
            }
        }
    })
    .await;
}

/// Every LISTEN session is lost and can't reconnect, while the other sessions keep working.
async fn deaf() {
    let mut stage = Stage::build().await;
    for name in ["mail-worker-3", "mail-worker-4"] {
        stage.worker(name, "2m");
    }
    watch("dead-listener", stage, LENGTH, async |stage, second| {
        stage.enqueue(second, 300.0).await;
        if second == 230 {
            let admin = connect(&stage.server.conninfo("postgres")).await;
            let close = "alter database orders with allow_connections false";
            admin.batch_execute(close).await.unwrap();
            stage.end_listeners().await;
        }
    })
    .await;
}

/// A forgotten report keeps jobs locked until an operator ends its session. Then the workers are killed, and the operator
/// releases their jobs and starts the dashboard's worker.
async fn incident() {
    let mut stage = Stage::build().await;
    for name in ["mail-worker-3", "mail-worker-4"] {
        stage.worker(name, "2m");
    }
    stage.client.batch_execute("delete from pgwake.jobs").await.unwrap();
    let report = connect(&format!("{} application_name=nightly-report", stage.conninfo())).await;
    watch("incident", stage, INCIDENT, async |stage, second| {
        if !LOCKED.contains(&second) {
            stage.enqueue(second, if second < KILLED { 300.0 } else { 20.0 }).await;
        }
        if second == LOCKED.start {
            // The report is first in line for the table, so no worker claims these jobs before it locks them.
            let add = "begin; lock table pgwake.jobs in exclusive mode;
                       select count(pgwake.enqueue('mail.send', '{\"ms\": 100}')) from generate_series(1, 230)";
            stage.client.batch_execute(add).await.unwrap();
            let lock = "begin; select id, payload from pgwake.jobs where status = 'ready' for update";
            let commit = async {
                tokio::time::sleep(Duration::from_millis(25)).await;
                stage.client.batch_execute("commit").await
            };
            let (locked, committed) = tokio::join!(report.batch_execute(lock), commit);
            locked.and(committed).unwrap();
        }
        if second == LOCKED.end {
            let end = "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'nightly-report'";
            stage.client.query(end, &[]).await.unwrap();
        }
        if second == KILLED - 2 {
            let add = r#"select count(pgwake.enqueue('invoice.render', '{"ms": 4000}')) from generate_series(1, 4)"#;
            stage.client.batch_execute(add).await.unwrap();
        }
        if second == KILLED {
            stage.workers.iter_mut().for_each(|worker| worker.kill().unwrap());
        }
        let held = "select count(*) from pgwake.jobs where status = 'running'";
        if second == RELEASE {
            stage.keys = "r".to_owned();
        } else if second == RELEASE + ASKED {
            stage.keys = format!("{}\r", stage.client.query_one(held, &[]).await.unwrap().get::<_, i64>(0));
        } else if second == DRAIN {
            stage.keys = "w".to_owned();
        } else if second == DRAIN + ASKED {
            stage.keys = "\r".to_owned();
        } else if second == BACK {
            stage.worker("mail-worker-3", "2m");
            stage.worker("mail-worker-4", "2m");
        } else if second == BACK + 3 {
            stage.keys = "w".to_owned();
        }
    })
    .await;
}

#[test]
#[ignore = "writes tests/recordings; see the module"]
fn compose() {
    let names = ["calm", "stuck-holder", "dead-listener"];
    for name in names {
        write(name, &cut(read(name), LEASES));
    }
    let mut full = cut(read("calm"), LEASES);
    fill_queue(&mut full);
    write("full-queue", &full);
}

#[tokio::test]
#[ignore = "takes four minutes and writes src/cli/screen/tour.jsonl; see the module"]
async fn record_the_tour() {
    fs::create_dir_all(raw()).unwrap();
    incident().await;
    let mut events = cut(read("incident"), INCIDENT + 1);
    let mut samples = 0;
    events.retain_mut(|event| {
        if !SKIPPED.iter().any(|seconds| seconds.contains(&(event.mono_ms / 1000))) {
            return true;
        }
        match &mut event.event {
            Message::Sample(sample) => {
                sample.leases =
                    Reading::unknown(Trouble::NotApplicable("left out of this recording".into()));
                sample.cost.effective_ms = 2_000;
                samples += 1;
                samples % 2 == 0
            }
            Message::Backlog(_) => false,
            _ => true,
        }
    });
    write("incident", &events);
}

fn read(name: &str) -> Vec<Stamped> {
    let text = fs::read_to_string(raw().join(name).with_extension("jsonl")).unwrap();
    let host = String::from_utf8(Command::new("hostname").output().unwrap().stdout).unwrap();
    let text = text.replace(&format!("root@{}", host.trim()), "ada@app-1");
    let recording = recording::read(Cursor::new(text)).unwrap();
    assert_eq!(recording.broken, None);
    let mut events = recording.events;
    if name == "calm" {
        // Drop the last half minute. It's the quietest part, so the recording would end with no leases.
        let end = events[0].mono_ms + CALM * 1000;
        events.retain(|e| e.mono_ms <= end);
    }
    events
}

fn write(name: &str, events: &[Stamped]) {
    let path = recordings().join(name).with_extension("jsonl");
    let mut setup = pgwake::tui::state::Setup::new("shop@db-1:5432/orders");
    setup.label = Some("PROD".into());
    setup.bar = Some("red".into());
    let mut writer = recording::Writer::new(BufWriter::new(File::create(&path).unwrap()), &setup).unwrap();
    for event in events {
        writer.write(event).unwrap();
    }
    println!(
        "{}: {} events, {} kB",
        path.display(),
        events.len(),
        fs::metadata(&path).unwrap().len() / 1024
    );
}

/// Trims a raw recording to its last five minutes and removes the names of the machine. Keeps every second or fourth
/// sample, merges wake-ups, and keeps leases only for the last `leases` seconds.
fn cut(events: Vec<Stamped>, leases: u64) -> Vec<Stamped> {
    let end = events.last().unwrap().mono_ms;
    let mut out: Vec<Stamped> = Vec::new();
    let (mut samples, mut backlogs) = (0, 0);
    for mut event in events {
        event.wall = event.wall.trunc_subsecs(3);
        let late = event.mono_ms + KEPT * 1000 >= end;
        let keep = match &mut event.event {
            Message::Link(Link::Up(server)) => {
                server.address = "shop@db-1:5432/orders".into();
                server.queues.retain(|l| l.name == "jobs");
                true
            }
            Message::Listen(Listen::Up { channels, .. }) => {
                channels.retain(|c| c == "pgwake_work");
                true
            }
            // Changes of the connection's state are always needed.
            Message::Link(_) | Message::Listen(_) => true,
            Message::Sample(sample) if late && sample.queue == "jobs" => {
                samples += 1;
                neutral(sample);
                if event.mono_ms + leases * 1000 < end {
                    let left_out = Trouble::NotApplicable("left out of this recording".into());
                    sample.leases = Reading::unknown(left_out);
                }
                samples % (if event.mono_ms + leases * 1000 < end { 4 } else { 2 }) == 0
            }
            Message::Wake(wake) if late && wake.channel == "pgwake_work" => {
                let last = out.iter_mut().rev().take_while(|e| e.mono_ms + 2000 > event.mono_ms);
                let mut folded = false;
                for e in last {
                    if let Message::Wake(before) = &mut e.event {
                        before.count += wake.count;
                        folded = true;
                        break;
                    }
                }
                !folded
            }
            Message::Backlog(backlog) if backlog.queue == "jobs" => {
                backlogs += 1;
                backlogs % 3 == 0 && event.mono_ms + 1000 * leases >= end
            }
            Message::Moments(moments) => moments.queue == "jobs" && event.mono_ms + STEPS * 1000 >= end,
            Message::Backlog(_) | Message::Sample(_) | Message::Wake(_) => false,
            Message::Note(_) => false,
            _ => true,
        };
        if keep {
            out.push(event);
        }
    }
    out
}

fn neutral(sample: &mut Sample) {
    let round = |r: &Reading<f64>| r.map(|v| (v * 1000.0).round() / 1000.0);
    sample.flow.arrived = round(&sample.flow.arrived);
    sample.flow.done = round(&sample.flow.done);
    sample.flow.failed = round(&sample.flow.failed);
    sample.workers = sample.workers.map(|rows| {
        let mut rows = rows.clone();
        rows.iter_mut().for_each(|w| w.host = "app-1".into());
        rows
    });
}

/// Simulates a listener that doesn't read, so that the notification queue fills up over the last minutes.
fn fill_queue(events: &mut [Stamped]) {
    let end = events.last().unwrap().mono_ms;
    for event in events {
        let left = (end - event.mono_ms) as f64 / 1000.0;
        let Message::Sample(sample) = &mut event.event else { continue };
        let at = sample.taken_at;
        let usage = 0.362 * ((KEPT as f64 - left) / KEPT as f64).clamp(0.0, 1.0).powf(1.4);
        sample.vitals.queue_usage = Reading::exact((usage * 1e5).round() / 1e5, at);
        let deaf = Session {
            pid: 3877,
            user: "reports".into(),
            application: "nightly-report".into(),
            state: Some("idle in transaction".into()),
            wait: Some("Client/ClientRead".into()),
            transaction_age: Some(1560.0 - left.floor()),
            query: Some("LISTEN pgwake_work".into()),
            marks: vec![SessionMark::LongTransaction, SessionMark::ProbableListener],
            ..Session::default()
        };
        let mut sessions = sample.sessions.value().cloned().unwrap_or_default();
        sessions.push(deaf);
        sample.sessions = Reading::exact(sessions, at);
    }
}
