//! Driver for Underway, using its migrations, queues and workers. It has no figures, so the driver counts its rows.

#[path = "../peer_kit.rs"]
mod peer_kit;

use std::sync::Arc;

use jiff::ToSpan;
use peer_kit::{Answer, Peer, run_send, tell_held, until, url};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sqlx::{PgPool, Postgres, Transaction};
use underway::{Queue, Task, ToTaskResult, Worker};

#[derive(Clone, Serialize, Deserialize)]
struct Input {
    /// A unique number to find the task by, because Underway doesn't pass the task's id to the handler.
    n: i64,
}

/// SQL for a task's id as pgwake shows it: the queue's name, a slash, and the id.
const ID: &str = "task_queue_name || '/' || id";

struct Send(PgPool);

impl Task for Send {
    type Input = Input;
    type Output = ();

    async fn execute(&self, _: Transaction<'_, Postgres>, input: Input) -> underway::task::Result<()> {
        let sql = format!("select {ID} from underway.task where (input ->> 'n')::bigint = $1");
        let id: String = sqlx::query_scalar(&sql).bind(input.n).fetch_one(&self.0).await.retryable()?;
        run_send(id).await;
        Ok(())
    }
}

struct Break;

impl Task for Break {
    type Input = ();
    type Output = ();

    async fn execute(&self, _: Transaction<'_, Postgres>, (): ()) -> underway::task::Result<()> {
        Err(underway::task::Error::Fatal("it does not work".into()))
    }
}

async fn queue<T: Task>(pool: &PgPool, name: &str) -> Result<Arc<Queue<T>>, underway::queue::Error> {
    Ok(Arc::new(Queue::builder().name(name).pool(pool.clone()).build().await?))
}

/// Runs workers for both queues until `awaited` completes.
async fn working<T>(pool: &PgPool, awaited: impl Future<Output = T>) -> Result<T, underway::queue::Error> {
    // A worker starts its second task only after a wake-up or a minute, so it takes two workers to run two at once.
    let sends = Worker::new(queue::<Send>(pool, "send").await?, Send(pool.clone()));
    let others = Worker::new(queue::<Send>(pool, "send").await?, Send(pool.clone()));
    let breaks = Worker::new(queue::<Break>(pool, "break").await?, Break);
    tokio::select! {
        answer = awaited => Ok(answer),
        ended = sends.run() => panic!("the worker of send ended: {ended:?}"),
        ended = others.run() => panic!("the other worker of send ended: {ended:?}"),
        ended = breaks.run() => panic!("the worker of break ended: {ended:?}"),
    }
}

async fn number(pool: &PgPool, condition: &str) -> i64 {
    let sql = format!("select count(*) from underway.task where {condition}");
    sqlx::query_scalar(&sql).fetch_one(pool).await.expect("a number")
}

struct Underway(PgPool);

impl Peer for Underway {
    async fn migrate(&self) -> Answer {
        let pool = &self.0;
        // Underway's first migration copies the structure of the application's migrations table, so that must exist.
        sqlx::raw_sql(
            "create table if not exists _sqlx_migrations (version bigint primary key, description text not null, \
             installed_on timestamptz not null default now(), success boolean not null, checksum bytea not null, \
             execution_time bigint not null)",
        )
        .execute(pool)
        .await?;
        underway::run_migrations(pool).await?;
        Ok(json!({}))
    }

    async fn add(&self, count: usize, hours: u64) -> Answer {
        let pool = &self.0;
        let to = queue::<Send>(pool, "send").await?;
        let from: i64 = sqlx::query_scalar("select count(*) from underway.task").fetch_one(pool).await?;
        for n in from..from + count as i64 {
            let delay = (hours as i64).hours();
            to.enqueue_after(pool, &Send(pool.clone()), &Input { n }, delay).await?;
        }
        Ok(json!({}))
    }

    async fn finish(&self) -> Answer {
        self.add(2, 0).await?;
        let to = queue::<Break>(&self.0, "break").await?;
        for _ in 0..3 {
            to.enqueue(&self.0, &Break, &()).await?;
        }
        let ended = until("the tasks have ended", || async {
            (number(&self.0, "state in ('succeeded', 'failed')").await == 5).then_some(())
        });
        working(&self.0, ended).await?;
        Ok(json!({"done": 2, "failed": 3}))
    }

    async fn hold(&self) -> Answer {
        self.add(2, 0).await?;
        let held = format!("select array_agg({ID}) from underway.task where state = 'in_progress'");
        let told = tell_held(|| async { sqlx::query_scalar(&held).fetch_one(&self.0).await.expect("ids") });
        working(&self.0, told).await?
    }

    async fn counts(&self) -> Answer {
        let of = async |condition| number(&self.0, condition).await;
        Ok(json!({
            "ready": of("state = 'pending' and created_at + delay <= now()").await,
            "scheduled": of("state = 'pending' and created_at + delay > now()").await,
            "running": of("state = 'in_progress'").await,
            "failed": of("state = 'failed'").await,
            "done": of("state = 'succeeded'").await,
        }))
    }

    async fn work(&self, id: &str) -> Answer {
        let is_over = format!("state = 'succeeded' and {ID} = '{id}'");
        let ended =
            until("the task has ended", || async { (number(&self.0, &is_over).await == 1).then_some(()) });
        working(&self.0, ended).await?;
        Ok(json!({"ended": [id]}))
    }
}

#[tokio::main]
async fn main() {
    peer_kit::main(Underway(PgPool::connect(&url()).await.expect("a connection"))).await
}
