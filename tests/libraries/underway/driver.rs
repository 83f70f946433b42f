//! Underway's migrations, queues and workers. Each kind of job has its own queue and worker.

mod kit;

use std::collections::HashMap;
use std::sync::Arc;

use kit::{Driver, Outcome, add_jobs, delay, report_start, run_job};
use serde_json::{Value, json};
use sqlx::migrate::Migrate;
use sqlx::{PgPool, Postgres, Transaction};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use underway::{Queue, Task, Worker, task};

struct Job;

impl Task for Job {
    type Input = Value;
    type Output = ();

    async fn execute(&self, transaction: Transaction<'_, Postgres>, job: Value) -> task::Result<()> {
        // The number of attempts is a setting of the task's type, but an error can forbid a retry.
        let error = if job["attempts"] == 1 { task::Error::Fatal } else { task::Error::Retryable };
        run_job(job).await.map_err(error)?;
        Ok(transaction.commit().await?)
    }
}

/// Creates the queue if it doesn't exist.
async fn queue(pool: &PgPool, kind: &str) -> Outcome<Queue<Job>> {
    Ok(Queue::builder().name(kind).pool(pool.clone()).build().await?)
}

struct Underway;

impl Driver for Underway {
    async fn install(pool: &PgPool, kinds: &[String]) -> Outcome {
        // Underway's first migration copies the structure of the application's table of migrations.
        pool.acquire().await?.ensure_migrations_table().await?;
        underway::run_migrations(pool).await?;
        for kind in kinds {
            queue(pool, kind).await?;
        }
        Ok(())
    }

    async fn produce(pool: &PgPool) -> Outcome<Value> {
        let mut queues = HashMap::new();
        add_jobs(async |kind, job| {
            if !queues.contains_key(kind) {
                queues.insert(kind.to_owned(), queue(pool, kind).await?);
            }
            let delay = jiff::Span::try_from(delay(job).unwrap_or_default())?;
            let id = queues[kind].enqueue_after(pool, &Job, job, delay).await?;
            Ok(format!("{kind}/{id}"))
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

    /// The library has no counts, so this counts its rows.
    async fn counts(pool: &PgPool, _kinds: &[String]) -> Outcome<Value> {
        let count = async |condition: &str| -> Outcome<i64> {
            let sql = format!("select count(*) from underway.task where {condition}");
            Ok(sqlx::query_scalar(&sql).fetch_one(pool).await?)
        };
        Ok(json!({
            "ready": count("state = 'pending' and created_at + delay <= now()").await?,
            "scheduled": count("state = 'pending' and created_at + delay > now()").await?,
            "running": count("state = 'in_progress'").await?,
            "failed": count("state = 'failed'").await?,
            "done": count("state = 'succeeded'").await?,
        }))
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Underway>().await
}
