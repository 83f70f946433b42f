//! Underway's migrations, queues and workers. Each kind of job has its own queue and worker.

#[path = "../kit.rs"]
mod kit;

use std::collections::HashMap;
use std::sync::Arc;

use kit::{Driver, Outcome, add_jobs, report_start, run_job};
use serde_json::Value;
use sqlx::migrate::Migrate;
use sqlx::{PgPool, Postgres, Transaction};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use underway::{Queue, Task, Worker, task};

const KINDS: [&str; 3] = ["mail", "invoice", "report"];

struct Job;

impl Task for Job {
    type Input = Value;
    type Output = ();

    async fn execute(&self, transaction: Transaction<'_, Postgres>, job: Value) -> task::Result<()> {
        run_job(job).await.map_err(task::Error::Retryable)?;
        Ok(transaction.commit().await?)
    }
}

/// Creates the queue if it doesn't exist.
async fn queue(pool: &PgPool, kind: &str) -> Outcome<Queue<Job>> {
    Ok(Queue::builder().name(kind).pool(pool.clone()).build().await?)
}

struct Underway;

impl Driver for Underway {
    async fn install(pool: &PgPool) -> Outcome {
        // Underway's first migration copies the structure of the application's table of migrations.
        pool.acquire().await?.ensure_migrations_table().await?;
        underway::run_migrations(pool).await?;
        for kind in KINDS {
            queue(pool, kind).await?;
        }
        Ok(())
    }

    async fn produce(pool: &PgPool) -> Outcome {
        let mut queues = HashMap::new();
        add_jobs(async |kind, job| {
            if !queues.contains_key(kind) {
                queues.insert(kind.to_owned(), queue(pool, kind).await?);
            }
            queues[kind].enqueue(pool, &Job, job).await?;
            Ok(())
        })
        .await
    }

    async fn work(pool: &PgPool, kinds: &[String], concurrency: usize) -> Outcome {
        let mut stop = signal(SignalKind::terminate())?;
        let mut workers = Vec::new();
        let mut running = JoinSet::new();
        for kind in kinds {
            let mut worker = Worker::new(Arc::new(queue(pool, kind).await?), Job);
            worker.set_concurrency_limit(concurrency);
            workers.push(worker.clone());
            running.spawn(async move { worker.run().await });
        }
        report_start();
        tokio::spawn(async move {
            stop.recv().await;
            for worker in workers {
                worker.shutdown();
            }
        });
        while let Some(ended) = running.join_next().await {
            ended??;
        }
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Underway>().await
}
