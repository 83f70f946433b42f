//! Plays a recording, with pause, speed and jumps.

use std::time::{Duration, Instant};

use serde_json::Value;

use super::screenshot;
use crate::cli::Failure;
use crate::config::keys::Key;
use crate::model::{Intent, Now, Play, Stamped};
use crate::recording::Events;
use crate::tui::state::playback::Playback;
use crate::tui::state::{App, Msg, Playing, Setup, WorkerSetup, update};

const SPEEDS: [f64; 10] = [0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 30.0, 60.0, 120.0];
/// Index of normal speed in `SPEEDS`.
const REAL_TIME: usize = 2;

/// A segment of the recording to play. Gaps between segments are skipped.
pub(in crate::cli) struct Step {
    pub(in crate::cli) from: Duration,
    pub(in crate::cli) until: Duration,
    /// Keys to press when the segment starts.
    pub(in crate::cli) keys: &'static str,
    pub(in crate::cli) text: &'static str,
}

/// Events of which a copy goes on from the same place.
pub(in crate::cli) trait Rewindable: Iterator<Item = Stamped> {
    fn duplicate(&self) -> Box<dyn Rewindable>;
}

impl<E: Iterator<Item = Stamped> + Clone + 'static> Rewindable for E {
    fn duplicate(&self) -> Box<dyn Rewindable> {
        Box::new(self.clone())
    }
}

/// The events of a recording or of a history.
pub(in crate::cli) struct AnyEvents(Box<dyn Rewindable>);

impl Clone for AnyEvents {
    fn clone(&self) -> Self {
        Self(Rewindable::duplicate(self.0.as_ref()))
    }
}

impl Iterator for AnyEvents {
    type Item = Stamped;

    fn next(&mut self) -> Option<Stamped> {
        self.0.next()
    }
}

pub(in crate::cli) struct Player {
    pub(in crate::cli) playback: Playback<AnyEvents>,
    end: Duration,
    /// The instant from which real time is measured.
    pub(in crate::cli) start: Instant,
    /// Real time and recorded time of the last jump or change of speed.
    since: (Duration, Duration),
    speed: usize,
    paused: bool,
    /// Segments to play, each with its keys and caption. If empty, the whole recording is played.
    steps: &'static [Step],
    step: Option<usize>,
}

impl Player {
    pub(in crate::cli) fn new(
        about: Value,
        events: Events<'static>,
        steps: &'static [Step],
        start: Instant,
    ) -> Result<Self, Failure> {
        let end = events.find_end();
        Self::of_events(about, events.ending_with_note(), end, steps, start)
    }

    /// `end` is the time of the last event.
    pub(in crate::cli) fn of_events(
        about: Value,
        events: impl Rewindable + 'static,
        end: Duration,
        steps: &'static [Step],
        start: Instant,
    ) -> Result<Self, Failure> {
        let events = AnyEvents(Box::new(events));
        let mut playback = screenshot::playback(about, events, |setup| Setup {
            // The tour isn't read-only, because it shows the questions of its keys.
            read_only: steps.is_empty().then(|| NO_SERVER.to_owned()),
            faults: Vec::new(),
            // In the tour, a new user would take the colour of production for an alarm.
            bar: if steps.is_empty() { setup.bar } else { None },
            worker: if steps.is_empty() {
                WorkerSetup::Unavailable { how: NO_SERVER.to_owned() }
            } else {
                WorkerSetup::Available { handler: "simulate".to_owned() }
            },
            ..setup
        })?;
        playback.end = end;
        let since = (start.elapsed(), playback.begin());
        let end = end.max(playback.begin());
        Ok(Self { playback, end, start, since, speed: REAL_TIME, paused: false, steps, step: None })
    }

    fn position(&self) -> Duration {
        let (real, recorded) = self.since;
        if self.paused {
            return recorded;
        }
        let played = self.start.elapsed().saturating_sub(real).mul_f64(SPEEDS[self.speed]);
        // Whole milliseconds, as in the recording.
        let at = u64::try_from((recorded + played).as_millis()).unwrap_or(u64::MAX);
        Duration::from_millis(at).min(self.end)
    }

    pub(in crate::cli) fn jump(&mut self, to: Duration) {
        let to = to.clamp(self.playback.begin(), self.end);
        self.since = (self.start.elapsed(), to);
    }

    /// Applies all events up to the current position to `app`, and returns the recording's time at that position.
    pub(in crate::cli) fn sync(&mut self, app: &mut App) -> Now {
        let step = self.find_step();
        let mut at = self.position();
        self.playback.go(app, at);
        // Skip a long gap: the machine slept during the recording.
        if let Some(due) = self.playback.next().filter(|due| !self.paused && *due > at + LONGEST_GAP) {
            self.jump(due);
            at = due;
            self.playback.go(app, at);
        }
        let now = self.playback.now();
        if self.playback.next().is_none() {
            // A line may turn out to be damaged only when it's decoded.
            (self.end, at) = (now.mono, now.mono);
            self.since.1 = self.since.1.min(self.end);
        }
        let begin = self.playback.begin();
        let playing = Playing {
            at: self.played_by(at.saturating_sub(begin)),
            length: self.played_by(self.end - begin),
            speed: SPEEDS[self.speed],
            paused: self.paused,
            caption: step.map(|n| self.steps[n].text),
        };
        update(app, Msg::Playing(playing), now);
        if let Some(n) = step.filter(|_| step != self.step) {
            let keys = self.steps[n].keys.chars().map(Key::Char);
            for key in std::iter::once(Key::Esc).chain(keys) {
                // A recording has no server that could carry out the intents.
                let _ = update(app, Msg::Key(key), now);
            }
        }
        self.step = step;
        now
    }

    /// How long it takes to play the recording up to this time. The gaps between steps take none.
    fn played_by(&self, at: Duration) -> Duration {
        if self.steps.is_empty() {
            return at;
        }
        self.steps.iter().map(|step| at.clamp(step.from, step.until) - step.from).sum()
    }

    /// Finds the step at the current position. If the position is between steps, jumps to the next step.
    fn find_step(&mut self) -> Option<usize> {
        let at = self.position().saturating_sub(self.playback.begin());
        let next = self.steps.iter().position(|step| at < step.until)?;
        if at < self.steps[next].from {
            self.jump(self.playback.begin() + self.steps[next].from);
        }
        Some(next)
    }

    /// Waits until the next recorded event is due. Never returns while playback is paused.
    pub(in crate::cli) async fn next(&self) {
        match self.playback.next() {
            Some(due) if !self.paused => {
                let wait = due.saturating_sub(self.position()).div_f64(SPEEDS[self.speed]);
                tokio::time::sleep(wait).await;
            }
            _ => std::future::pending().await,
        }
    }

    /// Carries out a playback intent. Refuses intents that need a server.
    pub(in crate::cli) fn control(&mut self, intent: &Intent) -> Result<(), &'static str> {
        let Intent::Play(play) = intent else {
            // `Watch` is a no-op: the recording either contains the workers' steps or it doesn't.
            let is_harmless = matches!(intent, Intent::Quit | Intent::Watch { .. } | Intent::Show { .. });
            return if is_harmless { Ok(()) } else { Err(NO_SERVER) };
        };
        let at = self.position();
        match play {
            Play::PauseOrGoOn if at >= self.end => {
                self.paused = false;
                self.jump(self.playback.begin());
            }
            Play::PauseOrGoOn => {
                self.jump(at);
                self.paused = !self.paused;
            }
            Play::Faster | Play::Slower => {
                self.jump(at);
                let step =
                    if *play == Play::Faster { self.speed + 1 } else { self.speed.saturating_sub(1) };
                self.speed = step.min(SPEEDS.len() - 1);
            }
            Play::Jump(seconds) => {
                let by = Duration::from_secs(u64::from(seconds.unsigned_abs()));
                self.jump(if *seconds < 0 { at.saturating_sub(by) } else { at + by });
            }
            Play::Next => self.pause_at(self.playback.sample_after(at)),
            Play::Before => self.pause_at(self.playback.sample_before(at)),
            Play::Begin => self.jump(self.playback.begin()),
            Play::End => self.jump(self.end),
        }
        Ok(())
    }

    fn pause_at(&mut self, moment: Option<Duration>) {
        let to = moment.unwrap_or_else(|| self.position());
        self.paused = true;
        self.jump(to);
    }
}

/// Gaps between events that are longer than this are skipped.
const LONGEST_GAP: Duration = Duration::from_secs(120);

const NO_SERVER: &str = "this is a recording";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Message, Sample};
    use crate::recording::{self, Writer};

    fn player(events: u64) -> (Player, App) {
        let wall = chrono::DateTime::UNIX_EPOCH;
        let events = (0..events).map(|i| Stamped {
            // Beyond 900 s there's a gap of an hour.
            mono_ms: 5_000 + i * 1_000 + if i >= 900 { 3_600_000 } else { 0 },
            wall: wall + chrono::TimeDelta::seconds(i as i64),
            event: Message::Sample(Box::new(Sample::empty("jobs", wall))),
        });
        let mut file = Vec::new();
        let mut writer = Writer::new(&mut file, &()).unwrap();
        events.for_each(|event| writer.write(&event).unwrap());
        let (about, events) = recording::open(std::io::Cursor::new(file)).unwrap();
        let mut player = Player::new(about, events, &[], Instant::now()).unwrap();
        player.paused = true;
        let mut app = player.playback.app();
        player.sync(&mut app);
        (player, app)
    }

    fn at(player: &mut Player, app: &mut App) -> u64 {
        player.sync(app);
        app.playing().unwrap().at.as_secs()
    }

    #[test]
    fn a_gap_is_skipped_and_home_leads_to_the_beginning() {
        let (mut player, mut app) = player(1000);
        player.jump(player.playback.begin() + Duration::from_secs(899));
        assert_eq!(at(&mut player, &mut app), 899);
        player.paused = false;
        assert_eq!(at(&mut player, &mut app), 900 + 3600);
        player.control(&Intent::Play(Play::Begin)).unwrap();
        assert_eq!(at(&mut player, &mut app), 0);
    }

    #[test]
    fn every_key_moves_through_the_recording_and_no_further() {
        let (mut player, mut app) = player(101);
        for (play, then) in [
            (Play::Jump(10), 10),
            (Play::Jump(-30), 0),
            (Play::Next, 1),
            (Play::Next, 2),
            (Play::Before, 1),
            (Play::End, 100),
            (Play::Next, 100),
            (Play::Before, 99),
            (Play::Jump(10), 100),
            (Play::Begin, 0),
            (Play::Before, 0),
        ] {
            player.control(&Intent::Play(play)).unwrap();
            assert_eq!(at(&mut player, &mut app), then, "{play:?}");
        }
    }

    #[test]
    fn play_restarts_at_the_end_and_speeds_have_limits() {
        let (mut player, mut app) = player(11);
        player.control(&Intent::Play(Play::End)).unwrap();
        player.control(&Intent::Play(Play::PauseOrGoOn)).unwrap();
        assert_eq!((at(&mut player, &mut app), player.paused), (0, false));
        for _ in 0..20 {
            player.control(&Intent::Play(Play::Faster)).unwrap();
        }
        assert_eq!(SPEEDS[player.speed], 120.0);
        for _ in 0..20 {
            player.control(&Intent::Play(Play::Slower)).unwrap();
        }
        assert_eq!(SPEEDS[player.speed], 0.25);
    }

    #[test]
    fn actions_that_need_a_server_are_refused() {
        let (mut player, app) = player(2);
        assert_eq!(player.control(&Intent::Stop), Err(NO_SERVER));
        assert_eq!(app.refusal().as_deref(), Some(NO_SERVER));
    }
}
