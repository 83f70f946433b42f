//! Plays files of a history in a row, as one recording. A damaged file leaves a gap.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::rc::Rc;

use super::part::Part;
use super::states::States;
use crate::model::{Message, Stamped};
use crate::recording::Events;

/// A copy goes on from the same place by itself.
#[derive(Clone)]
pub struct Replay {
    parts: VecDeque<Rc<Part>>,
    events: Option<Events<'static>>,
    /// By the server's clock. The times of the events count from its start.
    span_ms: RangeInclusive<u64>,
    states: States,
    /// The states at the start, and the first event.
    first: VecDeque<Stamped>,
    /// The time of the last event.
    last_ms: Option<u64>,
}

impl Replay {
    pub fn new(parts: &[Rc<Part>], span_ms: RangeInclusive<u64>) -> Self {
        let overlaps = |part: &&Rc<Part>| {
            part.last.mono_ms >= *span_ms.start() && part.first.mono_ms <= *span_ms.end()
        };
        let parts = parts.iter().filter(overlaps).cloned().collect();
        Self {
            parts,
            events: None,
            span_ms,
            states: States::default(),
            first: VecDeque::new(),
            last_ms: None,
        }
    }

    fn next_in_files(&mut self) -> Option<Stamped> {
        loop {
            if let Some(event) = self.events.as_mut().and_then(Iterator::next) {
                return Some(event);
            }
            self.events = self.parts.pop_front()?.events();
        }
    }
}

impl Iterator for Replay {
    type Item = Stamped;

    fn next(&mut self) -> Option<Stamped> {
        while self.first.is_empty() {
            let mut stamped = self.next_in_files()?;
            if stamped.mono_ms > *self.span_ms.end() {
                (self.events, self.parts) = (None, VecDeque::new());
                return None;
            }
            let since_start = stamped.mono_ms.checked_sub(*self.span_ms.start());
            if let (None, Some(mono_ms)) = (self.last_ms, since_start) {
                let stamp = |event: Message| Stamped { mono_ms, wall: stamped.wall, event };
                self.first.extend(self.states.events().into_iter().map(stamp));
            }
            let is_news = self.states.follow(&stamped.event);
            // An event between two samples has a time that's worked out, and may seem later than the second.
            self.last_ms = self.last_ms.max(since_start);
            if let Some(mono_ms) = self.last_ms.filter(|_| is_news) {
                stamped.mono_ms = mono_ms;
                self.first.push_back(stamped);
            }
        }
        self.first.pop_front()
    }
}
