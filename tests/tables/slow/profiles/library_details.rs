//! What the suite's story doesn't tell: odd ids, other forms of errors and types, blocked jobs, and large backlogs.

use std::collections::BTreeSet;

use pgwake::model::JobState;

use crate::support::library;
use crate::support::library::the_one;
use crate::support::library_fixture::{Fixture, uuid};
use crate::support::queue::run;
use crate::support::{DEADLINE, backend_pid, database, wait_until};

#[tokio::test]
async fn names_in_the_id_of_db_scheduler_may_have_slashes() {
    let tasks = Fixture::changed(library::fixture("db-scheduler"), "").await;
    assert_eq!(tasks.job("mail/bulk/eu/2").await.row.job_type, "mail/bulk");
}

#[tokio::test]
async fn que_leases_are_advisory_locks_that_end_only_with_their_session() {
    let que = Fixture::of("que", "que_jobs").await;
    let worker = que.db.connect().await;
    run(&worker, "select pg_advisory_lock(10), pg_advisory_lock(11)").await;
    let pid = backend_pid(&worker).await;
    // Advisory locks with two keys, or in another database, aren't Que's leases.
    let elsewhere = database().await.connect().await;
    run(&elsewhere, "select pg_advisory_lock(3)").await;
    que.run("select pg_advisory_lock(0, 4)").await;
    assert_eq!(que.leases().await, [format!("10 pid {pid}"), format!("11 pid {pid}")]);
    que.refuses("release --live 10", "advisory lock").await;

    que.run(&format!("select pg_terminate_backend({pid})")).await;
    wait_until("leases end with their session", DEADLINE, async || {
        que.leases().await.is_empty().then_some(())
    })
    .await;
    assert_eq!(que.job("10").await.row.state, Some(JobState::Ready));
}

#[tokio::test]
async fn hangfire_shows_failures_that_led_to_a_retry_and_a_schedule_that_nobody_reads() {
    let changes = "
        insert into hangfire.state (jobid, name, createdat, data)
        select n, 'Failed', now() - n * interval '2 seconds', '{\"ExceptionType\": \"DiskFull\"}'
        from generate_series(1, 8) n where n <> 5;
        update hangfire.set set score = score - 4200 where key = 'schedule'";
    let status = Fixture::changed(library::fixture("hangfire"), changes).await.pgwake("status").out;
    assert!(status.contains("job fails") && status.contains("DiskFull"), "{status}");
    assert!(status.contains("scheduled jobs are overdue: a Hangfire server"), "{status}");
}

#[tokio::test]
async fn a_hangfire_backlog_behind_many_finished_jobs_needs_no_further_index() {
    let changes = "
        insert into hangfire.job (id, stateid, statename, invocationdata, arguments, createdat)
        select n, n, case when n > 100000 then 'Enqueued' else 'Succeeded' end, '{}', '[]', now()
        from generate_series(100, 115000) n;
        insert into hangfire.state (id, jobid, name, createdat)
        select id, id, statename, createdat from hangfire.job where id >= 100;
        insert into hangfire.jobqueue (jobid, queue)
        select id, 'default' from hangfire.job where id > 100000";
    let w = Fixture::changed(library::fixture("hangfire"), changes).await;
    assert_eq!(w.open().await.1.missing_figures().all().collect::<Vec<_>>(), []);
}

#[tokio::test]
async fn a_bare_id_finds_a_bullmq_job_only_if_one_queue_has_it() {
    let bullmq = Fixture::changed(library::fixture("bullmq"), "").await;
    assert_eq!(bullmq.job("orders/2").await.row.id, "mail/orders/2");
    for id in ["1", "report/8", "post/8"] {
        let (session, queue) = bullmq.open().await;
        assert_eq!(queue.job(&session, id, false).await.unwrap(), None, "{id}");
    }
}

#[tokio::test]
async fn bullmq_names_what_a_job_waits_for() {
    let meta = "insert into meta values ('mail', 'concurrency', '2'), ('report', 'concurrency', '1'),
                                        ('post', 'paused', '1')";
    let bullmq = Fixture::changed(library::fixture("bullmq"), meta).await;
    bullmq.says("job report/10", 0, "a child that has failed");
    bullmq.says("job mail/1", 0, "the global concurrency of mail");
    let free = bullmq.pgwake("job report/1");
    assert!(free.code == 0 && !free.out.contains("concurrency"), "{free:?}");
    let (session, queue) = bullmq.open().await;
    assert_eq!(queue.paused_types(&session).await.unwrap(), ["post"]);
}

#[tokio::test]
async fn a_listen_behind_a_comment_counts_as_a_listener() {
    let bullmq = Fixture::changed(library::fixture("bullmq"), "").await;
    let worker = bullmq.db.connect().await;
    run(&worker, "-- BullMQ explains;\n-- each statement.\nLISTEN bullmq_jobs;\n").await;
    let status = bullmq.pgwake("status");
    assert!(status.code == 0 && !status.out.contains("no session is known to listen"), "{status:?}");
}

#[tokio::test]
async fn the_suggested_indexes_make_a_large_backlog_readable() {
    let rows = "from generate_series(1, 60000) n";
    let bullmq = format!(
        "insert into job (id, state, added_at_ms, process_at_ms)
         select 'x' || n, (array['waiting', 'delayed'])[n % 2 + 1]::state, n, n % 2 * 4e12 {rows}"
    );
    let django = format!(
        "insert into django_tasks_database_dbtaskresult (status, enqueued_at)
         select (array['READY', 'SUCCESSFUL'])[n % 2 + 1], now() {rows}"
    );
    let dbos = format!(
        "insert into workflow_status (workflow_uuid, status, created_at, delay_until_epoch_ms)
         select n, (array['ENQUEUED', 'DELAYED'])[n % 2 + 1], n, nullif(n % 2, 0) * 4e12 {rows}"
    );
    for (name, fixture, backlog) in [
        ("bullmq", library::fixture("bullmq"), bullmq),
        ("django-tasks", library::fixture("django-tasks"), django),
        ("dbos", library::fixture("dbos"), dbos),
    ] {
        let loaded = Fixture::changed(fixture, &backlog).await;
        let client = loaded.db.connect().await;
        let (session, queue) = loaded.open().await;
        let advice = queue.missing_figures().unindexed().filter_map(|(_, lack)| lack.index.as_deref());
        for index in advice.collect::<BTreeSet<_>>() {
            run(&client, index).await;
        }
        run(&client, "analyze").await;
        let queue = the_one(&session, name).await;
        assert_eq!(queue.missing_figures().unindexed().collect::<Vec<_>>(), [], "{name}");
        let ready = queue.counts(&session, 100).await.unwrap().ready;
        assert_eq!(ready, Some((100, true)), "{name}");
    }
}

#[tokio::test]
async fn dbos_workflows_are_counted_and_their_errors_can_be_read() {
    let dbos = Fixture::changed(library::fixture("dbos"), "insert into queues values ('orders', 1)").await;
    assert_eq!(dbos.tally().await, "3 1 1 - 3 1 1");
    dbos.assert_ten_minutes_late().await;
    dbos.says("profile check", 0, "works here");
    assert_eq!(dbos.job("python").await.error.unwrap(), "KeyError: no such mailbox");
    assert!(dbos.job("typescript").await.error.unwrap().starts_with("no such order\n"));
    assert_eq!(dbos.job("lost").await.error.unwrap(), "it was recovered too often");
    dbos.says("job oldest", 0, "the global concurrency of orders");
}

#[tokio::test]
async fn laravel_tells_failed_jobs_from_waiting_ones_with_the_same_number() {
    let laravel = Fixture::changed(library::fixture("laravel"), "").await;
    let (waiting, failed) = (laravel.job("1").await, laravel.job(&uuid(1)).await);
    assert_eq!((waiting.row.state, waiting.error), (Some(JobState::Ready), None));
    assert_eq!(waiting.row.job_type, r"default/App\Jobs\Mail");
    assert_eq!((failed.row.state, failed.row.id), (Some(JobState::Failed), uuid(1)));
    assert!(failed.error.is_some_and(|error| error.contains("no such mailbox")));
    assert_eq!(
        (chrono::Utc::now() - failed.finished.unwrap() + chrono::Duration::minutes(1)).num_hours(),
        2
    );

    laravel.says("job retry 1 --yes", 1, "ready");
    laravel.says("job retry --all --yes", 1, "retryUntil");
    laravel.holds("array_agg(id order by id) = '{2,3}' from failed_jobs").await;
    laravel.holds("queue = 'slow' and attempts = 0 and reserved_at is null from jobs where id = 12").await;
    let retried = laravel.job(&uuid(1)).await.row;
    assert_eq!((retried.id.as_str(), retried.state), ("12", Some(JobState::Ready)));
}

#[tokio::test]
async fn symfony_messages_show_what_the_stamps_of_either_serializer_say() {
    let symfony = Fixture::changed(library::fixture("symfony-messenger"), "").await;
    for (id, job_type, attempts) in [("12", r"failed/App\Mail", 3), ("14", r"dead_letters/App\Report", 1)] {
        let job = symfony.job(id).await;
        assert_eq!((job.row.state, job.row.job_type.as_str()), (Some(JobState::Failed), job_type));
        assert_eq!(job.row.attempts, Some(attempts));
        assert_eq!(job.error.as_deref(), Some(r#"App\Bounce: no "mailbox""#));
    }
    let ordinary = symfony.job("5").await;
    assert_eq!((ordinary.row.state, ordinary.error), (Some(JobState::Ready), None));
    symfony.says("job retry 12 --yes", 1, "messenger:failed:retry");
}

#[tokio::test]
async fn delayed_jobs_are_named_after_their_class_or_method() {
    let delayed = Fixture::changed(library::fixture("delayed-job"), "").await;
    let types = ["default/Shop::MailJob", "default/User#greet", "default/Mailer.welcome", "Report"];
    for (id, job_type) in (1..).zip(types) {
        assert_eq!(delayed.job(&id.to_string()).await.row.job_type, job_type);
    }
}
