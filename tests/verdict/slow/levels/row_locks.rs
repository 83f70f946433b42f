//! Who holds a locked row, and when that pages.

use serde_json::Value;
use tokio_postgres::Client;

use crate::support::levels::{TABLE, add, check, done, table, waiting};
use crate::support::own_table::Own;
use crate::support::queue::{ask, run};
use crate::support::{DEADLINE, database, wait_until};

/// An open transaction.
struct Locker {
    pid: i64,
    _client: Client,
}

async fn begin(own: &Own, statements: &str) -> Locker {
    let client = own.db.connect().await;
    let pid = ask(&client, "select pg_backend_pid()").await.unwrap().parse().unwrap();
    run(&client, &format!("begin; {statements}")).await;
    Locker { pid, _client: client }
}

async fn until_named(own: &Own, options: &[&str], name: &str) -> Value {
    wait_until(name, DEADLINE, async || {
        let queue = own.queue(options);
        (queue["diagnosis"]["name"] == name).then_some(queue)
    })
    .await
}

async fn stopped_table() -> Own {
    table(&[done("11 min", "1 s"), waiting(4, "mail", "10 min")]).await
}

const LOCK: &str = "select from jobs where status = 'pending' for no key update";

#[tokio::test]
async fn a_row_with_several_locks_has_its_strongest_holder() {
    let own = stopped_table().await;
    add(&own, "create table notes (job bigint references jobs)").await;
    let _writer = begin(&own, "insert into notes select id from jobs where status = 'pending'").await;
    let count = "savepoint s; update jobs set attempts = 1 where status = 'pending'; release s";
    let holder = begin(&own, LOCK).await;
    let is_named = async |pid: i64| {
        let queue = until_named(&own, &TABLE, "rows-locked").await;
        let detail = queue["diagnosis"]["detail"].as_str().unwrap();
        assert!(
            detail.contains(&format!("pid {pid} "))
                && ["locked 4 waiting", "locked waiting"].iter().any(|it| detail.contains(it)),
            "{detail}"
        );
        detail.contains("probably")
    };
    assert!(!is_named(holder.pid).await, "beside a foreign key");
    drop(holder);
    let holder = begin(&own, &format!("{LOCK}; {count}")).await;
    is_named(holder.pid).await;
}

#[tokio::test]
async fn a_lock_from_a_released_savepoint_names_the_older_writers_as_probable() {
    let own = stopped_table().await;
    let touch = |id: u32| format!("update jobs set last_error = 'seen' where id = {id}");
    let earlier = begin(&own, &touch(1)).await;
    let holder = begin(&own, &format!("savepoint s; {LOCK}; release s")).await;
    let later = begin(&own, &touch(2)).await;
    let queue = until_named(&own, &TABLE, "rows-locked").await;
    let detail = queue["diagnosis"]["detail"].as_str().unwrap();
    assert!(detail.contains(&format!("probably pid {} ", holder.pid)), "{detail}");
    assert!(detail.contains(&format!("or else pid {} ", earlier.pid)), "{detail}");
    assert!(!detail.contains(&format!("pid {} ", later.pid)), "{detail}");
    assert_eq!(queue["locked_rows"]["quality"], "estimate", "{queue}");
}

#[tokio::test]
async fn one_proven_row_does_not_prove_the_others() {
    let own = stopped_table().await;
    let first = "select from jobs where status = 'pending' order by id limit 1 for no key update";
    let holder = begin(&own, &format!("{first}; savepoint s; {LOCK}; release s")).await;
    let queue = until_named(&own, &TABLE, "rows-locked").await;
    let detail = queue["diagnosis"]["detail"].as_str().unwrap();
    assert!(detail.contains(&format!("probably pid {} ", holder.pid)), "{detail}");
    assert_eq!(queue["locked_rows"]["quality"], "estimate", "{queue}");
}

#[tokio::test]
async fn a_savepoint_that_was_rolled_back_locks_nothing() {
    let own = stopped_table().await;
    let _open = begin(
        &own,
        &format!("{}; savepoint s; {LOCK}; rollback to s", "update jobs set attempts = 2 where id = 1"),
    )
    .await;
    assert_eq!(own.queue(&TABLE)["locked_rows"]["value"]["by"], serde_json::json!([]));
}

#[tokio::test]
async fn the_session_that_workers_wait_for_is_the_cause() {
    // A due row, and one that every worker changes with its claim.
    for row in [21, 1] {
        let own = stopped_table().await;
        let lock = format!("update jobs set attempts = attempts + 1 where id = {row}");
        let holder = begin(&own, &lock).await;
        for _ in 0..2 {
            let (worker, lock) = (own.db.connect().await, lock.clone());
            tokio::spawn(async move { worker.batch_execute(&lock).await });
        }
        let queue = until_named(&own, &TABLE, "rows-locked").await;
        let detail = queue["diagnosis"]["detail"].as_str().unwrap();
        assert!(detail.contains(&format!("pid {} ", holder.pid)) && detail.contains(" for it"), "{detail}");
        assert_eq!(check(&own, &[]), 2);
    }
}

#[tokio::test]
async fn a_held_row_that_was_late_is_excused_only_while_jobs_end() {
    let own = Own { db: database().await };
    add(
        &own,
        "create table outbox (id bigserial primary key, topic text default 'order', payload jsonb default '{}',
                              created_at timestamptz not null, published_at timestamptz);
         insert into outbox (created_at, published_at)
         select t, case when n <= 60 then t + interval '1 s' end
         from generate_series(1, 110) n, lateral (select now() - (70 - least(n, 61)) * interval '1 min' t) s",
    )
    .await;
    let exit_code = |options: &[&str]| {
        own.run(&[&["check", "--timeout", "60s", "--table", "outbox"], options].concat()).code
    };
    assert_eq!(exit_code(&[]), 2);
    let _holder = begin(&own, "select from outbox where published_at is null for update").await;
    assert_eq!(exit_code(&[]), 2, "a young transaction doesn't excuse late rows");
    add(&own, "insert into outbox (created_at, published_at) values (now() - interval '10 min', now())")
        .await;
    assert_eq!(exit_code(&[]), 0, "a job has just ended");
    let config = crate::program::home().join(format!("{}-longest-run.toml", own.db.name));
    let limits = "[sampling]\nprobe_timeout = '8s'\n[limits.outbox]\nlongest_run = '1s'";
    std::fs::write(&config, limits).unwrap();
    let options = ["--config", config.to_str().unwrap()];
    until_named(&own, &[&["--table", "outbox"], &options[..]].concat(), "rows-locked").await;
    assert_eq!(exit_code(&options), 2);
}

#[tokio::test]
async fn a_relay_that_hangs_on_a_few_rows_is_named_once_jobs_are_late() {
    let own = Own::new(
        "create table outbox (id bigserial primary key, topic text default 'order', payload jsonb default '{}',
                              created_at timestamptz not null, published_at timestamptz);
         insert into outbox (created_at, published_at)
         select now() - interval '30 s', case when n <= 60 then now() - interval '30 s' end from generate_series(1, 360) n",
    )
    .await;
    let relay =
        begin(&own, "select from outbox where published_at is null order by id limit 2 for update").await;
    let config = own.profile(&crate::program::patient_config("[limits.outbox]\noldest_ready = '3s'"));
    let queue = until_named(&own, &["--table", "outbox", "--config", &config], "rows-locked").await;
    let detail = queue["diagnosis"]["detail"].as_str().unwrap();
    assert!(detail.contains(&format!("pid {} ", relay.pid)), "{detail}");
}
