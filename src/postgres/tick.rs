//! One beat for all of the program's regular reads. Waking a thread costs more than most of them do, so they share it.

use std::sync::LazyLock;
use std::time::{Duration, Instant};

/// It's a little over a second, so that what's due after whole seconds doesn't just miss its tick.
const TICK: Duration = Duration::from_millis(1_003);
/// A pause gets shorter by at most this part, so it can take a dozen seconds to fall into step.
const EARLIEST: f64 = 0.08;

static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);

/// When a pause ends. One of whole seconds moves towards the tick before its end.
pub(crate) fn end_on_tick(began: Instant, pause: Duration) -> Instant {
    match u32::try_from(pause.as_secs()) {
        Ok(ticks @ 1..) if pause.subsec_nanos() == 0 => {
            let end = began + TICK * ticks;
            end - since_tick(end).min(pause.mul_f64(EARLIEST))
        }
        _ => began + pause,
    }
}

fn since_tick(at: Instant) -> Duration {
    Duration::from_nanos((at.saturating_duration_since(*FIRST).as_nanos() % TICK.as_nanos()) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_that_start_apart_fall_into_step_and_are_never_late() {
        for offset_ms in [0, 130, 620, 999] {
            for pause in [1, 4, 10].map(Duration::from_secs) {
                let mut due = *FIRST + Duration::from_millis(offset_ms);
                for _ in 0..20 {
                    let began = due + Duration::from_millis(20);
                    due = end_on_tick(began, pause);
                    assert!((pause.mul_f64(0.9)..pause.mul_f64(1.01)).contains(&(due - began)));
                }
                assert_eq!(since_tick(due), Duration::ZERO, "{offset_ms} {pause:?}");
            }
        }
    }

    #[test]
    fn other_pauses_keep_their_length() {
        let began = *FIRST + Duration::from_millis(130);
        for pause in [0, 250, 1_500].map(Duration::from_millis) {
            assert_eq!(end_on_tick(began, pause), began + pause);
        }
    }
}
