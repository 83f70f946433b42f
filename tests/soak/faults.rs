//! The faults. A seed shuffles them, and each round injects every kind before the next round starts.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use fastrand::Rng;
use pgwake::demo::Halt;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::failover::fail_over;
use super::fleet::{Fleet, LEASE, WORKERS};
use super::guest::{self, End};
use super::job::Kind;
use super::keys;
use super::producers::{COMMIT_WITHIN, Told, transaction};
use super::program;
use super::report::{Trouble, say};
use super::scene::{Scene, connect_once};
use super::watch::{Dashboard, SIZES, heads};

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    ListenerEnded,
    EverySessionEnded,
    WorkerKilled,
    WorkerFrozen,
    WorkerRelieved,
    RestartFast,
    RestartCrash,
    ListenerFrozen,
    QueueLocked,
    SlotsFilled,
    OldSnapshot,
    ListenerAsleep,
    RowsLocked,
    WakeupsMissing,
    Burst,
    KeysPressed,
    Resized,
    ExpiredReleased,
    LinkSlow,
    TerminalClosed,
    CtrlZ,
    FailOver,
}

impl Fault {
    const ALL: [Self; 22] = [
        Self::ListenerEnded,
        Self::EverySessionEnded,
        Self::WorkerKilled,
        Self::WorkerFrozen,
        Self::WorkerRelieved,
        Self::RestartFast,
        Self::RestartCrash,
        Self::ListenerFrozen,
        Self::QueueLocked,
        Self::SlotsFilled,
        Self::OldSnapshot,
        Self::ListenerAsleep,
        Self::RowsLocked,
        Self::WakeupsMissing,
        Self::Burst,
        Self::KeysPressed,
        Self::Resized,
        Self::ExpiredReleased,
        Self::LinkSlow,
        Self::TerminalClosed,
        Self::CtrlZ,
        Self::FailOver,
    ];
}

/// The pause between two faults, in milliseconds.
const PAUSE: std::ops::Range<u64> = 800..3_500;
/// The dashboard must notice within this time that the server is down.
const MISSED: Duration = Duration::from_secs(3);
/// The number of jobs in a burst.
const BURST: usize = 40;

/// Injects faults, and tracks those that continue in the background.
pub struct Breaker {
    pub scene: Scene,
    pub fleet: Fleet,
    pub dashboard: Dashboard,
    pub told: std::sync::Arc<Told>,
    pub trouble: Trouble,
    pub rng: Rng,
    pub counts: BTreeMap<Fault, u32>,
    pub lasting: JoinSet<()>,
}

impl Breaker {
    /// Injects faults until the deadline, then waits for those that are still active.
    pub async fn run(&mut self, until: Instant) {
        let mut deck = Vec::new();
        loop {
            sleep(Duration::from_millis(self.rng.u64(PAUSE))).await;
            if Instant::now() > until {
                break;
            }
            if deck.is_empty() {
                deck = Fault::ALL.to_vec();
                // Freeze twice per round: a worker that resumes after its lease has expired is what tests fencing.
                deck.push(Fault::WorkerFrozen);
                self.rng.shuffle(&mut deck);
                // A fail-over comes third, so that even a short run has one.
                let (at, third) =
                    (deck.iter().position(|f| *f == Fault::FailOver).unwrap(), deck.len() - 3);
                deck.swap(at, third);
            }
            let fault = deck.pop().unwrap();
            let size = self.rng.f64();
            let which = self.rng.usize(..);
            let what = self.inject(fault, size, which).await;
            say(&format!("{fault:?}: {what}"));
            *self.counts.entry(fault).or_default() += 1;
        }
        while let Some(ended) = self.lasting.join_next().await {
            ended.unwrap();
        }
    }

    /// Injects one fault and describes it. `size` (0 to 1) scales its duration, and `which` picks its target.
    async fn inject(&mut self, fault: Fault, size: f64, which: usize) -> String {
        let lasts = |from: f64, to: f64| Duration::from_secs_f64(from + (to - from) * size);
        // The first worker is never killed, because its memory use is tracked.
        let mortal = 1 + which % (WORKERS - 1);
        match fault {
            Fault::ListenerEnded => {
                let Some(pid) = self.listener(which).await else { return "nobody listens".to_owned() };
                let n = self.end(&format!("pid = {pid}")).await;
                format!("pid {pid}, {n} ended")
            }
            Fault::EverySessionEnded => {
                format!("{} ended", self.end("application_name like 'pgwake/%'").await)
            }
            Fault::WorkerKilled => {
                let mortal = self.busy(|at| at > 0).await.unwrap_or(mortal);
                self.fleet.kill(mortal);
                format!("worker {mortal}")
            }
            Fault::WorkerFrozen => {
                // Prefer a worker with a long job, which another worker will still be running when this one resumes.
                let at = self.busy(|_| true).await.unwrap_or(which % WORKERS);
                let lasts = LEASE + lasts(1.0, 5.0);
                let (fleet, generation) = (self.fleet.clone(), self.fleet.freeze(at));
                self.lasting.spawn(async move {
                    sleep(lasts).await;
                    fleet.go_on(at, generation);
                });
                format!("worker {at} for {lasts:.1?}")
            }
            Fault::WorkerRelieved => {
                let fleet = self.fleet.clone();
                let relief = fleet.replace(mortal);
                let Some(left) = relief else { return format!("worker {mortal} has hardly come") };
                self.lasting.spawn(async move { fleet.left(left).await });
                format!("worker {mortal}")
            }
            Fault::RestartFast => self.restart(Halt::Fast, lasts(0.0, 5.0)).await,
            Fault::RestartCrash => self.restart(Halt::Immediate, lasts(0.0, 5.0)).await,
            Fault::FailOver => fail_over(&self.scene, &self.told, &mut self.rng).await,
            Fault::ListenerFrozen => self.freeze_listener(which, lasts(3.0, 14.0)).await,
            Fault::QueueLocked => {
                let lock = "begin; lock table pgwake.jobs in access exclusive mode";
                self.hold("", lock, lasts(1.0, 7.0))
            }
            Fault::SlotsFilled => self.fill_slots(lasts(1.0, 5.0)).await,
            Fault::OldSnapshot => {
                let read = "begin isolation level repeatable read; select count(*) from pgwake.jobs";
                self.hold("", read, lasts(8.0, 20.0))
            }
            Fault::ListenerAsleep => self.hold("listen pgwake_work", "begin; select 1", lasts(5.0, 15.0)),
            Fault::RowsLocked => {
                let lock = "begin; select from pgwake.jobs where status in ('ready', 'running') for update";
                self.hold("", lock, lasts(1.0, 6.0))
            }
            Fault::WakeupsMissing => {
                let (told, lasts) = (self.told.clone(), lasts(2.0, 10.0));
                told.mute.store(true, std::sync::atomic::Ordering::Relaxed);
                self.lasting.spawn(async move {
                    sleep(lasts).await;
                    told.mute.store(false, std::sync::atomic::Ordering::Relaxed);
                });
                format!("for {lasts:.1?}")
            }
            Fault::Burst => self.burst().await,
            Fault::KeysPressed => keys::press(&self.dashboard, which).await,
            Fault::Resized => {
                // First shrink the terminal until nothing fits.
                self.dashboard.resize((10, 3));
                sleep(lasts(0.1, 0.5)).await;
                let size = SIZES[which % SIZES.len()];
                self.dashboard.resize(size);
                format!("10x3, {}x{}", size.0, size.1)
            }
            Fault::ExpiredReleased => self.release().await,
            Fault::LinkSlow => self.visit(true, End::Interrupted, lasts(5.0, 15.0)),
            Fault::TerminalClosed => self.visit(false, End::TerminalClosed, lasts(1.0, 5.0)),
            Fault::CtrlZ => self.visit(false, End::Resumed, lasts(1.0, 5.0)),
        }
    }

    /// Runs an extra worker for a while.
    fn visit(&mut self, is_far: bool, end: End, lasts: Duration) -> String {
        let (scene, fleet) = (self.scene.clone(), self.fleet.clone());
        self.lasting.spawn(async move { guest::visit(&scene, &fleet, is_far, end, lasts).await });
        format!("a worker of {lasts:.1?}")
    }

    /// Releases expired leases from the command line. The table or a row may be locked, in which case the error must be
    /// one line. The preview's warnings come before it.
    async fn release(&self) -> String {
        let conninfo = self.scene.conninfo.clone();
        let run = move || {
            program::run(
                &["job", "release", "--expired", "--yes", "-d", &conninfo, "--profile", "jobs"],
                &[],
                "",
            )
        };
        let ran = tokio::task::spawn_blocking(run).await.unwrap();
        let errors = ran.err.lines().filter(|line| !line.starts_with("pgwake: warning: "));
        if ran.code > 1 || errors.count() > 1 {
            self.trouble.add(format!("a release of what is expired: {ran:?}"));
        }
        format!("exit code {}, {}", ran.code, (ran.out + &ran.err).trim())
    }

    /// The pid of one of the LISTEN sessions.
    async fn listener(&self, which: usize) -> Option<i32> {
        let sql = "select pid from pg_stat_activity where application_name = 'pgwake/listen' order by pid";
        let rows = self.scene.hand().await.query(sql, &[]).await.ok()?;
        (!rows.is_empty()).then(|| rows[which % rows.len()].get(0))
    }

    /// Finds a worker with running jobs, preferably long ones.
    async fn busy(&self, may: impl Fn(usize) -> bool) -> Option<usize> {
        let sql = "select split_part(locked_by, '-', 2)::int from pgwake.jobs where status = 'running'
                   order by job_type = 'long' desc, run_at desc";
        let asked = async { self.scene.hand().await.query(sql, &[]).await };
        // The table may be locked at this moment.
        let rows = tokio::time::timeout(Duration::from_secs(2), asked).await.ok()?.ok()?;
        rows.iter()
            .filter_map(|row| usize::try_from(row.get::<_, i32>(0)).ok())
            .find(|at| *at < WORKERS && may(*at))
    }

    async fn end(&self, which: &str) -> i64 {
        let sql = format!(
            "select count(*) from (select pg_terminate_backend(pid) as ended from pg_stat_activity where {which}) s where ended"
        );
        self.scene.hand().await.query_one(&sql, &[]).await.map_or(0, |row| row.get(0))
    }

    /// Stops the server for a while. If the outage outlasts [`MISSED`], the dashboard must show it.
    async fn restart(&self, how: Halt, lasts: Duration) -> String {
        self.scene.server(move |server| server.stop_only(how)).await.unwrap();
        if lasts > MISSED {
            let says = |text: &str| heads(text).1.contains("disconnected");
            if let Err(text) = self.dashboard.until(MISSED, says).await {
                let (first, second) = heads(&text);
                let what =
                    format!("{MISSED:?} without a server, and the head lines say: {first} / {second}");
                self.trouble.add(what);
            }
        }
        sleep(lasts).await;
        self.scene.server(|server| server.start_again()).await.unwrap();
        format!("{how:?}, away for {lasts:.1?}")
    }

    async fn freeze_listener(&mut self, which: usize, lasts: Duration) -> String {
        let Some(pid) = self.listener(which).await.and_then(|pid| u32::try_from(pid).ok()) else {
            return "nobody listens".to_owned();
        };
        if self.scene.server(move |server| server.freeze_backend(pid)).await.is_err() {
            return "it has just gone".to_owned();
        }
        let scene = self.scene.clone();
        self.lasting.spawn(async move {
            sleep(lasts).await;
            // A server restart may have ended the backend in the meantime.
            let _ = scene.server(move |server| server.thaw_backend(pid)).await;
        });
        format!("pid {pid} for {lasts:.1?}")
    }

    /// Runs statements in a new session, then leaves it idle for `lasts`.
    fn hold(&mut self, before: &'static str, sql: &'static str, lasts: Duration) -> String {
        let scene = self.scene.clone();
        self.lasting.spawn(async move {
            let client = scene.hand().await;
            // Ignore errors: the server may stop at any time, and then the session just holds nothing.
            let _ = client.batch_execute("set lock_timeout = '10s'").await;
            let _ = client.batch_execute(before).await;
            let _ = client.batch_execute(sql).await;
            sleep(lasts).await;
        });
        format!("for {lasts:.1?}")
    }

    /// Takes all free connection slots and ends pgwake's sessions, so they can't reconnect for a while.
    async fn fill_slots(&self, lasts: Duration) -> String {
        let first = self.scene.hand().await;
        let mut all = Vec::new();
        let fill = async |all: &mut Vec<_>| {
            while let Ok(client) = connect_once(&self.scene.conninfo, "soak/filler").await {
                all.push(client);
            }
        };
        fill(&mut all).await;
        let sql = "select count(pg_terminate_backend(pid)) from pg_stat_activity where application_name like 'pgwake/%'";
        let ended: i64 = first.query_one(sql, &[]).await.map_or(0, |row| row.get(0));
        fill(&mut all).await;
        sleep(lasts).await;
        format!("by {} sessions for {lasts:.1?}, {ended} ended", all.len())
    }

    async fn burst(&mut self) -> String {
        let client = self.scene.hand().await;
        let jobs = [Kind::Plain; BURST];
        let asked = transaction(&client, &jobs, 0, true, &mut self.rng);
        match tokio::time::timeout(COMMIT_WITHIN, asked).await {
            Ok(Ok(marks)) => {
                let n = marks.len();
                self.told.acknowledged.lock().unwrap().extend(marks);
                format!("{n} jobs in one commit")
            }
            _ => "not committed in time".to_owned(),
        }
    }
}
