//! The event log: texts for everything that happens.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::repeats::{AlertLine, ReconnectLine, count_reconnects, count_repeats};
use crate::diagnosis::{Change, Level, Problem, Story, find, is_server_wide};
use crate::export::{event_text, found_text};
use crate::model::{ActionEvent, BudgetState, Link, Listen, Message, Now, ScanReason, Server, WorkerEvent};
use crate::text::count;

const KEEP: usize = 1000;

/// Similar events within this time share one line.
const FOLD_WITHIN: Duration = Duration::from_secs(60);

/// Kind of a line. It decides the symbol and colour.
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

#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub seq: u64,
    /// The client's wall clock, display only.
    pub wall: DateTime<Utc>,
    /// The client's monotonic clock.
    pub at: Duration,
    pub tone: Tone,
    pub text: String,
    pub times: u64,
    pub alert: Option<&'static str>,
    /// The queue of an alert or an action, unless it concerns all.
    pub(in crate::tui) queue: Option<String>,
    /// Queue and id of the job that the line is about.
    pub job: Option<(String, String)>,
    /// Whether it's an action that wasn't done in this dashboard.
    pub(in crate::tui::state) is_by_other: bool,
    /// Whether it's the result of an operation. One that stopped halfway has changed jobs, too.
    pub(in crate::tui::state) is_operation: bool,
    /// Whether it says what a fault of the demo has done.
    pub(crate) is_fault: bool,
    fold: Option<Fold>,
    /// Two alerts may have the title of one cause.
    title: String,
    /// The queue and the worker, if it's about a reconnect.
    reconnect_of: Option<String>,
    /// Whether it's about what pgwake does by itself, and no event of the queue.
    pub(in crate::tui) is_routine: bool,
    /// Whether another line of the same alert, recovery or reconnecting worker stands for it on the screen.
    pub(in crate::tui) is_repeat: bool,
    /// The text with the number of times that its alert has fired, if that's more than one.
    with_count: Option<String>,
    /// The bytes at the start of the text that name the only queue.
    name_bytes: usize,
}

impl Line {
    pub(in crate::tui) fn on_screen(&self) -> &str {
        let text = self.with_count.as_ref().unwrap_or(&self.text);
        text.get(self.name_bytes..).unwrap_or(text)
    }
}

/// Identifies similar events, and sums their jobs.
#[derive(Clone, Debug, PartialEq)]
struct Fold {
    key: String,
    jobs: u64,
}

#[derive(Clone, Debug, Default)]
pub struct Log {
    /// Until then, a worker that finds jobs by its timer does what it should.
    has_heard_wake_up: bool,
    has_lost_link: bool,
    /// `jobs: `, while that's the only queue.
    name_prefix: String,
    lines: VecDeque<Line>,
    next: u64,
    /// By queue and alert, the type that a firing alert is about.
    subjects: HashMap<(String, &'static str), String>,
    /// When an action of this dashboard last made progress (monotonic).
    pub(super) last_acted: Option<Duration>,
    /// The operation on jobs that was confirmed and has no result yet.
    pub(in crate::tui::state) under_way: Option<String>,
}

impl Log {
    pub fn newest(&self) -> impl DoubleEndedIterator<Item = &Line> + ExactSizeIterator {
        self.lines.iter().rev()
    }

    /// Newest first, and with one line for an alert that comes and goes.
    pub(crate) fn story(&self) -> impl DoubleEndedIterator<Item = &Line> {
        self.newest().filter(|line| !line.is_repeat)
    }

    pub fn get(&self, row: usize) -> Option<&Line> {
        self.lines.len().checked_sub(row + 1).and_then(|at| self.lines.get(at))
    }

    pub(in crate::tui::state) fn forget_after(&mut self, at: Duration) {
        while self.lines.back().is_some_and(|l| l.at > at) {
            self.lines.pop_back();
        }
        self.join_repeats();
    }

    fn join_repeats(&mut self) {
        let mut alerts = Vec::new();
        for line in &self.lines {
            alerts.push(line.alert.map(|name| AlertLine {
                name,
                story: find(name).map_or(Story::Own(name), |(_, alert)| alert.story()),
                queue: line.queue.as_deref(),
                at: line.at,
                has_fired: line.tone != Tone::Good,
                title: &line.title,
                is_critical: line.tone == Tone::Bad,
            }));
        }
        let mut counts = count_repeats(&alerts);
        let reconnects = self.lines.iter().enumerate().filter_map(|(place, line)| {
            Some(ReconnectLine { place, worker: line.reconnect_of.as_deref()?, at: line.at })
        });
        count_reconnects(reconnects, &mut counts);
        for (line, times) in self.lines.iter_mut().zip(counts) {
            line.is_repeat = times == 0;
            line.with_count = (times > 1).then(|| format!("{} ({} times)", line.text, count(times)));
        }
    }

    fn name_queues(&mut self, server: &Server) {
        self.name_prefix = match &server.queues[..] {
            [only] => format!("{}: ", only.name),
            _ => String::new(),
        };
        for line in &mut self.lines {
            line.name_bytes = name_bytes(&line.text, &self.name_prefix);
        }
    }

    pub fn push(&mut self, now: Now, tone: Tone, text: impl Into<String>) {
        self.add(now, tone, text.into(), None);
    }

    /// Logs an alert in the words of its row among `problems`.
    pub(crate) fn push_alert(&mut self, now: Now, queue: &str, change: &Change, problems: &[Problem]) {
        let Change { alert, fired, figure, title, .. } = change;
        let key = (queue.to_owned(), alert.name);
        let mut shown_title = (*title).to_owned();
        let (tone, text) = if *fired {
            let rows = Vec::from_iter(
                problems.iter().flat_map(Problem::with_consequences).filter(|row| row.finding == *alert),
            );
            if let [only] = rows[..] {
                self.subjects.insert(key, only.summary.subject.clone());
            }
            if let Some(row) = rows.first() {
                shown_title.clone_from(&row.summary.title);
            }
            let text = match rows.first() {
                Some(row) => format!("{}: {}", row.summary.title, row.sentence()),
                None => format!("{title}: {figure}"),
            };
            (if alert.level == Level::Critical { Tone::Bad } else { Tone::Warn }, text)
        } else {
            (Tone::Good, alert.describe_end(&self.subjects.remove(&key).unwrap_or_default()))
        };
        let text = format!("{queue}: {text}");
        self.add(now, tone, text, None);
        if let Some(line) = self.lines.back_mut() {
            line.alert = Some(alert.name);
            line.title = shown_title;
            line.queue = (!is_server_wide(alert)).then(|| queue.to_owned());
        }
        self.join_repeats();
    }

    pub(in crate::tui::state) fn push_reconnect(
        &mut self,
        now: Now,
        queue: &str,
        worker: &str,
        text: &str,
    ) {
        let line = self.add_at(self.lines.len(), now, Tone::Back, format!("{queue}: {text}"));
        line.reconnect_of = Some(format!("{queue}: {worker}"));
        self.join_repeats();
    }

    fn add(&mut self, now: Now, tone: Tone, text: String, fold: Option<Fold>) {
        self.add_at(self.lines.len(), now, tone, text).fold = fold;
    }

    /// Adds a line on something that happened at an earlier time.
    pub(in crate::tui::state) fn insert(&mut self, when: Now, tone: Tone, text: String) -> &mut Line {
        let is_later = |line: &Line| line.at > when.mono || line.at == when.mono && line.wall > when.wall;
        let place = self.lines.iter().rposition(|line| !is_later(line)).map_or(0, |before| before + 1);
        self.add_at(place, when, tone, text)
    }

    /// Adds somebody else's action, or adds its jobs to a line from the same minute with the same key.
    pub(super) fn insert_sum(
        &mut self,
        when: Now,
        queue: &str,
        key: String,
        jobs: u64,
        text: impl Fn(u64) -> String,
    ) {
        let is_near =
            |line: &&mut Line| (when.wall - line.wall).abs().to_std().is_ok_and(|d| d <= FOLD_WITHIN);
        for line in self.lines.iter_mut().rev().filter(is_near) {
            if let Some(fold) = line.fold.as_mut().filter(|fold| fold.key == key) {
                fold.jobs += jobs;
                line.text = text(fold.jobs);
                return;
            }
        }
        self.insert_action(when, queue, text(jobs)).fold = Some(Fold { key, jobs });
    }

    /// Adds somebody else's action.
    pub(super) fn insert_action(&mut self, when: Now, queue: &str, text: String) -> &mut Line {
        let line = self.insert(when, Tone::Action, text);
        line.is_by_other = true;
        line.queue = Some(queue.to_owned());
        line
    }

    /// Whether an action of this dashboard, whose line starts like this, ended lately.
    pub(super) fn has_own(&self, start: &str, within: Duration, now: Now) -> bool {
        let mut lately = self.newest().take_while(|line| line.at + within >= now.mono);
        lately.any(|line| line.tone == Tone::Action && !line.is_by_other && line.text.starts_with(start))
    }

    fn add_at(&mut self, place: usize, Now { wall, mono: at }: Now, tone: Tone, text: String) -> &mut Line {
        let is_full = self.lines.len() >= KEEP;
        if is_full {
            self.lines.pop_front();
        }
        let (seq, place) = (self.next, place.saturating_sub(usize::from(is_full)));
        self.next += 1;
        let (alert, job, fold) = (None, None, None);
        self.lines.insert(
            place,
            Line {
                is_routine: false,
                is_repeat: false,
                with_count: None,
                name_bytes: name_bytes(&text, &self.name_prefix),
                seq,
                wall,
                at,
                tone,
                text,
                times: 1,
                alert,
                queue: None,
                job,
                is_by_other: false,
                is_operation: false,
                is_fault: false,
                fold,
                title: String::new(),
                reconnect_of: None,
            },
        );
        &mut self.lines[place]
    }

    /// Adds an event to a recent line with the same key, or as a new line. `text` gets the number of events and the
    /// sum of their jobs.
    fn fold(&mut self, now: Now, tone: Tone, key: String, jobs: u64, text: impl Fn(u64, u64) -> String) {
        // two connections may fail alternately, so look at the last few lines
        for last in self.lines.iter_mut().rev().take(3) {
            let Some(fold) = &mut last.fold else { continue };
            if fold.key != key || now.mono.saturating_sub(last.at) > FOLD_WITHIN {
                continue;
            }
            fold.jobs += jobs;
            last.times += 1;
            last.text = text(last.times, fold.jobs);
            return;
        }
        self.add(now, tone, text(1, jobs), Some(Fold { key, jobs }));
    }

    pub fn record(&mut self, event: &Message, now: Now) {
        let is_routine = match event {
            Message::Link(Link::Up(server)) => {
                self.name_queues(server);
                !std::mem::take(&mut self.has_lost_link)
            }
            Message::Link(_) => {
                self.has_lost_link = true;
                false
            }
            Message::Listen(Listen::Up { again: false, .. } | Listen::Off)
            | Message::Worker(WorkerEvent::Drained { .. } | WorkerEvent::Pruned { .. }) => true,
            _ => false,
        };
        let seq = self.next;
        self.add_event(event, now);
        if let Some(line) = self.lines.back_mut().filter(|line| line.seq == seq) {
            line.is_routine = is_routine;
        }
    }

    fn add_event(&mut self, event: &Message, now: Now) {
        match event {
            Message::Action(action) => return self.record_action(action, now),
            Message::Wake(_) => self.has_heard_wake_up = true,
            Message::Worker(WorkerEvent::Drained { queue, reason, jobs }) if *jobs > 0 => {
                let has_missed = *reason == ScanReason::Fallback && self.has_heard_wake_up;
                let tone = if has_missed { Tone::Warn } else { Tone::Good };
                let key = format!("drained {queue} {}", reason.word());
                return self
                    .fold(now, tone, key, *jobs, |scans, sum| found_text(queue, *reason, sum, scans));
            }
            _ => {}
        }
        let Some(text) = event_text(event) else { return };
        let tone = tone(event);
        let key = match event {
            Message::Link(Link::Retry { loss, .. }) => format!("connect {loss}"),
            Message::Listen(Listen::Retry { loss, .. }) => format!("listen {loss}"),
            Message::Worker(WorkerEvent::Budget { state, .. }) => format!("budget {state:?}"),
            Message::Wake(wake) => format!("long payload {}", wake.channel),
            Message::Note(_)
            | Message::Worker(
                WorkerEvent::Claim { .. }
                | WorkerEvent::ClaimFailed { .. }
                | WorkerEvent::PruneFailed { .. },
            ) => text.clone(),
            _ => {
                self.push(now, tone, text);
                if let (Message::Worker(WorkerEvent::Lost { queue, id, .. }), Some(line)) =
                    (event, self.lines.back_mut())
                {
                    line.job = Some((queue.clone(), id.clone()));
                }
                return;
            }
        };
        self.fold(now, tone, key, 0, |n, _| match n {
            1 => text.clone(),
            n => format!("{text} ({} times)", count(n)),
        });
    }

    fn record_action(&mut self, event: &ActionEvent, now: Now) {
        if matches!(event, ActionEvent::Progress(_) | ActionEvent::Step(_) | ActionEvent::Ended(_)) {
            self.last_acted = Some(now.mono);
        }
        let (tone, text) = match event {
            ActionEvent::Preview(_)
            | ActionEvent::Progress(_)
            | ActionEvent::JobChanged(_)
            | ActionEvent::Step(_) => return,
            ActionEvent::Ended(ended) => {
                let tone = if ended.ok { Tone::Action } else { Tone::Warn };
                let queue = if ended.queue.is_empty() { "" } else { &format!("{}: ", ended.queue) };
                (tone, format!("{queue}{}", ended.text_with_commands()))
            }
            ActionEvent::FaultDone { text } => (Tone::Action, format!("fault: {text}")),
            ActionEvent::Refused { what, why } => (Tone::Bad, refusal_text(what, why)),
            ActionEvent::Other(event) => (Tone::Info, format!("recorded by another version: {event}")),
        };
        if matches!(event, ActionEvent::Ended(_) | ActionEvent::Refused { .. }) {
            self.under_way = None;
        }
        let line = self.add_at(self.lines.len(), now, tone, text);
        line.is_fault = matches!(event, ActionEvent::FaultDone { .. });
        line.is_operation = matches!(event, ActionEvent::Ended(_));
        if let ActionEvent::Ended(ended) = event
            && !ended.queue.is_empty()
        {
            line.queue = Some(ended.queue.clone());
        }
    }
}

fn name_bytes(text: &str, prefix: &str) -> usize {
    if text.starts_with(prefix) { prefix.len() } else { 0 }
}

/// `can't release: not connected`. `action` is a verb phrase. `this` becomes "do that".
pub(in crate::tui::state) fn refusal_text(action: &str, why: &str) -> String {
    let action = if action == "this" { "do that" } else { action };
    format!("can't {action}: {why}")
}

fn tone(event: &Message) -> Tone {
    match event {
        Message::Link(Link::Up(_)) | Message::Listen(Listen::Up { again: false, .. }) => Tone::Good,
        Message::Listen(Listen::Up { .. }) | Message::Worker(WorkerEvent::Recovered(_)) => Tone::Back,
        Message::Listen(Listen::Deaf { .. }) => Tone::Warn,
        Message::Listen(Listen::Off) => Tone::Info,
        Message::Link(_) | Message::Listen(_) => Tone::Bad,
        Message::Worker(
            WorkerEvent::ClaimFailed { .. } | WorkerEvent::Stopped { trouble: Some(_), .. },
        ) => Tone::Bad,
        Message::Worker(WorkerEvent::Started { .. } | WorkerEvent::Stopped { .. }) => Tone::Action,
        Message::Worker(
            WorkerEvent::Pruned { .. } | WorkerEvent::Budget { state: BudgetState::Open, .. },
        ) => Tone::Info,
        Message::Note(note) if !note.warn => Tone::Info,
        _ => Tone::Warn,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{ErrorDetails, Phases};

    fn now(s: u64) -> Now {
        Now { mono: Duration::from_secs(s), wall: DateTime::UNIX_EPOCH + Duration::from_secs(s) }
    }

    fn drained(jobs: u64) -> Message {
        Message::Worker(WorkerEvent::Drained { queue: "jobs".into(), reason: ScanReason::Notify, jobs })
    }

    #[test]
    fn drains_of_one_kind_fold_into_one_line() {
        let mut log = Log::default();
        log.record(&drained(1000), now(1));
        assert_eq!(log.get(0).unwrap().text, "jobs: 1,000 jobs found by a wake-up");
        log.record(&drained(0), now(2));
        log.record(&drained(4), now(2));
        assert_eq!(log.newest().len(), 1);
        assert_eq!(log.get(0).unwrap().text, "jobs: 1,004 jobs found by wake-ups in 2 scans");
        log.record(&drained(4), now(200));
        assert_eq!(log.newest().len(), 2);
    }

    #[test]
    fn lost_connections_are_logged_with_sqlstate_and_duration() {
        let mut log = Log::default();
        let loss = ErrorDetails::new(Some("57P01"), "terminating connection");
        log.record(&Message::Listen(Listen::Down { loss, up_ms: 7_980_000 }), now(1));
        let phases = Phases { connected_ms: 500, listening_ms: 800 };
        let up = Listen::Up { pid: 7, channels: vec!["c".into()], phases, again: true };
        log.record(&Message::Listen(up), now(2));
        assert_eq!(log.get(1).unwrap().text, "listener lost after 2h13m: 57P01 terminating connection");
        assert_eq!(log.get(0).unwrap().text, "listening again on c, 0.8s after the loss");
        assert_eq!(log.get(0).unwrap().tone, Tone::Back);
    }

    #[test]
    fn the_log_is_bounded_and_a_line_keeps_its_number() {
        let mut log = Log::default();
        for i in 0..KEEP as u64 + 10 {
            log.push(now(i), Tone::Info, i.to_string());
        }
        assert_eq!(log.newest().len(), KEEP);
        assert_eq!(log.get(0).unwrap().seq, KEEP as u64 + 9);
        assert_eq!(log.get(KEEP - 1).unwrap().text, "10");
    }
}
