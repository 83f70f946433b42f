//! Listen session: a session of its own that receives wake-ups (NOTIFY) and does nothing else.
//!
//! After LISTEN, a later transaction checks that the backend is the same and that `pg_listening_channels()` has the
//! channels: a transaction pooler accepts LISTEN, but never delivers anything. The same check runs as a heartbeat with a
//! deadline, which finds dead connections that TCP keepalive misses. pgwake keeps only the number of wake-ups and the
//! due times they announce, because the jobs themselves are in the table.

use std::collections::BTreeSet;
use std::sync::Arc;

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::{broadcast, watch};
use tokio::time::{sleep, sleep_until, timeout};

use super::backoff::Backoff;
use super::conninfo::Conninfo;
use super::error::{Error, sqlstate};
use super::outages::{Outage, Outages};
use super::probe::{describe_difference, share_a_backend};
use super::resting::read_waiting_wake_ups;
use super::session::{Purpose, Session};
use super::session_settings::DISABLE_IDLE_TIMEOUT;
use super::slots::Slots;
use super::tick::end_on_tick;
use crate::model::{ErrorDetails, Listen, Message, MessageSink, Phases, Wake};
use crate::text::{channel_problem, clean, quote_ident};

#[derive(Clone, Debug)]
pub struct ListenConfig {
    /// The queue's database. With `--listen`, the session uses another address: see [`Conninfo::for_listening`].
    pub conninfo: Conninfo,
    /// Exact channel names, 1 to 63 bytes each. If empty, no session is opened and jobs are found by polling only.
    pub channels: Vec<String>,
    pub heartbeat: Duration,
    pub deadline: Duration,
}

impl ListenConfig {
    /// Fails for a channel name that PostgreSQL would truncate or reject. With a heartbeat every 4 s and a 4 s
    /// deadline, a dead connection is detected within 10 s.
    pub fn new(conninfo: Conninfo, channels: Vec<String>) -> Result<Self, String> {
        if let Some(problem) = channels.iter().find_map(|channel| channel_problem(channel)) {
            return Err(problem);
        }
        Ok(Self::of_valid(conninfo, &channels))
    }

    /// Leaves out the channels whose names are invalid.
    pub(crate) fn of_valid(conninfo: Conninfo, channels: &[String]) -> Self {
        Self {
            conninfo,
            channels: usable(channels),
            heartbeat: Duration::from_secs(4),
            deadline: Duration::from_secs(4),
        }
    }
}

#[derive(Clone, Debug)]
pub enum ListenState {
    Starting,
    Up {
        /// Number of this session, counted from 1.
        generation: u64,
        /// When the previous session ended.
        lost_at: Option<Instant>,
        /// Time taken to connect and start listening, measured from `lost_at` or from startup.
        phases: Phases,
    },
    Down,
    /// Listening doesn't work here, or no channel is configured. Jobs are found by polling only.
    Off,
}

/// A listen session that pgwake's program shares with its worker. Dropping it closes the session.
pub struct Listener {
    state: watch::Receiver<ListenState>,
    wakes: Wakes,
    paused: watch::Sender<bool>,
    outages: Arc<Mutex<Outages>>,
    task: tokio::task::JoinHandle<()>,
}

/// A full pooler would keep the second session waiting, so its login gets only this many steps.
const SECOND_SESSION_STEPS: u32 = 4;
const SECOND_SESSION_STEP: Duration = Duration::from_millis(500);

/// After a session shorter than this, back off before reconnecting. Otherwise pgwake would reconnect in a tight loop if
/// a proxy or a limit ends every session immediately.
const SHORT_SESSION: Duration = Duration::from_millis(500);

/// At a limit on connections, a watch's listener pauses this many times longer. The server logs each refusal.
const LIMIT_PAUSE_FACTOR: u32 = 10;
const LONGEST_LIMIT_PAUSE: Duration = Duration::from_secs(30);

/// Wake-ups that are kept for a slow subscriber.
const WAKE_BUFFER: usize = 64;

impl Listener {
    /// Starts listening on a task of its own. Events go to `sink`.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn start(config: ListenConfig, sink: Arc<dyn MessageSink>) -> Self {
        let channels = watch::channel(config.channels.clone()).1;
        Self::follow(config, channels, None, sink)
    }

    /// Starts listening, and switches to other channels whenever `channels` changes. It gives way to the sessions of `slots`.
    pub(crate) fn follow(
        config: ListenConfig,
        channels: watch::Receiver<Vec<String>>,
        slots: Option<Slots>,
        sink: Arc<dyn MessageSink>,
    ) -> Self {
        let (set_state, state) = watch::channel(ListenState::Starting);
        let wakes = Wakes {
            subscribers: broadcast::Sender::new(WAKE_BUFFER),
            may_gather: watch::Sender::new(false),
        };
        let (paused, is_paused) = watch::channel(false);
        let outages = Arc::default();
        let inputs = Inputs { channels, is_paused, slots };
        let run = run(config, inputs, sink, set_state, wakes.clone(), Arc::clone(&outages));
        Self { state, wakes, paused, outages, task: tokio::spawn(run) }
    }

    pub(crate) fn outages_after(&self, moment: Instant) -> Vec<Outage> {
        self.outages.lock().ended_after(moment)
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn state(&self) -> watch::Receiver<ListenState> {
        self.state.clone()
    }

    /// Closes the session until [`Listener::resume`], and waits until it's closed. A listener that stops reading would
    /// fill the server's notification queue for everybody.
    pub(crate) async fn pause(&self) {
        self.paused.send_replace(true);
        let mut state = self.state.clone();
        let _ = state.wait_for(|s| !matches!(s, ListenState::Up { .. })).await;
    }

    /// Listens again. The state gets a new generation, so workers scan for missed jobs.
    pub(crate) fn resume(&self) {
        self.paused.send_replace(false);
    }

    /// Wake-ups from now on. A receiver that falls behind gets an error, which it should treat as a wake-up.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn wakes(&self) -> broadcast::Receiver<Wake> {
        self.wakes.subscribers.subscribe()
    }

    /// Lets wake-ups that closely follow another reach the sink together, unless somebody has subscribed. That saves processor time.
    pub(crate) fn gather_wakeups(&self, may_gather: bool) {
        self.wakes.may_gather.send_replace(may_gather);
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Who gets the wake-ups besides the sink, and how soon.
#[derive(Clone)]
struct Wakes {
    subscribers: broadcast::Sender<Wake>,
    may_gather: watch::Sender<bool>,
}

/// What steers the task from outside.
struct Inputs {
    channels: watch::Receiver<Vec<String>>,
    is_paused: watch::Receiver<bool>,
    /// `None` for a worker, which needs its wake-ups back as soon as possible.
    slots: Option<Slots>,
}

/// Returns the refusal once the watch has no connection for its figures.
async fn wait_for_shortage(shortage: &mut watch::Receiver<Option<ErrorDetails>>) -> Option<ErrorDetails> {
    shortage.wait_for(Option::is_some).await.ok()?.clone()
}

async fn run(
    mut config: ListenConfig,
    inputs: Inputs,
    sink: Arc<dyn MessageSink>,
    state: watch::Sender<ListenState>,
    wakes: Wakes,
    outages: Arc<Mutex<Outages>>,
) {
    let Inputs { mut channels, mut is_paused, slots } = inputs;
    let mut shortage = slots.clone().unwrap_or_default().shortage();
    let mut generation = 0;
    let (mut backoff, mut short_sessions) = (Backoff::default(), Backoff::default());
    let mut since = Instant::now();
    let mut lost_at = None;
    // the slow pooler check is only needed for the first session, and after a pooler was detected
    let mut check_for_pooler = true;
    loop {
        if is_paused.wait_for(|paused| !*paused).await.is_err() {
            return;
        }
        if channels.has_changed().unwrap_or(false) {
            config.channels = usable(&channels.borrow_and_update());
        }
        while config.channels.is_empty() {
            state.send_replace(ListenState::Off);
            sink.emit(Message::Listen(Listen::Off));
            if channels.changed().await.is_err() {
                return;
            }
            config.channels = usable(&channels.borrow_and_update());
            since = Instant::now();
        }
        let mut is_read_only = None;
        let opened = tokio::select! {
            biased;
            _ = is_paused.wait_for(|paused| *paused) => continue,
            Some(loss) = wait_for_shortage(&mut shortage) => Err(Error::Statement(loss)),
            opened = open_session(&config, since, check_for_pooler, &mut is_read_only) => opened,
        };
        match opened {
            Ok(Opened::Listening(session, phases)) => {
                generation += 1;
                outages.lock().end();
                backoff = Backoff::default();
                let (up, pid) = (Instant::now(), session.pid());
                let announce = |config: &ListenConfig, again| {
                    let channels = config.channels.iter().map(|c| clean(c)).collect();
                    sink.emit(Message::Listen(Listen::Up { pid, channels, phases, again }));
                };
                announce(&config, generation > 1);
                state.send_replace(ListenState::Up { generation, lost_at, phases });
                let loss;
                (loss, check_for_pooler) = loop {
                    tokio::select! {
                        biased;
                        lost = listen_until_lost(&config, &session, is_read_only, sink.as_ref(), &wakes) => break lost,
                        _ = is_paused.wait_for(|paused| *paused) => {
                            break (ErrorDetails::new(None, "closed while pgwake is suspended"), false);
                        }
                        Some(loss) = wait_for_shortage(&mut shortage) => break (loss, false),
                        Ok(()) = channels.changed() => {}
                    }
                    config.channels = usable(&channels.borrow_and_update());
                    // One transaction, so the channels that stay lose no wake-up.
                    let sql = format!("unlisten *; {}", listen_sql(&config.channels));
                    match session.batch(&sql, config.deadline).await {
                        Ok(()) => announce(&config, false),
                        Err(e) => break (e.details(), false),
                    }
                };
                // Close the session first: `Listener::pause` returns as soon as the state changes, and the process is
                // then suspended.
                session.close().await;
                since = Instant::now();
                lost_at = Some(since);
                outages.lock().begin(loss.clone());
                state.send_replace(ListenState::Down);
                sink.emit(Message::Listen(Listen::Down { loss, up_ms: millis(up.elapsed()) }));
                if up.elapsed() >= SHORT_SESSION {
                    short_sessions = Backoff::default();
                } else {
                    sleep(short_sessions.next_pause()).await;
                }
            }
            Ok(Opened::Deaf(why)) => {
                state.send_replace(ListenState::Off);
                sink.emit(Message::Listen(Listen::Deaf { why }));
                let pause = backoff.next_pause().max(config.heartbeat);
                let _ = timeout(pause, is_paused.wait_for(|paused| *paused)).await;
            }
            Err(error) => {
                let loss = error.details();
                let mut pause = backoff.next_pause();
                if slots.is_some() && loss.is_connection_limit() {
                    pause = (pause * LIMIT_PAUSE_FACTOR).min(LONGEST_LIMIT_PAUSE);
                }
                let (attempt, after_ms) = (backoff.attempts(), millis(pause));
                if generation > 0 || attempt == 1 {
                    state.send_replace(ListenState::Down);
                }
                sink.emit(Message::Listen(Listen::Retry { attempt, after_ms, loss }));
                // `Listener::pause` cuts the backoff short, so that resuming reconnects immediately
                tokio::select! {
                    _ = timeout(pause, is_paused.wait_for(|paused| *paused)) => {}
                    Ok(()) = shortage.changed() => backoff = Backoff::default(),
                }
            }
        }
    }
}

/// Each channel once. Nobody can send a wake-up on a channel whose name is invalid.
fn usable(channels: &[String]) -> Vec<String> {
    let mut once = BTreeSet::new();
    channels.iter().filter(|c| channel_problem(c).is_none() && once.insert(*c)).cloned().collect()
}

fn listen_sql(channels: &[String]) -> String {
    // without quotes, PostgreSQL would turn the name into lower case, and no wake-up would arrive
    let statements: Vec<String> = channels.iter().map(|c| format!("listen {}", quote_ident(c))).collect();
    statements.join("; ")
}

enum Opened {
    Listening(Box<Session>, Phases),
    /// Wake-ups can't arrive, for the given reason.
    Deaf(String),
}

/// Connects, runs LISTEN, and checks in a later transaction that the session is still listening.
///
/// With `check_for_pooler`, a second session tests whether a pooler shares backends between clients. With few clients,
/// such a pooler may assign the same backend for a long time, and LISTEN would seem to last.
async fn open_session(
    config: &ListenConfig,
    since: Instant,
    check_for_pooler: bool,
    is_read_only: &mut Option<bool>,
) -> Result<Opened, Error> {
    let session = Session::connect(&config.conninfo, Purpose::Listen).await?;
    let connected_ms = millis(since.elapsed());
    // if a second session can't be opened, the heartbeat will detect the pooler later
    let place = config.conninfo.for_listening();
    if (check_for_pooler || session.is_behind_pooler())
        && let Some(other) = open_second_session(&session, place, config.deadline).await?
        && share_a_backend(&session, &other).await?
    {
        return Ok(Opened::Deaf(
            "the connection goes through a pooler that isn't in session mode".to_owned(),
        ));
    }
    if config.conninfo.listens_elsewhere()
        && let Some(other) = open_second_session(&session, &config.conninfo, config.deadline).await?
        && let Some(why) = describe_difference(&session, &other).await?
    {
        return Ok(Opened::Deaf(format!("--listen connects to {why}")));
    }
    if session.is_behind_pooler() {
        // probably a pooler in session mode: the backend is ours while the session lasts
        session.batch(&format!("select {DISABLE_IDLE_TIMEOUT}"), config.deadline).await?;
    }
    match session.batch(&listen_sql(&config.channels), config.deadline).await {
        // Manual, "Hot Standby": LISTEN is refused there. The next attempt notices a promotion.
        Err(e) if e.sqlstate() == Some(sqlstate::READ_ONLY) => {
            return Ok(Opened::Deaf("a standby sends no wake-ups".to_owned()));
        }
        done => done?,
    }
    match find_listen_problem(config, &session, is_read_only).await? {
        None => {
            let phases = Phases { connected_ms, listening_ms: millis(since.elapsed()) };
            Ok(Opened::Listening(Box::new(session), phases))
        }
        Some(why) => Ok(Opened::Deaf(why)),
    }
}

/// Opens a session to compare `first` with. `None` if it's refused or kept waiting. `first` must answer between the steps, so a
/// server or a client that stands still for a while uses up only one of them.
async fn open_second_session(
    first: &Session,
    conninfo: &Conninfo,
    deadline: Duration,
) -> Result<Option<Session>, Error> {
    let mut login = Box::pin(Session::connect(conninfo, Purpose::Command));
    for _ in 0..SECOND_SESSION_STEPS {
        if let Ok(second) = timeout(SECOND_SESSION_STEP, &mut login).await {
            return Ok(second.ok());
        }
        first.batch("select 1", deadline).await?;
    }
    Ok(None)
}

/// Checks that the backend is still the same and listens on every channel. Also serves as the heartbeat. Fails if the server has
/// become read-only since the last call: an old primary still answers after a switchover, but nobody adds jobs there.
async fn find_listen_problem(
    config: &ListenConfig,
    session: &Session,
    is_read_only: &mut Option<bool>,
) -> Result<Option<String>, Error> {
    let sql = "select pg_backend_pid(), array(select c from pg_listening_channels() as c),
                      current_setting('transaction_read_only') = 'on'";
    let late = |_| Error::Deadline(config.deadline);
    let row = timeout(config.deadline, session.query_catalog_one(sql, &[])).await.map_err(late)??;
    let (pid, channels, read_only): (i32, Vec<String>, bool) = (row.get(0), row.get(1), row.get(2));
    if is_read_only.replace(read_only) == Some(false) && read_only {
        return Err(Error::Changed("the server has become read-only"));
    }
    if pid != session.pid() {
        return Ok(Some(format!(
            "the backend changed from {} to {pid}, so there is a pooler that isn't in session mode",
            session.pid()
        )));
    }
    let channels: BTreeSet<String> = channels.into_iter().collect();
    let missing = config.channels.iter().find(|c| !channels.contains(*c));
    Ok(missing
        .map(|c| format!("not listening on {}, so there is a pooler that isn't in session mode", clean(c))))
}

/// Forwards wake-ups until the session is lost. Returns the error, and whether a pooler caused it.
async fn listen_until_lost(
    config: &ListenConfig,
    session: &Session,
    mut is_read_only: Option<bool>,
    sink: &dyn MessageSink,
    wakes: &Wakes,
) -> (ErrorDetails, bool) {
    let heartbeat = async {
        loop {
            sleep_until(end_on_tick(Instant::now(), config.heartbeat).into()).await;
            match find_listen_problem(config, session, &mut is_read_only).await {
                Ok(None) => {}
                Ok(Some(why)) => return (ErrorDetails::new(None, why), true),
                Err(Error::Deadline(after)) => {
                    let message = format!("heartbeat unanswered for {:.0} s", after.as_secs_f64());
                    return (ErrorDetails::new(None, message), false);
                }
                Err(e) => return (e.details(), false),
            }
        }
    };
    tokio::pin!(heartbeat);
    let mut may_gather = wakes.may_gather.subscribe();
    loop {
        tokio::select! {
            biased;
            loss = session.wait_ended() => return (loss, false),
            () = session.inbox.arrived.notified() => forward_wake_ups(session, sink, wakes),
            Ok(()) = may_gather.changed() => {
                forward_wake_ups(session, sink, wakes);
                read_waiting_wake_ups();
            }
            lost = &mut heartbeat => return lost,
        }
    }
}

fn forward_wake_ups(session: &Session, sink: &dyn MessageSink, wakes: &Wakes) {
    let may_wait = *wakes.may_gather.borrow() && wakes.subscribers.receiver_count() == 0;
    session.allow_rests(may_wait);
    for wake in session.inbox.take() {
        let shown = Wake { channel: clean(&wake.channel), ..wake.clone() };
        // fails without subscribers, for example in a dashboard without a worker
        let _ = wakes.subscribers.send(wake);
        sink.emit(Message::Wake(shown));
    }
}

fn millis(d: Duration) -> u64 {
    u64::try_from(d.as_millis()).unwrap_or(u64::MAX)
}
