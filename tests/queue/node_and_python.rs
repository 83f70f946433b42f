//! Tables of BullMQ, django-tasks and DBOS, each loaded from a fixture. `tests/libraries` compares their actions.

use std::collections::BTreeSet;

use chrono::Utc;
use pgwake::model::{JobAction, JobFacts, JobQuery, JobState};
use pgwake::postgres::Session;
use pgwake::queue::Queue;

use crate::program::{self, Ran};
use crate::sets::{Set, in_two_sets};
use crate::support::library::{monitor, the_one};
use crate::support::queue::run;
use crate::support::{Db, database};

const BULLMQ: &str = include_str!("../libraries/fixtures/bullmq.sql");
const DJANGO: &str = include_str!("../libraries/fixtures/django-tasks.sql");
const DBOS: &str = include_str!("../libraries/fixtures/dbos.sql");

const RUNNING_TASK: &str = "00000000-0000-4000-8000-000000000001";
const FAILED_TASK: &str = "00000000-0000-4000-8000-000000000002";

struct Loaded {
    db: Db,
    session: Session,
    queue: Queue,
}

impl Loaded {
    /// Loads a fixture into a database that isn't on UTC, runs `changes`, and finds the only queue.
    async fn new(name: &str, fixture: &str, changes: &str) -> Self {
        let db = database().await;
        let zone = format!("alter database {} set timezone = 'Europe/Berlin'", db.name);
        run(&db.connect().await, &format!("{zone}; {fixture}; {changes}; analyze")).await;
        let session = monitor(&db).await;
        let queue = the_one(&session, name).await;
        Self { db, session, queue }
    }

    /// Ready, scheduled, running, failed, cancelled and blocked jobs. `-` is unknown, or no such state.
    async fn counts(&self) -> String {
        let c = self.queue.counts(&self.session, 100).await.unwrap();
        let all = [c.ready, c.scheduled, c.running, c.failed, c.cancelled, c.blocked];
        all.map(|count| count.map_or("-".to_owned(), |(jobs, _)| jobs.to_string())).join(" ")
    }

    /// In every fixture, the oldest ready job has waited for ten minutes, and the next is due in an hour.
    async fn assert_times(&self) {
        let oldest = self.queue.oldest_ready(&self.session).await.unwrap().0.unwrap();
        assert!((599.0..900.0).contains(&oldest), "{oldest}");
        let next = self.queue.next_scheduled(&self.session).await.unwrap().unwrap();
        assert!((3300.0..3601.0).contains(&next), "{next}");
    }

    /// Checks that the server accepts every statement, and that each listed job is found by its id.
    async fn assert_listed(&self, jobs: usize) {
        for statement in self.queue.check(&self.session).await.unwrap() {
            assert_eq!(statement.trouble, None, "{}", statement.name);
        }
        let listed = self.queue.jobs(&self.session, &JobQuery::default(), 100, 100).await.unwrap();
        assert_eq!(listed.len(), jobs, "{listed:?}");
        for job in listed {
            assert_eq!(self.job(&job.id).await.row.state, job.state, "{}", job.id);
        }
    }

    async fn job(&self, id: &str) -> JobFacts {
        self.queue.job(&self.session, id, true).await.unwrap().unwrap_or_else(|| panic!("no job {id}"))
    }

    async fn error(&self, id: &str) -> String {
        self.job(id).await.error.unwrap_or_default()
    }

    /// The holder of each lease, with `expired` behind it if it has.
    async fn holders(&self) -> Vec<String> {
        let mut all = Vec::new();
        for lease in self.queue.leases(&self.session, 100).await.unwrap() {
            let mark = if lease.expires.is_some_and(|end| end <= Utc::now()) { " expired" } else { "" };
            all.push(format!("{}{mark}", lease.holder));
        }
        all.sort();
        all
    }

    fn pgwake(&self, args: &[&str]) -> Ran {
        program::run(&[args, &["-d", self.db.conninfo()]].concat(), &[], "")
    }

    #[track_caller]
    fn assert_says(&self, args: &[&str], part: &str) {
        let ran = self.pgwake(args);
        assert!(ran.out.contains(part) || ran.err.contains(part), "{ran:?}");
    }

    fn assert_no_action(&self) {
        for action in JobAction::ALL {
            assert!(self.queue.action_refusal(action).is_some(), "{action:?}");
        }
    }
}

#[tokio::test]
async fn bullmq_is_read_with_and_without_the_prefix_of_its_first_releases() {
    for prefix in ["", "bullmq_"] {
        let bullmq = Loaded::new("bullmq", &BULLMQ.replace("/*prefix*/", prefix), "").await;
        assert_eq!(bullmq.counts().await, "4 2 2 1 - 1");
        bullmq.assert_times().await;
        bullmq.assert_listed(11).await;
        assert_eq!(bullmq.holders().await, ["bbbbbbbb expired", "web aaaaaaaa"]);
        assert!(bullmq.error("mail/8").await.starts_with("no such mailbox"));
        assert_eq!(bullmq.job("mail/8").await.row.max_attempts, Some(1));
        assert_eq!(bullmq.queue.channel(), Some("bullmq_jobs"));
        // The fixture lacks the functions that the actions call.
        bullmq.assert_no_action();
    }
}

#[tokio::test]
async fn a_bare_id_finds_a_bullmq_job_only_if_one_queue_has_it() {
    let bullmq = Loaded::new("bullmq", BULLMQ, "").await;
    assert_eq!(bullmq.job("orders/2").await.row.id, "mail/orders/2");
    for id in ["1", "report/8", "post/8"] {
        assert_eq!(bullmq.queue.job(&bullmq.session, id, false).await.unwrap(), None, "{id}");
    }
}

#[tokio::test]
async fn bullmq_names_what_a_job_waits_for() {
    let meta = "insert into meta values ('mail', 'concurrency', '2'), ('report', 'concurrency', '1'),
                                        ('post', 'paused', '1')";
    let bullmq = Loaded::new("bullmq", BULLMQ, meta).await;
    bullmq.assert_says(&["job", "report/10"], "a child that has failed");
    bullmq.assert_says(&["job", "mail/1"], "the global concurrency of mail");
    let free = bullmq.pgwake(&["job", "report/1"]);
    assert!(free.code == 0 && !free.out.contains("concurrency"), "{free:?}");
    assert_eq!(bullmq.queue.paused_types(&bullmq.session).await.unwrap(), ["post"]);
}

#[tokio::test]
async fn a_listen_behind_a_comment_counts_as_a_listener() {
    let bullmq = Loaded::new("bullmq", BULLMQ, "").await;
    let worker = bullmq.db.connect().await;
    run(&worker, "-- BullMQ explains;\n-- each statement.\nLISTEN bullmq_jobs;\n").await;
    let status = bullmq.pgwake(&["status"]);
    assert!(status.code == 0 && !status.out.contains("no session is known to listen"), "{status:?}");
}

async fn the_suggested_indexes_make_a_large_backlog_readable(set: Set) {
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
    for (name, fixture, backlog) in
        set.share(1, [("bullmq", BULLMQ, bullmq), ("django-tasks", DJANGO, django), ("dbos", DBOS, dbos)])
    {
        let loaded = Loaded::new(name, fixture, &backlog).await;
        let client = loaded.db.connect().await;
        let advice =
            loaded.queue.missing_figures().unindexed().filter_map(|(_, why)| why.split_once("add: "));
        for index in advice.map(|(_, index)| index).collect::<BTreeSet<_>>() {
            run(&client, index).await;
        }
        run(&client, "analyze").await;
        let queue = the_one(&loaded.session, name).await;
        assert_eq!(queue.missing_figures().unindexed().collect::<Vec<_>>(), [], "{name}");
        let ready = queue.counts(&loaded.session, 100).await.unwrap().ready;
        assert_eq!(ready, Some((100, true)), "{name}");
    }
}
in_two_sets!(the_suggested_indexes_make_a_large_backlog_readable);

#[tokio::test]
async fn django_tasks_without_a_time_are_ready_since_they_were_enqueued() {
    let django = Loaded::new("django-tasks", DJANGO, "").await;
    assert_eq!(django.counts().await, "3 1 1 1 - -");
    django.assert_times().await;
    django.assert_listed(7).await;
    assert_eq!(django.holders().await, ["web-1"]);
    assert!(django.error(FAILED_TASK).await.contains("KeyError: no such mailbox"));
    django.assert_says(&["job", "retry", "--yes", FAILED_TASK], "enqueue it again");
}

#[tokio::test]
async fn older_django_tasks_have_other_words_and_columns() {
    for done in ["COMPLETE", "SUCCEEDED"] {
        let older = format!(
            "drop index ready_tasks;
             alter table django_tasks_database_dbtaskresult
               drop worker_ids, drop traceback, drop exception_class_path, add exception_data jsonb;
             update django_tasks_database_dbtaskresult set
               status = case status when 'READY' then 'NEW' when 'SUCCESSFUL' then '{done}' else status end,
               run_after = case when run_after < '9000-01-01' then run_after end,
               exception_data = case when status = 'FAILED' then jsonb '{{\"exc_traceback\": \"too late\"}}' end"
        );
        let django = Loaded::new("django-tasks", DJANGO, &older).await;
        assert_eq!(django.counts().await, "3 1 1 1 - -");
        django.assert_times().await;
        django.assert_listed(7).await;
        assert_eq!(django.holders().await, ["a worker of mail"]);
        assert_eq!(django.error(FAILED_TASK).await, "too late");
    }
}

#[tokio::test]
async fn dbos_workflows_are_counted_and_their_errors_can_be_read() {
    let dbos = Loaded::new("dbos", DBOS, "insert into queues values ('orders', 1)").await;
    assert_eq!(dbos.counts().await, "3 1 1 3 1 1");
    dbos.assert_times().await;
    dbos.assert_listed(11).await;
    assert_eq!(dbos.holders().await, ["web-1"]);
    assert_eq!(dbos.error("python").await, "KeyError: no such mailbox");
    assert!(dbos.error("typescript").await.starts_with("no such order\n"));
    assert_eq!(dbos.error("lost").await, "it was recovered too often");
    dbos.assert_says(&["job", "oldest"], "the global concurrency of orders");
}

#[tokio::test]
async fn a_dbos_workflow_isnt_cancelled_while_another_is_suspended_on_it() {
    let waiter =
        "update workflow_status set result_waiter_ids = '{suspended}' where workflow_uuid = 'oldest'";
    let dbos = Loaded::new("dbos", DBOS, waiter).await;
    for id in ["oldest", "suspended"] {
        dbos.assert_says(&["job", "give-up", "--yes", id], "dbos workflow cancel");
    }
    assert_eq!(dbos.counts().await, "3 1 1 3 1 1");
}

#[tokio::test]
async fn an_older_dbos_has_its_errors_in_the_row_and_is_only_watched() {
    let older = "update workflow_status t set error = o.error from workflow_output o
                 where o.workflow_uuid = t.workflow_uuid;
                 update workflow_status set status = 'RETRIES_EXCEEDED' where workflow_uuid = 'lost';
                 delete from workflow_status where delay_until_epoch_ms is not null or status = 'SUSPENDED';
                 drop table workflow_input, workflow_output, queues;
                 drop index idx_workflow_status_failed;
                 alter table workflow_status drop creator_xid, drop owner_xid, drop delay_until_epoch_ms,
                   drop started_at_epoch_ms, drop completed_at, drop suspend_key, drop result_waiter_ids,
                   drop archive_pending, drop inputs, drop deduplication_id";
    let dbos = Loaded::new("dbos", DBOS, older).await;
    assert_eq!(dbos.counts().await, "1 0 1 3 1 -");
    dbos.assert_listed(7).await;
    assert_eq!(dbos.error("python").await, "KeyError: no such mailbox");
    assert_eq!(dbos.job("lost").await.row.state, Some(JobState::Failed));
    dbos.assert_no_action();
}
