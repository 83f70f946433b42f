//! Times, processor time and memory.

use std::time::Duration;

/// Converts durations to milliseconds, sorted.
pub fn ms(mut times: Vec<Duration>) -> Vec<f64> {
    times.sort();
    times.iter().map(|t| t.as_secs_f64() * 1e3).collect()
}

/// The value at or below which `share` (0 to 1) of `sorted` lies.
pub fn quantile(sorted: &[f64], share: f64) -> f64 {
    sorted[((sorted.len() - 1) as f64 * share).ceil() as usize]
}

/// utime + stime in seconds. Manual: proc(5), fields 14 and 15 of /proc/PID/stat, in clock ticks (100/s).
pub fn cpu(pid: &str) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let after = stat.rsplit_once(") ").map_or("", |(_, rest)| rest);
    let fields: Vec<&str> = after.split(' ').collect();
    let ticks = |i: usize| fields.get(i).and_then(|f| f.parse::<f64>().ok()).unwrap_or(0.0);
    (ticks(11) + ticks(12)) / 100.0
}

/// A value from /proc/PID/status, in MiB: `VmRSS`, or `VmHWM` for the peak.
pub fn memory(pid: &str, line: &str) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find(|l| l.starts_with(line)).unwrap_or_default();
    line.split_whitespace().nth(1).and_then(|kb| kb.parse::<f64>().ok()).unwrap_or(0.0) / 1024.0
}
