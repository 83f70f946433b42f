//! Tables of frameworks for Java and .NET, each loaded from a fixture. pgwake only watches them.

use chrono::Utc;
use pgwake::model::{JobAction, JobFacts, JobQuery, JobState};
use pgwake::postgres::Session;
use pgwake::queue::{Queue, open_all};
use serde_json::{Value, json};

use crate::program;
use crate::sets::{Set, in_two_sets};
use crate::support::one_sample::figures;
use crate::support::queue::{run, session};
use crate::support::{Db, database};

const HANGFIRE: &str = include_str!("../libraries/fixtures/hangfire.sql");
const DB_SCHEDULER: &str = include_str!("../libraries/fixtures/db-scheduler.sql");
const JOBRUNR: &str = include_str!("../libraries/fixtures/jobrunr.sql");
const QUARTZ: &str = include_str!("../libraries/fixtures/quartz.sql");
const MODULITH: &str = include_str!("../libraries/fixtures/spring-modulith.sql");
const CAP: &str = include_str!("../libraries/fixtures/cap.sql");

/// The fixtures with UUIDs end them with one digit.
fn uuid(n: u8) -> String {
    format!("00000000-0000-4000-8000-00000000000{n}")
}

struct Watched {
    db: Db,
    session: Session,
    queue: Queue,
}

impl Watched {
    /// Loads a fixture into a database that isn't on UTC, runs `changes`, and finds the queue without a
    /// profile.
    async fn new(name: &str, fixture: &str, changes: &str) -> Self {
        let db = database().await;
        let client = db.connect().await;
        let zone = "set timezone = 'America/New_York'";
        run(&client, &format!("alter database {} {zone}; {zone}", db.name)).await;
        run(&client, &format!("{fixture}; {changes}; analyze")).await;
        let session = session(&db).await;
        let found = open_all(&session, &[]).await.unwrap();
        let names: Vec<&str> = found.iter().map(Queue::name).collect();
        let queue = found.iter().find(|queue| queue.name() == name);
        let queue = queue.unwrap_or_else(|| panic!("no {name} among {names:?}")).clone();
        Self { db, session, queue }
    }

    /// Ready, scheduled, running, expired, failed, cancelled and blocked jobs.
    /// `-` is unknown, or no such state.
    async fn counts(&self) -> String {
        let c = self.queue.counts(&self.session, 100).await.unwrap();
        let all = [c.ready, c.scheduled, c.running, c.expired, c.failed, c.cancelled, c.blocked];
        all.map(|count| count.map_or("-".to_owned(), |(jobs, _)| jobs.to_string())).join(" ")
    }

    /// In every fixture, the oldest ready job has waited for ten minutes, and a scheduled one is due in an
    /// hour.
    async fn assert_times(&self) {
        let oldest = self.queue.oldest_ready(&self.session).await.unwrap().0.unwrap();
        assert!((599.0..900.0).contains(&oldest), "{oldest}");
        if self.queue.counts(&self.session, 100).await.unwrap().scheduled != Some((0, false)) {
            let next = self.queue.next_scheduled(&self.session).await.unwrap().unwrap();
            assert!((3300.0..3601.0).contains(&next), "{next}");
        }
    }

    async fn job(&self, id: &str) -> JobFacts {
        self.queue.job(&self.session, id, true).await.unwrap().unwrap_or_else(|| panic!("no job {id}"))
    }

    /// Each lease as `id holder`, with `expired` behind it if it has.
    async fn leases(&self) -> Vec<String> {
        let mut all = Vec::new();
        for lease in self.queue.leases(&self.session, 100).await.unwrap() {
            let mark = if lease.expires.is_some_and(|end| end <= Utc::now()) { " expired" } else { "" };
            all.push(format!("{} {}{mark}", lease.id, lease.holder));
        }
        all.sort();
        all
    }

    fn pgwake(&self, args: &[&str]) -> String {
        let ran = program::run(&[args, &["-d", self.db.conninfo()]].concat(), &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
        ran.out
    }

    fn status(&self) -> Value {
        serde_json::from_str::<Value>(&self.pgwake(&["status", "--json"])).unwrap()["queues"][0].take()
    }
}

/// One field of each of the library's workers.
fn of_workers(status: &Value, field: &str) -> Value {
    let workers = status["library_workers"]["value"].as_array().unwrap_or_else(|| panic!("{status}"));
    workers.iter().map(|worker| worker[field].clone()).collect()
}

fn alert_figure<'a>(status: &'a Value, name: &str) -> &'a Value {
    &status["alerts"].as_array().unwrap().iter().find(|alert| alert["name"] == name).unwrap()["figure"]
}

async fn every_listed_job_is_found_by_its_id_and_no_action_is_offered(set: Set) {
    for (name, fixture, jobs, way) in set.share(
        1,
        [
            ("hangfire", HANGFIRE, 13, "BackgroundJob.Requeue"),
            ("db-scheduler", DB_SCHEDULER, 5, "SchedulerClient.reschedule"),
            ("jobrunr", JOBRUNR, 9, "Requeue in JobRunr's dashboard"),
            ("quartz", QUARTZ, 10, "resetTriggerFromErrorState"),
            ("spring-modulith", MODULITH, 6, "FailedEventPublications"),
            ("cap", CAP, 7, "Requeue in CAP's dashboard"),
            ("cap-received", CAP, 4, "Re-execute in CAP's dashboard"),
        ],
    ) {
        // Which of CAP's messages are due depends on the zone, and one that was added just now shows it.
        let show_zone = r#"update cap.published set "Added" = localtimestamp where "Id" = 7;
                           update cap.received set "Added" = localtimestamp where "Id" = 7"#;
        let w = Watched::new(name, fixture, if fixture == CAP { show_zone } else { "" }).await;
        let listed = w.queue.jobs(&w.session, &JobQuery::default(), 100, 100).await.unwrap();
        assert_eq!(listed.len(), jobs, "{name}: {listed:?}");
        for job in listed {
            assert_eq!(w.job(&job.id).await.row.state, job.state, "{name}: {job:?}");
        }
        assert!(
            JobAction::ALL.into_iter().all(|action| w.queue.action_refusal(action).is_some()),
            "{name}"
        );
        assert!(w.queue.action_refusal(JobAction::Retry).unwrap().contains(way), "{name}");
        let checked = w.pgwake(&["profile", "check", name]);
        assert!(checked.contains("works here"), "{checked}");
    }
}
in_two_sets!(every_listed_job_is_found_by_its_id_and_no_action_is_offered);

async fn hangfire_is_read_from_its_side_tables_in_old_and_new_schemas(set: Set) {
    let before_version_19 = "
        set timezone = 'UTC';
        alter table hangfire.job alter createdat type timestamp, alter invocationdata type text;
        alter table hangfire.state alter createdat type timestamp, alter data type text;
        alter table hangfire.jobqueue alter fetchedat type timestamp;
        alter table hangfire.server alter lastheartbeat type timestamp, alter data type text;
        alter schema hangfire rename to \"Back Office\"";
    for changes in set.share(1, ["", before_version_19]) {
        let w = Watched::new("hangfire", HANGFIRE, changes).await;
        assert_eq!(w.counts().await, "3 2 3 1 1 1 2");
        w.assert_times().await;
        assert_eq!(w.leases().await, ["6 web:41:b", "7 gone:7:c expired", "8 a server"]);
        let failed = w.job("9").await;
        assert_eq!(failed.row.job_type, "default/Mailer.Send");
        assert_eq!(failed.error.unwrap(), "Shop.MailException: no \"such\" mailbox");
        let scheduled = w.job("5").await;
        assert_eq!(scheduled.row.job_type, "slow/Reports.Build");
        assert!((115..=120).contains(&(scheduled.run_at.unwrap() - Utc::now()).num_minutes()));
        assert_eq!(w.job("7").await.row.attempts, Some(2));
        assert_eq!(w.job("10").await.waits_for.unwrap(), "job 9");

        let status = w.status();
        // The first one holds a job, and its row is gone.
        assert_eq!(of_workers(&status, "queues"), json!([[], ["default", "slow"]]));
        assert_eq!(of_workers(&status, "alive"), json!([false, true]));
        assert_eq!(alert_figure(&status, "jobs-blocked"), "1 job", "only the failed parent is in the way");
    }
}
in_two_sets!(hangfire_is_read_from_its_side_tables_in_old_and_new_schemas);

#[tokio::test]
async fn hangfire_shows_failures_that_led_to_a_retry_and_a_schedule_that_nobody_reads() {
    let changes = "
        insert into hangfire.state (jobid, name, createdat, data)
        select n, 'Failed', now() - n * interval '2 seconds', '{\"ExceptionType\": \"DiskFull\"}'
        from generate_series(1, 8) n where n <> 5;
        update hangfire.set set score = score - 4200 where key = 'schedule'";
    let status = Watched::new("hangfire", HANGFIRE, changes).await.pgwake(&["status"]);
    assert!(status.contains("job fails") && status.contains("DiskFull"), "{status}");
    assert!(status.contains("scheduled jobs are overdue: 1 job"), "{status}");
}

#[tokio::test]
async fn db_scheduler_leases_end_after_six_missed_heartbeats() {
    let w = Watched::new("db-scheduler", DB_SCHEDULER, "").await;
    assert_eq!(w.counts().await, "2 1 2 1 0 - -");
    w.assert_times().await;
    assert_eq!(w.leases().await, ["mail/4 web", "report/recurring gone expired"]);
    assert_eq!(w.job("mail/bulk/eu/2").await.row.job_type, "mail/bulk");
    assert_eq!(w.job("mail/3").await.row.attempts, Some(2));
}

#[tokio::test]
async fn db_scheduler_executions_that_are_not_active_are_not_ready() {
    let changes = "
        alter table scheduled_tasks add state text;
        insert into scheduled_tasks (task_name, task_instance, execution_time, picked, state)
        select 'mail', s, now() - interval '1 minute', false, s
        from unnest('{ACTIVE,PAUSED,WAITING,FAILED,COMPLETE,RECORD}'::text[]) s;
        alter table scheduled_tasks rename to shop_scheduled_tasks";
    let w = Watched::new("db-scheduler", DB_SCHEDULER, changes).await;
    assert_eq!(w.counts().await, "3 1 2 1 1 - 2");
    assert_eq!(w.job("mail/RECORD").await.row.state, Some(JobState::Done));
}

#[tokio::test]
async fn jobrunr_runs_and_errors_come_from_the_history_of_a_job() {
    let w = Watched::new("jobrunr", JOBRUNR, "").await;
    assert_eq!(w.counts().await, "2 1 2 1 1 1 1");
    w.assert_times().await;
    let holder = "web:5e7fe700";
    assert_eq!(
        w.leases().await,
        [format!("{} {holder}", uuid(4)), format!("{} {holder} expired", uuid(5))]
    );
    let failed = w.job(&uuid(6)).await;
    assert_eq!((failed.row.job_type.as_str(), failed.row.attempts), ("Mailer.send", Some(2)));
    assert_eq!(failed.error.unwrap(), "java.io.IOException: no such mailbox");
    assert!((1..7).contains(&(Utc::now() - failed.started.unwrap()).num_minutes()));
    assert_eq!(of_workers(&figures(&w.db), "name"), json!([holder]));
}

#[tokio::test]
async fn jobrunr_leases_last_four_poll_intervals() {
    let slow = "
        update jobrunr_backgroundjobservers set pollintervalinseconds = 120;
        alter table jobrunr_backgroundjobservers rename to shop_jobrunr_backgroundjobservers;
        alter table jobrunr_jobs rename to shop_jobrunr_jobs";
    assert_eq!(Watched::new("jobrunr", JOBRUNR, slow).await.counts().await, "2 1 2 0 1 1 1");
    let no_servers = "drop table jobrunr_backgroundjobservers";
    assert_eq!(Watched::new("jobrunr", JOBRUNR, no_servers).await.counts().await, "2 1 2 1 1 1 1");
}

#[tokio::test]
async fn quartz_reads_the_same_from_milliseconds_and_from_ticks() {
    // .NET counts 10,000 ticks to the millisecond from the year 1, and writes null where Java writes -1.
    let as_dotnet = "
        create function pg_temp.ticks(ms bigint) returns bigint language sql
        as $$ select (nullif(ms, -1) + (date '1970-01-01' - date '0001-01-01') * 86400000::int8) * 10000 $$;
        update qrtz_triggers
        set next_fire_time = pg_temp.ticks(next_fire_time), prev_fire_time = pg_temp.ticks(prev_fire_time);
        update qrtz_fired_triggers
        set fired_time = pg_temp.ticks(fired_time), sched_time = pg_temp.ticks(sched_time);
        update qrtz_scheduler_state set last_checkin_time = pg_temp.ticks(last_checkin_time)";
    for changes in ["", as_dotnet] {
        let w = Watched::new("quartz", QUARTZ, changes).await;
        assert_eq!(w.counts().await, "2 2 3 1 1 0 2");
        w.assert_times().await;
        assert_eq!(
            w.leases().await,
            ["shop/DEFAULT/hourly#web1 web", "shop/DEFAULT/once web", "shop/DEFAULT/taken gone expired"]
        );
        let status = w.status();
        assert_eq!(of_workers(&status, "name"), json!(["gone", "web"]));
        assert_eq!(of_workers(&status, "alive"), json!([false, true]));
        assert_eq!(status["pauses"][0]["job_type"], "nightly");
        assert_eq!(alert_figure(&status, "jobs-blocked"), "1 job");
    }
}

#[tokio::test]
async fn quartz_without_a_cluster_has_no_dead_workers() {
    let changes = "
        truncate qrtz_scheduler_state;
        alter table qrtz_triggers rename to shop_triggers;
        alter table qrtz_fired_triggers rename to shop_fired_triggers;
        alter table qrtz_scheduler_state rename to shop_scheduler_state";
    let w = Watched::new("quartz", QUARTZ, changes).await;
    assert_eq!(w.counts().await, "2 2 3 0 1 0 2");
    assert_eq!(figures(&w.db)["workers_alive"]["quality"], "unknown");
}

#[tokio::test]
async fn spring_modulith_knows_running_and_failed_only_in_the_second_schema() {
    let second = Watched::new("spring-modulith", MODULITH, "").await;
    let counts = second.queue.counts(&second.session, 100).await.unwrap();
    assert_eq!([counts.ready, counts.running, counts.failed], [3, 1, 1].map(|n| Some((n, false))));
    second.assert_times().await;
    let resubmitted = second.job(&uuid(2)).await.row;
    assert_eq!(
        (resubmitted.job_type.as_str(), resubmitted.attempts),
        ("Inventory.on(OrderPlaced)", Some(2))
    );

    let changes =
        "alter table event_publication drop status, drop completion_attempts, drop last_resubmission_date";
    let first = Watched::new("spring-modulith", MODULITH, changes).await;
    assert_eq!(first.counts().await, "5 0 - - - - -");
    assert_eq!(first.job(&uuid(6)).await.row.state, Some(JobState::Done));
}

#[tokio::test]
async fn cap_has_an_outbox_and_an_inbox_in_local_time() {
    for (name, counts, kind) in [
        ("cap", "2 2 - - 2 - -", "order.placed"),
        ("cap-received", "1 0 - - 2 - -", "billing/order.placed"),
    ] {
        // A message that was added just now shows the zone.
        let recent = |table| {
            format!(r#"update cap.{table} set "Added" = localtimestamp where "StatusName" = 'Succeeded';"#)
        };
        let w = Watched::new(name, CAP, &["published", "received"].map(recent).concat()).await;
        assert_eq!(w.counts().await, counts);
        w.assert_times().await;
        let failed = w.job("5").await;
        assert_eq!(failed.row.job_type, kind);
        assert_eq!(failed.error.unwrap(), "BrokerException: no such mailbox");
    }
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
    let w = Watched::new("hangfire", HANGFIRE, changes).await;
    assert_eq!(w.queue.missing_figures().all().collect::<Vec<_>>(), []);
}
