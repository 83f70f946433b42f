//! Decides when to draw. Changes are drawn at up to 20 frames a second. Without changes, the rate is 1 frame a second,
//! or 10 during an animation.

use std::time::Duration;

const FRAME: Duration = Duration::from_millis(50);

/// Ages on the screen must keep counting up even if nothing else changes. It's a little over a second, so that a sample that
/// comes a moment late doesn't cost a second frame.
const TICK: Duration = Duration::from_millis(1_080);

const MOVING: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, Default)]
pub struct Pace {
    dirty: bool,
    drawn: Option<Duration>,
}

impl Pace {
    pub fn changed(&mut self) {
        self.dirty = true;
    }

    pub fn drawn(&mut self, now: Duration) {
        self.dirty = false;
        self.drawn = Some(now);
    }

    pub fn wait(&self, now: Duration, is_moving: bool) -> Duration {
        let Some(drawn) = self.drawn else { return Duration::ZERO };
        let gap = match (self.dirty, is_moving) {
            (true, _) => FRAME,
            (false, true) => MOVING,
            (false, false) => TICK,
        };
        (drawn + gap).saturating_sub(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn a_change_after_a_quiet_spell_is_drawn_at_once() {
        let mut pace = Pace::default();
        assert_eq!(pace.wait(ms(0), false), Duration::ZERO);
        pace.drawn(ms(0));
        pace.changed();
        assert_eq!(pace.wait(ms(400), false), Duration::ZERO);
    }

    #[test]
    fn a_storm_of_changes_is_drawn_twenty_times_a_second() {
        let mut pace = Pace::default();
        let mut frames = 0;
        for t in 0..1000 {
            pace.changed();
            if pace.wait(ms(t), false).is_zero() {
                pace.drawn(ms(t));
                frames += 1;
            }
        }
        assert_eq!(frames, 20);
    }

    #[test]
    fn without_a_change_there_is_one_frame_a_second() {
        let mut pace = Pace::default();
        pace.drawn(ms(100));
        assert_eq!(pace.wait(ms(100), false), TICK);
        assert_eq!(pace.wait(ms(100), true), ms(100));
    }
}
