//! Failures of the network or of single sessions, while a dashboard and a worker run.

use crate::support;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::outage::{AT_ONCE, Outage, SILENT, Stage, head, is_well, plainly};
use crate::support::queue::run;
use crate::support::{DEADLINE, wait_until};
use crate::wire::{Way, Wire};

fn an(name: &'static str, says: fn(&str) -> bool) -> Outage {
    Outage { name, within: AT_ONCE, says, lasts: true }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_listen_sessions_are_terminated() {
    let stage = Stage::new(&[], plainly).await;
    let end = async |s: &mut Stage| {
        let sql = "select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgwake/listen%'";
        run(&s.outside().await, sql).await;
    };
    // The listener reconnects within milliseconds, so only the event stays on the screen.
    let outage = Outage { lasts: false, ..an("listener terminated", |t| t.contains("57P01")) };
    stage.survives(outage, end, async |_: &mut Stage| ()).await;
}

/// Tests an outage in which the sessions with this purpose are frozen, and later thawed.
async fn frozen(name: &'static str, purpose: &'static str, says: fn(&str) -> bool, lasts: bool) {
    let stage = Stage::new(&[], plainly).await;
    let pids: Arc<Mutex<Vec<u32>>> = Arc::default();
    let (cold, warm) = (pids.clone(), pids);
    let freeze = async move |s: &mut Stage| {
        for pid in s.pids(purpose).await {
            let pid = u32::try_from(pid).unwrap();
            s.server.freeze_backend(pid).unwrap();
            cold.lock().unwrap().push(pid);
        }
    };
    let thaw = async move |s: &mut Stage| {
        for pid in warm.lock().unwrap().drain(..) {
            s.server.thaw_backend(pid).unwrap();
        }
    };
    stage.survives(Outage { within: SILENT, lasts, ..an(name, says) }, freeze, thaw).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_listen_sessions_are_frozen_with_their_sockets_open() {
    frozen("listener frozen", "listen", |t| t.contains("heartbeat unanswered"), false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sampler_sessions_are_frozen_with_their_sockets_open() {
    frozen("watching sessions frozen", "stats", |t| head(t).contains("s old"), false).await;
}

/// Tests an outage in which both programs connect through a `Wire` that is switched to `way`.
async fn over_a_wire(way: Way, outage: Outage) {
    let wire: Arc<Mutex<Option<Wire>>> = Arc::default();
    let own = wire.clone();
    let stage = Stage::new(&[], async move |server, db| {
        let socket = server.socket_dir().join(format!(".s.PGSQL.{}", server.port()));
        let wire = Wire::before(socket);
        let text = wire.conninfo(&db.name);
        *own.lock().unwrap() = Some(wire);
        text
    })
    .await;
    let (bad, good) = (wire.clone(), wire);
    let set = |wire: &Mutex<Option<Wire>>, way| wire.lock().unwrap().as_ref().unwrap().set(way);
    stage
        .survives(
            outage,
            async move |_: &mut Stage| set(&bad, way),
            async move |_: &mut Stage| {
                set(&good, Way::Open);
            },
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_network_silently_drops_all_traffic() {
    let says = |t: &str| head(t).contains("s old") && head(t).contains("stale");
    over_a_wire(Way::Hole, Outage { within: SILENT, ..an("network black hole", says) }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_slow_network_the_dashboard_is_healthy_and_no_job_is_lost() {
    let slow = Way::Slow(Duration::from_millis(150));
    // Network latency doesn't load the server, so samples come as often as before.
    let outage = Outage { within: SILENT, lasts: false, ..an("network slow, 300 ms a round", is_well) };
    over_a_wire(slow, outage).await;
}

/// The path of libfaketime, from the package `faketime`.
fn faketime() -> String {
    let places = [
        "/usr/lib/x86_64-linux-gnu/faketime",
        "/usr/lib/aarch64-linux-gnu/faketime",
        "/usr/lib64/faketime",
    ];
    let found =
        places.iter().map(|p| format!("{p}/libfaketime.so.1")).find(|p| std::path::Path::new(p).exists());
    found.expect("libfaketime, of the package faketime")
}

#[tokio::test(flavor = "multi_thread")]
async fn ages_follow_the_server_clock_when_the_local_clock_jumps() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("offset");
    std::fs::write(&file, "+0").unwrap();
    let library = faketime();
    let env = [
        ("LD_PRELOAD", library.as_str()),
        ("FAKETIME_TIMESTAMP_FILE", file.to_str().unwrap()),
        ("FAKETIME_NO_CACHE", "1"),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ];
    let mut stage = Stage::with(&[], plainly, &env).await;
    let clock = |text: &str| {
        let first = text.lines().next().unwrap_or_default().to_owned();
        first
            .split_whitespace()
            .find(|w| w.len() == 8 && w.matches(':').count() == 2)
            .unwrap_or_default()
            .to_owned()
    };
    for offset in ["+7200", "-7200", "+0"] {
        let before = clock(&stage.screen.text());
        std::fs::write(&file, offset).unwrap();
        stage.screen.wait("the clock of the screen jumps", |t| {
            let now = clock(t);
            now.get(..2) != before.get(..2) && !now.is_empty()
        });
        stage.screen.wait("all is well", is_well);
        // Ages must come from the server's clock, not from the faked one.
        run(
            &stage.admin().await,
            "insert into pgwake.jobs (job_type, run_at) values ('slow', now() + interval '1 day')",
        )
        .await;
        stage.enqueue().await;
        let done = async || {
            let sql = "select count(*) from pgwake.jobs where status = 'done'";
            (support::queue::number(&stage.admin().await, sql).await == stage.wanted()).then_some(())
        };
        wait_until("work goes on", DEADLINE, done).await;
        let text = stage.screen.wait("all is well", is_well);
        // The folder of the socket has a random name.
        let after_address = head(&text).split_once("/sock]").unwrap().1.to_owned();
        for word in ["-1", "-2", "2h", "119m", "120m"] {
            assert!(!after_address.contains(word), "{offset}: {word} in\n{text}");
        }
    }
    // The clock jumps must not leave extra sessions behind.
    wait_until("as many sessions as ever", DEADLINE, async || (stage.sessions().await == 6).then_some(()))
        .await;
}
