//! Runs pgwake's listener and records all its events.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use pgwake::model::{ErrorDetails, Listen, Message, Phases, Wake};
use pgwake::postgres::{ListenConfig, ListenState, Listener};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use super::DEADLINE;
use super::queue::conninfo;

/// The listener's events so far, and a signal for each new one.
#[derive(Default)]
pub struct Told {
    events: Mutex<Vec<Message>>,
    bell: Notify,
}

impl Told {
    /// The listen events so far.
    pub fn listens(&self) -> Vec<Listen> {
        let events = self.events.lock().unwrap();
        events
            .iter()
            .filter_map(|e| if let Message::Listen(l) = e { Some(l.clone()) } else { None })
            .collect()
    }

    /// The wake-ups so far.
    pub fn wakes(&self) -> Vec<Wake> {
        let events = self.events.lock().unwrap();
        events
            .iter()
            .filter_map(|e| if let Message::Wake(w) = e { Some(w.clone()) } else { None })
            .collect()
    }

    /// The error of each session lost so far.
    pub fn downs(&self) -> Vec<ErrorDetails> {
        self.listens()
            .into_iter()
            .filter_map(|l| if let Listen::Down { loss, .. } = l { Some(loss) } else { None })
            .collect()
    }

    /// Waits until `probe` finds something in the recorded events.
    pub async fn until<T>(&self, what: &str, mut probe: impl FnMut(&Self) -> Option<T>) -> T {
        let wait = async {
            loop {
                let next = self.bell.notified();
                if let Some(found) = probe(self) {
                    return found;
                }
                next.await;
            }
        };
        timeout(DEADLINE, wait).await.unwrap_or_else(|_| panic!("{what}: {:?}", self.listens()))
    }
}

/// A running listener.
pub struct Listening {
    pub listener: Listener,
    pub told: Arc<Told>,
    state: watch::Receiver<ListenState>,
}

/// The details of a listener that is up.
#[derive(Clone, Copy, Debug)]
pub struct Up {
    pub generation: u64,
    pub pid: i32,
    pub again: bool,
    pub phases: Phases,
}

/// A configuration that listens on `channels`. `text` is a key=value connection string.
pub fn config(text: &str, channels: &[&str]) -> ListenConfig {
    let channels = channels.iter().map(|c| (*c).to_owned()).collect();
    patient(ListenConfig::new(conninfo(text), channels).expect("channels"))
}

/// Turns the heartbeat off, and gives every statement plenty of time.
pub fn patient(config: ListenConfig) -> ListenConfig {
    ListenConfig { heartbeat: Duration::from_secs(3600), deadline: DEADLINE, ..config }
}

impl Listening {
    /// Starts a listener without waiting for it.
    pub fn start(config: ListenConfig) -> Self {
        let told = Arc::new(Told::default());
        let sink = told.clone();
        let listener = Listener::start(
            config,
            Arc::new(move |event: Message| {
                sink.events.lock().unwrap().push(event);
                sink.bell.notify_one();
            }),
        );
        let state = listener.state();
        Self { listener, told, state }
    }

    /// Starts a listener and waits until it's up.
    pub async fn up(config: ListenConfig) -> (Self, Up) {
        let mut this = Self::start(config);
        let up = this.generation(1).await;
        (this, up)
    }

    /// The listener's current state.
    pub fn now(&self) -> ListenState {
        self.state.borrow().clone()
    }

    /// Waits until the listener is up with its `n`th session or a later one.
    pub async fn generation(&mut self, n: u64) -> Up {
        let is = |s: &ListenState| matches!(s, ListenState::Up { generation, .. } if *generation >= n);
        let state = timeout(DEADLINE, self.state.wait_for(is)).await;
        let state =
            state.unwrap_or_else(|_| panic!("session {n}: {:?}", self.told.listens())).unwrap().clone();
        let ListenState::Up { generation, lost_at, phases } = state else { unreachable!() };
        let mut pids = Vec::new();
        for event in self.told.listens() {
            if let Listen::Up { pid, .. } = event {
                pids.push(pid);
            }
        }
        let pid = pids[generation as usize - 1];
        Up { generation, pid, again: lost_at.is_some(), phases }
    }

    /// Waits until the listener's state satisfies `is`.
    pub async fn state(&mut self, what: &str, is: impl FnMut(&ListenState) -> bool) -> ListenState {
        timeout(DEADLINE, self.state.wait_for(is))
            .await
            .unwrap_or_else(|_| panic!("{what}"))
            .unwrap()
            .clone()
    }
}

/// Turns on a fast heartbeat. Its deadline still outlasts a stall.
pub fn quick(mut config: ListenConfig) -> ListenConfig {
    config.heartbeat = Duration::from_millis(100);
    config.deadline = Duration::from_secs(6);
    config
}
