//! Driver for sqlxmq, using its packaged migrations, client and runner. Its table doesn't distinguish running or failed
//! messages from scheduled ones, so only ready messages can be counted.

#[path = "../peer_kit.rs"]
mod peer_kit;

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use peer_kit::{Answer, Peer, note, run_send, tell_held, until, url};
use serde_json::{Value, json};
use sqlx::PgPool;
use sqlxmq::{CurrentJob, JobBuilder, JobRunnerHandle, JobRunnerOptions};

/// Long enough that a running message doesn't become due again during the test.
const BACKOFF: Duration = Duration::from_secs(3600);

async fn spawn(pool: &PgPool, name: &str, count: usize, delay: Duration, retries: u32) -> Answer {
    for _ in 0..count {
        JobBuilder::new(name)
            .set_channel_name("mail")
            .set_delay(delay)
            .set_retries(retries)
            .set_retry_backoff(BACKOFF)
            .spawn(pool)
            .await?;
    }
    Ok(json!({}))
}

async fn runner(pool: &PgPool) -> Result<JobRunnerHandle, sqlx::Error> {
    let handle = |mut job: CurrentJob| {
        tokio::spawn(async move {
            if job.name() == "send" {
                run_send(job.id()).await;
                job.complete().await.expect("complete");
            } else {
                note(job.id(), "fail");
            }
        });
    };
    JobRunnerOptions::new(pool, handle).set_concurrency(1, 2).run().await
}

async fn number(pool: &PgPool, condition: &str) -> i64 {
    let sql = format!(
        "select count(*) from mq_msgs where id <> '00000000-0000-0000-0000-000000000000' and {condition}"
    );
    sqlx::query_scalar(&sql).fetch_one(pool).await.expect("a number")
}

struct Sqlxmq(PgPool);

impl Peer for Sqlxmq {
    /// Runs the migration files from sqlxmq's package. A real application would copy them.
    async fn migrate(&self) -> Answer {
        let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
        let said = Command::new("cargo")
            .args(["metadata", "--format-version", "1", "--offline", "--manifest-path", manifest])
            .output()?;
        let all: Value = serde_json::from_slice(&said.stdout)?;
        let package = all["packages"].as_array().and_then(|all| all.iter().find(|p| p["name"] == "sqlxmq"));
        let package = package.and_then(|p| p["manifest_path"].as_str()).ok_or("no package sqlxmq")?;
        let folder = Path::new(package).with_file_name("migrations");
        let mut files: Vec<_> =
            std::fs::read_dir(folder)?.map(|f| f.map(|f| f.path())).collect::<Result<_, _>>()?;
        files.retain(|f| f.to_string_lossy().ends_with(".up.sql"));
        files.sort();
        for file in files {
            sqlx::raw_sql(&std::fs::read_to_string(file)?).execute(&self.0).await?;
        }
        Ok(json!({}))
    }

    async fn add(&self, count: usize, hours: u64) -> Answer {
        spawn(&self.0, "send", count, Duration::from_secs(hours * 3600), 4).await
    }

    async fn finish(&self) -> Answer {
        self.add(2, 0).await?;
        spawn(&self.0, "break", 3, Duration::ZERO, 0).await?;
        let _runner = runner(&self.0).await?;
        until("the messages have ended", || async {
            let left = (number(&self.0, "true").await, number(&self.0, "attempt_at is null").await);
            (left == (3, 3)).then_some(())
        })
        .await;
        Ok(json!({"done": 2, "failed": 3}))
    }

    async fn hold(&self) -> Answer {
        self.add(2, 0).await?;
        let _runner = runner(&self.0).await?;
        let held = "select array_agg(id::text) from mq_msgs where attempt_at > now()";
        tell_held(|| async { sqlx::query_scalar(held).fetch_one(&self.0).await.expect("ids") }).await
    }

    async fn counts(&self) -> Answer {
        let ready = number(&self.0, "attempt_at <= now()").await;
        Ok(json!({"ready": ready, "scheduled": null, "running": null, "failed": null, "done": null}))
    }

    async fn work(&self, _: &str) -> Answer {
        Err("none is released here".into())
    }
}

#[tokio::main]
async fn main() {
    peer_kit::main(Sqlxmq(PgPool::connect(&url()).await.expect("a connection"))).await
}
