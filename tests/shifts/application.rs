//! The producer and the workers of a shift. They write all that they do into the ledger.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use chrono::{TimeDelta, Utc};
use futures_util::StreamExt;
use tokio::sync::{Notify, RwLock, RwLockWriteGuard, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_postgres::{AsyncMessage, Client, NoTls};

use super::ledger::{Ledger, Span, State};
use super::tables::Table;
use crate::support::connect;

const BETWEEN_JOBS: Duration = Duration::from_millis(400);
pub const USUAL_RUN_MS: u64 = 300;
const POLL: Duration = Duration::from_millis(250);
const DEBOUNCE: Duration = Duration::from_millis(200);
const FALLBACK: Duration = Duration::from_secs(30);
pub const FAILING_TYPE: &str = "bill";

#[derive(Clone, Copy, PartialEq)]
enum Order {
    Work,
    /// After the jobs that it holds.
    Leave,
    /// Between two claims.
    LoseConnections,
    /// In its next job. If that's held by a row lock, the session stays, as after the loss of a machine.
    Die,
}

struct Shared {
    table: Table,
    conninfo: String,
    ledger: Mutex<Ledger>,
    /// Held for reading from each statement until the ledger has it.
    in_flight: RwLock<()>,
    run_ms: AtomicU64,
    does_type_fail: AtomicBool,
}

struct Running {
    name: String,
    orders: watch::Sender<Order>,
    /// Returns the sessions that stay.
    task: JoinHandle<Option<Sessions>>,
}

pub struct Application {
    shared: Arc<Shared>,
    client: Client,
    producer: Option<JoinHandle<()>>,
    workers: Vec<Running>,
    left_open: Vec<Sessions>,
    names: u32,
}

impl Drop for Application {
    fn drop(&mut self) {
        self.producer.iter().for_each(JoinHandle::abort);
        self.workers.iter().for_each(|worker| worker.task.abort());
    }
}

impl Application {
    pub async fn new(table: Table, conninfo: &str) -> Self {
        let client = connect(conninfo).await;
        client.batch_execute(table.create).await.unwrap();
        let shared = Shared {
            table,
            conninfo: conninfo.to_owned(),
            ledger: Mutex::new(Ledger { locks_rows: table.locks_rows, ..Ledger::default() }),
            in_flight: RwLock::new(()),
            run_ms: AtomicU64::new(USUAL_RUN_MS),
            does_type_fail: AtomicBool::new(false),
        };
        Self {
            shared: Arc::new(shared),
            client,
            producer: None,
            workers: Vec::new(),
            left_open: Vec::new(),
            names: 0,
        }
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.shared.ledger.lock().unwrap()
    }

    /// While this is held, the ledger has all that was done.
    pub async fn settle(&self) -> RwLockWriteGuard<'_, ()> {
        self.shared.in_flight.write().await
    }

    pub fn set_run_ms(&self, ms: u64) {
        self.shared.run_ms.store(ms, Ordering::Relaxed);
    }

    pub fn let_type_fail(&self, fails: bool) {
        self.shared.does_type_fail.store(fails, Ordering::Relaxed);
    }

    /// Runs a statement for the jobs in its $1.
    pub async fn run_for(&self, sql: &str, ids: &[i64]) {
        self.client.execute(sql, &[&ids]).await.unwrap();
    }

    pub async fn start_producer(&mut self) {
        let (shared, client) = (self.shared.clone(), connect(&self.shared.conninfo).await);
        self.producer = Some(tokio::spawn(async move {
            for kind in ["mail", FAILING_TYPE].into_iter().cycle() {
                shared.add(&client, kind, TimeDelta::zero()).await;
                sleep(BETWEEN_JOBS).await;
            }
        }));
    }

    pub async fn add_backlog(&self, jobs: usize, waited: TimeDelta) {
        for kind in ["mail", FAILING_TYPE].into_iter().cycle().take(jobs) {
            self.shared.add(&self.client, kind, waited).await;
        }
    }

    pub async fn unfinished(&self) -> Vec<i64> {
        self.client
            .query(self.shared.table.unfinished, &[])
            .await
            .unwrap()
            .iter()
            .map(|row| row.get("id"))
            .collect()
    }

    pub fn worker_names(&self) -> Vec<String> {
        self.workers.iter().map(|worker| worker.name.clone()).collect()
    }

    pub async fn start_new_worker(&mut self) {
        self.names += 1;
        self.start_worker(format!("pod-{}", self.names)).await;
    }

    /// To the database, that's a reconnect.
    pub async fn bring_back(&mut self, names: Vec<String>) {
        for name in names {
            self.ledger().reconnects += 1;
            self.start_worker(name).await;
        }
    }

    async fn start_worker(&mut self, name: String) {
        let sessions = Sessions::open(&self.shared, &name).await;
        let (orders, ordered) = watch::channel(Order::Work);
        let worker = Worker { shared: self.shared.clone(), name: name.clone(), sessions, orders: ordered };
        self.workers.push(Running { name, orders, task: tokio::spawn(worker.work()) });
        self.ledger().claims_succeed_since.get_or_insert(Utc::now());
    }

    /// Returns their names.
    pub async fn stop_workers(&mut self) -> Vec<String> {
        self.ledger().claims_succeed_since = None;
        let names = self.worker_names();
        for worker in &self.workers {
            worker.orders.send_replace(Order::Leave);
        }
        for worker in self.workers.drain(..) {
            worker.task.await.unwrap();
        }
        names
    }

    /// Returns at once. The ledger counts each reconnect when the connections are lost.
    pub fn cut_connections(&self) {
        for worker in &self.workers {
            worker.orders.send_replace(Order::LoseConnections);
        }
    }

    /// Returns its name, and the jobs that it holds.
    pub async fn kill_a_worker(&mut self) -> (String, Vec<i64>) {
        let worker = self.workers.remove(0);
        worker.orders.send_replace(Order::Die);
        if self.shared.table.locks_rows {
            self.ledger().claims_succeed_since = None;
        }
        self.left_open.extend(worker.task.await.unwrap());
        let ids = self.ledger().ids_in(|state| *state == State::Held(worker.name.clone()));
        if let Some(sql) = self.shared.table.age_leases {
            self.run_for(sql, &ids).await;
        }
        (worker.name, ids)
    }
}

impl Shared {
    async fn add(&self, client: &Client, kind: &str, waited: TimeDelta) {
        // A worker's claim may be answered first, so the job is in the ledger before any other statement goes out.
        let _alone = self.in_flight.write().await;
        let sent = Utc::now();
        let row = client.query_one(self.table.add, &[&kind, &(sent - waited)]).await.unwrap();
        self.ledger.lock().unwrap().add(row.get("id"), sent - waited, Span::since(sent));
    }
}

struct Sessions {
    work: Client,
    listener: Option<Client>,
    wake_ups: Arc<Notify>,
}

impl Sessions {
    async fn open(shared: &Shared, name: &str) -> Self {
        let conninfo = format!("{} application_name={name}", shared.conninfo);
        let wake_ups = Arc::new(Notify::new());
        let mut listener = None;
        if let Some(channel) = shared.table.channel {
            let (client, mut connection) = tokio_postgres::connect(&conninfo, NoTls).await.unwrap();
            let heard = wake_ups.clone();
            tokio::spawn(async move {
                let mut messages =
                    futures_util::stream::poll_fn(|context| connection.poll_message(context));
                while let Some(Ok(message)) = messages.next().await {
                    if matches!(message, AsyncMessage::Notification(_)) {
                        heard.notify_one();
                    }
                }
            });
            client.batch_execute(&format!("listen {channel}")).await.unwrap();
            listener = Some(client);
        }
        Self { work: connect(&conninfo).await, listener, wake_ups }
    }

    async fn cut(&self, conninfo: &str, name: &str) {
        let end =
            "select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name = $1";
        connect(conninfo).await.execute(end, &[&name]).await.unwrap();
    }
}

struct Claimed {
    id: i64,
    kind: String,
    token: String,
}

struct Worker {
    shared: Arc<Shared>,
    name: String,
    sessions: Sessions,
    orders: watch::Receiver<Order>,
}

impl Worker {
    async fn work(mut self) -> Option<Sessions> {
        let table = self.shared.table;
        let mut order = Order::Work;
        loop {
            if self.orders.has_changed().unwrap_or(false) {
                order = *self.orders.borrow_and_update();
            }
            if order == Order::Leave {
                return None;
            }
            if order == Order::LoseConnections {
                self.shared.ledger.lock().unwrap().reconnects += 1;
                self.sessions.cut(&self.shared.conninfo, &self.name).await;
                self.sessions = Sessions::open(&self.shared, &self.name).await;
                order = Order::Work;
            }
            let jobs = self.claim().await;
            if order == Order::Die && !jobs.is_empty() {
                self.begin_run(jobs[0].id, true);
                return table.locks_rows.then_some(self.sessions);
            }
            for job in &jobs {
                self.run(job).await;
            }
            if jobs.is_empty() {
                self.wait(order).await;
            }
        }
    }

    /// A worker that's about to die doesn't leave the next job to the others.
    async fn wait(&mut self, order: Order) {
        if order == Order::Die {
            return sleep(Duration::from_millis(20)).await;
        }
        if self.sessions.listener.is_none() {
            return sleep(POLL).await;
        }
        let mut orders = self.orders.clone();
        tokio::select! {
            _ = orders.changed() => {}
            _ = timeout(FALLBACK, self.sessions.wake_ups.notified()) => sleep(DEBOUNCE).await,
        }
    }

    async fn claim(&self) -> Vec<Claimed> {
        let (table, client) = (self.shared.table, &self.sessions.work);
        let _in_flight = self.shared.in_flight.read().await;
        let sent = Utc::now();
        if table.locks_rows {
            client.batch_execute("begin").await.unwrap();
        }
        let rows = client.query(table.claim, &[&self.name]).await.unwrap();
        if table.locks_rows && rows.is_empty() {
            client.batch_execute("commit").await.unwrap();
        }
        let mut jobs = Vec::new();
        for row in rows {
            let job = Claimed { id: row.get("id"), kind: row.get("kind"), token: row.get("token") };
            self.shared.ledger.lock().unwrap().change(
                job.id,
                State::Held(self.name.clone()),
                Span::since(sent),
                None,
            );
            jobs.push(job);
        }
        jobs
    }

    fn begin_run(&self, id: i64, is_doomed: bool) {
        let mut ledger = self.shared.ledger.lock().unwrap();
        let job = ledger.jobs.get_mut(&id).unwrap();
        job.runs += 1;
        job.may_run_again |= is_doomed;
    }

    async fn run(&self, job: &Claimed) {
        let (table, client) = (self.shared.table, &self.sessions.work);
        let fails = job.kind == FAILING_TYPE && self.shared.does_type_fail.load(Ordering::Relaxed);
        self.begin_run(job.id, fails);
        if !fails {
            sleep(Duration::from_millis(self.shared.run_ms.load(Ordering::Relaxed))).await;
        }
        // Another worker may claim a failed job at once.
        let _alone = self.shared.in_flight.write().await;
        let sent = Utc::now();
        let (mut state, mut due) = (State::Done, None);
        if fails {
            let row = client.query_one(table.fail, &[&job.id, &job.token]).await.unwrap();
            state = if row.get("is_final") { State::Failed } else { State::Ready };
            due = Some(row.get("due"));
        } else {
            client.execute(table.finish, &[&job.id, &job.token]).await.unwrap();
        }
        if table.locks_rows {
            client.batch_execute("commit").await.unwrap();
        }
        let mut ledger = self.shared.ledger.lock().unwrap();
        ledger.jobs.get_mut(&job.id).unwrap().successes += u32::from(!fails);
        ledger.change(job.id, state, Span::since(sent), due);
    }
}
