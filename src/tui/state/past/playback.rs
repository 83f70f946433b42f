//! Restores the state of the dashboard at any moment of a recording.
//!
//! Going back starts from a checkpoint. They lie close together just before the current moment, and further apart the older
//! they are. So a step back is short, and a recording that's twice as long needs one more.

use std::mem::take;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Message, Now, Stamped};
use crate::tui::state::{App, Msg, Setup, update};

/// The recorded time between two new checkpoints.
const CHECKPOINT_EVERY: Duration = Duration::from_secs(30);

/// The order of a list and the widths of its columns depend on this much of the time before.
const SHAPES_LISTS: Duration = Duration::from_secs(300);

/// Position and speed of a replay, for the status line.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Playing {
    pub at: Duration,
    pub length: Duration,
    /// 2.0 plays twice as fast as recorded.
    pub speed: f64,
    pub paused: bool,
    /// Explains what is on the screen.
    pub caption: Option<&'static str>,
}

/// A place between two events.
#[derive(Clone)]
struct Place<E> {
    /// The times of the event before it.
    last: Option<Now>,
    next: Option<Stamped>,
    later: E,
}

impl<E: Iterator<Item = Stamped>> Place<E> {
    /// Passes the next event. Times never decrease, even if the clock went back while recording.
    fn advance(&mut self) -> Option<Stamped> {
        let event = self.next.take()?;
        self.next =
            self.later.next().map(|next| Stamped { mono_ms: next.mono_ms.max(event.mono_ms), ..next });
        self.last = Some(Now { mono: mono(&event), wall: event.wall });
        Some(event)
    }

    fn events(mut self) -> impl Iterator<Item = Stamped> {
        std::iter::from_fn(move || self.advance())
    }
}

struct Checkpoint<E> {
    /// Counts from the recording's beginning.
    number: u64,
    app: App,
    place: Place<E>,
}

/// A recording and the position up to which its events were applied.
pub struct Playback<E> {
    begin: Duration,
    /// The time of the last event. Zero if that isn't known.
    pub end: Duration,
    place: Place<E>,
    at: Duration,
    /// The times of the samples that were applied.
    samples: Vec<Duration>,
    /// Oldest first. The first is before all events, and stays.
    checkpoints: Vec<Checkpoint<E>>,
}

impl<E: Iterator<Item = Stamped> + Clone> Playback<E> {
    pub fn new(setup: Setup, events: impl IntoIterator<IntoIter = E>) -> Self {
        let mut later = events.into_iter();
        let place = Place { last: None, next: later.next(), later };
        let begin = place.next.as_ref().map_or(Duration::ZERO, mono);
        let first = Checkpoint { number: 0, app: App::new(setup), place: place.clone() };
        Self { begin, end: Duration::ZERO, place, at: begin, samples: Vec::new(), checkpoints: vec![first] }
    }

    pub fn app(&self) -> App {
        self.checkpoints[0].app.clone()
    }

    /// Start of the recording on its own monotonic clock.
    pub fn begin(&self) -> Duration {
        self.begin
    }

    pub fn now(&self) -> Now {
        Now { mono: self.at, wall: self.wall() }
    }

    pub fn next(&self) -> Option<Duration> {
        self.place.next.as_ref().map(mono)
    }

    pub fn sample_after(&self, at: Duration) -> Option<Duration> {
        let applied = self.samples.get(self.samples.partition_point(|time| *time <= at)).copied();
        applied.or_else(|| self.coming_samples().find(|time| *time > at))
    }

    pub fn sample_before(&self, at: Duration) -> Option<Duration> {
        let applied = self.samples[..self.samples.partition_point(|time| *time < at)].last().copied();
        if self.next().is_none_or(|next| next >= at) {
            return applied;
        }
        self.coming_samples().take_while(|time| *time < at).last().or(applied)
    }

    fn coming_samples(&self) -> impl Iterator<Item = Duration> {
        self.place.clone().events().filter(is_sample).map(|event| mono(&event))
    }

    /// Moves `app` forward or back to a moment of the recording, or to its end. The current screen and selection stay.
    /// Always pass the same `app`, because moving forward only applies the events in between.
    pub fn go(&mut self, app: &mut App, to: Duration) {
        let to = to.max(self.begin);
        if to < self.at {
            self.checkpoints.retain(|it| it.place.last.is_none_or(|last| last.mono <= to));
            let checkpoint = &self.checkpoints[self.checkpoints.len() - 1];
            let mut again = checkpoint.app.clone();
            self.place = checkpoint.place.clone();
            let kept = self.place.last.map(|last| last.mono);
            self.samples.truncate(self.samples.partition_point(|time| Some(*time) <= kept));
            self.apply_until(&mut again, to);
            app.replace_data(again);
        } else {
            self.apply_until(app, to);
        }
        self.at = match self.place.next {
            Some(_) => to,
            None => self.place.last.map_or(self.begin, |last| last.mono),
        };
    }

    fn apply_until(&mut self, app: &mut App, to: Duration) {
        let mut is_behind = false;
        while self.next().is_some_and(|next| next <= to)
            && let Some(event) = self.place.advance()
        {
            let now = Now { mono: mono(&event), wall: event.wall };
            if is_sample(&event) {
                self.samples.push(now.mono);
            }
            let is_far = self.place.next.is_some() && now.mono + SHAPES_LISTS < to.min(self.end);
            if is_far {
                app.catch_up(event.event, now);
            } else {
                if std::mem::take(&mut is_behind) {
                    app.settle(now);
                }
                update(app, Msg::Event(Box::new(event.event)), now);
            }
            is_behind |= is_far;
            // No checkpoint lies between two events of the same moment.
            if self.next() != Some(now.mono) {
                self.save_if_due(app, now, is_behind);
            }
        }
        if let Some(now) = self.place.last.filter(|_| is_behind) {
            app.settle(now);
        }
    }

    fn save_if_due(&mut self, app: &mut App, now: Now, is_behind: bool) {
        let newest = &self.checkpoints[self.checkpoints.len() - 1];
        if now.mono - newest.place.last.map_or(self.begin, |last| last.mono) < CHECKPOINT_EVERY {
            return;
        }
        let number = newest.number + 1;
        if is_behind {
            app.settle(now);
        }
        self.checkpoints
            .retain(|it| it.number == 0 || number - it.number < 2 << it.number.trailing_zeros());
        self.checkpoints.push(Checkpoint {
            number,
            app: copy_without_past(app),
            place: self.place.clone(),
        });
    }

    /// The wall-clock time of the last applied event, plus the time elapsed since.
    fn wall(&self) -> DateTime<Utc> {
        match (self.place.last, &self.place.next) {
            (Some(last), _) => {
                last.wall + TimeDelta::from_std(self.at.saturating_sub(last.mono)).unwrap_or_default()
            }
            (None, Some(first)) => first.wall,
            (None, None) => DateTime::UNIX_EPOCH,
        }
    }
}

/// These parts are large, and [`App::replace_data`] doesn't take them.
fn copy_without_past(app: &mut App) -> App {
    let parts = (take(&mut app.past), take(&mut app.journal), app.frozen.take());
    let copy = app.clone();
    (app.past, app.journal, app.frozen) = parts;
    copy
}

fn mono(event: &Stamped) -> Duration {
    Duration::from_millis(event.mono_ms)
}

fn is_sample(event: &Stamped) -> bool {
    matches!(event.event, Message::Sample(_))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Note;

    fn notes(count: u64) -> Playback<impl Iterator<Item = Stamped> + Clone> {
        let note = |at: u64| {
            let event = Message::Note(Note { warn: false, text: format!("note {at}") });
            Stamped {
                mono_ms: at * 10_000,
                wall: DateTime::UNIX_EPOCH + TimeDelta::seconds(at as i64 * 10),
                event,
            }
        };
        Playback::new(Setup::default(), (0..count).map(note))
    }

    #[test]
    fn going_back_gives_what_playing_from_the_beginning_gives() {
        let mut playback = notes(100);
        let mut app = playback.app();
        for seconds in [990, 980, 625, 30, 700, 690, 0] {
            let mut fresh = notes(100);
            let mut expected = fresh.app();
            fresh.go(&mut expected, Duration::from_secs(seconds));
            playback.go(&mut app, Duration::from_secs(seconds));
            assert_eq!(format!("{:?}", app.world.log), format!("{:?}", expected.world.log), "{seconds}");
            assert_eq!((playback.now().wall, playback.next()), (fresh.now().wall, fresh.next()));
        }
    }

    #[test]
    fn eight_hours_keep_a_dozen_checkpoints_and_one_is_near_the_end() {
        let mut playback = notes(8 * 360);
        let mut app = playback.app();
        playback.go(&mut app, Duration::MAX);
        assert!(playback.checkpoints.len() <= 12, "{}", playback.checkpoints.len());
        let newest = playback.checkpoints.last().and_then(|it| it.place.last).unwrap();
        assert!(playback.now().mono - newest.mono <= CHECKPOINT_EVERY);
    }
}
