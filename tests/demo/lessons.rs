//! The lessons about wake-ups: a real server must behave as each lesson says.

use super::light::{self, Running};
use crate::support::figures::report_time;
use crate::support::{DEADLINE, connect, wait_until};
use pgwake::model::{Lesson, Step};

async fn teach(lesson: Lesson) -> Running {
    let demo = Running::start(light::options()).await;
    let (guide, moments) = demo.teach(lesson).await.unwrap();
    assert!(guide.is_proven() && guide.expected.len() >= 2, "{guide:#?}\n{moments:#?}");
    let (since, until) = (guide.since.unwrap(), guide.until.unwrap());
    report_time("the lesson", (until - since).to_std().unwrap());
    let acts = |m: &pgwake::model::TimedStep| matches!(m.step, Step::Committed { .. } | Step::Did(_));
    assert!(moments.iter().any(|m| m.moments.iter().any(acts)), "it says what was done");
    demo
}

#[tokio::test]
async fn a_wakeup_is_delivered_at_the_commit() {
    let demo = teach(Lesson::AtCommit).await;
    // A second lesson can follow right away. The normal load resumes when the lessons end.
    let (guide, _) = demo.teach(Lesson::Broadcast).await.unwrap();
    assert!(guide.is_proven(), "{guide:#?}");
    assert_eq!(demo.rate(), 0.0);
    demo.end_lesson().await.unwrap();
    assert_eq!(demo.rate(), light::options().rate);
    let client = connect(&demo.server(|s| s.conninfo("demo")).unwrap()).await;
    let number = async |sql: &str| -> i64 { client.query_one(sql, &[]).await.unwrap().get(0) };
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    let before = number(done).await;
    wait_until("jobs flow", DEADLINE, async || (number(done).await > before + 20).then_some(())).await;
    let later = "select count(*) from pgwake.jobs where run_at > now() + interval '1 hour'";
    assert_eq!(number(later).await, 0, "the jobs from before are back");
    let alive = "select count(*) from pgwake.workers where ledger = 'jobs'";
    wait_until("all workers", DEADLINE, async || (number(alive).await == 4).then_some(())).await;
}

#[tokio::test]
async fn a_thousand_equal_wakeups_fold_into_one() {
    teach(Lesson::Folding).await;
}

#[tokio::test]
async fn a_wakeup_that_nobody_hears_is_gone_and_the_job_is_found() {
    teach(Lesson::NobodyListens).await;
}

#[tokio::test]
async fn a_listener_in_a_transaction_hears_everything_at_its_end() {
    teach(Lesson::ListenerInTransaction).await;
}

#[tokio::test]
async fn without_wakeups_the_timer_finds_the_jobs() {
    teach(Lesson::WakeUpsLost).await;
}
