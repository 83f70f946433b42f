//! `work` runs each due job once, and leaves all others alone.

use super::actions::{GONE, has_changed};
use super::exam::Exam;
use crate::suite::story::State;
use crate::suite::table::{Change, Fact};

/// A job whose command fails is neither done nor gone, and nobody holds it.
pub async fn failures(exam: &Exam<'_>) {
    let table = exam.table;
    if !table.changes.contains(&Change::Work) {
        return;
    }
    let later = table
        .rows()
        .await
        .into_iter()
        .find(|(_, row)| row.state == "scheduled" || row.state == "cancelled");
    let Some((order, row)) = later else { return };
    table.run(&["job", if row.state == "scheduled" { "run-now" } else { "retry" }, &row.id, "--yes"]);
    let before = table.rows().await;
    let ran = table.run(&["work", "--until-empty", "--", "sh", "-c", "kill $PPID; exit 1"]);
    let is_reported = ran.out.contains("failed 1 ") || ran.code == 1 && ran.err.contains("can't record");
    exam.expect(is_reported, || format!("a failing job: {ran:?}"));
    has_changed(exam, "a failing job", &before, &[order], &["ready", "scheduled", "failed"]).await;
}

pub async fn work(exam: &Exam<'_>) {
    let table = exam.table;
    let before = table.rows().await;
    let log = tempfile::NamedTempFile::new().unwrap();
    let path = log.path().to_str().unwrap();
    let ran = table.run(&["work", "--until-empty", "--", "sh", "-c", "echo \"$PGWAKE_JOB_ID\" >>$0", path]);
    let is_allowed = table.changes.contains(&Change::Work);
    exam.expect((ran.code == 0) == is_allowed, || format!("work: {ran:?}"));
    let (mut orders, mut due) = (Vec::new(), Vec::new());
    for (order, row) in &before {
        if is_allowed && row.state == "ready" {
            orders.push(*order);
            due.push(row.id.as_str());
        }
    }
    let log = std::fs::read_to_string(path).unwrap();
    let mut run: Vec<&str> = log.lines().collect();
    run.sort_unstable();
    due.sort_unstable();
    exam.expect(run == due, || {
        format!("work ran {} jobs, and not the {} that were due", run.len(), due.len())
    });
    let keeps_done = table.records_all(&exam.in_state(State::Done), Fact::Row);
    has_changed(exam, "work", &before, &orders, &[if keeps_done { "done" } else { GONE }]).await;
}
