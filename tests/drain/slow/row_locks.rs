//! A job's transaction: its order, its failures, and all that may happen to it.

use std::time::Duration;

use crate::pooler::Pooler;
use crate::support::drain_scene::{AT_GATE, COLUMNS, Scene};
use crate::support::proxy::Proxy;
use crate::support::queue::run;
use crate::support::server_errors::NoServerErrors;
use crate::support::{DEADLINE, backend_pid, server, wait_until};

const UPDATE_OWN_ROW: &str = "sql \"update outbox set payload = '' where id = $id\"";
const FREE_ROWS: &str = "select count(*) from (select from outbox for update skip locked) free";

#[tokio::test]
async fn the_oldest_row_comes_first_even_if_another_session_has_it() {
    let scene = Scene::with_rows(3).await;
    let _log = NoServerErrors::of(&scene.db);
    scene.sql("update outbox set created_at = now() - id * interval '1 h'").await;
    let relay = scene.db.connect().await;
    run(&relay, "set application_name = relay; begin; select from outbox where id = 3 for update").await;
    let worker = scene.drain("true");
    worker
        .until_it_says(&format!("job 3, which is next; session {} (relay)", backend_pid(&relay).await))
        .await;
    assert_eq!(scene.ran(), [0; 0]);
    run(&relay, "rollback").await;
    let said = worker.ends_with(0, "by created_at, one at a time").await;
    assert!(
        said.contains("Stop all other workers first") && said.contains("SKIP LOCKED finds none"),
        "{said}"
    );
    assert_eq!((scene.ran(), scene.unsent().await.as_str()), (vec![3, 2, 1], ""));
}

#[tokio::test]
async fn with_concurrency_it_skips_locked_rows_and_a_stop_frees_its_own() {
    let scene = Scene::with_rows(6).await;
    let relay = scene.db.connect().await;
    run(&relay, "begin; select from outbox where id = 1 for update").await;
    let worker = scene.work(&["--concurrency", "3", "--grace", "1s"], AT_GATE);
    scene.until_ran(3).await;
    assert_eq!(scene.text(FREE_ROWS).await, "2");
    worker.stop();
    worker.ends_with(0, "the order isn't kept").await;
    assert_eq!(
        (scene.ran().iter().sum::<i32>(), scene.unsent().await.as_str()),
        (2 + 3 + 4, "1 2 3 4 5 6")
    );
}

#[tokio::test]
async fn a_failure_that_the_table_cannot_record_leaves_the_row_and_stops_the_worker() {
    let scene = Scene::with_rows(3).await;
    let version = "select xmin from outbox where id = 2";
    let before = scene.text(version).await;
    scene.drain("[ $id != 2 ]").ends_with(1, "job 2 failed, which the table can't record").await;
    assert_eq!(
        (scene.ran(), scene.unsent().await.as_str(), scene.text(version).await),
        (vec![1, 2], "2 3", before)
    );
}

#[tokio::test]
async fn a_postponed_row_is_not_overtaken() {
    let scene = Scene::with_rows(2).await;
    let _worker = scene.work(&[], "! mkdir tried || exit 75");
    scene.until_ran(3).await;
    assert_eq!(scene.ran(), [1, 1, 2]);
}

#[tokio::test]
async fn attempts_are_counted_with_the_result_which_has_the_time_of_the_end() {
    let scene = Scene::with_rows(2).await;
    scene.sql("alter table outbox add tries int default 0, add failed_at timestamptz; create table sent (at timestamptz)").await;
    scene.set_profile(&format!("hold = 'row-lock'\nattempt_limit = 2\n{COLUMNS}\ncolumns.attempts = 'tries'\ncolumns.failed_at = 'failed_at'"));
    let _worker = scene.work(&[], "[ $id = 2 ] && sql 'insert into sent values (now())'");
    wait_until("the second is sent", DEADLINE, async || (scene.unsent().await == "1").then_some(())).await;
    let rows = "select string_agg((tries, failed_at < at, published_at > at)::text, ' ' order by id) from outbox, sent";
    assert_eq!((scene.ran(), scene.text(rows).await.as_str()), (vec![1, 1, 2], "(2,t,) (1,,t)"));
}

#[tokio::test]
async fn a_command_that_updates_its_own_row_is_stopped_with_that_reason() {
    let scene = Scene::with_rows(2).await;
    scene.drain(UPDATE_OWN_ROW).ends_with(1, "job 1 updates its own row").await;
    assert_eq!((scene.ran(), scene.unsent().await.as_str()), (vec![1], "1 2"));
}

#[tokio::test]
async fn an_update_that_waits_until_the_time_limit_stops_the_drain_even_if_failures_are_recorded() {
    let scene = Scene::with_rows(2).await;
    scene.sql("alter table outbox add failed_at timestamptz").await;
    scene.set_profile(&format!("hold = 'row-lock'\n{COLUMNS}\ncolumns.failed_at = 'failed_at'"));
    let worker = scene.work(&["--job-timeout", "12s"], &format!("unset PGAPPNAME; {UPDATE_OWN_ROW}"));
    worker.ends_with(1, "waited to update its row").await;
    assert_eq!(
        (scene.ran(), scene.text("select count(failed_at) from outbox").await.as_str()),
        (vec![1], "0")
    );
}

#[tokio::test]
async fn the_update_of_a_new_session_waits_for_the_job() {
    let scene = Scene::with_rows(2).await;
    let worker = scene.drain(AT_GATE);
    scene.until_ran(1).await;
    let job = async {
        // Nothing must happen meanwhile.
        tokio::time::sleep(Duration::from_secs(9)).await;
        scene.open_gate();
    };
    tokio::join!(scene.sql("update outbox set payload = 'new' where id = 1"), job);
    worker.ends_with(0, "").await;
    assert_eq!((scene.ran(), scene.unsent().await.as_str()), (vec![1, 2], ""));
}

#[tokio::test]
async fn a_command_may_refer_to_its_row_and_gets_a_large_payload() {
    let scene = Scene::with_rows(1).await;
    scene.sql("create table receipts (id int references outbox); update outbox set payload = repeat('x', 3000000)").await;
    scene
        .drain("[ $(wc -c) -eq 3000000 ] && sql \"insert into receipts values ($id)\"")
        .ends_with(0, "")
        .await;
    assert_eq!(scene.unsent().await, "");
}

#[tokio::test]
async fn a_lock_outlasts_the_limit_on_idle_transactions_also_through_a_pooler_and_before_a_waiting_relay() {
    let pooler = Pooler::start(server(), "transaction").await;
    let outlast = async |is_pooled: bool| {
        let mut scene = Scene::with_rows(20).await;
        scene
            .sql(&format!("alter database {} set idle_in_transaction_session_timeout = 500", scene.db.name))
            .await;
        if is_pooled {
            scene.conninfo = pooler.conninfo(&scene.db.name);
        }
        let worker = scene.drain(AT_GATE);
        scene.until_ran(1).await;
        let relay = scene.text("select published_at is not null from outbox where id = 1 for update");
        let job = async {
            // It's also longer than the limit of pgwake's other sessions.
            tokio::time::sleep(Duration::from_secs(11)).await;
            scene.open_gate();
        };
        assert_eq!(tokio::join!(relay, job).0, "true");
        worker.ends_with(0, "its time limit is 5m").await;
        assert_eq!((scene.ran(), scene.unsent().await.as_str()), (Vec::from_iter(1..=20), ""));
    };
    tokio::join!(outlast(false), outlast(true));
}

#[tokio::test]
async fn a_job_ends_at_its_time_limit() {
    let scene = Scene::with_rows(1).await;
    scene.work(&["--job-timeout", "1s"], AT_GATE).ends_with(1, "deadline of 1s").await;
    assert_eq!(scene.unsent().await, "1");
}

#[tokio::test]
async fn a_connection_that_dies_silently_stops_its_command_and_the_job_runs_again() {
    let mut scene = Scene::with_rows(1).await;
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    let proxy = Proxy::before(socket, b"pg_stat_clear_snapshot", |_| {});
    scene.conninfo = proxy.conninfo(&scene.db.name);
    proxy.hold(true);
    let script = format!("mkdir first || exit 0; trap 'touch stopped; exit 1' TERM; {AT_GATE}");
    scene.work(&["--until-empty", "--lease", "8s"], &script).ends_with(0, "lost its row lock").await;
    assert!(scene.file("stopped").exists() && scene.ran().len() > 1);
    assert_eq!(scene.unsent().await, "");
}

#[tokio::test]
async fn a_migration_waits_for_one_job_and_no_command_waits_behind_it() {
    for (then, runs) in [("true", vec![1, 2]), ("sql 'select from outbox'", vec![1, 1, 2])] {
        let scene = Scene::with_rows(2).await;
        let worker = scene.work(&[], &format!("{AT_GATE}; {then}"));
        scene.until_ran(1).await;
        let job = async {
            worker.until_it_says("needs the whole table").await;
            scene.open_gate();
        };
        tokio::join!(scene.sql("alter table outbox add note text, alter id type bigint"), job);
        wait_until("all are sent", DEADLINE, async || scene.unsent().await.is_empty().then_some(())).await;
        assert_eq!(scene.ran(), runs);
    }
}
