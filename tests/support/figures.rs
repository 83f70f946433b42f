//! Times and other figures that depend on the machine. Tests report them, and `benches/worker_limits` judges them.
//!
//! Under `cargo test` the figures go nowhere.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;

/// The file that the benchmark reads figures from, if it started this test.
fn figures_file() -> Option<PathBuf> {
    std::env::var_os("PGWAKE_FIGURES").map(PathBuf::from)
}

pub fn is_benchmark() -> bool {
    figures_file().is_some()
}

/// Chooses between the size that a test needs and the size for which the benchmark has a limit.
pub fn sized<T>(in_test: T, in_benchmark: T) -> T {
    if is_benchmark() { in_benchmark } else { in_test }
}

/// Reports one value of a figure. `benches/worker_limits/limits.rs` lists the names.
pub fn report(figure: &str, value: f64) {
    let Some(path) = figures_file() else { return };
    let mut file = OpenOptions::new().append(true).open(path).expect("the benchmark's file");
    file.write_all(format!("{figure}\t{value}\n").as_bytes()).unwrap();
}

/// Reports a time, in milliseconds.
pub fn report_time(figure: &str, time: Duration) {
    report(figure, time.as_secs_f64() * 1000.0);
}

/// Tells the benchmark that this server is too old for the test.
pub fn report_skipped() {
    report("skipped", 1.0);
}

/// Runs all cases at once. The benchmark runs them in turn, so that they don't slow each other down.
pub async fn side_by_side(cases: impl IntoIterator<Item = impl Future<Output = ()>>) {
    if is_benchmark() {
        for case in cases {
            case.await;
        }
    } else {
        join_all(cases).await;
    }
}

/// Fails if a program used half a core while it had nothing to do. A busy machine can only lower that share.
pub fn assert_no_busy_loop(who: &str, processor_time: Duration, waited: Duration) {
    assert!(processor_time < waited / 2, "{who} used {processor_time:?} of processor time in {waited:?}");
}
