//! Driver for graphile_worker, the Rust port of Graphile Worker, which uses the same tables. The driver uses its
//! migrations, client and worker, and counts the rows of its `jobs` view.

#[path = "../peer_kit.rs"]
mod peer_kit;

use chrono::{TimeDelta, Utc};
use graphile_worker::{IntoTaskHandlerResult, JobSpec, TaskHandler, Worker, WorkerContext, WorkerOptions};
use peer_kit::{Answer, Peer, run_send, tell_held, until, url};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sqlx::PgPool;

#[derive(Serialize, Deserialize)]
struct Send {}

impl TaskHandler for Send {
    const IDENTIFIER: &'static str = "send";

    async fn run(self, context: WorkerContext) -> impl IntoTaskHandlerResult {
        run_send(context.job().id()).await;
        Ok::<(), String>(())
    }
}

#[derive(Serialize, Deserialize)]
struct Break {}

impl TaskHandler for Break {
    const IDENTIFIER: &'static str = "break";

    async fn run(self, _: WorkerContext) -> impl IntoTaskHandlerResult {
        Err::<(), String>("it does not work".to_owned())
    }
}

type Trouble = Box<dyn std::error::Error + std::marker::Send + Sync>;

async fn worker(pool: &PgPool) -> Result<Worker, Trouble> {
    let options = WorkerOptions::default().pg_pool(pool.clone()).concurrency(2);
    Ok(options.define_job::<Send>().define_job::<Break>().listen_os_shutdown_signals(false).init().await?)
}

/// Runs a worker until `awaited` completes.
async fn working<T>(pool: &PgPool, awaited: impl Future<Output = T>) -> Result<T, Trouble> {
    let worker = worker(pool).await?;
    tokio::select! {
        answer = awaited => Ok(answer),
        ended = worker.run() => panic!("the worker ended: {ended:?}"),
    }
}

async fn number(pool: &PgPool, condition: &str) -> i64 {
    let sql = format!("select count(*) from graphile_worker.jobs where {condition}");
    sqlx::query_scalar(sqlx::AssertSqlSafe(sql)).fetch_one(pool).await.expect("a number")
}

struct Graphile(PgPool);

impl Peer for Graphile {
    async fn migrate(&self) -> Answer {
        worker(&self.0).await?;
        Ok(json!({}))
    }

    async fn add(&self, count: usize, hours: u64) -> Answer {
        let client = worker(&self.0).await?.create_utils();
        for _ in 0..count {
            let run_at = Some(Utc::now() + TimeDelta::hours(hours as i64));
            client.add_job(Send {}, JobSpec { run_at, ..JobSpec::default() }).await?;
        }
        Ok(json!({}))
    }

    async fn finish(&self) -> Answer {
        self.add(2, 0).await?;
        let client = worker(&self.0).await?.create_utils();
        for _ in 0..3 {
            client.add_job(Break {}, JobSpec { max_attempts: Some(1), ..JobSpec::default() }).await?;
        }
        // Jobs that succeed are deleted.
        let over = "attempts >= max_attempts and locked_at is null";
        let ended = until("the jobs have ended", || async {
            let left = (number(&self.0, "true").await, number(&self.0, over).await);
            (left == (3, 3)).then_some(())
        });
        working(&self.0, ended).await?;
        Ok(json!({"done": 2, "failed": 3}))
    }

    async fn hold(&self) -> Answer {
        self.add(2, 0).await?;
        let held = "select array_agg(id::text) from graphile_worker.jobs where locked_at is not null";
        let told = tell_held(|| async { sqlx::query_scalar(held).fetch_one(&self.0).await.expect("ids") });
        working(&self.0, told).await?
    }

    async fn counts(&self) -> Answer {
        let waiting = "locked_at is null and attempts < max_attempts";
        let of = async |condition: &str| number(&self.0, condition).await;
        Ok(json!({
            "ready": of(&format!("{waiting} and run_at <= now()")).await,
            "scheduled": of(&format!("{waiting} and run_at > now()")).await,
            "running": of("locked_at is not null").await,
            "failed": of("locked_at is null and attempts >= max_attempts").await,
            "done": null,
        }))
    }

    async fn work(&self, id: &str) -> Answer {
        let is_left = format!("id = {id}");
        let ended =
            until("the job has ended", || async { (number(&self.0, &is_left).await == 0).then_some(()) });
        working(&self.0, ended).await?;
        Ok(json!({"ended": [id]}))
    }
}

#[tokio::main]
async fn main() {
    peer_kit::main(Graphile(PgPool::connect(&url()).await.expect("a connection"))).await
}
