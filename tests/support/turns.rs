//! Holds a test back while the processor is overloaded, as `make -l` does.
//!
//! Many tests run at once, because most of them wait. If a dozen busy ones meet on a slow machine, pgwake's own time
//! limits run out, and its workers really fall behind.

use std::cell::OnceCell;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, Once};
use std::thread;
use std::time::{Duration, Instant};

/// So many tests may run whatever the load, which may be somebody else's.
const ALWAYS: usize = 4;
/// Threads for each core that run or want to.
const MOST_LOAD: f64 = 3.5;
/// The running tests may need a server that the waiting one is about to start.
const LONGEST_WAIT: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(50);

static RUNNING: AtomicUsize = AtomicUsize::new(0);
static IS_OVERLOADED: AtomicBool = AtomicBool::new(false);

struct Turn;

impl Drop for Turn {
    fn drop(&mut self) {
        RUNNING.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Only a test's first call waits. The turn ends with the test's thread.
pub fn wait_for_turn() {
    thread_local!(static TURN: OnceCell<Turn> = const { OnceCell::new() });
    if thread::current().name().is_some_and(|name| name.contains("::")) {
        TURN.with(|turn| _ = turn.get_or_init(next_turn));
    }
}

fn next_turn() -> Turn {
    static WATCH: Once = Once::new();
    static DOOR: Mutex<()> = Mutex::new(());
    WATCH.call_once(|| drop(thread::spawn(watch_load)));
    let _one_at_a_time = DOOR.lock().unwrap();
    let began = Instant::now();
    while RUNNING.load(Ordering::Relaxed) >= ALWAYS && began.elapsed() < LONGEST_WAIT {
        // The test that started last needs a moment to show in the load.
        thread::sleep(2 * TICK);
        if !IS_OVERLOADED.load(Ordering::Relaxed) {
            break;
        }
    }
    RUNNING.fetch_add(1, Ordering::Relaxed);
    Turn
}

/// Keeps an average over about a second. The system's own, over a minute, is too slow.
fn watch_load() {
    let cores = thread::available_parallelism().map_or(1, usize::from) as f64;
    let mut average = 0.0;
    while let Some(now) = runnable_threads() {
        average += (now - average) * TICK.as_secs_f64();
        IS_OVERLOADED.store(average.max(now) > MOST_LOAD * cores, Ordering::Relaxed);
        thread::sleep(TICK);
    }
    IS_OVERLOADED.store(false, Ordering::Relaxed);
}

/// Only Linux tells.
fn runnable_threads() -> Option<f64> {
    let load = std::fs::read_to_string("/proc/loadavg").ok()?;
    load.split([' ', '/']).nth(3)?.parse().ok()
}
