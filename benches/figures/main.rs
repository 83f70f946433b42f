//! Measures the dashboard's speed and resource use: `cargo bench --bench figures [-- PART… ROWS…]`.
//!
//! | part | figure | bound |
//! |---|---|---|
//! | `frame` | building one frame of 200×60 with 10,000 leases, every screen | 1 ms |
//! | `hour` | memory and CPU of the UI alone after an hour of samples, and a replay of that hour | |
//! | `churn` | memory over three hours with 2,000 types, and 500 workers whose names change | levels off |
//! | `start` | exec to the first live frame | 100 ms |
//! | `idle` | memory and CPU of the idle dashboard, 120×36, 1 s, and what it costs the server | 16 MiB, 0.5 % |
//! | `large` | the figures of `idle`, with 10,000 leases and 500 workers in the queue | |
//! | `key` | key to frame, before and while every query hangs | 50 ms |
//! | `pass` | database time of a fast pass on queues of ROWS rows (default 100,000 and 1,000,000) | |
//! | `library` | the figures of `pass` and `idle` on a bloated Oban table of ROWS rows | 5 ms, 1 % |
//! | `traffic` | bytes to and from the server: idle, with 50 queues, with 10,000 leases | 4, 20, 50 kB/s |
//! | `fleet` | 200 databases: first rows, age of the figures, a fault's delay, memory, CPU | 1, 15, 20 s, 64 MiB, 10 % |
//! | `worker` | statements of an idle worker in 15 s, beside its heartbeats | 5 |
//! | `drain` | jobs per second of `pgwake work` | |
//!
//! `PGWAKE_BENCH_PROGRAM=OLD:NEW` compares builds in the parts that start the program.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod churn;
#[path = "../../tests/screens/counted.rs"]
mod counted;
mod estimated;
#[allow(dead_code, reason = "the benchmark needs only a few scenes")]
#[path = "../../tests/screens/fixtures.rs"]
mod fixtures;
mod fleet;
mod frame;
mod hour;
mod key;
mod library;
mod measures;
mod program;
#[path = "../../tests/support/fixtures.rs"]
mod readings;
mod relay;
mod server;
mod sessions;
mod site;
mod terminal;
mod traffic;
mod worker;

fn main() {
    if let Ok(load) = std::env::var(hour::CHILD) {
        return hour::child(&load);
    }
    if std::env::var_os(churn::CHILD).is_some() {
        return churn::child();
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
    let [traffic, fleet, worker, drain] = ["traffic", "fleet", "worker", "drain"].map(wanted);
    if wanted("frame") {
        frame::all();
    }
    if wanted("hour") {
        hour::all();
    }
    if wanted("churn") {
        churn::all();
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
