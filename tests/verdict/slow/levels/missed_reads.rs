//! A read that fails never leaves a queue looking healthy.

use serde_json::Value;

use super::failure_levels::ended;
use super::recovery::cancelled;
use crate::program;
use crate::support::levels::{TABLE, done, table, waiting};
use crate::support::library::database_of;
use crate::support::own_table::Own;
use crate::support::proxy::Proxy;
use crate::support::server;

/// A word that only one read's statement has, how to spoil that statement, and what the verdict must then name.
struct Case {
    word: &'static [u8],
    spoil: fn(&mut [u8]),
    unseen: &'static str,
}

macro_rules! case {
    ($word:literal, $unseen:literal) => {
        Case { word: $word, spoil: |request| blot_out($word, request), unseen: $unseen }
    };
}

/// Makes it a syntax error, also when the statement is only planned.
fn blot_out(word: &[u8], request: &mut [u8]) {
    while let Some(at) = request.windows(word.len()).position(|window| window == word) {
        request[at..at + word.len()].fill(b')');
    }
}

/// Runs a command while the read fails.
async fn run_without(own: &Own, case: &Case, command: Vec<&'static str>) -> program::Ran {
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    let proxy = Proxy::before(socket, case.word, case.spoil);
    let conninfo = proxy.conninfo(&own.db.name);
    let run = move || program::run(&[&command[..], &["-d", &conninfo]].concat(), &[], "");
    tokio::task::spawn_blocking(run).await.unwrap()
}

async fn check_without(own: &Own, case: &Case, options: &[&'static str]) -> program::Ran {
    run_without(own, case, [&["check", "--timeout", "60s"], options].concat()).await
}

async fn verdict_without(own: &Own, case: &Case, options: &[&'static str]) -> Value {
    let status = run_without(own, case, [&["status", "--json"], options].concat()).await;
    let status: Value = serde_json::from_str(&status.out).expect(&status.err);
    status["queues"][0]["diagnosis"].clone()
}

/// The verdict has the words of the `fault` only while the read works. Without the read, it names what it can't see.
async fn expect_lost(own: &Own, options: &[&'static str], fault: &str, case: Case) -> Value {
    let with_read = &own.queue(options)["diagnosis"];
    assert!(with_read.to_string().contains(fault), "{with_read}");
    let verdict = verdict_without(own, &case, options).await;
    assert!(!verdict.to_string().contains(fault), "{verdict}");
    assert!(verdict["detail"].as_str().unwrap().contains(case.unseen), "{verdict}");
    verdict
}

async fn of_library(name: &str, rows: &str) -> Own {
    let own = Own { db: database_of(name).await };
    own.execute(rows).await;
    own
}

#[tokio::test]
async fn without_the_ends_failures_are_unknown() {
    let own = table(&[ended(30, "mail", "failed", "1 s", "1 s")]).await;
    let verdict =
        expect_lost(&own, &TABLE, "no account", case!(b"from bounds b", "couldn't be read")).await;
    assert_ne!(verdict["level"], "ok");
}

#[tokio::test]
async fn without_the_older_ends_it_is_unknown_for_how_long_jobs_have_failed() {
    /// The limit of the second read, 6,000 rows, as a parameter with its length.
    const LIMIT: &[u8] = b"\0\0\0\x08\0\0\0\0\0\0\x17\x70";
    let negate = |request: &mut [u8]| {
        let at = request.windows(LIMIT.len()).position(|window| window == LIMIT).unwrap();
        request[at + 4] = 0xff;
    };
    let own = table(&[ended(4_000, "mail", "failed", "1 s", "0.1 s")]).await;
    let case = Case { word: LIMIT, spoil: negate, unseen: "how jobs ended a few minutes ago" };
    let verdict = verdict_without(&own, &case, &TABLE).await;
    assert!(verdict["detail"].as_str().unwrap().contains(case.unseen), "{verdict}");
    assert_ne!(verdict["level"], "ok");
}

#[tokio::test]
async fn without_the_finished_jobs_an_hourly_job_that_fails_is_not_ok() {
    let rows = [
        ended(30, "backup", "done", "5 hours", "1 hour"),
        ended(4, "backup", "failed", "50 min", "1 hour"),
        ended(3_000, "mail", "done", "1 s", "0.1 s"),
    ];
    let own = table(&rows).await;
    let verdict = expect_lost(&own, &TABLE, "backup", case!(b"r.first_death", "the finished jobs")).await;
    assert_eq!(verdict["level"], "unknown", "{verdict}");
}

#[tokio::test]
async fn without_the_first_jobs_a_leftover_is_only_late() {
    let own = table(&[waiting(1, "mail", "4 min"), done("1 s", "1 s")]).await;
    let case = case!(b"f(id, due, attempts, named_queue, last_run)", "the first jobs in line");
    assert_eq!(expect_lost(&own, &TABLE, "leftovers", case).await["level"], "warning");
}

#[tokio::test]
async fn without_the_repeats_a_job_that_comes_back_is_not_ok() {
    let again = "delete from pgmq.q_orders where msg_id <> 10; update pgmq.q_orders set read_ct = 29";
    let own = of_library("pgmq", again).await;
    let case = case!(b"r.age_s", "the jobs that keep coming back");
    assert_eq!(expect_lost(&own, &[], "job-repeats", case).await["level"], "unknown");
}

#[tokio::test]
async fn without_the_other_states_the_verdict_says_so() {
    let own =
        table(&[done("1 s", "1 s"), "insert into jobs (status) values ('limbo'), ('limbo');".to_owned()])
            .await;
    expect_lost(&own, &TABLE, "limbo", case!(b" o(word)", "the rows in unknown states")).await;
}

/// They only correct the rate of arrivals, so no fault depends on them.
#[tokio::test]
async fn without_the_counts_of_rows_a_queue_stays_ok() {
    let own = table(&[done("1 s", "1 s")]).await;
    let case = case!(b"as recounts", "the inserts that were rolled back");
    let check = check_without(&own, &case, &TABLE).await;
    assert!(check.code == 0 && check.out.contains(case.unseen), "{}", check.out);
}

/// It only tells jobs that were given up from jobs that ran, so no fault depends on it.
#[tokio::test]
async fn without_the_last_give_up_the_verdict_on_late_jobs_says_so() {
    let own = of_library("pgmq", "").await;
    let case = case!(b"max(a.archived_at)", "when jobs were given up");
    let verdict = verdict_without(&own, &case, &[]).await;
    assert!(verdict["detail"].as_str().unwrap().contains(case.unseen), "{verdict}");
}

const OVERDUE: &str = "
    delete from oban_jobs;
    create table if not exists oban_peers (name text, node text, started_at timestamp, expires_at timestamp);
    insert into oban_peers values ('other', 'web-1', '2020-01-01', '2020-01-01');
    insert into oban_jobs (worker, state, scheduled_at) values ('Mail', 'scheduled', now() - interval '4 min')";

#[tokio::test]
async fn without_the_overdue_jobs_a_queue_is_not_ok() {
    let own = of_library("oban", OVERDUE).await;
    let verdict = expect_lost(&own, &[], "late", case!(b") o(ago)", "the overdue jobs")).await;
    assert_eq!(verdict["level"], "unknown", "{verdict}");
}

#[tokio::test]
async fn overdue_jobs_are_unknown_while_their_table_is_locked() {
    let own = of_library("oban", OVERDUE).await;
    let holder = own.db.connect().await;
    holder.batch_execute("begin; lock table oban_jobs").await.unwrap();
    let queue = own.queue(&[]);
    let alerts = queue["alerts"].as_array().unwrap();
    let alert = alerts.iter().find(|alert| alert["name"] == "scheduled-overdue").unwrap();
    assert_eq!(alert["reason"], "locked", "{alert}");
}

#[tokio::test]
async fn without_the_leader_none_is_said_to_be_missing() {
    let own = of_library("oban", OVERDUE).await;
    expect_lost(&own, &[], "no leader", case!(b"p.expires_at >", "the workers' leader")).await;
}

#[tokio::test]
async fn without_the_schedules_a_missed_run_is_not_ok() {
    let last_run = r#"
        delete from oban_jobs;
        insert into oban_jobs (worker, state, meta, inserted_at, scheduled_at, attempted_at, completed_at)
        select 'Report', 'completed', '{"cron": true, "cron_expr": "0 * * * *"}', t, t, t, t
        from date_trunc('hour', now() at time zone 'UTC' - interval '4 hours') t"#;
    let own = of_library("oban", last_run).await;
    let verdict = expect_lost(&own, &[], "Report", case!(b"as knows_its_jobs", "the schedules")).await;
    assert_eq!(verdict["level"], "unknown", "{verdict}");
}

#[tokio::test]
async fn without_the_jobs_that_are_held_back_their_cause_is_not_named() {
    let used_up = "delete from oban_jobs where id <> 1; update oban_jobs set attempt = max_attempts";
    let own = of_library("oban", used_up).await;
    expect_lost(&own, &[], "attempts are used up", case!(b"from groups k", "the jobs that are held back"))
        .await;
}

/// Only the cancelled jobs show this outage.
#[tokio::test]
async fn a_failed_read_of_cancelled_jobs_is_named_by_the_verdict() {
    let own =
        table(&[done("2 h", "1 s"), cancelled("t + interval '3 min'"), waiting(3, "mail", "20 s")]).await;
    assert_eq!(own.queue(&TABLE)["diagnosis"]["level_reason"], "work-stopped");
    own.execute("update jobs set run_at = now() - interval '6 s' where status = 'pending'").await;
    let check = check_without(&own, &case!(b"pgwake_waits", ""), &TABLE).await;
    assert!(check.code != 0 && check.out.contains("the cancelled jobs"), "{}", check.out);
}

#[tokio::test]
async fn a_job_says_that_its_place_in_line_could_not_be_read() {
    let own = table(&[done("1 s", "1 s"), waiting(1, "mail", "0 s")]).await;
    let case = case!(b") a limit $", "can't see its place in line");
    let job = run_without(&own, &case, [&["job", "21"], &TABLE[..]].concat()).await;
    let said = job.out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains(case.unseen), "{said}{}", job.err);
}
