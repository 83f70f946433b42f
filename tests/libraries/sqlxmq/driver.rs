//! sqlxmq's migrations, client and runner. Each kind of job has its own name, channel and runner.

mod kit;

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kit::{Driver, Outcome, add_jobs, delay, report_start, run_job};
use serde_json::{Value, json};
use sqlx::PgPool;
use sqlxmq::{CurrentJob, JobBuilder, JobRunnerOptions};
use tokio::signal::unix::{SignalKind, signal};

/// A job that isn't completed becomes due again after its backoff.
fn dispatch(mut job: CurrentJob) {
    tokio::spawn(async move {
        let payload = job.json().expect("JSON").expect("a payload");
        if run_job(payload).await.is_ok()
            && let Err(error) = job.complete().await
        {
            eprintln!("{error}");
        }
    });
}

struct Sqlxmq;

impl Driver for Sqlxmq {
    /// Runs the migration files from sqlxmq's package. A real application would copy them.
    async fn install(pool: &PgPool, _kinds: &[String]) -> Outcome {
        let output = Command::new(env!("CARGO"))
            .args(["metadata", "--format-version", "1", "--filter-platform", "host-tuple", "--offline"])
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .output()?;
        let metadata: Value = serde_json::from_slice(&output.stdout)?;
        let packages = metadata["packages"].as_array().ok_or("no packages")?;
        let package = packages.iter().find(|p| p["name"] == "sqlxmq").ok_or("no package sqlxmq")?;
        let manifest = Path::new(package["manifest_path"].as_str().ok_or("no manifest")?);
        let mut files = Vec::new();
        for entry in std::fs::read_dir(manifest.with_file_name("migrations"))? {
            files.push(entry?.path());
        }
        files.retain(|file| file.to_string_lossy().ends_with(".up.sql"));
        files.sort();
        for file in files {
            sqlx::raw_sql(&std::fs::read_to_string(file)?).execute(pool).await?;
        }
        Ok(())
    }

    async fn produce(pool: &PgPool) -> Outcome<Value> {
        add_jobs(async |kind, job| {
            let mut message = JobBuilder::new(kind);
            message.set_channel_name(kind).set_json(job)?.set_delay(delay(job).unwrap_or_default());
            if let Some(attempts) = job["attempts"].as_u64() {
                message.set_retries(u32::try_from(attempts)? - 1);
            }
            if let Some(seconds) = job["lease"].as_u64() {
                message.set_retry_backoff(Duration::from_secs(seconds));
            }
            Ok(message.spawn(pool).await?.to_string())
        })
        .await
    }

    async fn work(pool: &PgPool, kinds: &[String], concurrency: usize) -> Outcome {
        let mut stop = signal(SignalKind::terminate())?;
        let mut runners = Vec::new();
        for kind in kinds {
            let mut options = JobRunnerOptions::new(pool, dispatch);
            options.set_channel_names(&[kind]).set_concurrency(concurrency, concurrency);
            runners.push(options.run().await?);
        }
        report_start();
        stop.recv().await;
        for runner in &mut runners {
            runner.stop().await;
        }
        for runner in &runners {
            runner.wait_jobs_finish(Duration::MAX).await;
        }
        Ok(())
    }

    /// Its table doesn't tell running or failed messages from scheduled ones.
    async fn counts(pool: &PgPool, _kinds: &[String]) -> Outcome<Value> {
        let sql = "select count(*) from mq_msgs where id <> uuid_nil() and attempt_at <= now()";
        let ready: i64 = sqlx::query_scalar(sql).fetch_one(pool).await?;
        Ok(json!({"ready": ready}))
    }
}

#[tokio::main]
async fn main() -> Outcome {
    kit::main::<Sqlxmq>().await
}
