//! Exponential backoff for reconnects and retries.

use std::time::Duration;

const FIRST: Duration = Duration::from_millis(200);
/// Longest pause without jitter. Jitter can double it.
const CAP: Duration = Duration::from_secs(5);

/// Counts failed attempts. The pause doubles with each failure, from 0.2 s to 5 s, plus jitter so that clients don't
/// all retry at the same moment.
#[derive(Default)]
pub struct Backoff {
    attempts: u32,
}

impl Backoff {
    /// Counts a failure and returns the pause before the next attempt.
    pub fn next_pause(&mut self) -> Duration {
        let pause = FIRST.saturating_mul(1 << self.attempts.min(5)).min(CAP);
        self.attempts = self.attempts.saturating_add(1);
        pause.mul_f64(1.0 + fastrand::f64())
    }

    pub fn attempts(&self) -> u32 {
        self.attempts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_up_to_a_limit() {
        for _ in 0..50 {
            let mut backoff = Backoff::default();
            let pauses: Vec<Duration> = (0..20).map(|_| backoff.next_pause()).collect();
            assert!(pauses.iter().all(|p| *p >= FIRST && *p <= 2 * CAP), "{pauses:?}");
            assert!(pauses[10..].iter().all(|p| *p >= CAP), "{pauses:?}");
            assert_eq!(backoff.attempts(), 20);
        }
    }

    #[test]
    fn a_client_makes_at_most_15_attempts_a_minute() {
        for _ in 0..50 {
            let mut backoff = Backoff::default();
            let (mut elapsed, mut attempts) = (Duration::ZERO, 1);
            loop {
                elapsed += backoff.next_pause();
                if elapsed > Duration::from_secs(60) {
                    break;
                }
                attempts += 1;
            }
            assert!(attempts <= 15, "{attempts}");
        }
    }
}
