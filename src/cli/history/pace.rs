//! Shortens a replay that would keep somebody on call waiting.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// A replay may take this long, by [`work_clock`].
const LONGEST_WAIT: Duration = Duration::from_secs(2);
/// Its pace is known after this time.
const KNOWN_AFTER: Duration = Duration::from_millis(300);
/// So much is replayed, however long that takes.
const SHORTEST_PAST: Duration = Duration::from_mins(3);

/// The processor time of this thread. By the wall's clock, a busy machine would get a shorter past, and so another verdict.
pub(super) fn work_clock() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// The newest part of `all` that there's time for, if `done` of it took `took`. `None`: go on.
pub(super) fn shorter_past(all: Duration, done: Duration, took: Duration) -> Option<Duration> {
    if took < KNOWN_AFTER || done.is_zero() {
        return None;
    }
    let fits = done.mul_f64(LONGEST_WAIT.div_duration_f64(took)).max(SHORTEST_PAST);
    (fits < all.saturating_sub(done)).then_some(fits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replay_that_would_take_long_is_shortened() {
        let of_an_hour = |done_s, took_ms| {
            shorter_past(
                Duration::from_hours(1),
                Duration::from_secs(done_s),
                Duration::from_millis(took_ms),
            )
        };
        assert_eq!(of_an_hour(1, 100), None, "its pace isn't known yet");
        assert_eq!(of_an_hour(1_200, 500), None, "the hour takes 1.5 s");
        assert_eq!(of_an_hour(300, 500), Some(Duration::from_mins(20)));
        assert_eq!(of_an_hour(5, 500), Some(SHORTEST_PAST));
        assert_eq!(of_an_hour(3_500, 60_000), None, "the rest is quicker than a new start");
    }

    #[test]
    fn a_replay_that_only_had_to_wait_for_the_processor_stays_whole() {
        let began = work_clock();
        std::thread::sleep(KNOWN_AFTER * 2);
        let took = work_clock() - began;
        assert_eq!(shorter_past(Duration::from_hours(1), Duration::from_secs(5), took), None);
    }
}
