//! Bounded buffer for events between the network side and the screen.
//!
//! The network side calls [`EventBuffer::emit`], which never waits. Only the newest sample of each queue is kept, and wake-ups on
//! one channel are merged. If the reader is too slow, the oldest events are dropped and counted, state changes last.

use std::collections::VecDeque;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::model::{Message, MessageSink, WorkerEvent};

/// Samples and backlogs don't count, because there's at most one of each per queue.
const CAPACITY: usize = 1024;

#[derive(Default)]
pub struct EventBuffer {
    queue: Mutex<Queue>,
    ready: Notify,
}

#[derive(Default)]
struct Queue {
    events: VecDeque<Message>,
    dropped: u64,
}

impl EventBuffer {
    /// Waits for the next event. Cancel-safe: an event is removed only when it's returned.
    pub async fn next(&self) -> Message {
        loop {
            if let Some(event) = self.try_next() {
                return event;
            }
            self.ready.notified().await;
        }
    }

    pub fn try_next(&self) -> Option<Message> {
        self.queue.lock().events.pop_front()
    }

    /// Events dropped because the reader was too slow.
    pub fn dropped(&self) -> u64 {
        self.queue.lock().dropped
    }
}

/// Whether an event is purely informational. Such events are dropped first, because dropping a state change would leave
/// the screen showing the old state.
fn is_message(event: &Message) -> bool {
    match event {
        Message::Wake(_) | Message::Moments(_) | Message::Note(_) => true,
        Message::Worker(worker) => !matches!(
            worker,
            WorkerEvent::Started { .. } | WorkerEvent::Stopped { .. } | WorkerEvent::Budget { .. }
        ),
        _ => false,
    }
}

fn is_figures(event: &Message) -> bool {
    matches!(event, Message::Sample(_) | Message::Backlog(_))
}

impl MessageSink for EventBuffer {
    fn emit(&self, event: Message) {
        {
            let mut q = self.queue.lock();
            match &event {
                Message::Sample(new) => {
                    q.events.retain(|e| !matches!(e, Message::Sample(old) if old.queue == new.queue));
                    q.events.push_back(event);
                }
                Message::Backlog(new) => {
                    q.events.retain(|e| !matches!(e, Message::Backlog(old) if old.queue == new.queue));
                    q.events.push_back(event);
                }
                Message::Wake(new) => {
                    if let Some(Message::Wake(last)) = q.events.back_mut()
                        && last.channel == new.channel
                    {
                        last.count += new.count;
                        last.too_long = last.too_long.max(new.too_long);
                    } else {
                        q.events.push_back(event);
                    }
                }
                _ => q.events.push_back(event),
            }
            if q.events.len() > CAPACITY && q.events.iter().filter(|e| !is_figures(e)).count() > CAPACITY {
                let any = || q.events.iter().position(|e| !is_figures(e));
                let oldest = q.events.iter().position(is_message).or_else(any).unwrap_or(0);
                q.events.remove(oldest);
                q.dropped += 1;
            }
        }
        self.ready.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Note, Sample, Wake};

    fn sample(queue: &str, pass: u64) -> Message {
        let mut s = Sample::empty(queue, chrono::DateTime::UNIX_EPOCH);
        s.pass = pass;
        Message::Sample(Box::new(s))
    }

    #[test]
    fn only_the_newest_sample_of_a_queue_waits() {
        let events = EventBuffer::default();
        events.emit(sample("jobs", 1));
        events.emit(sample("outbox", 1));
        events.emit(sample("jobs", 2));
        assert_eq!(events.try_next(), Some(sample("outbox", 1)));
        assert_eq!(events.try_next(), Some(sample("jobs", 2)));
        assert_eq!(events.try_next(), None);
    }

    #[test]
    fn a_pass_over_many_queues_loses_nothing() {
        let events = EventBuffer::default();
        events.emit(Message::Note(Note { warn: false, text: "first".into() }));
        (0..CAPACITY * 2).for_each(|n| events.emit(sample(&n.to_string(), 1)));
        assert_eq!(std::iter::from_fn(|| events.try_next()).count(), CAPACITY * 2 + 1);
    }

    #[test]
    fn wakeups_fold_and_a_slow_reader_loses_the_oldest_with_a_count() {
        let events = EventBuffer::default();
        let wake = |n| Message::Wake(Wake::new("c", n));
        events.emit(wake(1));
        events.emit(wake(2));
        events.emit(wake(1));
        assert_eq!(events.try_next(), Some(wake(4)));
        for i in 0..CAPACITY + 5 {
            events.emit(Message::Note(Note { warn: false, text: i.to_string() }));
        }
        assert_eq!(events.dropped(), 5);
        assert_eq!(events.try_next(), Some(Message::Note(Note { warn: false, text: "5".into() })));
    }
}
