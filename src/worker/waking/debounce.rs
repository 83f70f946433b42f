//! Combines wake-ups that arrive in quick succession into one scan.

use std::time::{Duration, Instant};

/// If the window is within `LEAST..=MOST`, the jittered wait is clamped to that range.
const LEAST: Duration = Duration::from_millis(100);
const MOST: Duration = Duration::from_millis(300);

/// The first wake-up starts a short wait, and all wake-ups during that wait share one scan. They don't extend the wait,
/// so even a storm of wake-ups neither delays the scan nor causes extra scans.
#[derive(Debug)]
pub(crate) struct Debounce {
    window: Duration,
    eager: bool,
    pending: Option<Pending>,
    last_scan: Option<Instant>,
    /// The last scan that served a wake-up. A scan by a timer doesn't mean that the queue is busy.
    last_woken_scan: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Pending {
    first: Instant,
    due: Instant,
}

impl Debounce {
    pub(crate) fn new(window: Duration, eager: bool) -> Self {
        Self { window, eager, pending: None, last_scan: None, last_woken_scan: None }
    }

    /// Registers a wake-up. `jitter` (0 to 1) makes the wait 0.5 to 1.5 windows long, so that workers that get the same
    /// wake-up don't all claim at once.
    pub(crate) fn wake_up(&mut self, now: Instant, jitter: f64) {
        if self.pending.is_some() {
            return;
        }
        let is_first = self.last_woken_scan.is_none_or(|at| now.duration_since(at) >= self.window);
        let mut wait = self.window.mul_f64(0.5 + jitter);
        if (LEAST..=MOST).contains(&self.window) {
            wait = wait.clamp(LEAST, MOST);
        }
        let due = if self.eager && is_first { now } else { now + wait };
        self.pending = Some(Pending { first: now, due });
    }

    /// When to scan for the pending wake-up.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.pending.map(|p| p.due)
    }

    /// Delays a scan that is due at `at` until at least one window after the previous scan began.
    pub(crate) fn not_before(&self, at: Instant) -> Instant {
        self.last_scan.map_or(at, |last| at.max(last + self.window))
    }

    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.pending.is_some_and(|p| p.due <= now)
    }

    /// Records that a scan begins, for any reason. Clears the pending wake-up and returns when it arrived.
    pub(crate) fn scanned(&mut self, now: Instant) -> Option<Instant> {
        self.last_scan = Some(now);
        let served = self.pending.take()?;
        self.last_woken_scan = Some(now);
        Some(served.first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Duration = Duration::from_millis(200);

    fn ms(n: u64) -> Duration {
        Duration::from_millis(n)
    }

    #[test]
    fn the_wait_is_100_to_300_ms_from_the_first_wakeup() {
        let t = Instant::now();
        for (jitter, wait) in [(0.0, 100), (0.5, 200), (1.0, 300)] {
            let mut d = Debounce::new(WINDOW, false);
            d.wake_up(t, jitter);
            assert_eq!(d.due(), Some(t + ms(wait)));
        }
        for window in [100, 300] {
            for jitter in [0.0, 0.5, 1.0] {
                let mut d = Debounce::new(ms(window), false);
                d.wake_up(t, jitter);
                assert!((t + LEAST..=t + MOST).contains(&d.due().unwrap()), "{window} {jitter}");
            }
        }
    }

    #[test]
    fn a_storm_makes_a_bounded_number_of_scans_and_starves_none() {
        let t = Instant::now();
        let mut d = Debounce::new(WINDOW, false);
        let mut scans = Vec::new();
        for i in 0..10_000u64 {
            let now = t + ms(i);
            d.wake_up(now, 0.5);
            if d.is_due(now) {
                scans.push(now.duration_since(d.scanned(now).unwrap()));
            }
        }
        assert!((45..=51).contains(&scans.len()), "{} scans in 10 s", scans.len());
        assert!(scans.iter().all(|delay| *delay <= ms(300)));
    }

    #[test]
    fn only_a_recent_wakeup_makes_an_eager_worker_wait() {
        let t = Instant::now();
        let mut d = Debounce::new(WINDOW, true);
        // A timer began this scan.
        d.scanned(t);
        d.wake_up(t + ms(10), 0.5);
        assert_eq!(d.due(), Some(t + ms(10)));
        d.scanned(t + ms(10));
        d.wake_up(t + ms(20), 0.5);
        assert_eq!(d.due(), Some(t + ms(220)));
    }

    #[test]
    fn a_scan_for_another_reason_serves_the_waiting_wakeup() {
        let t = Instant::now();
        let mut d = Debounce::new(WINDOW, false);
        d.wake_up(t, 0.5);
        assert_eq!(d.scanned(t + ms(1)), Some(t));
        assert_eq!(d.due(), None);
    }
}
