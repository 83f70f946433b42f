//! Hands the exporter's events to the thread that writes them. It never waits: what the disk can't take is left out.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use parking_lot::Mutex;
use serde_json::Value;

use super::files::Shelf;
use super::keeper::{Keeper, Limits};
use super::states::States;
use crate::model::{Link, Message, MessageSink, Stamped, Wake};

/// So many events may wait for the disk, and a sample and a backlog of each queue.
const MOST_WAITING: usize = 64;
/// Trouble that returns within this time gets no further warning.
const SAME_TROUBLE: Duration = Duration::from_secs(3600);
/// The end of the program waits this long for the disk.
const LAST_WRITE: Duration = Duration::from_secs(1);

pub struct Feed {
    inlet: Mutex<Inlet>,
    shared: Arc<Shared>,
    ended: Mutex<Receiver<()>>,
}

struct Shared {
    waiting: AtomicUsize,
    last_trouble: Mutex<Option<Instant>>,
    warn: Box<dyn Fn(&str) + Send + Sync>,
}

impl Shared {
    fn report(&self, trouble: &str) {
        let before = self.last_trouble.lock().replace(Instant::now());
        if before.is_none_or(|at| at.elapsed() > SAME_TROUBLE) {
            (self.warn)(trouble);
        }
    }
}

#[derive(Default)]
struct Inlet {
    /// `None` after the end.
    events: Option<Sender<Stamped>>,
    /// The time of the newest sample, and when that arrived.
    clock: Option<(DateTime<Utc>, Instant)>,
    /// By channel, since that sample.
    wakes: BTreeMap<String, Wake>,
    /// The states that the writer hasn't heard of.
    untold: States,
    queues: usize,
}

impl Feed {
    /// `about` goes into each file's header. `warn` gets the reason for a gap.
    pub fn start(
        shelf: Shelf,
        limits: Limits,
        about: Value,
        warn: impl Fn(&str) + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let mut keeper = Keeper::new(shelf, limits, about);
        Self::with_writer(move |events| keeper.write(events), warn)
    }

    pub(super) fn with_writer(
        mut write: impl FnMut(&[Stamped]) -> io::Result<()> + Send + 'static,
        warn: impl Fn(&str) + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let (events, received) = channel();
        let (end, ended) = channel();
        let shared =
            Arc::new(Shared { waiting: 0.into(), last_trouble: Mutex::default(), warn: Box::new(warn) });
        let of_thread = shared.clone();
        std::thread::Builder::new().name("history".to_owned()).spawn(move || {
            while let Ok(first) = received.recv() {
                let batch = Vec::from_iter(std::iter::once(first).chain(received.try_iter()));
                if let Err(error) = write(&batch) {
                    of_thread.report(&error.to_string());
                }
                of_thread.waiting.fetch_sub(batch.len(), Ordering::Relaxed);
            }
            drop(write);
            let _ = end.send(());
        })?;
        let inlet = Mutex::new(Inlet { events: Some(events), ..Inlet::default() });
        Ok(Self { inlet, shared, ended: Mutex::new(ended) })
    }

    /// Completes the newest file, unless the disk is slow.
    pub fn finish(&self) {
        self.inlet.lock().events = None;
        let _ = self.ended.lock().recv_timeout(LAST_WRITE);
    }
}

impl MessageSink for Feed {
    fn emit(&self, event: Message) {
        let inlet = &mut *self.inlet.lock();
        match &event {
            Message::Wake(wake) => {
                let sum =
                    inlet.wakes.entry(wake.channel.clone()).or_insert_with(|| Wake::new(&wake.channel, 0));
                sum.count += wake.count;
                sum.too_long = sum.too_long.max(wake.too_long);
                return;
            }
            Message::Sample(sample) => inlet.clock = Some((sample.taken_at, Instant::now())),
            Message::Link(Link::Up(server)) => inlet.queues = server.queues.len(),
            _ => {}
        }
        let is_full = self.shared.waiting.load(Ordering::Relaxed) >= MOST_WAITING + 2 * inlet.queues;
        if is_full {
            self.shared.report("the disk is too slow");
        }
        let Some(((taken_at, arrived), events)) =
            inlet.clock.zip(inlet.events.as_ref()).filter(|_| !is_full)
        else {
            inlet.untold.follow(&event);
            inlet.wakes.clear();
            return;
        };
        let mut all = std::mem::take(&mut inlet.untold).events();
        let mut server_now = taken_at;
        match event {
            Message::Sample(_) => {
                all.extend(std::mem::take(&mut inlet.wakes).into_values().map(Message::Wake))
            }
            _ => server_now += arrived.elapsed(),
        }
        all.push(event);
        let (mono_ms, wall) = (u64::try_from(server_now.timestamp_millis()).unwrap_or(0), Utc::now());
        for event in all {
            self.shared.waiting.fetch_add(1, Ordering::Relaxed);
            let _ = events.send(Stamped { mono_ms, wall, event });
        }
    }
}
