//! The migrations, client, workers and counts of apalis-postgres. Each kind of job has its own queue and worker.

mod kit;

use apalis::prelude::*;
use apalis_postgres::{Config, PgPool, PostgresStorage};
use kit::{Driver, Outcome, add_jobs, delay, report_start, run_job};
use serde_json::{Value, json};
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
    async fn install(pool: &PgPool, _kinds: &[String]) -> Outcome {
        Ok(PostgresStorage::setup(pool).await?)
    }

    async fn produce(pool: &PgPool) -> Outcome<Value> {
        add_jobs(async |kind, job| {
            let id = TaskId::from_string(ulid::Ulid::generate().to_string());
            let mut task = TaskBuilder::new(job.clone()).task_id(id.clone());
            if let Some(delay) = delay(job) {
                task = task.run_after(delay);
            }
            if let Some(attempts) = job["attempts"].as_u64() {
                task = task.max_attempts(attempts.try_into()?);
            }
            queue(pool, kind).push_task(task.build()).await?;
            Ok(id.to_string())
        })
        .await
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

    async fn counts(pool: &PgPool, kinds: &[String]) -> Outcome<Value> {
        let mut figures = Vec::new();
        for kind in kinds {
            figures.extend(queue(pool, kind).fetch_by_queue().await?);
        }
        let sum = |title: &str| -> i64 {
            let named = figures.iter().filter(|figure| figure.title == title);
            let values = named.map(|figure| figure.value.parse::<f64>().expect("a number") as i64);
            values.reduce(|a, b| a + b).unwrap_or_else(|| panic!("no figure {title}"))
        };
        Ok(json!({
            "ready": sum("QUEUE_BACKLOG"),
            "scheduled": sum("PENDING_JOBS") - sum("QUEUE_BACKLOG"),
            "running": sum("RUNNING_JOBS"),
            "failed": sum("FAILED_JOBS"),
            "done": sum("DONE_JOBS"),
        }))
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Apalis>().await
}
