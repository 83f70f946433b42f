//! Driver for Apalis. It uses the migrations, client, workers and figures (`Metrics`) of apalis-postgres.

#[path = "../peer_kit.rs"]
mod peer_kit;

use std::time::Duration;

use apalis::prelude::*;
use apalis_postgres::{Config, PgPool, PostgresStorage};
use peer_kit::{Answer, Peer, run_send, tell_held, until, url};
use serde_json::json;

async fn send(_: u32, id: TaskId) -> Result<(), BoxDynError> {
    run_send(id).await;
    Ok(())
}

async fn fail(_: u32) -> Result<(), BoxDynError> {
    Err("it does not work".into())
}

fn queue(pool: &PgPool, name: &str) -> PostgresStorage<u32> {
    PostgresStorage::new(pool).with_config(Config::default().queue(name).batch_size(2))
}

/// Runs a worker for each of the two queues until `awaited` completes.
async fn working<T>(pool: &PgPool, awaited: impl Future<Output = T>) -> T {
    let name = format!("peer-{}", std::process::id());
    let sends = WorkerBuilder::new(format!("{name}-send"))
        .backend(queue(pool, "send"))
        .parallelize(tokio::spawn)
        .build(send);
    let breaks = WorkerBuilder::new(format!("{name}-break")).backend(queue(pool, "break")).build(fail);
    tokio::select! {
        answer = awaited => answer,
        ended = sends.run() => panic!("the worker of send ended: {ended:?}"),
        ended = breaks.run() => panic!("the worker of break ended: {ended:?}"),
    }
}

async fn number(pool: &PgPool, sql: &'static str) -> Option<i64> {
    sqlx::query_scalar(sql).fetch_one(pool).await.expect("a number")
}

/// Reads Apalis's own figures for a queue. The returned function looks one up by its title.
async fn figures(pool: &PgPool, name: &str) -> Result<impl Fn(&str) -> i64 + use<>, BoxDynError> {
    let all = queue(pool, name).fetch_by_queue().await?;
    Ok(move |title: &str| {
        let one = all.iter().find(|s| s.title == title).unwrap_or_else(|| panic!("no figure {title}"));
        one.value.parse::<f64>().expect("a number") as i64
    })
}

struct Apalis(PgPool);

impl Peer for Apalis {
    async fn migrate(&self) -> Answer {
        PostgresStorage::setup(&self.0).await?;
        Ok(json!({}))
    }

    async fn add(&self, count: usize, hours: u64) -> Answer {
        let mut to = queue(&self.0, "send");
        for i in 0..count {
            let after = Duration::from_secs(hours * 3600);
            to.push_task(TaskBuilder::new(i as u32).run_after(after).build()).await?;
        }
        Ok(json!({}))
    }

    async fn finish(&self) -> Answer {
        self.add(2, 0).await?;
        let mut to = queue(&self.0, "break");
        for i in 0..3 {
            to.push_task(TaskBuilder::new(i).max_attempts(1).build()).await?;
        }
        let ended = until("the tasks have ended", || async {
            let ended = "select count(*) from apalis.jobs where status in ('Done', 'Failed', 'Killed')";
            (number(&self.0, ended).await == Some(5)).then_some(())
        });
        working(&self.0, ended).await;
        Ok(json!({"done": 2, "failed": 3}))
    }

    async fn hold(&self) -> Answer {
        self.add(2, 0).await?;
        let held = "select array_agg(id) from apalis.jobs where status = 'Running'";
        let told = tell_held(|| async { sqlx::query_scalar(held).fetch_one(&self.0).await.expect("ids") });
        working(&self.0, told).await
    }

    async fn counts(&self) -> Answer {
        let (send, fail) = (figures(&self.0, "send").await?, figures(&self.0, "break").await?);
        let both = |title: &str| send(title) + fail(title);
        Ok(json!({
            "ready": both("QUEUE_BACKLOG"),
            "scheduled": both("PENDING_JOBS") - both("QUEUE_BACKLOG"),
            "running": both("RUNNING_JOBS"),
            "failed": both("FAILED_JOBS"),
            "done": both("DONE_JOBS"),
        }))
    }

    async fn work(&self, id: &str) -> Answer {
        let sql = "select status from apalis.jobs where id = $1";
        let ended = until("the task has ended", || async {
            let status: Option<String> = sqlx::query_scalar(sql).bind(id).fetch_one(&self.0).await.ok();
            (status.as_deref() == Some("Done")).then_some(())
        });
        working(&self.0, ended).await;
        Ok(json!({"ended": [id]}))
    }
}

#[tokio::main]
async fn main() {
    peer_kit::main(Apalis(PgPool::connect(&url()).await.expect("a connection"))).await
}
