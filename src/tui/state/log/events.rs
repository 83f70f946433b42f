//! The list of entries, in the order of their times.
//!
//! | what happened | it has one entry for |
//! |---|---|
//! | a problem began, or became critical | the problem. If it returns within 5 minutes, its entry counts that |
//! | a problem ended | the recovery, however many alerts end with it |
//! | somebody acted | the action and its result. A drain has one for its start, and one for its end |
//! | a worker came, went or reconnected | the workers that came or went together, and each worker's reconnects |
//! | the jobs of a worker that left were taken over | that takeover |
//! | pgwake lost the database, or the server restarted or failed over | the outage |
//! | pgwake couldn't do something, or its drain lost a job | each cause, with a count |
//! | the drain's fallback scan found jobs that had no wake-up | all of them, with a count |

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::unfinished::{Drain, Outages, Told};
use crate::model::{Now, RosterChange, Server};
use crate::text::count;

const KEEP: usize = 1000;
/// What returns within this time keeps its entry.
pub(super) const RETURNS_WITHIN: Duration = Duration::from_secs(300);
/// What happens within this time is one step of the story.
pub(super) const TOGETHER: Duration = Duration::from_secs(30);

/// Decides a line's symbol and colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Tone {
    Info,
    Good,
    /// A lost connection is back.
    Back,
    Warn,
    Bad,
    Action,
}

/// Entries of one queue whose kinds are equal may stand for each other.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::tui) enum Kind {
    /// It began, or became critical.
    Problem,
    Recovery,
    OwnAction,
    /// Actions with this key were done elsewhere.
    OthersAction(String),
    /// They came or went together.
    Workers(RosterChange, Vec<String>),
    /// Of this worker.
    Reconnects(String),
    OwnListener,
    /// For this reason, pgwake lost the database.
    Outage(String),
    /// The server restarted or failed over.
    ServerChange,
    /// For this cause, pgwake couldn't do something, or its drain lost a job.
    Trouble(String),
    MissedWakeUps,
    /// The dashboard has started from the exporter's history.
    History,
    /// The demo broke something.
    Fault,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub seq: u64,
    /// The client's wall clock, display only.
    pub wall: DateTime<Utc>,
    /// The client's monotonic clock.
    pub at: Duration,
    pub tone: Tone,
    /// It begins with the name of its queue.
    pub text: String,
    pub alert: Option<&'static str>,
    /// Queue and id of the job that the line is about.
    pub job: Option<(String, String)>,
    pub(in crate::tui) kind: Kind,
    /// `None` if it concerns all.
    pub(in crate::tui) queue: Option<String>,
    pub(super) times: u64,
    /// The sum of all those times.
    pub(super) jobs: u64,
    /// The start of the text that's left out, because it names the only queue.
    needless: String,
}

impl Line {
    pub(in crate::tui) fn on_screen(&self) -> &str {
        self.text.strip_prefix(&self.needless).unwrap_or(&self.text)
    }

    /// Adds the queue and the count.
    pub(in crate::tui::state) fn say(&mut self, text: impl AsRef<str>) -> &mut Self {
        self.text = self.queue.as_ref().map(|queue| format!("{queue}: ")).unwrap_or_default();
        self.text += text.as_ref();
        if self.times > 1 {
            self.text += &format!(" ({} times)", count(self.times));
        }
        self
    }

    pub(in crate::tui) fn is_action(&self) -> bool {
        matches!(self.kind, Kind::OwnAction | Kind::OthersAction(_) | Kind::Fault)
    }

    pub(super) fn is_near(&self, when: Now, within: Duration) -> bool {
        (when.wall - self.wall).abs().to_std().is_ok_and(|apart| apart <= within)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Log {
    pub(super) lines: VecDeque<Line>,
    next: u64,
    /// `jobs: `, while that's the only queue.
    name_prefix: String,
    /// Since when samples have come without a gap (monotonic). It's zero unless they began in a history.
    pub(in crate::tui::state) watched_from: Duration,
    /// By queue.
    pub(super) problems: HashMap<String, Vec<Told>>,
    pub(super) outages: Outages,
    /// The entry into which the last outage was folded, as it was before.
    pub(super) before_fold: Option<Line>,
    pub(super) drain: Drain,
    /// Until then, a worker that finds jobs by its timer does what it should.
    pub(super) has_heard_wake_up: bool,
    /// When an action of this dashboard last made progress (monotonic).
    pub(super) last_acted: Option<Duration>,
    /// The operation on jobs that was confirmed and has no result yet.
    pub(in crate::tui::state) under_way: Option<String>,
}

impl Log {
    pub fn newest(&self) -> impl DoubleEndedIterator<Item = &Line> + ExactSizeIterator {
        self.lines.iter().rev()
    }

    pub fn get(&self, row: usize) -> Option<&Line> {
        self.newest().nth(row)
    }

    pub(in crate::tui::state) fn forget_after(&mut self, at: Duration) {
        self.lines.retain(|line| line.at <= at);
    }

    /// Nobody has seen how these problems and outages ended, except in the queues that go on.
    pub(in crate::tui::state) fn leave_open(&mut self, going_on: &HashSet<String>) {
        self.problems.retain(|queue, _| going_on.contains(queue));
        (self.outages.database, self.outages.listener) = (None, None);
    }

    pub(super) fn name_queues(&mut self, server: &Server) {
        self.name_prefix = match &server.queues[..] {
            [only] => format!("{}: ", only.name),
            _ => String::new(),
        };
        for line in &mut self.lines {
            line.needless.clone_from(&self.name_prefix);
        }
    }

    /// The caller gives the new entry its text. `when` may be in the past.
    pub(in crate::tui::state) fn add(
        &mut self,
        when: Now,
        kind: Kind,
        tone: Tone,
        queue: Option<&str>,
    ) -> &mut Line {
        if self.lines.len() >= KEEP {
            self.lines.pop_front();
        }
        let line = Line {
            seq: self.next,
            wall: when.wall,
            at: when.mono,
            tone,
            text: String::new(),
            alert: None,
            job: None,
            kind,
            queue: queue.map(str::to_owned),
            times: 1,
            jobs: 0,
            needless: self.name_prefix.clone(),
        };
        self.next += 1;
        let place = self.lines.partition_point(|line| (line.at, line.wall) <= (when.mono, when.wall));
        self.lines.insert(place, line);
        &mut self.lines[place]
    }

    /// The place of an equal entry from the last five minutes.
    pub(super) fn find_equal(&self, when: Now, kind: &Kind, queue: Option<&str>) -> Option<usize> {
        let is_same = |line: &Line| line.kind == *kind && line.queue.as_deref() == queue;
        self.lines.iter().rposition(|line| is_same(line) && line.is_near(when, RETURNS_WITHIN))
    }

    /// Like [`Log::add`], but counts it in an equal entry, which moves to this time.
    pub(super) fn repeat(&mut self, when: Now, kind: Kind, tone: Tone, queue: Option<&str>) -> &mut Line {
        let earlier = self.find_equal(when, &kind, queue).and_then(|place| self.lines.remove(place));
        let line = self.add(when, kind, tone, queue);
        if let Some(earlier) = earlier {
            (line.seq, line.times, line.jobs) = (earlier.seq, earlier.times + 1, earlier.jobs);
        }
        line
    }

    /// Takes the last time out of a folded entry. `earlier` is that entry as it was before.
    pub(super) fn unfold(&mut self, earlier: Line) {
        if let Some(line) = self.line_mut(earlier.seq) {
            line.times = 1;
        }
        let place = self.lines.partition_point(|line| line.at <= earlier.at);
        self.lines.insert(place, Line { seq: self.next, ..earlier });
        self.next += 1;
    }

    pub(super) fn line_mut(&mut self, seq: u64) -> Option<&mut Line> {
        self.lines.iter_mut().rfind(|line| line.seq == seq)
    }

    /// The text is its own cause.
    pub(super) fn add_trouble(&mut self, now: Now, queue: Option<&str>, text: &str) {
        self.repeat(now, Kind::Trouble(text.to_owned()), Tone::Warn, queue).say(text);
    }
}

/// The moment of a time of the server, by this machine's clocks.
pub(super) fn moment(at: DateTime<Utc>, server_now: DateTime<Utc>, now: Now) -> Now {
    let ago = (server_now - at).to_std().unwrap_or_default();
    Now { mono: now.mono.saturating_sub(ago), wall: now.wall - ago }
}

/// `can't release: not connected`. `action` is a verb phrase. `this` becomes "do that".
pub(in crate::tui::state) fn refusal_text(action: &str, why: &str) -> String {
    let action = if action == "this" { "do that" } else { action };
    format!("can't {action}: {why}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_bounded_and_a_line_keeps_its_number() {
        let mut log = Log::default();
        for second in 0..KEEP as u64 + 10 {
            let mono = Duration::from_secs(second);
            log.add_trouble(Now { mono, wall: DateTime::UNIX_EPOCH + mono }, None, &second.to_string());
        }
        assert_eq!(log.newest().len(), KEEP);
        assert_eq!(log.get(0).unwrap().seq, KEEP as u64 + 9);
        assert_eq!(log.get(KEEP - 1).unwrap().text, "10");
    }
}
