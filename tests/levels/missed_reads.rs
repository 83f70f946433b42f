//! A read that fails never leaves a queue looking healthy.

use serde_json::Value;

use super::harm::{TABLE, done, table, waiting};
use super::recovery::cancelled;
use crate::program;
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

/// Makes it a syntax error.
fn blot_out(word: &[u8], request: &mut [u8]) {
    while let Some(at) = request.windows(word.len()).position(|window| window == word) {
        request[at..at + word.len()].fill(b')');
    }
}

/// Runs a command while the read fails.
async fn run_without(own: &Own, case: &Case, command: &'static [&str]) -> program::Ran {
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    let proxy = Proxy::before(socket, case.word, case.spoil);
    let conninfo = proxy.conninfo(&own.db.name);
    let run = move || program::run(&[command, &TABLE, &["-d", &conninfo]].concat(), &[], "");
    tokio::task::spawn_blocking(run).await.unwrap()
}

async fn expect_named(own: &Own, case: &Case) {
    let check = run_without(own, case, &["check", "--timeout", "60s"]).await;
    assert!(check.code == 3 && check.out.contains(case.unseen), "{}: {}", case.unseen, check.out);
    let status = run_without(own, case, &["status", "--json"]).await;
    let status: Value = serde_json::from_str(&status.out).unwrap();
    let verdict = &status["queues"][0]["diagnosis"];
    assert_eq!(verdict["level"], "unknown", "{}: {verdict}", case.unseen);
}

#[tokio::test]
async fn each_failed_read_is_named_by_the_verdict() {
    let own = table(&[done("1 s", "1 s"), waiting(1, "mail", "0 s")]).await;
    for case in [
        case!(b"r.first_death", "the finished jobs"),
        case!(b"f(id, due, attempts)", "the first jobs in line"),
        case!(b"r.age_s", "coming back"),
        case!(b"from bounds b", "jobs fail"),
    ] {
        own.execute("update jobs set run_at = now() where status = 'pending'").await;
        own.execute(&done("0 s", "0.01 s")).await;
        expect_named(&own, &case).await;
    }
}

/// Only the cancelled jobs show this outage.
#[tokio::test]
async fn a_failed_read_of_cancelled_jobs_is_named_by_the_verdict() {
    let own =
        table(&[done("2 h", "1 s"), cancelled("t + interval '3 min'"), waiting(3, "mail", "20 s")]).await;
    assert_eq!(own.queue(&TABLE)["diagnosis"]["level_reason"], "work-stopped");
    own.execute("update jobs set run_at = now() - interval '6 s' where status = 'pending'").await;
    let check = run_without(&own, &case!(b"pgwake_waits", ""), &["check", "--timeout", "60s"]).await;
    assert!(check.code != 0 && check.out.contains("the cancelled jobs"), "{}", check.out);
}
