//! The migrations, client and workers of apalis-postgres. Each kind of job has its own queue and worker.

#[path = "../kit.rs"]
mod kit;

use apalis::prelude::*;
use apalis_postgres::{Config, PgPool, PostgresStorage};
use kit::{Driver, Outcome, add_jobs, report_start, run_job};
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;

async fn handle(job: Value) -> Outcome {
    Ok(run_job(job).await?)
}

fn queue(pool: &PgPool, kind: &str) -> PostgresStorage<Value> {
    PostgresStorage::new(pool).with_config(Config::default().queue(kind))
}

struct Apalis;

impl Driver for Apalis {
    async fn install(pool: &PgPool) -> Outcome {
        Ok(PostgresStorage::setup(pool).await?)
    }

    async fn produce(pool: &PgPool) -> Outcome {
        add_jobs(async |kind, job| Ok(queue(pool, kind).push(job.clone()).await?)).await
    }

    /// By default, a worker runs any number of jobs at once.
    async fn work(pool: &PgPool, kinds: &[String], _concurrency: usize) -> Outcome {
        let mut running = JoinSet::new();
        for kind in kinds {
            let mut stop = signal(SignalKind::terminate())?;
            // Without notifications, an idle worker looks for jobs only at its heartbeat.
            let worker = WorkerBuilder::new(format!("{kind}-{}", std::process::id()))
                .backend(queue(pool, kind).with_pubsub())
                .build(handle);
            running.spawn(worker.run_until(async move {
                stop.recv().await;
                Ok::<(), WorkerError>(())
            }));
        }
        report_start();
        while let Some(ended) = running.join_next().await {
            ended??;
        }
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Apalis>().await
}
