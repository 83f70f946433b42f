//! pgmq's schema, Rust client and counts. It has no worker, so this is the usual loop: read, run, delete.

mod kit;

use std::time::Duration;

use kit::{Driver, Outcome, add_jobs, delay, report_start, run_job};
use pgmq::PGMQueueExt;
use serde_json::{Value, json};
use sqlx::PgPool;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;

/// The visibility timeout in seconds. It's longer than a test.
const LEASE: i32 = 3600;

async fn consume(client: PGMQueueExt, queue: String) -> Outcome {
    let mut stop = signal(SignalKind::terminate())?;
    loop {
        for message in client.read_batch::<Value>(&queue, LEASE, 1).await? {
            if run_job(message.message).await.is_ok() {
                client.delete(&queue, message.msg_id).await?;
            }
        }
        if tokio::time::timeout(Duration::from_millis(50), stop.recv()).await.is_ok() {
            return Ok(());
        }
    }
}

struct Pgmq;

impl Driver for Pgmq {
    /// Runs the SQL that comes with the client, instead of creating the extension.
    async fn install(pool: &PgPool, kinds: &[String]) -> Outcome {
        let client = PGMQueueExt::new_with_pool(pool.clone()).await;
        client.install_sql_from_embedded().await?;
        for kind in kinds {
            client.create(kind).await?;
            client.enable_notify_insert(kind, Duration::from_millis(250)).await?;
        }
        Ok(())
    }

    async fn produce(pool: &PgPool) -> Outcome<Value> {
        let client = PGMQueueExt::new_with_pool(pool.clone()).await;
        add_jobs(async |kind, job| {
            let seconds = i32::try_from(delay(job).unwrap_or_default().as_secs())?;
            Ok(client.send_delay(kind, job, seconds).await?.to_string())
        })
        .await
    }

    async fn work(pool: &PgPool, kinds: &[String], concurrency: usize) -> Outcome {
        let mut readers = JoinSet::new();
        for kind in kinds.iter().cycle().take(kinds.len() * concurrency) {
            readers.spawn(consume(PGMQueueExt::new_with_pool(pool.clone()).await, kind.clone()));
        }
        report_start();
        while let Some(ended) = readers.join_next().await {
            ended??;
        }
        Ok(())
    }

    async fn counts(pool: &PgPool, kinds: &[String]) -> Outcome<Value> {
        let client = PGMQueueExt::new_with_pool(pool.clone()).await;
        let (mut ready, mut scheduled, mut running) = (0, 0, 0);
        for kind in kinds {
            let own = client.metrics(kind).await?;
            // Its own counts don't tell messages that were read from those that were delayed.
            let sql = format!("select count(*) from pgmq.q_{kind} where vt > now() and read_ct > 0");
            let read: i64 = sqlx::query_scalar(&sql).fetch_one(pool).await?;
            ready += own.queue_visible_length;
            scheduled += own.queue_length - own.queue_visible_length - read;
            running += read;
        }
        Ok(json!({"ready": ready, "scheduled": scheduled, "running": running, "failed": 0}))
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Pgmq>().await
}
