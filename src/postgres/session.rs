//! A session with the server: every statement has a time limit, and a lost session knows why it ended.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use parking_lot::Mutex;
use tokio::join;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Row, Statement};

use super::connect::Started;
use super::connection::{Connection, LAST_CLOSED, connection_closed, pause_for_lingering};
use super::conninfo::{Conninfo, TrustedOwners};
use super::doubts::Doubts;
use super::error::{Error, Fields, connect_hint, sqlstate};
use super::first_message::first_message;
use super::index_paths::IndexPaths;
use super::logins::Turn;
use super::owner_check::{self, OwnerCheck, guard_failure};
use super::prepared::Prepared;
use super::resting::Gathering;
use super::session_settings::{GUEST_SETTINGS, SETTINGS, SessionSettings, WAS_WRITABLE};
use super::stopwatch::Stopwatch;
use super::wakeup_counts::Inbox;
use crate::model::{ErrorDetails, text_enum};
use crate::text::quote_literal;

text_enum! {
    suffix:
    /// Purpose of a session, shown in its application_name.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Purpose {
        Stats = "stats",
        Listen = "listen",
        Work = "work",
        Prune = "prune",
        /// Action that a person asked for in the dashboard.
        Operator = "operator",
        Command = "command",
        /// Reads the summary of one database of a fleet.
        Fleet = "fleet",
    }
}

/// Open session. Dropping it closes the connection.
pub struct Session {
    pub(super) client: Arc<Client>,
    pub(super) prepared: Box<Prepared>,
    pub(super) settings: Box<SessionSettings>,
    /// `Some` only if the session's role is powerful.
    pub(super) owner_check: Option<Box<OwnerCheck>>,
    trusted: Box<TrustedOwners>,
    pub(super) pid: i32,
    pub(super) inbox: Arc<Inbox>,
    place: String,
    purpose: Purpose,
    pub(super) connection: Arc<Connection>,
    lock_timeouts: AtomicU32,
    pub(super) stopwatch: Box<Stopwatch>,
    /// Prepared statements, keyed by SQL text, and those that have run once. `None` until [`Session::plan_once`] enables the cache.
    pub(super) plans: Option<Mutex<BTreeMap<String, Option<Statement>>>>,
    pub(super) doubts: Box<Doubts>,
    pub(super) index_paths: Box<IndexPaths>,
    /// Stands before its statements. Empty except for a worker.
    pub(super) comment: Mutex<String>,
}

impl Session {
    pub async fn connect(conninfo: &Conninfo, purpose: Purpose) -> Result<Self, Error> {
        let conninfo = if purpose == Purpose::Listen { conninfo.for_listening() } else { conninfo };
        Self::connect_in_turn(Turn::wait(conninfo).await?, conninfo, purpose).await
    }

    /// For a caller whose time limit mustn't include the wait for its turn.
    pub(crate) async fn connect_in_turn(
        turn: Turn,
        conninfo: &Conninfo,
        purpose: Purpose,
    ) -> Result<Self, Error> {
        // Boxed, because this 17 kB future would otherwise be embedded in every caller's future.
        let (Started { client, connection }, place) = Box::pin(log_in(turn, conninfo, purpose)).await?;
        let session = Self::new(Arc::new(client), Arc::new(connection), place, purpose);
        // Only LISTEN sessions collect wake-ups. Behind a pooler, other sessions may get some but never drain them.
        if purpose == Purpose::Listen {
            session.connection.collect_wakeups(session.inbox.clone());
        }
        Box::pin(session.start(conninfo)).await
    }

    /// It can't be used before [`Session::start`].
    pub(super) fn new(
        client: Arc<Client>,
        connection: Arc<Connection>,
        place: String,
        purpose: Purpose,
    ) -> Self {
        Self {
            client,
            prepared: Box::default(),
            settings: Box::default(),
            owner_check: None,
            trusted: Box::default(),
            pid: 0,
            inbox: Arc::default(),
            place,
            purpose,
            connection,
            lock_timeouts: AtomicU32::new(0),
            stopwatch: Box::default(),
            plans: None,
            doubts: Box::default(),
            index_paths: Box::default(),
            comment: Mutex::default(),
        }
    }

    pub(super) async fn start(mut self, conninfo: &Conninfo) -> Result<Self, Error> {
        self.prepare(self.purpose, conninfo.trusted.clone()).await.map_err(|e| {
            let (address, loss) = (conninfo.address(), e.details());
            Error::Connect { address, hint: connect_hint(&loss, conninfo), loss, needs_password: false }
        })?;
        Ok(self)
    }

    pub(crate) fn privacy(&self) -> &super::Privacy {
        &self.connection.privacy
    }

    /// Whether it uses the connection of another session, because none was free.
    pub(crate) fn is_guest(&self) -> bool {
        self.settings.is_guest
    }

    /// Whether it's a guest, or has one.
    pub(crate) fn shares_connection(&self) -> bool {
        Arc::strong_count(&self.client) > 1
    }

    /// Whether wake-ups may wait in the socket for a moment, to be read together.
    pub(super) fn allow_rests(&self, are_allowed: bool) {
        self.connection.rests.are_allowed.store(are_allowed, Ordering::Relaxed);
    }

    /// For many statements that go out together. The server sends each answer by itself.
    pub(crate) fn gather_answers(&self) -> Gathering<'_> {
        self.connection.rests.gather_answers()
    }

    /// Ends all sessions on this connection.
    pub(crate) async fn hang_up(&self) {
        self.connection.hang_up().await;
    }

    /// Number of wake-ups received on a channel since the inbox was last drained.
    pub fn count_wakeups(&self, channel: &str) -> u64 {
        self.inbox.count(channel)
    }

    /// Ends the session and waits until the socket is closed, at most a second.
    pub async fn close(self) {
        drop(self.client);
        if let Some(connection) = Arc::into_inner(self.connection) {
            connection.hang_up().await;
        }
    }

    /// Appends a worker's name to application_name, for `pg_stat_activity`. The server cuts it at 63 bytes.
    pub async fn add_application_name(&self, name: &str) -> Result<(), Error> {
        self.query_catalog(
            "select set_config('application_name', current_setting('application_name') || ' ' || $1, false)",
            &[(&name, Type::TEXT)])
        .await
        .map(drop)
    }

    async fn prepare(&mut self, purpose: Purpose, trusted: TrustedOwners) -> Result<(), Error> {
        let only_reads = matches!(purpose, Purpose::Stats | Purpose::Fleet);
        let mut all = SETTINGS.to_vec();
        match purpose {
            // A person is waiting, so report a locked row quickly. The statement timeout is shorter than pgwake's own
            // deadline (10 s), so the server cancels first.
            Purpose::Operator => all.extend([("lock_timeout", "'500ms'"), ("statement_timeout", "'8s'")]),
            // All queues share these sessions for claims, results and heartbeats, so one locked table must not hold up
            // the other queues.
            Purpose::Work => all.push(("lock_timeout", "'500ms'")),
            // pruning isn't urgent: it gives way to locks, and a lost commit does no harm
            Purpose::Prune => all.extend([
                ("statement_timeout", "'2s'"),
                ("lock_timeout", "'100ms'"),
                ("synchronous_commit", "off"),
            ]),
            _ => {}
        }
        let read_only = only_reads.then_some(("default_transaction_read_only", "on"));
        let start = first_message(&[&all[..], read_only.as_slice()].concat(), self.is_guest());
        let row = self.query_simple(&start).await?.pop();
        let row = row.ok_or_else(|| Error::Value("the server didn't describe the session".to_owned()))?;
        self.pid = row.number_in("pid").unwrap_or_default();
        self.settings.is_pooled = row.is_true_in("is_pooled");
        if self.settings.is_shared() {
            let usual_path = quote_literal(row.text_in("usual_path").unwrap_or("pg_catalog"));
            all.push(("pgwake.usual_path", &usual_path));
            all.extend(only_reads.then_some(("transaction_read_only", "on")));
            self.set(&all).await?;
        }
        if self.is_behind_pooler() {
            // A pooler in statement mode refuses this transaction, as it would all others.
            self.query_catalog("select", &[]).await?;
        } else if self.is_guest() {
            self.set(GUEST_SETTINGS).await?;
            if purpose == Purpose::Operator && self.query_catalog_one(WAS_WRITABLE, &[]).await?.field(0)? {
                self.set(&[("transaction_read_only", "off")]).await?;
            }
        }
        *self.trusted = trusted.clone();
        self.owner_check = row.is_true_in("is_powerful").then(|| Box::new(OwnerCheck::new(trusted)));
        Ok(())
    }

    /// Forgets what the session has learned about tables, owners and its own role, because the catalog has changed.
    pub(crate) async fn forget_catalog(&mut self) -> Result<(), Error> {
        self.forget_plans();
        let row = self.query_catalog_one(&format!("select {}", owner_check::IS_POWERFUL), &[]).await?;
        self.owner_check =
            row.field::<bool>(0)?.then(|| Box::new(OwnerCheck::new((*self.trusted).clone())));
        Ok(())
    }

    pub(crate) fn purpose(&self) -> Purpose {
        self.purpose
    }

    /// Process id of the backend at the start of the session. A pooler may change the backend later.
    pub fn pid(&self) -> i32 {
        self.pid
    }

    /// The server's `host:port`, plus the IP address that the host name resolved to. Sanitized for display.
    pub fn place(&self) -> &str {
        &self.place
    }

    /// Receives the reason when the session ends.
    pub fn ended(&self) -> watch::Receiver<Option<ErrorDetails>> {
        self.connection.ended.clone()
    }

    /// Waits for the session to end and returns the reason. The future doesn't keep the session open.
    pub fn wait_ended(&self) -> impl Future<Output = ErrorDetails> + use<> {
        let mut ended = self.connection.ended.clone();
        async move {
            let loss = ended.wait_for(Option::is_some).await.ok().and_then(|loss| loss.clone());
            loss.unwrap_or_else(connection_closed)
        }
    }

    /// Calls `take` for each row of a statement, so that the result needn't fit into memory. Fails after `max_pause`
    /// without a new row.
    pub async fn each_row(
        &self,
        sql: &str,
        params: &[Param<'_>],
        max_pause: Duration,
        mut take: impl FnMut(&Row) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let types: Vec<&str> = params.iter().map(|(_, of)| of.name()).collect();
        let guard = self.approve(sql, &types).await?.to_sql();
        let begin = format!("begin; {}{guard}", self.settings.set_local());
        let params = params.iter().map(|(value, of)| (*value, of.clone()));
        let late = |_| Error::Deadline(max_pause);
        let read = async {
            let rows = timeout(max_pause, self.client.query_typed_raw(sql, params)).await.map_err(late)?;
            let rows = rows.map_err(|e| self.reason(e))?;
            tokio::pin!(rows);
            while let Some(row) = timeout(max_pause, rows.next()).await.map_err(late)? {
                take(&row.map_err(|e| self.reason(e))?)?;
            }
            Ok(())
        };
        let (begun, outcome) = join!(biased; self.batch(&begin, max_pause), read);
        let outcome = begun.and(outcome);
        if !outcome.as_ref().is_err_and(Error::is_session_lost) {
            self.batch("commit", max_pause).await?;
        }
        outcome
    }

    pub async fn batch(&self, sql: &str, deadline: Duration) -> Result<(), Error> {
        let sql = self.with_comment(sql);
        let done = timeout(deadline, self.stopwatch.time(self.client.batch_execute(&sql))).await;
        done.map_err(|_| Error::Deadline(deadline))?.map_err(|e| self.reason(e))
    }

    /// Number of statements that gave up because of a lock.
    pub fn lock_timeouts(&self) -> u32 {
        self.lock_timeouts.load(Ordering::Relaxed)
    }

    /// Converts a driver error. A bare "connection closed" is replaced with the reason why the session ended.
    pub fn reason(&self, e: tokio_postgres::Error) -> Error {
        if e.code().is_some_and(|code| code.code() == sqlstate::LOCK_NOT_AVAILABLE) {
            self.lock_timeouts.fetch_add(1, Ordering::Relaxed);
        }
        if let Some(message) = e.as_db_error().and_then(|e| guard_failure(e.message())) {
            self.forget_approvals();
            return owner_check::refusal(message);
        }
        if e.is_closed()
            && let Some(loss) = self.connection.ended.borrow().clone()
        {
            return Error::Statement(loss);
        }
        let error = Error::from(e);
        if let Error::Statement(details) = &error {
            let mut last = self.connection.last_error.lock();
            if error.sqlstate() == Some(sqlstate::IN_FAILED_TRANSACTION) {
                return last.clone().map_or(error, Error::Statement);
            }
            *last = Some(details.clone());
        }
        error
    }
}

/// Tries again while a connection that this process has just closed may hold the last slot.
async fn log_in(mut turn: Turn, conninfo: &Conninfo, purpose: Purpose) -> Result<(Started, String), Error> {
    let name = format!("{}/{}", conninfo.application_name, purpose.suffix());
    // These two choose the time of their next attempt themselves.
    let tries_again = !matches!(purpose, Purpose::Fleet | Purpose::Listen);
    let mut closed = None;
    loop {
        match turn.log_in(&name).await {
            Err(error) if tries_again && error.is_connection_limit() => {
                closed = closed.or(*LAST_CLOSED.lock());
                sleep(pause_for_lingering(closed).ok_or(error)?).await;
                turn = Turn::wait(conninfo).await?;
            }
            done => return done,
        }
    }
}

/// Longest time that pgwake waits for a statement. Most limits on the server are shorter.
pub(crate) const DEADLINE: Duration = Duration::from_secs(10);
pub(crate) type Param<'a> = (&'a (dyn ToSql + Sync), Type);
