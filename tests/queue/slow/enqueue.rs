//! `pgwake enqueue -` adds jobs from standard input, sends one wake-up per batch, and reports bad input by line.

use crate::program::{Ran, run};
use crate::support::notifications::Ears;
use crate::support::queue::{ask, migrated, number, run as sql};

/// Asserts that the command failed with a one-line error that contains `line`.
fn failed(ran: &Ran, line: &str) {
    assert_eq!((ran.code, ran.out.as_str()), (1, ""), "{ran:?}");
    assert_eq!(ran.err.trim_end().lines().count(), 1, "{}", ran.err);
    assert!(ran.err.contains(line), "{:?} in {}", line, ran.err);
}

#[tokio::test]
async fn lines_are_enqueued_in_order_with_one_wake_up_per_batch() {
    let db = migrated().await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work"]).await;
    let lines: String = (1..=2500).map(|n| format!("{{\"n\": {n}}}\n")).collect();
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    assert_eq!((ran.code, ran.out.as_str()), (0, "2500 jobs added\n"), "{ran:?}");
    assert_eq!(ears.take().await.len(), 3, "1000, 1000 and 500");
    let client = db.connect().await;
    let order = "select bool_and(id = (payload ->> 'n')::int)::text || ' ' || count(*) from pgwake.jobs";
    assert_eq!(ask(&client, order).await.unwrap(), "true 2500");
}

#[tokio::test]
async fn empty_input_adds_no_jobs_and_sends_no_wake_up() {
    let db = migrated().await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work"]).await;
    for input in ["", "\n\n  \n"] {
        let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], input);
        assert_eq!((ran.code, ran.out.as_str()), (0, "0 jobs added\n"), "{ran:?}");
    }
    assert_eq!(ears.take().await, []);
}

#[tokio::test]
async fn invalid_json_reports_its_line_and_the_jobs_already_added() {
    let db = migrated().await;
    let mut lines: String = (0..1500).map(|_| "1\n").collect();
    lines += "{oops\n2\n";
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    failed(&ran, "standard input, line 1501: not JSON");
    failed(&ran, "1000 jobs from earlier lines were added");
    assert_eq!(number(&db.connect().await, "select count(*) from pgwake.jobs").await, 1000);
}

#[tokio::test]
async fn a_rejected_batch_reports_its_lines_and_adds_none_of_them() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "alter table pgwake.jobs add constraint no_13 check (payload <> '1013')").await;
    let lines: String = (1..=2000).map(|n| format!("{n}\n")).collect();
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    failed(&ran, "lines 1001 to 2000 of standard input");
    failed(&ran, "no_13");
    failed(&ran, "nothing was added; 1000 jobs from earlier lines were added");
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 1000);
    let ran = run(&["enqueue", "mail", "1013", "-d", db.conninfo()], &[], "");
    failed(&ran, "nothing was added");
}
