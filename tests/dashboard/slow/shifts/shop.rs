//! A shop that has built two systems by hand: a table of jobs with a wake-up signal, and an outbox with leases and tokens.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::StreamExt;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_postgres::{AsyncMessage, Client, Error, NoTls};

use crate::support::connect;

pub const CHANNEL: &str = "billing_work_available";
/// As quick as the default of some libraries, so that no job is late without a listener.
const FALLBACK: Duration = Duration::from_secs(5);
const DEBOUNCE: Duration = Duration::from_millis(100);
const POLL: Duration = Duration::from_millis(250);
const RUN: Duration = Duration::from_millis(150);

const TABLES: &str = "
    create table jobs (
      id bigserial primary key, job_type text not null default 'receipt', payload jsonb, status text not null default 'ready',
      run_at timestamptz not null default now(), created_at timestamptz not null default now(),
      locked_by text, locked_until timestamptz, attempts int not null default 0);
    create table match_outbox (
      id bigserial primary key, payload text, status text not null default 'PENDING', attempts int not null default 0,
      next_attempt_at timestamptz, locked_until timestamptz, lease_token uuid, last_error text,
      created_at timestamptz not null default now(), sent_at timestamptz);
    insert into jobs (status, attempts, run_at, created_at)
    select 'done', 1, at, at from generate_series(now() - interval '5 min', now(), '1 s') at;
    insert into match_outbox (status, created_at, sent_at)
    select 'SENT', at, at + interval '0.3 s' from generate_series(now() - interval '5 min', now() - interval '1 s', '1 s') at";
const CLAIM_JOBS: &str = "
    with picked as (
      select id from jobs where status = 'ready' and run_at <= now() or status = 'running' and locked_until < now()
      order by run_at, id limit 10 for update skip locked)
    update jobs j set status = 'running', locked_by = 'billing-1', locked_until = now() + interval '2 min', attempts = attempts + 1
    from picked where j.id = picked.id returning j.id";
const CLAIM_MESSAGE: &str = "
    with picked as (
      select id from match_outbox
      where sent_at is null and status in ('PENDING', 'PROCESSING') and (next_attempt_at is null or next_attempt_at <= now())
        and (locked_until is null or locked_until < now())
      order by coalesce(next_attempt_at, created_at), id limit 1 for update skip locked)
    update match_outbox o set status = 'PROCESSING', lease_token = gen_random_uuid(), locked_until = now() + interval '4 min'
    from picked where o.id = picked.id returning o.id, lease_token::text as token";
const SENT: &str = "
    update match_outbox set status = 'SENT', sent_at = now(), lease_token = null, locked_until = null
    where id = $1 and lease_token::text = $2";
const FAILED: &str = "
    update match_outbox set status = case when attempts >= 4 then 'FAILED' else 'PENDING' end, attempts = attempts + 1,
      last_error = 'broker unreachable', next_attempt_at = now() + interval '10 s', lease_token = null, locked_until = null
    where id = $1 and lease_token::text = $2";

#[derive(Default)]
pub struct Switch(AtomicBool);

impl Switch {
    pub fn set(&self, is_on: bool) {
        self.0.store(is_on, Ordering::Relaxed);
    }

    pub fn is_on(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

#[derive(Default)]
pub struct Shop {
    conninfo: String,
    /// A listener that loses its connection stays away.
    pub listener_stays_off: Switch,
    /// Each of these ends one process after its next claim. The worker is started again, and the relay isn't.
    pub kills_worker: Switch,
    pub kills_relay: Switch,
    pub relays_hang: Switch,
    pub broker_is_down: Switch,
    /// How often each job has run to its end.
    pub runs: Mutex<HashMap<i64, u32>>,
    wake_ups: Notify,
}

impl Shop {
    /// The shop runs until its tasks are dropped.
    pub async fn open(conninfo: &str) -> (Arc<Self>, JoinSet<()>) {
        connect(conninfo).await.batch_execute(TABLES).await.unwrap();
        let shop = Arc::new(Self { conninfo: conninfo.to_owned(), ..Self::default() });
        let mut tasks = JoinSet::new();
        tasks.spawn(shop.clone().listen());
        tasks.spawn(shop.clone().work());
        tasks.spawn(shop.clone().relay("relay-a"));
        tasks.spawn(shop.clone().relay("relay-b"));
        tasks.spawn(shop.clone().produce());
        (shop, tasks)
    }

    fn conninfo_of(&self, application: &str) -> String {
        format!("{} application_name={application}", self.conninfo)
    }

    pub async fn session(&self, application: &str) -> Client {
        connect(&self.conninfo_of(application)).await
    }

    async fn produce(self: Arc<Self>) {
        let client = self.session("shop").await;
        let notify = format!("select pg_notify('{CHANNEL}', '')");
        loop {
            for statement in [
                "begin",
                "insert into jobs default values",
                "insert into match_outbox default values",
                &notify,
                "commit",
            ] {
                client.batch_execute(statement).await.unwrap();
            }
            sleep(Duration::from_millis(700)).await;
        }
    }

    async fn listen(self: Arc<Self>) {
        loop {
            while self.listener_stays_off.is_on() {
                sleep(POLL).await;
            }
            let (client, mut connection) =
                tokio_postgres::connect(&self.conninfo_of("billing"), NoTls).await.unwrap();
            let mut messages = futures_util::stream::poll_fn(|context| connection.poll_message(context));
            let hear = async {
                while let Some(Ok(message)) = messages.next().await {
                    if matches!(message, AsyncMessage::Notification(_)) {
                        self.wake_ups.notify_one();
                    }
                }
            };
            let subscribe = async {
                client.batch_execute(&format!("LISTEN {CHANNEL}")).await.unwrap();
                self.wake_ups.notify_one();
            };
            tokio::join!(hear, subscribe);
        }
    }

    async fn work(self: Arc<Self>) {
        loop {
            // It ends with its process, or with its connection.
            _ = self.work_on(self.session("billing").await).await;
        }
    }

    async fn work_on(&self, client: Client) -> Result<(), Error> {
        loop {
            let jobs = client.query(CLAIM_JOBS, &[]).await?;
            if jobs.is_empty() {
                _ = timeout(FALLBACK, self.wake_ups.notified()).await;
                sleep(DEBOUNCE).await;
            } else if self.kills_worker.take() {
                return Ok(());
            }
            for job in jobs {
                let id: i64 = job.get("id");
                *self.runs.lock().unwrap().entry(id).or_default() += 1;
                let done =
                    "update jobs set status = 'done', locked_by = null, locked_until = null where id = $1";
                client.execute(done, &[&id]).await?;
            }
        }
    }

    async fn relay(self: Arc<Self>, name: &str) {
        let client = self.session(name).await;
        loop {
            let Some(message) = client.query_opt(CLAIM_MESSAGE, &[]).await.unwrap() else {
                sleep(POLL).await;
                continue;
            };
            if self.kills_relay.take() {
                return;
            }
            sleep(RUN).await;
            while self.relays_hang.is_on() {
                sleep(POLL).await;
            }
            let (id, token): (i64, &str) = (message.get("id"), message.get("token"));
            client
                .execute(if self.broker_is_down.is_on() { FAILED } else { SENT }, &[&id, &token])
                .await
                .unwrap();
        }
    }
}
