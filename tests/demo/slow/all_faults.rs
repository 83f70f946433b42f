//! Demo faults that break the LISTEN session, a worker, a job or the server. Each must do what it says, the demo
//! must recover, and the dashboard must tick off its checklist.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::dashboard::Dashboard;
use super::light::{self, Running};
use super::watched::{CRITICAL, WARNING, Watched};
use crate::support::processes::state_of;
use crate::support::{DEADLINE, connect, wait_until};
use pgwake::demo::DemoOptions;
use pgwake::model::{Fault, Message, MessageSink};
use tokio_postgres::Client;

/// A heartbeat and its deadline take 8 s.
const FROZEN_FOR: Duration = Duration::from_secs(15);

struct Broken {
    screen: Dashboard,
    demo: Running,
    text: String,
    notes: Arc<Mutex<Vec<String>>>,
}

impl Broken {
    /// Starts a demo and waits until jobs flow.
    async fn start() -> Self {
        Self::with_fallback(Duration::from_secs(1)).await
    }

    async fn with_fallback(fallback: Duration) -> Self {
        let notes: Arc<Mutex<Vec<String>>> = Arc::default();
        let told = notes.clone();
        let sink: Arc<dyn MessageSink> = Arc::new(move |event: Message| {
            if let Message::Note(note) = event {
                told.lock().unwrap().push(note.text);
            }
        });
        let options = DemoOptions {
            fallback,
            doomed_lease: Duration::from_secs(6),
            frozen_for: FROZEN_FOR,
            sink: Some(sink),
            ..light::options()
        };
        let (demo, screen) = Dashboard::with_demo(options).await;
        let text = demo.server(|s| s.conninfo("demo")).unwrap();
        let this = Self { screen, demo, text, notes };
        this.flows().await;
        this
    }

    /// Waits until 10 more jobs are done and another message is sent.
    async fn flows(&self) {
        let client = self.client().await;
        let done = async || number(&client, "select count(*) from pgwake.jobs where status = 'done'").await;
        let sent =
            async || number(&client, "select count(*) from pgwake.outbox where status = 'SENT'").await;
        let before = (done().await, sent().await);
        wait_until("jobs and messages flow", DEADLINE, async || {
            (done().await >= before.0 + 10 && sent().await > before.1).then_some(())
        })
        .await;
    }

    async fn client(&self) -> Client {
        connect(&self.text).await
    }

    async fn inject(&self, fault: Fault) -> String {
        self.demo.inject(fault).await.unwrap()
    }

    /// Also asserts that the headline, `status` and `check` name this cause, the last with this exit code.
    async fn inject_and_name(&self, fault: Fault, cause: &str, code: i32) -> String {
        let mut queue = Watched::start(&self.text).await;
        queue.wait_for("healthy").await;
        if code == CRITICAL {
            queue.page_soon().await;
        }
        let said = self.inject(fault).await;
        queue.names(cause, code).await;
        said
    }

    async fn until(&self, what: &str, sql: &str) {
        let client = self.client().await;
        wait_until(what, DEADLINE, async || (number(&client, sql).await > 0).then_some(())).await;
    }
}

async fn number(client: &Client, sql: &str) -> i64 {
    client.query_one(&format!("select ({sql})::bigint"), &[]).await.unwrap().get(0)
}

#[tokio::test]
async fn a_frozen_listener_is_detected_by_its_heartbeat_and_replaced() {
    let demo = Broken::start().await;
    let said = demo.inject(Fault::FreezeListener).await;
    let pid: String =
        said.chars().skip_while(|c| !c.is_ascii_digit()).take_while(char::is_ascii_digit).collect();
    assert_eq!(said, format!("the listen session of pid {pid} is frozen for 15 s; its socket stays open"));
    // The signal takes a moment to arrive.
    wait_until("it is stopped", DEADLINE, async || (state_of(&pid)? == 'T').then_some(())).await;
    demo.until(
        "its worker has come back",
        "select count(*) from pgwake.workers where ledger = 'jobs' and reconnects = 1",
    )
    .await;
    {
        let notes = demo.notes.lock().unwrap();
        assert!(
            notes.iter().any(|n| n.ends_with("lost its LISTEN session: heartbeat unanswered for 4 s")),
            "{notes:?}"
        );
    }
    demo.until(
        "nothing of it is left",
        &format!("select (not exists (select from pg_stat_activity where pid = {pid}))::int"),
    )
    .await;
    demo.screen.ticks_all(Fault::FreezeListener).await;
    demo.flows().await;
}

#[tokio::test]
async fn jobs_committed_while_no_worker_ran_are_found_by_the_startup_scan() {
    let demo = Broken::with_fallback(2 * DEADLINE).await;
    demo.inject(Fault::PauseProducers).await;
    let said = demo.inject(Fault::ListenerDown).await;
    assert_eq!(said, "100 jobs were added while no worker ran; the workers are back");
    let missed = "from pgwake.jobs where created_at = \
        (select created_at from pgwake.jobs group by created_at having count(*) = 100)";
    demo.until("all are done", &format!("select (count(*) = 100)::int {missed} and status = 'done'")).await;
    let found = "select (sum(found_startup) >= 100)::int from pgwake.workers where ledger = 'jobs'";
    demo.until("by the startup scans", found).await;
    demo.screen.ticks_all(Fault::ListenerDown).await;
    demo.inject(Fault::PauseProducers).await;
    demo.flows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_in_a_transaction_blocks_the_notification_queue_until_ended() {
    let demo = Broken::start().await;
    let said = demo.inject_and_name(Fault::HoldQueue, "listener-transaction", WARNING).await;
    let client = demo.client().await;
    let holders = "select count(*) from pg_stat_activity
                   where state = 'idle in transaction' and application_name like '%/listen'";
    assert_eq!(number(&client, holders).await, 1, "{said}");
    let millionths = "select pg_notification_queue_usage() * 1e6";
    assert!(number(&client, millionths).await > 3000, "it is held");
    demo.flows().await;
    assert!(number(&client, millionths).await > 3000, "it does not shrink by itself");
    demo.screen.ticks_only(Fault::HoldQueue, 2).await;
    assert!(demo.inject(Fault::HoldQueue).await.contains("ended the blocking session"));
    demo.until("it shrinks", "select (pg_notification_queue_usage() < 0.001)::int").await;
    demo.screen.ticks_all(Fault::HoldQueue).await;
    // If someone else terminates the session, the next injection starts the fault again instead of ending it.
    demo.inject(Fault::HoldQueue).await;
    let end = "select pg_terminate_backend(pid) from pg_stat_activity where state = 'idle in transaction'
               and application_name like '%/listen'";
    client.batch_execute(end).await.unwrap();
    demo.until("it is gone", &format!("select (({holders}) = 0)::int")).await;
    assert!(demo.inject(Fault::HoldQueue).await.contains("pile up"));
}

#[tokio::test]
async fn a_worker_that_is_asked_to_stop_leaves_nothing_leased_and_comes_back() {
    let demo = Broken::start().await;
    let client = demo.client().await;
    let started = "select extract(epoch from started_at) * 1000 from pgwake.workers where name = 'steady-1' and ledger = 'jobs'";
    let before = number(&client, started).await;
    let said = demo.inject(Fault::StopWorker).await;
    assert!(said.starts_with("steady-1 stopped within "), "{said}");
    assert!(said.ends_with(" given back, 0 still leased; it starts again soon"), "{said}");
    let gone = "select count(*) from pg_stat_activity where application_name like '%/work steady-1'";
    assert_eq!(number(&client, gone).await, 0, "it has left");
    let again = format!(
        "select count(*) from pgwake.workers where name = 'steady-1' and ledger = 'jobs' \
        and extract(epoch from started_at) * 1000 > {before} + 500"
    );
    demo.until("it comes back", &again).await;
    demo.screen.ticks_all(Fault::StopWorker).await;
    demo.flows().await;
}

#[tokio::test]
async fn messages_leased_by_a_crashed_publisher_are_sent_again() {
    let demo = Broken::start().await;
    let said = demo.inject(Fault::CrashPublisher).await;
    assert!(
        said.starts_with("publisher-1 crashed with ") && said.contains(" published, but not marked SENT"),
        "{said}"
    );
    let client = demo.client().await;
    let rows =
        client.query("select id from pgwake.outbox where locked_by = 'publisher-1'", &[]).await.unwrap();
    let ids: Vec<i64> = rows.iter().map(|row| row.get(0)).collect();
    assert!(!ids.is_empty(), "its leases are there: {said}");
    wait_until("all are SENT, without a failed attempt", DEADLINE, async || {
        let sql =
            "select count(*) from pgwake.outbox where id = any ($1) and status = 'SENT' and attempts = 0";
        let n: i64 = client.query_one(sql, &[&ids]).await.unwrap().get(0);
        (n == ids.len() as i64).then_some(())
    })
    .await;
    demo.screen.ticks_all(Fault::CrashPublisher).await;
}

#[tokio::test]
async fn a_bad_deploy_breaks_one_type_until_it_is_rolled_back() {
    let demo = Broken::start().await;
    demo.inject(Fault::BadDeploy).await;
    let broken = "select count(*) from pgwake.jobs where last_error like 'KeyError%'";
    demo.until("invoices fail", &format!("{broken} and job_type = 'invoice'")).await;
    demo.flows().await;
    let client = demo.client().await;
    assert_eq!(number(&client, &format!("{broken} and job_type <> 'invoice'")).await, 0);
    assert_eq!(demo.inject(Fault::BadDeploy).await, "the deploy was rolled back");
    let last = number(&client, "select max(id) from pgwake.jobs").await;
    let done = format!(
        "select count(*) from pgwake.jobs where job_type = 'invoice' and status = 'done' and id > {last}"
    );
    demo.until("invoices succeed", &done).await;
}

#[tokio::test]
async fn a_stopped_scheduler_shows_as_an_overdue_job() {
    let demo = Broken::start().await;
    demo.inject(Fault::StopScheduler).await;
    let args = ["job", "--types", "--queue", "jobs", "-d", &demo.text];
    let is_overdue = || crate::program::run(&args, &[], "").out.contains("~overdue");
    wait_until("cleanup is overdue", DEADLINE, async || is_overdue().then_some(())).await;
    assert_eq!(demo.inject(Fault::StopScheduler).await, "the scheduler runs again");
    wait_until("cleanup is on time", DEADLINE, async || (!is_overdue()).then_some(())).await;
}

#[tokio::test]
async fn a_poison_job_fails_after_five_attempts_and_other_jobs_keep_running() {
    let demo = Broken::start().await;
    let said = demo.inject(Fault::Poison).await;
    let id: String = said.chars().filter(char::is_ascii_digit).collect();
    assert_eq!(said, format!("job {id} fails every time, and is marked failed after the fifth attempt"));
    let failed =
        format!("select count(*) from pgwake.jobs where id = {id} and status = 'failed' and attempts = 5");
    let client = demo.client().await;
    let skip_the_pause =
        format!("update pgwake.jobs set run_at = now() where id = {id} and run_at > now()");
    wait_until("it has failed for good", DEADLINE, async || {
        client.batch_execute(&skip_the_pause).await.unwrap();
        (number(&client, &failed).await > 0).then_some(())
    })
    .await;
    demo.screen.ticks_all(Fault::Poison).await;
    demo.flows().await;
}

#[tokio::test]
async fn workers_recover_from_a_server_restart_and_a_server_crash() {
    let demo = Broken::start().await;
    for (fault, word) in [
        (Fault::RestartFast, "the server was restarted within "),
        (Fault::RestartImmediate, "the server crashed and recovered within "),
    ] {
        let before = demo.demo.server(pgwake::demo::Server::pid).unwrap();
        let said = demo.inject(fault).await;
        assert!(said.starts_with(word), "{said}");
        assert_ne!(demo.demo.server(pgwake::demo::Server::pid).unwrap(), before, "another postmaster");
        demo.flows().await;
        demo.until(
            "all three have come back",
            "select (count(*) = 3)::int from pgwake.workers where ledger = 'jobs'
             and name in ('steady-1', 'steady-2', 'slow-1') and reconnects > 0 and seen_at > now() - interval '10 s'",
        )
        .await;
        demo.screen.ticks_all(fault).await;
    }
    demo.demo.shutdown().await;
}

/// Tests a fault that blocks the queue until it's injected again. Its message must contain `says`, and the query
/// `holds` must return a positive number while the fault is active, and 0 afterwards.
async fn blocks_until_chosen_again(fault: Fault, says: &str, holds: &str, named: Option<(&str, i32)>) {
    let broken = Broken::start().await;
    let said = match named {
        Some((cause, code)) => broken.inject_and_name(fault, cause, code).await,
        None => broken.inject(fault).await,
    };
    assert!(said.contains(says), "{said}");
    let client = broken.client().await;
    wait_until("it holds", DEADLINE, async || (number(&client, holds).await > 0).then_some(())).await;
    broken.screen.ticks_only(fault, 2).await;
    let again = broken.demo.inject(fault).await.unwrap();
    assert_ne!(again, said);
    wait_until("it is over", DEADLINE, async || (number(&client, holds).await == 0).then_some(())).await;
    broken.screen.ticks_all(fault).await;
    broken.flows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_that_does_not_read_stays_until_the_fault_ends() {
    let holds = "select count(*) from pg_stat_activity where application_name = 'deaf-listener' and wait_event = 'ClientWrite'";
    blocks_until_chosen_again(
        Fault::DeafListener,
        "doesn't read",
        holds,
        Some(("listener-not-reading", WARNING)),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_waiting_for_a_standby_blocks_producers_until_the_fault_ends() {
    let holds =
        "select count(*) from pg_locks where locktype = 'object' and classid = 'pg_database'::regclass
                 and objid = 0 and database = 0 and not granted";
    blocks_until_chosen_again(
        Fault::HoldCommit,
        "waits for a standby that doesn't exist",
        holds,
        Some(("notify-lock", WARNING)),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_due_jobs_keep_waiting_until_the_fault_ends() {
    let holds = "select case when count(*) >= 200 then 1 else 0 end from pgwake.jobs where status = 'ready' and run_at <= now()";
    blocks_until_chosen_again(
        Fault::LockRows,
        "waiting jobs locked",
        holds,
        Some(("rows-locked", CRITICAL)),
    )
    .await;
}

#[tokio::test]
async fn producers_resume_when_the_session_that_locked_the_jobs_is_terminated() {
    let broken = Broken::start().await;
    let said = broken.demo.inject(Fault::LockRows).await.unwrap();
    assert_eq!(broken.demo.rate(), 0.0);
    broken.screen.ticks_only(Fault::LockRows, 2).await;
    let pid = said.split_whitespace().nth(1).unwrap();
    number(&broken.client().await, &format!("select pg_terminate_backend({pid})::int::int8")).await;
    wait_until("producers", DEADLINE, async || (broken.demo.rate() > 0.0).then_some(())).await;
    broken.screen.until(Fault::LockRows, 3).await;
    broken.flows().await;
}

#[tokio::test]
async fn a_waiting_alter_blocks_the_queue_until_the_fault_ends() {
    let holds = "select count(*) from pg_locks where mode = 'AccessExclusiveLock' and not granted";
    blocks_until_chosen_again(Fault::PendingAlter, "alters the table and waits for", holds, None).await;
}
