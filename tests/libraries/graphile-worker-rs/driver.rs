//! The migrations, client and worker of graphile_worker. Each kind of job has its own task. Jobs have no
//! named queue, because such a queue runs one job at a time.

mod kit;

use graphile_worker::{
    IntoTaskHandlerResult, JobSpec, TaskHandler, WorkerContext, WorkerOptions, WorkerUtils,
};
use kit::{Driver, Outcome, add_jobs, delay, report_start, run_job};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sqlx::PgPool;

const KINDS: [&str; 3] = ["mail", "invoice", "report"];

/// The library needs a type for each task. `KIND` is an index into `KINDS`.
#[derive(Serialize, Deserialize)]
struct Job<const KIND: usize>(Value);

impl<const KIND: usize> TaskHandler for Job<KIND> {
    const IDENTIFIER: &'static str = KINDS[KIND];

    async fn run(self, _: WorkerContext) -> impl IntoTaskHandlerResult {
        run_job(self.0).await
    }
}

struct Graphile;

impl Driver for Graphile {
    async fn install(pool: &PgPool, _kinds: &[String]) -> Outcome {
        WorkerOptions::default().pg_pool(pool.clone()).init().await?;
        Ok(())
    }

    async fn produce(pool: &PgPool) -> Outcome<Value> {
        let client = WorkerUtils::new(pool.clone(), "graphile_worker");
        add_jobs(async |kind, job| {
            let spec = JobSpec {
                run_at: delay(job).map(|delay| chrono::Utc::now() + delay),
                max_attempts: job["attempts"].as_u64().map(TryInto::try_into).transpose()?,
                ..JobSpec::default()
            };
            Ok(client.add_raw_job(kind, job, spec).await?.id().to_string())
        })
        .await
    }

    /// The worker handles SIGTERM itself.
    async fn work(pool: &PgPool, kinds: &[String], concurrency: usize) -> Outcome {
        let mut options =
            WorkerOptions::default().pg_pool(pool.clone()).concurrency(concurrency * kinds.len());
        for kind in kinds {
            options = match KINDS.iter().position(|known| known == kind) {
                Some(0) => options.define_job::<Job<0>>(),
                Some(1) => options.define_job::<Job<1>>(),
                Some(2) => options.define_job::<Job<2>>(),
                _ => return Err(format!("no task is named {kind}").into()),
            };
        }
        let worker = options.init().await?;
        report_start();
        Ok(worker.run().await?)
    }

    /// The library has no counts, so this counts the rows of its view.
    async fn counts(pool: &PgPool, _kinds: &[String]) -> Outcome<Value> {
        let count = async |condition: &str| -> Outcome<i64> {
            let sql = format!("select count(*) from graphile_worker.jobs where {condition}");
            Ok(sqlx::query_scalar(sqlx::AssertSqlSafe(sql)).fetch_one(pool).await?)
        };
        let waiting = "locked_at is null and attempts < max_attempts";
        Ok(json!({
            "ready": count(&format!("{waiting} and run_at <= now()")).await?,
            "scheduled": count(&format!("{waiting} and run_at > now()")).await?,
            "running": count("locked_at is not null").await?,
            "failed": count("locked_at is null and attempts >= max_attempts").await?,
        }))
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Graphile>().await
}
