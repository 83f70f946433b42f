//! Measures the dashboard's speed and resource use: `cargo bench --bench figures [-- PART… ROWS…]`.
//!
//! | part | figure | bound |
//! |---|---|---|
//! | `frame` | building one frame of 200×60 with 10,000 leases, every screen | 1 ms |
//! | `hour` | memory and CPU of the UI alone after an hour of samples, and a replay of that hour | |
//! | `start` | exec to the first live frame | 100 ms |
//! | `idle` | memory and CPU of the idle dashboard, 120×36, 1 s, and what it costs the server | 16 MiB, 0.5 % |
//! | `large` | the figures of `idle`, with 10,000 leases and 500 workers in the queue | |
//! | `key` | key to frame, before and while every query hangs | 50 ms |
//! | `pass` | database time of a fast pass on queues of ROWS rows (default 100,000 and 1,000,000) | |
//! | `library` | the figures of `pass` and `idle` on a bloated Oban table of ROWS rows | 5 ms, 1 % |
//! | `traffic` | bytes to and from the server: idle, with 50 queues, with 10,000 leases | 4, 20, 50 kB/s |
//! | `fleet` | 200 databases: first rows, age of the figures, a fault's delay, memory, CPU | 1, 15, 20 s, 64 MiB, 10 % |
//! | `far` | `check` on an idle queue over a link of 100 ms | 3 s |
//! | `worker` | statements of an idle worker in 15 s, beside its heartbeats | 5 |
//! | `drain` | jobs per second of `pgwake work` | |
//!
//! `PGWAKE_BENCH_PROGRAM=OLD:NEW` compares builds in the parts that start the program.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod estimated;
mod far;
#[allow(dead_code, reason = "the benchmark needs only a few scenes")]
#[path = "../../tests/screens/fixtures.rs"]
mod fixtures;
mod fleet;
mod frame;
mod hour;
mod key;
mod library;
mod program;
#[path = "../../tests/support/fixtures.rs"]
mod readings;
mod relay;
mod server;
mod site;
mod terminal;
mod traffic;
mod worker;

use std::time::Duration;

fn main() {
    if let Ok(load) = std::env::var(hour::CHILD) {
        return hour::child(&load);
    }
    if program::measure_several() {
        return;
    }
    // cargo adds flags of its own
    let given: Vec<String> = std::env::args().skip(1).filter(|a| !a.starts_with('-')).collect();
    let mut rows: Vec<u64> = given.iter().filter_map(|a| a.replace('_', "").parse().ok()).collect();
    let parts: Vec<&String> = given.iter().filter(|a| a.parse::<u64>().is_err()).collect();
    let wanted = |part: &str| {
        if parts.is_empty() { rows.is_empty() || part == "pass" } else { parts.iter().any(|p| *p == part) }
    };
    let [start, idle, large, key, pass, library] =
        ["start", "idle", "large", "key", "pass", "library"].map(wanted);
    let [traffic, fleet, far, worker, drain] = ["traffic", "fleet", "far", "worker", "drain"].map(wanted);
    if wanted("frame") {
        frame::all();
    }
    if wanted("hour") {
        hour::all();
    }
    if rows.is_empty() {
        rows = vec![100_000, 1_000_000];
    }
    if start || idle || large || key || pass || library {
        server::all(server::Wanted { start, idle, large, key, pass, library }, &rows);
    }
    // The relays must go on while the benchmark waits for the screen.
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    if traffic {
        runtime.block_on(traffic::all());
    }
    if far {
        runtime.block_on(far::all());
    }
    if worker {
        runtime.block_on(worker::idle());
    }
    if drain {
        runtime.block_on(worker::drain());
    }
    if fleet {
        runtime.block_on(fleet::all());
    }
}

/// Converts durations to milliseconds, sorted.
fn ms(mut times: Vec<Duration>) -> Vec<f64> {
    times.sort();
    times.iter().map(|t| t.as_secs_f64() * 1e3).collect()
}

/// The value at or below which `share` (0 to 1) of `sorted` lies.
fn quantile(sorted: &[f64], share: f64) -> f64 {
    sorted[((sorted.len() - 1) as f64 * share).ceil() as usize]
}

/// utime + stime in seconds. Manual: proc(5), fields 14 and 15 of /proc/PID/stat, in clock ticks (100/s).
fn cpu(pid: &str) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let after = stat.rsplit_once(") ").map_or("", |(_, rest)| rest);
    let fields: Vec<&str> = after.split(' ').collect();
    let ticks = |i: usize| fields.get(i).and_then(|f| f.parse::<f64>().ok()).unwrap_or(0.0);
    (ticks(11) + ticks(12)) / 100.0
}

/// A value from /proc/PID/status, in MiB: `VmRSS`, or `VmHWM` for the peak.
fn memory(pid: &str, line: &str) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find(|l| l.starts_with(line)).unwrap_or_default();
    line.split_whitespace().nth(1).and_then(|kb| kb.parse::<f64>().ok()).unwrap_or(0.0) / 1024.0
}
