//! Driver for pgmq's Rust client. It installs the client's embedded SQL instead of the extension, and takes counts from
//! `metrics`. pgmq has no worker, so the driver reads, handles and deletes messages itself. pgmq has no failed state
//! either, so no message fails.

#[path = "../peer_kit.rs"]
mod peer_kit;

use std::time::{Duration, Instant};

use peer_kit::{Answer, Peer, run_send, say, url};
use pgmq::PGMQueueExt;
use serde_json::{Value, json};
use sqlx::PgPool;

const QUEUE: &str = "mail";

struct Pgmq {
    client: PGMQueueExt,
    pool: PgPool,
}

impl Pgmq {
    async fn number(&self, condition: &str) -> i64 {
        let sql = format!("select count(*) from pgmq.q_mail where {condition}");
        sqlx::query_scalar(&sql).fetch_one(&self.pool).await.expect("a number")
    }

    /// Reads, handles and deletes messages one at a time, until none matches `condition`.
    async fn handle(&self, condition: &str) -> Answer {
        let end = Instant::now() + Duration::from_secs(30);
        while self.number(condition).await > 0 {
            if Instant::now() > end {
                return Err("the messages were not handled in time".into());
            }
            for message in self.client.read_batch::<Value>(QUEUE, 60, 1).await? {
                run_send(message.msg_id).await;
                self.client.delete(QUEUE, message.msg_id).await?;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ok(json!({}))
    }
}

impl Peer for Pgmq {
    async fn migrate(&self) -> Answer {
        self.client.install_sql_from_embedded().await?;
        self.client.create(QUEUE).await?;
        self.client.enable_notify_insert(QUEUE, Duration::from_millis(250)).await?;
        Ok(json!({}))
    }

    async fn add(&self, count: usize, hours: u64) -> Answer {
        for _ in 0..count {
            self.client.send_delay(QUEUE, &json!({"kind": "send"}), hours as i32 * 3600).await?;
        }
        Ok(json!({}))
    }

    async fn finish(&self) -> Answer {
        self.add(2, 0).await?;
        self.handle("true").await?;
        Ok(json!({"done": 2, "failed": 0}))
    }

    async fn hold(&self) -> Answer {
        self.add(2, 0).await?;
        let held = self.client.read_batch::<Value>(QUEUE, 3600, 2).await?;
        assert_eq!(held.len(), 2);
        let ids: Vec<String> = held.iter().map(|m| m.msg_id.to_string()).collect();
        say(&json!({"holding": ids}));
        tokio::join!(run_send(held[0].msg_id), run_send(held[1].msg_id));
        Ok(json!({}))
    }

    async fn counts(&self) -> Answer {
        let now = self.client.metrics(QUEUE).await?;
        // pgmq's counts don't distinguish messages that are being handled from delayed ones.
        let read = self.number("vt > now() and read_ct > 0").await;
        Ok(json!({
            "ready": now.queue_visible_length,
            "scheduled": now.queue_length - now.queue_visible_length - read,
            "running": read,
            "failed": 0,
            "done": null,
        }))
    }

    async fn work(&self, id: &str) -> Answer {
        self.handle(&format!("msg_id = {id}")).await
    }
}

#[tokio::main]
async fn main() {
    let pool = PgPool::connect(&url()).await.expect("a connection");
    let client = PGMQueueExt::new_with_pool(pool.clone()).await;
    peer_kit::main(Pgmq { client, pool }).await
}
