//! Keeps the events that samples don't contain, and puts both together as a recording.

use std::collections::VecDeque;
use std::time::Duration;

use super::history::SPAN;
use super::time::Past;
use crate::model::{ClaimOutcome, Link, Listen, Message, Now, Stamped, TableEvent, WorkerEvent};

/// Events that are kept. Wake-ups take one per second and channel.
const KEEP: usize = 10_000;

/// The events of the last hour, without samples, job lists and the workers' single steps.
#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct Journal {
    events: VecDeque<Stamped>,
    /// The newest of the forgotten events that describe a state, such as the connection's.
    states: Vec<Message>,
    /// The time of the last event that was forgotten.
    complete_from_ms: u64,
}

impl Journal {
    pub(in crate::tui::state) fn keep(&mut self, event: &Message, now: Now) {
        let mono_ms = u64::try_from(now.mono.as_millis()).unwrap_or(u64::MAX);
        match event {
            Message::Sample(_)
            | Message::Backlog(_)
            | Message::Jobs(_)
            | Message::Job(_)
            | Message::Table(TableEvent::Payloads(_) | TableEvent::Common(_))
            | Message::Moments(_) => {
                return;
            }
            Message::Worker(WorkerEvent::Claim {
                outcome: ClaimOutcome::Got | ClaimOutcome::Empty,
                ..
            }) => return,
            Message::Wake(new) => {
                let same_second =
                    self.events.iter_mut().rev().take_while(|old| old.mono_ms + 1_000 > mono_ms);
                for old in same_second {
                    if let Message::Wake(old) = &mut old.event
                        && old.channel == new.channel
                    {
                        old.count += new.count;
                        return;
                    }
                }
            }
            _ => {}
        }
        self.events.push_back(Stamped { mono_ms, wall: now.wall, event: event.clone() });
        let is_old = |event: &Stamped| Duration::from_millis(event.mono_ms) + SPAN < now.mono;
        while self.events.len() > KEEP || self.events.front().is_some_and(is_old) {
            self.forget_oldest();
        }
    }

    fn forget_oldest(&mut self) {
        let Some(Stamped { mono_ms, event, .. }) = self.events.pop_front() else { return };
        self.complete_from_ms = mono_ms;
        let Some(state) = state_of(&event) else { return };
        self.states.retain(|old| state_of(old) != Some(state));
        self.states.push(event);
    }
}

/// Events with the same result replace each other.
fn state_of(event: &Message) -> Option<&'static str> {
    match event {
        Message::Link(Link::Up(_)) => Some("server"),
        Message::Listen(Listen::Up { .. } | Listen::Down { .. } | Listen::Deaf { .. } | Listen::Off) => {
            Some("listener")
        }
        _ => None,
    }
}

/// A copy of what a dashboard remembers.
#[derive(Clone, Debug)]
pub(crate) struct Memory {
    pub(in crate::tui::state) journal: Journal,
    pub(in crate::tui::state) past: Past,
}

impl Memory {
    /// The events in order of time. Samples are unpacked one by one, so that an hour of them needn't fit into memory.
    pub(crate) fn events(&self) -> impl Iterator<Item = Stamped> {
        let from_ms = self.journal.complete_from_ms;
        let mut samples = self.past.events().filter(move |event| event.mono_ms >= from_ms).peekable();
        let mut others = self.journal.events.iter().cloned().peekable();
        let mut all = std::iter::from_fn(move || match (others.peek(), samples.peek()) {
            (Some(other), Some(sample)) if other.mono_ms > sample.mono_ms => samples.next(),
            _ => others.next().or_else(|| samples.next()),
        })
        .peekable();
        let start = all.peek().map(|first| (first.mono_ms, first.wall));
        let states = self.journal.states.iter().filter_map(move |event| {
            start.map(|(mono_ms, wall)| Stamped { mono_ms, wall, event: event.clone() })
        });
        states.chain(all)
    }
}
