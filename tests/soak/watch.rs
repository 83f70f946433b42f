//! Watches the dashboard's header lines, and the memory and CPU use of the processes.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use chrono::{NaiveTime, Timelike, Utc};
use tokio::time::sleep;

use super::fleet::{Fleet, WORKERS};
use super::program::Screen;

/// The dashboard in its pseudo-terminal.
#[derive(Clone)]
pub struct Dashboard(Arc<Mutex<Screen>>);

impl Dashboard {
    pub fn start(conninfo: &str) -> Self {
        Self(Arc::new(Mutex::new(Screen::start(&[conninfo, "--profile", "jobs"], &[], SIZES[0]))))
    }

    pub fn text(&self) -> String {
        self.0.lock().unwrap().text()
    }

    pub fn press(&self, keys: &str) {
        self.0.lock().unwrap().press(keys);
    }

    pub fn resize(&self, (cols, rows): (u16, u16)) {
        self.0.lock().unwrap().resize(cols, rows);
    }

    pub fn pid(&self) -> u32 {
        self.0.lock().unwrap().pid()
    }

    /// Waits until `seen` accepts the screen. Returns the screen's text, also on a timeout.
    pub async fn until(&self, within: Duration, seen: impl Fn(&str) -> bool) -> Result<String, String> {
        let end = Instant::now() + within;
        loop {
            let text = self.text();
            if seen(&text) {
                return Ok(text);
            }
            if Instant::now() > end {
                return Err(text);
            }
            sleep(Duration::from_millis(50)).await;
        }
    }

    /// Quits with `q`. Returns the exit code and the time it took.
    pub fn quit(&self) -> (u32, Duration) {
        let mut screen = self.0.lock().unwrap();
        screen.press("q");
        screen.end()
    }
}

/// Terminal sizes to switch between. Each is wide enough for the header text that the test looks for.
pub const SIZES: [(u16, u16); 4] = [(120, 36), (160, 48), (110, 30), (200, 60)];

/// Statistics about the header lines over the whole run.
#[derive(Default)]
pub struct Heads {
    /// How often each listener state and each headline was seen.
    pub said: BTreeMap<String, u32>,
    /// The most that the header's clock ever lagged behind the wall clock.
    pub behind: Duration,
    /// How often the header showed no clock.
    pub blind: u32,
    pub looks: u32,
    lost_since: Option<Instant>,
    /// The longest time that the dashboard was without a session or its listener.
    pub longest_lost: Duration,
}

/// The screen's first line and the headline. The tabs are between them.
pub fn heads(text: &str) -> (&str, &str) {
    let mut lines = text.lines();
    (lines.next().unwrap_or_default(), lines.nth(1).unwrap_or_default())
}

fn clock(head: &str) -> Option<NaiveTime> {
    head.split_whitespace().rev().find_map(|word| NaiveTime::parse_from_str(word, "%H:%M:%S").ok())
}

/// How far `shown` lags behind `now`. Works across midnight.
fn behind(shown: NaiveTime, now: NaiveTime) -> Duration {
    const DAY: u32 = 24 * 3600;
    let late = (now.num_seconds_from_midnight() + DAY - shown.num_seconds_from_midnight()) % DAY;
    Duration::from_secs(if late > DAY / 2 { 0 } else { late.into() })
}

/// The words of a headline without the numbers in it.
fn headline(line: &str) -> String {
    let words = line.trim().trim_start_matches(['▶', '✔', '?', '▲', '✖', ' ']);
    let words = words.split("  ").next().unwrap_or_default();
    words.split(' ').filter(|w| !w.contains(|c: char| c.is_ascii_digit())).collect::<Vec<_>>().join(" ")
}

impl Heads {
    fn look(&mut self, text: &str) {
        let (first, second) = heads(text);
        self.looks += 1;
        match clock(first) {
            Some(shown) => self.behind = self.behind.max(behind(shown, Utc::now().time())),
            None => self.blind += 1,
        }
        let listener = ["● pgwake listens", "listener lost", "listener connecting", "polling only"]
            .into_iter()
            .find(|word| first.contains(word));
        for said in [listener.map(str::to_owned), Some(headline(second))].into_iter().flatten() {
            *self.said.entry(said).or_default() += 1;
        }
        if listener == Some("listener lost") || second.contains("disconnected") {
            let since = *self.lost_since.get_or_insert_with(Instant::now);
            self.longest_lost = self.longest_lost.max(since.elapsed());
        } else {
            self.lost_since = None;
        }
    }

    /// The listener states and headlines that were seen, most frequent first, with their percentages.
    pub fn words(&self) -> String {
        let mut said: Vec<_> = self.said.iter().collect();
        said.sort_by_key(|(_, n)| std::cmp::Reverse(**n));
        let percent = |n: u32| f64::from(n) * 100.0 / f64::from(self.looks.max(1));
        said.iter().map(|(w, n)| format!("{w} {:.1} %", percent(**n))).collect::<Vec<_>>().join(", ")
    }
}

/// Reads the screen ten times a second, until this future is dropped.
pub async fn watch_heads(dashboard: Dashboard, heads: Arc<Mutex<Heads>>) {
    loop {
        heads.lock().unwrap().look(&dashboard.text());
        sleep(Duration::from_millis(100)).await;
    }
}

/// Memory and CPU time of the dashboard, or of one worker across its restarts.
#[derive(Default)]
pub struct Taken {
    /// Resident memory in MiB, one value per second.
    pub resident: Vec<f64>,
    cpu_before: f64,
    cpu: f64,
    pid: u32,
}

impl Taken {
    fn look(&mut self, pid: u32) {
        if pid != self.pid {
            self.cpu_before += std::mem::take(&mut self.cpu);
            self.pid = pid;
        }
        let resident = resident(pid);
        if resident > 0.0 {
            self.resident.push(resident);
            self.cpu = self.cpu.max(cpu(pid));
        }
    }

    /// CPU time in seconds.
    pub fn cpu(&self) -> f64 {
        self.cpu_before + self.cpu
    }

    /// Median resident memory in the second quarter of the run, and in the last quarter.
    pub fn quarters(&self) -> (f64, f64) {
        let n = self.resident.len() / 4;
        let median = |part: &[f64]| {
            let mut part = part.to_vec();
            part.sort_by(f64::total_cmp);
            part.get(part.len() / 2).copied().unwrap_or(0.0)
        };
        (median(&self.resident[n..2 * n]), median(&self.resident[self.resident.len() - n..]))
    }
}

/// Resource use of the dashboard, then of each worker.
pub type AllTaken = Arc<Mutex<[Taken; WORKERS + 1]>>;

/// Measures the processes once a second, until this future is dropped.
pub async fn watch_processes(dashboard: u32, fleet: Fleet, taken: AllTaken) {
    loop {
        let pids = std::iter::once(dashboard).chain(fleet.pids());
        for (taken, pid) in taken.lock().unwrap().iter_mut().zip(pids) {
            taken.look(pid);
        }
        sleep(Duration::from_secs(1)).await;
    }
}

/// utime + stime in seconds, without those of children. Manual: proc(5), fields 14 and 15 of /proc/PID/stat, in clock
/// ticks (100/s).
fn cpu(pid: u32) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let fields: Vec<&str> = stat.rsplit_once(") ").map_or("", |(_, rest)| rest).split(' ').collect();
    let ticks = |i: usize| fields.get(i).and_then(|f| f.parse::<f64>().ok()).unwrap_or(0.0);
    (ticks(11) + ticks(12)) / 100.0
}

/// VmRSS of /proc/PID/status, in MiB.
fn resident(pid: u32) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find(|l| l.starts_with("VmRSS")).unwrap_or_default();
    line.split_whitespace().nth(1).and_then(|kb| kb.parse::<f64>().ok()).unwrap_or(0.0) / 1024.0
}
