//! The lessons: a real server must behave as each lesson says.

use super::light::{self, Running};
use crate::support::figures::report_time;
use crate::support::queue::number;
use crate::support::{DEADLINE, connect, wait_until};
use pgwake::demo::DemoOptions;
use pgwake::model::{Lesson, Moments, Step, Who};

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

/// The lesson words these steps after the server's answers.
fn actions_of(name: &str, steps: &[Moments]) -> Vec<String> {
    let mut texts = Vec::new();
    for moments in steps.iter().filter(|moments| moments.who == Who::Worker(name.to_owned())) {
        for moment in &moments.moments {
            if let Step::Did(text) = &moment.step {
                texts.push(text.clone());
            }
        }
    }
    texts
}

/// Both jobs are done, and the lesson's worker isn't left to count as dead.
async fn assert_nothing_is_left(demo: &Running) {
    let client = connect(&demo.server(|s| s.conninfo("demo")).unwrap()).await;
    assert_eq!(number(&client, "select count(*) from pgwake.jobs where status = 'done'").await, 2);
    assert_eq!(number(&client, "select count(*) from pgwake.workers where version = 'SQL'").await, 0);
}

async fn without_load() -> Running {
    Running::start(DemoOptions { rate: 0.0, ..light::options() }).await
}

#[tokio::test]
async fn a_worker_that_scans_before_it_listens_misses_a_job() {
    let demo = without_load().await;
    let (guide, steps) = demo.teach(Lesson::StartRace).await.unwrap();
    assert_eq!(
        actions_of("scans first", &steps),
        [
            "starts, scans, and finds no job",
            "LISTEN, and waits for a wake-up",
            "has heard 0 wake-ups, with 1 job waiting",
            "stops"
        ]
    );
    assert_eq!(
        actions_of("listens first", &steps),
        ["starts with LISTEN", "hears 1 wake-up", "scans, and claims 2 jobs", "finishes 2 jobs"]
    );
    assert!(guide.is_proven(), "{guide:#?}");
    assert_nothing_is_left(&demo).await;
}

#[tokio::test]
async fn listen_stays_with_the_session_that_goes_back_to_the_pool() {
    let demo = without_load().await;
    let (guide, steps) = demo.teach(Lesson::PooledConnection).await.unwrap();
    assert_eq!(
        actions_of("session 1", &steps)[1..],
        [
            "hears 1 wake-up for the worker",
            "scans, and claims 1 job",
            "finishes 1 job",
            "goes back to the pool, listening on 1 channel",
            "hears 1 wake-up in the pool, where nobody looks"
        ]
    );
    assert_eq!(
        actions_of("session 2", &steps)[..2],
        ["is lent to the worker, listening on 0 channels", "has heard 0 wake-ups, with 1 job waiting"]
    );
    assert!(guide.is_proven(), "{guide:#?}");
    assert_nothing_is_left(&demo).await;
}

#[tokio::test]
async fn a_late_worker_sends_again_and_its_write_does_not_count() {
    let (guide, steps) = without_load().await.teach(Lesson::LateWorker).await.unwrap();
    let [a, b] = Lesson::RELAYS.map(|name| actions_of(name, &steps));
    assert_eq!(
        a[2..],
        ["sends it: delivery 2 of this key", "writes \"sent\" with its token, and changes 0 rows"]
    );
    assert_eq!(
        b[1..],
        ["sends it: delivery 1 of this key", "writes \"sent\" with its token, and changes 1 row"]
    );
    assert!(guide.is_proven(), "{guide:#?}");
}

#[tokio::test]
async fn a_message_whose_worker_dies_after_the_send_is_sent_again_and_applied_once() {
    let (guide, steps) = without_load().await.teach(Lesson::CrashAfterSend).await.unwrap();
    let [a, b] = Lesson::RELAYS.map(|name| actions_of(name, &steps));
    assert_eq!(a[1..], ["sends it: delivery 1 of this key", "dies before it records that"]);
    assert_eq!(b[1], "sends it: delivery 2 of this key");
    assert!(guide.is_proven(), "{guide:#?}");
}
