//! The task that owns a socket, from the login until the server has been told that the session is over.
//!
//! Without that message, the server counts the session in `sessions_abandoned`. So the task outlives its handle for a
//! moment, to finish a login or a statement. Whoever ends a runtime calls [`let_sessions_end`] first.

use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use futures_util::{Stream, StreamExt};
use parking_lot::{Condvar, Mutex};
use tokio::runtime::{self, Handle};
use tokio::sync::{oneshot, watch};
use tokio::time::{sleep, timeout};
use tokio_postgres::{AsyncMessage, Client};

use super::error::error_details;
use super::privacy::Privacy;
use super::resting::Rests;
use super::wakeup_counts::Inbox;
use crate::model::ErrorDetails;

/// How long a task outlives its handle. The driver ends a session only after the last response, which a frozen server
/// never sends.
const CLOSE_LIMIT: Duration = Duration::from_secs(1);
/// How long the end of a runtime or of the program waits for sessions.
const EXIT_LIMIT: Duration = Duration::from_millis(500);

/// A backend counts against the limits on connections until its process has ended, which may take this long.
const LINGERS: Duration = Duration::from_millis(500);
/// It usually takes less than this.
pub(crate) const USUALLY_LINGERS: Duration = Duration::from_millis(25);

/// When this process last gave up a connection.
pub(super) static LAST_CLOSED: Mutex<Option<Instant>> = Mutex::new(None);
/// The runtime of each task.
static TASKS: Mutex<Vec<runtime::Id>> = Mutex::new(Vec::new());
static TASK_ENDED: Condvar = Condvar::new();

pub(super) type Messages = Pin<Box<dyn Stream<Item = Result<AsyncMessage, tokio_postgres::Error>> + Send>>;

/// Handle of the task. The session ends when this and its `Client` are dropped.
pub(super) struct Connection {
    pub ended: watch::Receiver<Option<ErrorDetails>>,
    /// Whether its only session has a transaction open.
    pub is_reserved: AtomicBool,
    /// It explains the statements that the server ignores afterwards, in the same transaction.
    pub last_error: Mutex<Option<ErrorDetails>>,
    pub rests: Arc<Rests>,
    pub privacy: Privacy,
    inbox: Arc<OnceLock<Arc<Inbox>>>,
    on_drop: Mutex<Option<oneshot::Sender<()>>>,
}

impl Connection {
    /// Starts the task. The receiver gets the outcome of `login`.
    pub(super) fn start<E: Send + 'static>(
        rests: Arc<Rests>,
        login: impl Future<Output = Result<(Client, Messages), E>> + Send + 'static,
    ) -> (Self, oneshot::Receiver<Result<Client, E>>) {
        let (set_ended, ended) = watch::channel(None);
        let (on_drop, dropped) = oneshot::channel();
        let (report_login, logged_in) = oneshot::channel();
        let inbox = Arc::<OnceLock<Arc<Inbox>>>::default();
        let connection = Self {
            ended,
            last_error: Mutex::default(),
            is_reserved: AtomicBool::new(false),
            rests: rests.clone(),
            privacy: Privacy::default(),
            inbox: inbox.clone(),
            on_drop: Mutex::new(Some(on_drop)),
        };
        let counted = CountedTask::new();
        // Boxed, so that its memory is freed after the login.
        let login = Box::pin(login);
        tokio::spawn(async move {
            let _counted = counted;
            let run = async {
                match login.await {
                    Ok((client, messages)) => {
                        let _ = report_login.send(Ok(client));
                        let loss = read_messages(messages, &inbox, &rests).await;
                        *LAST_CLOSED.lock() = Some(Instant::now());
                        loss
                    }
                    Err(error) => {
                        let _ = report_login.send(Err(error));
                        None
                    }
                }
            };
            tokio::pin!(run);
            let loss = tokio::select! {
                loss = &mut run => loss,
                _ = dropped => timeout(CLOSE_LIMIT, &mut run).await.unwrap_or(None),
            };
            let _ = set_ended.send(Some(loss.unwrap_or_else(connection_closed)));
        });
        (connection, logged_in)
    }

    pub(super) fn collect_wakeups(&self, inbox: Arc<Inbox>) {
        let _ = self.inbox.set(inbox);
    }

    /// Ends the session and waits until the socket is closed, at most [`CLOSE_LIMIT`].
    pub(super) async fn close(self, client: Client) {
        drop(client);
        self.hang_up().await;
    }

    /// Closes the socket within [`CLOSE_LIMIT`], even if a `Client` is left.
    pub(super) async fn hang_up(&self) {
        self.on_drop.lock().take();
        let mut ended = self.ended.clone();
        let _ = ended.wait_for(Option::is_some).await;
    }
}

/// The pause before a login that met a limit is tried again. `None` if the connection that pgwake closed at `closed`
/// can't be the reason.
pub(crate) fn pause_for_lingering(closed: Option<Instant>) -> Option<Duration> {
    let since = closed?.elapsed();
    (since < LINGERS).then(|| since + USUALLY_LINGERS)
}

pub(super) fn connection_closed() -> ErrorDetails {
    ErrorDetails::new(None, "the server closed the connection")
}

/// Waits briefly until all sessions of the current runtime have ended. Drop them first.
pub(crate) async fn let_sessions_end() {
    let runtime = Handle::current().id();
    let all_ended = async {
        while TASKS.lock().contains(&runtime) {
            sleep(Duration::from_millis(1)).await;
        }
    };
    let _ = timeout(EXIT_LIMIT, all_ended).await;
}

/// Blocks briefly until other threads have ended their sessions. For the end of the program.
pub(crate) fn wait_for_all_sessions() {
    TASK_ENDED.wait_while_for(&mut TASKS.lock(), |tasks| !tasks.is_empty(), EXIT_LIMIT);
}

/// An entry in [`TASKS`].
struct CountedTask(runtime::Id);

impl CountedTask {
    fn new() -> Self {
        let runtime = Handle::current().id();
        TASKS.lock().push(runtime);
        Self(runtime)
    }
}

impl Drop for CountedTask {
    fn drop(&mut self) {
        let mut tasks = TASKS.lock();
        if let Some(at) = tasks.iter().position(|runtime| *runtime == self.0) {
            tasks.swap_remove(at);
        }
        TASK_ENDED.notify_all();
    }
}

async fn read_messages(
    mut messages: Messages,
    inbox: &OnceLock<Arc<Inbox>>,
    rests: &Rests,
) -> Option<ErrorDetails> {
    while let Some(message) = messages.next().await {
        match message {
            Ok(AsyncMessage::Notification(n)) => {
                if let Some(inbox) = inbox.get() {
                    inbox.add(n.channel(), n.payload());
                    rests.wake_ups.fetch_add(1, Ordering::Relaxed);
                }
            }
            Ok(AsyncMessage::Notice(n)) => {
                log::debug!("server notice {}: {}", n.code().code(), n.message());
            }
            Ok(_) => {}
            Err(e) => return Some(error_details(&e)),
        }
    }
    None
}
