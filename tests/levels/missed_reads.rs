//! A read that fails never leaves a queue looking healthy.

use super::harm::{TABLE, done, table, waiting};
use super::recovery::cancelled;
use crate::program;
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

/// Makes it a syntax error.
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

#[tokio::test]
async fn each_failed_read_is_named_by_the_verdict() {
    let own = table(&[done("1 s", "1 s"), waiting(1, "mail", "0 s")]).await;
    // The verdict can do without the last two, so they change no exit code.
    for (case, code) in [
        (case!(b"r.first_death", "the finished jobs"), 3),
        (case!(b"f(id, due, attempts)", "the first jobs in line"), 3),
        (case!(b"r.age_s", "coming back"), 3),
        (case!(b"from bounds b", "jobs fail"), 3),
        (case!(b"as recounts", "the inserts that were rolled back"), 0),
        (case!(b" o(word)", "the rows in unknown states"), 0),
    ] {
        own.execute("update jobs set run_at = now() where status = 'pending'").await;
        own.execute(&done("0 s", "0.01 s")).await;
        let check = check_without(&own, &case, &TABLE).await;
        assert!(check.code == code && check.out.contains(case.unseen), "{}: {}", case.unseen, check.out);
    }
}

#[tokio::test]
async fn each_failed_read_of_a_library_is_named_by_the_verdict() {
    const OBAN: &str = "
        delete from oban_jobs;
        create table if not exists oban_peers (name text, node text, started_at timestamp, expires_at timestamp);
        insert into oban_peers values ('other', 'web-1', now(), now() + interval '1 day');
        insert into oban_jobs (worker, state, scheduled_at) values ('Mail', 'scheduled', now() + interval '2 days')";
    const GOOD_JOB: &str = "
        delete from good_jobs;
        update good_job_processes set updated_at = now(), lock_type = null;
        insert into good_jobs (queue_name, job_class, scheduled_at, created_at, updated_at)
          values ('default', 'Mail', now(), now(), now())";
    for (library, rows, case) in [
        ("oban", OBAN, case!(b"p.expires_at >", "the workers' leader")),
        ("oban", OBAN, case!(b") o(ago)", "the overdue jobs")),
        ("oban", OBAN, case!(b"as knows_its_jobs", "the schedules")),
        ("good-job", GOOD_JOB, case!(b"from groups k", "the jobs that are held back")),
    ] {
        let own = Own { db: database_of(library).await };
        own.execute(rows).await;
        let status = run_without(&own, &case, vec!["status", "--json"]).await;
        assert!(status.out.contains(case.unseen), "{}: {}", case.unseen, status.out);
    }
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
