//! Tables of other queue libraries, each loaded from a fixture. pgwake must find them without options and count their
//! jobs exactly. Actions must use the library's own states, and skip jobs that changed since they were shown.

use crate::support;
use crate::support::Db;
use crate::support::library::{database_of, the_one};
use crate::support::listening::{Listening, config};
use crate::support::queue::{act, ask, lease_of, release_expired, run, session, shown};
use pgwake::model::{JobAction, JobQuery, JobState};
use pgwake::postgres::Session;
use pgwake::queue::profile::{BUILTIN, Profile};
use pgwake::queue::{Queue, open_all};
use tokio_postgres::Client;

/// The contents of a library's fixture, and the expected result of each action.
struct Kept {
    /// The name of the profile and of the fixture.
    library: &'static str,
    queue: &'static str,
    table: &'static str,
    /// The id of the n-th job.
    id: fn(u32) -> String,
    /// A SQL condition that selects the n-th job.
    at: fn(u32) -> String,
    /// The numbers of ready, scheduled, running, expired and failed jobs.
    counts: [u64; 5],
    /// Ready jobs by type.
    types: &'static [(&'static str, u64)],
    /// The worker that runs job 10.
    holder: &'static str,
    /// Text that the error of job 13 must contain.
    error: Option<&'static str>,
    /// SQL that claims job 11 again, with a lease that hasn't expired.
    reclaim: &'static str,
    /// SQL conditions that jobs 10 and 11 must meet after they are released.
    released: [&'static str; 2],
    /// SQL that expires the new lease of job 11. Empty if the library has no expired leases.
    over: &'static str,
    /// A SQL condition that job 13 must meet after a retry, or part of the refusal message.
    retried: Result<&'static str, &'static str>,
    /// A SQL condition that job 2 must meet after it's given up, or part of the refusal message.
    given_up: Result<&'static str, &'static str>,
    /// A SQL condition that job 7 must meet after it's made due, or part of the refusal message.
    made_due: Result<&'static str, &'static str>,
}

/// Asserts that the row of the n-th job meets a SQL condition.
async fn is(client: &Client, kept: &Kept, n: u32, condition: &str) {
    let sql = format!("select ({condition}) is true from {} t where {}", kept.table, (kept.at)(n));
    if ask(client, &sql).await.as_deref() != Some("true") {
        let row = ask(client, &format!("select t from {} t where {}", kept.table, (kept.at)(n))).await;
        panic!("job {n} is not: {condition}\nbut {row:?}");
    }
}

async fn is_read(session: &Session, queue: &Queue, kept: &Kept) {
    let c = queue.counts(session, 100).await.unwrap();
    let exact = kept.counts.map(|n| Some((n, false)));
    assert_eq!([c.ready, c.scheduled, c.running, c.expired, c.failed], exact);
    assert_eq!(queue.missing_figures().all().collect::<Vec<_>>(), [], "a small table needs no index");

    // The oldest ready job became due 9 minutes ago. The next scheduled job is due in an hour.
    let oldest = queue.oldest_ready(session).await.unwrap().0.unwrap();
    assert!((530.0..600.0).contains(&oldest), "{oldest}");
    let next = queue.next_scheduled(session).await.unwrap().unwrap();
    assert!((3500.0..3620.0).contains(&next), "{next}");

    let ready = queue.by_type(session, JobState::Ready, 100).await.unwrap();
    let types: Vec<(&str, u64)> = ready.types.iter().map(|t| (t.job_type.as_str(), t.jobs)).collect();
    assert_eq!(types, kept.types);
    assert_eq!((ready.seen, ready.more), (kept.counts[0], false));
    assert!(
        ready.types.iter().all(|t| t.edge.is_some_and(|age| (500.0..600.0).contains(&age))),
        "{ready:?}"
    );
    for (state, n) in [(JobState::Scheduled, 1), (JobState::Running, 2), (JobState::Failed, 4)] {
        assert_eq!(queue.by_type(session, state, 100).await.unwrap().seen, kept.counts[n], "{state:?}");
    }

    let jobs = queue.jobs(session, &JobQuery::default(), 100, 100).await.unwrap();
    for (state, n) in
        [(JobState::Ready, 0), (JobState::Scheduled, 1), (JobState::Running, 2), (JobState::Failed, 4)]
    {
        let listed = jobs.iter().filter(|j| j.state == Some(state)).count();
        assert_eq!(listed as u64, kept.counts[n], "{state:?}");
    }
    let of_one_type = queue.jobs(session, &JobQuery::of_type(&ready.types[0].key), 100, 100).await.unwrap();
    assert!(of_one_type.len() < jobs.len() || kept.types.len() == 1);
    assert!(of_one_type.iter().all(|j| j.job_type == kept.types[0].0), "{of_one_type:?}");

    if let Some(error) = kept.error {
        let facts = queue.job(session, &(kept.id)(13), true).await.unwrap().unwrap();
        assert_eq!(facts.row.state, Some(JobState::Failed));
        assert!(facts.error.as_deref().is_some_and(|e| e.contains(error)), "{facts:?}");
        assert!(facts.finished.is_some() || kept.library == "solid-queue", "{facts:?}");
        let listed = jobs.iter().find(|j| j.id == (kept.id)(13)).unwrap();
        assert!(listed.error.as_deref().is_some_and(|e| e.contains(error)), "{listed:?}");
    }
    let facts = queue.job(session, &(kept.id)(1), true).await.unwrap().unwrap();
    assert_eq!((facts.row.id, facts.row.state), ((kept.id)(1), Some(JobState::Ready)));
    assert!(facts.payload.text.is_some_and(|p| p.contains(['[', '{'])), "its payload, as it was asked for");
    let facts = queue.job(session, &(kept.id)(1), false).await.unwrap().unwrap();
    assert_eq!(facts.payload.text, None);
    assert_eq!(queue.job(session, &(kept.id)(99), false).await.unwrap(), None);

    let started = queue.job(session, &(kept.id)(10), false).await.unwrap().unwrap().started;
    let has_start = queue.profile().library.as_ref().unwrap().job.started_at.is_some();
    assert_eq!(started.is_some(), has_start, "{started:?}");
    queue.by_type(session, JobState::Done, 100).await.unwrap();

    let leases = queue.leases(session, 100).await.unwrap();
    let mut held: Vec<&str> = leases.iter().map(|l| l.id.as_str()).collect();
    held.sort_unstable();
    assert_eq!(held, [(kept.id)(10), (kept.id)(11)]);
    let first = leases.iter().find(|l| l.id == (kept.id)(10)).unwrap();
    assert_eq!((first.holder.as_str(), first.since), (kept.holder, started));
    let expired = leases.iter().filter(|l| l.expires.is_some_and(|end| end <= chrono::Utc::now()));
    assert_eq!(expired.count() as u64, kept.counts[3]);
}

async fn is_released(client: &Client, session: &Session, queue: &Queue, kept: &Kept) {
    assert_eq!(queue.action_refusal(JobAction::Release), None);
    let first = shown(session, queue, &(kept.id)(10)).await;
    assert!(act(session, queue, JobAction::Release, &first).await);
    is(client, kept, 10, kept.released[0]).await;
    let row = format!("select t from {} t where {}", kept.table, (kept.at)(10));
    let before = ask(client, &row).await;
    assert!(!act(session, queue, JobAction::Release, &first).await, "it isn't held any more");
    assert_eq!(ask(client, &row).await, before);

    // Job 11 is claimed again after it was shown, so it must not be released.
    let other = shown(session, queue, &(kept.id)(11)).await;
    run(client, kept.reclaim).await;
    let all = format!("select string_agg(t::text, ' ' order by t::text) from {} t", kept.table);
    let before = ask(client, &all).await;
    assert!(!act(session, queue, JobAction::Release, &other).await);
    assert_eq!(release_expired(session, queue, None).await, 0);
    assert_eq!(ask(client, &all).await, before, "nothing was touched");

    if kept.over.is_empty() {
        let now = shown(session, queue, &(kept.id)(11)).await;
        assert!(act(session, queue, JobAction::Release, &now).await);
    } else {
        run(client, kept.over).await;
        let holder = lease_of(session, queue, &(kept.id)(11)).await.holder;
        assert_eq!(release_expired(session, queue, Some(&["somebody else"])).await, 0);
        assert_eq!(release_expired(session, queue, Some(&[&holder])).await, 1);
    }
    is(client, kept, 11, kept.released[1]).await;
    assert_eq!(queue.leases(session, 9).await.unwrap(), []);
}

async fn is_changed(client: &Client, session: &Session, queue: &Queue, kept: &Kept) {
    for (action, n, outcome) in [
        (JobAction::Retry, 13, &kept.retried),
        (JobAction::GiveUp, 2, &kept.given_up),
        (JobAction::RunNow, 7, &kept.made_due),
    ] {
        let condition = match outcome {
            Ok(condition) => *condition,
            Err(why) => {
                let refusal = queue.action_refusal(action).expect("a refusal");
                assert!(refusal.contains(why) && refusal.starts_with("cannot "), "{refusal}");
                continue;
            }
        };
        assert_eq!(queue.action_refusal(action), None);
        let seen = shown(session, queue, &(kept.id)(n)).await;
        assert!(act(session, queue, action, &seen).await, "{action:?}");
        is(client, kept, n, condition).await;
        assert!(!act(session, queue, action, &seen).await, "{action:?} again");
    }
}

async fn kept(kept: Kept) -> (Db, Session) {
    let db = database_of(kept.library).await;
    let client = db.connect().await;
    let session = session(&db).await;
    let queue = the_one(&session, kept.queue).await;
    is_read(&session, &queue, &kept).await;
    is_released(&client, &session, &queue, &kept).await;
    is_changed(&client, &session, &queue, &kept).await;
    (db, session)
}

fn number(n: u32) -> String {
    n.to_string()
}

fn by_id(n: u32) -> String {
    format!("t.id = {n}")
}

fn uuid(n: u32) -> String {
    format!("00000000-0000-4000-8000-0000000000{n:02}")
}

fn by_uuid(n: u32) -> String {
    format!("t.id = '{}'", uuid(n))
}

#[tokio::test]
async fn river_jobs_are_found_counted_and_changed() {
    kept(Kept {
        library: "river",
        queue: "river",
        table: "river_job",
        id: number,
        at: by_id,
        counts: [5, 4, 2, 2, 2],
        types: &[("default/mail", 3), ("default/report", 2)],
        holder: "gone_host_10",
        error: Some("no such mailbox"),
        reclaim: "update river_job set attempt = 3, attempted_at = now() where id = 11",
        over: "update river_job set attempted_at = now() - interval '2 hours' where id = 11",
        released: [
            "state = 'retryable' and finalized_at is null and scheduled_at between now() - interval '1 minute' and now() and attempt = 1",
            "state = 'discarded' and finalized_at is not null and attempt = 3",
        ],
        retried: Ok(
            "state = 'available' and finalized_at is null and attempt = 3 and max_attempts = 4 and scheduled_at > now() - interval '1 minute'",
        ),
        given_up: Ok("state = 'cancelled' and finalized_at is not null"),
        made_due: Ok("state = 'available' and scheduled_at <= now()"),
    })
    .await;
}

#[tokio::test]
async fn oban_jobs_are_found_counted_and_changed() {
    kept(Kept {
        library: "oban",
        queue: "oban",
        table: "oban_jobs",
        id: number,
        at: by_id,
        counts: [5, 4, 2, 2, 2],
        types: &[("default/Shop.Mail", 3), ("default/Shop.Report", 2)],
        holder: "gone@host10",
        error: Some("no such mailbox"),
        reclaim: "update oban_jobs set attempted_at = now() at time zone 'utc' where id = 11",
        over: "update oban_jobs set attempted_at = attempted_at - interval '2 hours' where id = 11",
        released: [
            "state = 'available' and discarded_at is null and attempt = 1",
            "state = 'discarded' and discarded_at > now() at time zone 'utc' - interval '1 minute'",
        ],
        retried: Ok(
            "state = 'available' and discarded_at is null and attempt = 3 and max_attempts = 4 and abs(extract(epoch from scheduled_at - now() at time zone 'utc')) < 60",
        ),
        given_up: Ok("state = 'cancelled' and cancelled_at is not null"),
        made_due: Ok("state = 'available' and scheduled_at <= now() at time zone 'utc'"),
    })
    .await;
}

#[tokio::test]
async fn good_job_jobs_are_found_counted_and_changed() {
    kept(Kept {
        library: "good-job",
        queue: "good-job",
        table: "good_jobs",
        id: uuid,
        at: by_uuid,
        counts: [5, 4, 2, 2, 3],
        types: &[("default/MailJob", 3), ("default/ReportJob", 2)],
        holder: "dead0000-0000-4000-8000-000000000001",
        error: Some("no such mailbox"),
        reclaim: "insert into good_job_processes (id, created_at, updated_at)
                  values ('beef0000-0000-4000-8000-000000000002', now() at time zone 'utc', now() at time zone 'utc');
                  update good_jobs set locked_by_id = 'beef0000-0000-4000-8000-000000000002', locked_at = now() at time zone 'utc'
                  where id::text like '%11'",
        over: "delete from good_job_processes where id::text like 'beef%'",
        released: [
            "locked_by_id is null and locked_at is null and performed_at is not null and finished_at is null",
            "locked_by_id is null and locked_at is null and performed_at is not null and finished_at is null",
        ],
        retried: Err("from within the application"),
        given_up: Ok("finished_at is not null and error is not null"),
        made_due: Ok("abs(extract(epoch from scheduled_at - now() at time zone 'utc')) < 60 and finished_at is null"),
    })
    .await;
}

#[tokio::test]
async fn solid_queue_jobs_are_found_counted_and_changed() {
    kept(Kept {
        library: "solid-queue",
        queue: "solid-queue",
        // Solid Queue has one table per state. `states` lists the ones that contain the job.
        table: "(select j.*, (select string_agg(s.of, ' ') from (
                    select 'ready' as of from solid_queue_ready_executions e where e.job_id = j.id union all
                    select 'scheduled' from solid_queue_scheduled_executions e where e.job_id = j.id union all
                    select 'claimed by ' || e.process_id from solid_queue_claimed_executions e where e.job_id = j.id union all
                    select 'failed' from solid_queue_failed_executions e where e.job_id = j.id) s) as states from solid_queue_jobs j)",
        id: number,
        at: by_id,
        counts: [5, 4, 2, 2, 3],
        types: &[("default/MailJob", 3), ("default/ReportJob", 2)],
        holder: "worker-gone",
        error: Some("no such mailbox"),
        reclaim: "insert into solid_queue_processes (id, kind, last_heartbeat_at, pid, created_at, name)
                  values (2, 'Worker', now() at time zone 'utc', 1, now() at time zone 'utc', 'worker-new');
                  update solid_queue_claimed_executions set process_id = 2 where job_id = 11",
        over: "delete from solid_queue_processes where id = 2",
        released: ["states = 'ready'", "states = 'ready'"],
        retried: Ok("states = 'ready'"),
        given_up: Ok("states = 'failed'"),
        made_due: Ok("states = 'scheduled'"),
    })
    .await;
}

#[tokio::test]
async fn underway_tasks_are_found_counted_and_changed() {
    let (db, session) = kept(Kept {
        library: "underway",
        queue: "underway",
        // Each task, along with its last attempt.
        table: "(select t.*, (select row(a.attempt_number, a.state) from underway.task_attempt a where a.task_id = t.id
                 order by a.attempt_number desc limit 1)::text as attempt from underway.task t)",
        id: |n| format!("{}/{}", if [4, 5, 10, 11].contains(&n) { "report" } else { "mail" }, uuid(n)),
        at: by_uuid,
        counts: [5, 4, 2, 2, 2],
        types: &[("mail", 3), ("report", 2)],
        holder: "a worker of report",
        error: Some("no such mailbox"),
        reclaim: "update underway.task set last_attempt_at = now(), last_heartbeat_at = now() where id::text like '%11'",
        over: "update underway.task set last_heartbeat_at = now() - interval '1 hour' where id::text like '%11'",
        released: [
            "state = 'pending' and completed_at is null and attempt = '(1,failed)'",
            // That was its last attempt.
            "state = 'failed' and completed_at > now() - interval '1 minute' and attempt = '(2,failed)'",
        ],
        retried: Err("retries tasks itself"),
        given_up: Ok("state = 'cancelled' and completed_at is not null"),
        made_due: Ok("state = 'pending' and created_at + delay <= now()"),
    })
    .await;

    // A task that was released must not count as expired again.
    let client = db.connect().await;
    run(&client, "update underway.task set state = 'in_progress', last_heartbeat_at = created_at where state = 'pending'").await;
    let queue = the_one(&session, "underway").await;
    assert!(release_expired(&session, &queue, None).await > 1);
    assert_eq!(release_expired(&session, &queue, None).await, 0);
}

#[tokio::test]
async fn pgmq_messages_are_found_counted_and_changed() {
    kept(Kept {
        library: "pgmq",
        queue: "pgmq:orders",
        table: "(select msg_id, vt, read_ct, 'queue' as place from pgmq.q_orders
                 union all select msg_id, vt, read_ct, 'archive' from pgmq.a_orders)",
        id: number,
        at: |n| format!("t.msg_id = {n}"),
        // A message becomes ready when its visibility timeout ends, so there are no expired leases.
        counts: [5, 4, 2, 0, 0],
        types: &[("orders", 5)],
        holder: "a reader",
        error: None,
        reclaim: "update pgmq.q_orders set read_ct = 3, vt = now() + interval '30 seconds' where msg_id = 11",
        over: "",
        released: ["vt <= now() and read_ct = 1", "vt <= now() and read_ct = 3"],
        retried: Err("no failed state"),
        given_up: Ok("place = 'archive'"),
        made_due: Ok("vt <= now() and read_ct = 0"),
    })
    .await;
}

#[tokio::test]
async fn que_leases_are_advisory_locks_that_end_only_with_their_session() {
    let db = database_of("que").await;
    let (client, worker) = (db.connect().await, db.connect().await);
    run(&worker, "select pg_advisory_lock(10), pg_advisory_lock(11)").await;
    let pid = support::backend_pid(&worker).await;
    let session = session(&db).await;
    let queue = the_one(&session, "que").await;
    let kept = Kept {
        library: "que",
        queue: "que",
        table: "que_jobs",
        id: number,
        at: by_id,
        counts: [5, 4, 2, 0, 3],
        types: &[("default/MailJob", 3), ("default/ReportJob", 2)],
        holder: Box::leak(format!("pid {pid}").into_boxed_str()),
        error: Some("no such mailbox"),
        reclaim: "",
        over: "",
        released: ["", ""],
        retried: Ok("expired_at is null and run_at <= now() and error_count = 0"),
        given_up: Ok("expired_at is not null and finished_at is null"),
        made_due: Ok("run_at <= now() and expired_at is null"),
    };
    is_read(&session, &queue, &kept).await;

    let why = queue.action_refusal(JobAction::Release).expect("a refusal");
    assert!(why.contains("advisory lock") && why.contains("session"), "{why}");
    let leases = queue.leases(&session, 9).await.unwrap();
    assert!(leases.iter().all(|l| l.expires.is_none()), "it has no other end: {leases:?}");
    is_changed(&client, &session, &queue, &kept).await;

    // Advisory locks with two keys, or in another database, aren't Que's leases.
    let elsewhere = support::database().await.connect().await;
    run(&elsewhere, "select pg_advisory_lock(3)").await;
    run(&client, "select pg_advisory_lock(0, 4)").await;
    let count = async || queue.counts(&session, 100).await.unwrap().running;
    assert_eq!(count().await, Some((2, false)));

    run(&client, &format!("select pg_terminate_backend({pid})")).await;
    support::wait_until("leases end with their session", support::DEADLINE, async || {
        (count().await == Some((0, false))).then_some(())
    })
    .await;
    assert_eq!(queue.leases(&session, 9).await.unwrap(), []);
    let jobs = queue.jobs(&session, &JobQuery::default(), 100, 100).await.unwrap();
    let freed = jobs.iter().filter(|j| ["10", "11"].contains(&j.id.as_str()));
    assert!(freed.clone().all(|j| j.state == Some(JobState::Ready)) && freed.count() == 2, "{jobs:?}");
}

/// The TOML text of River's built-in profile.
fn river() -> &'static str {
    BUILTIN.iter().find(|(name, _)| *name == "river").unwrap().1
}

/// River's profile, changed to use one channel per queue.
fn river_by_queue() -> Profile {
    let text = river();
    let channel = "channel = \"{schema}.river_insert\"";
    assert!(text.contains(channel));
    let of_queues = "channels_sql = \"select 'river:' || queue from {schema}.river_job group by queue order by 1 desc\"\n\
                     wake_on = \"'river:' || g.queue\"";
    Profile::parse(&text.replace(channel, of_queues), "mine.toml").unwrap()
}

#[tokio::test]
async fn a_bulk_release_wakes_each_affected_queue_once() {
    let db = database_of("river").await;
    let (client, session) = (db.connect().await, session(&db).await);
    run(
        &client,
        "update river_job set queue = 'bulk', attempted_at = now() - interval '2 hours' where id = 11",
    )
    .await;
    let queue = the_one(&session, "river").await;
    let channel = queue.channel().unwrap().to_owned();
    let (listening, _) =
        Listening::up(config(db.conninfo(), &[&channel, "river:default", "river:bulk"])).await;
    let heard = |channel: &'static str| {
        listening.told.wakes().iter().filter(|w| w.channel == channel).map(|w| w.count).sum::<u64>()
    };
    assert_eq!(release_expired(&session, &queue, None).await, 2);
    run(&client, "select pg_notify('river:bulk', 'the end')").await;
    listening.told.until("the end", |_| (heard("river:bulk") == 1).then_some(())).await;
    assert_eq!(heard("public.river_insert"), 2, "one for each queue");
    assert_eq!(heard("river:default"), 0);

    // Repeat with one channel per queue.
    run(&client, "update river_job set state = 'running', attempted_at = now() - interval '2 hours', finalized_at = null where id in (10, 11)").await;
    let found = open_all(&session, &[river_by_queue()]).await.unwrap();
    let [queue] = &found[..] else { panic!("{}", found.len()) };
    assert_eq!(queue.channels().collect::<Vec<_>>(), ["river:slow", "river:default", "river:bulk"]);
    assert_eq!(release_expired(&session, queue, None).await, 2);
    run(&client, "select pg_notify('public.river_insert', 'the end')").await;
    listening.told.until("the end", |_| (heard("public.river_insert") == 3).then_some(())).await;
    assert_eq!((heard("river:default"), heard("river:bulk")), (1, 2));
}

#[tokio::test]
async fn a_manual_wakeup_is_sent_only_if_its_payload_needs_no_job() {
    for (name, is_sent) in [("river", false), ("oban", false), ("solid-queue", false), ("pgmq", true)] {
        let db = database_of(name).await;
        let session = session(&db).await;
        let queue = the_one(&session, if name == "pgmq" { "pgmq:orders" } else { name }).await;
        assert_eq!(queue.wake_refusal().is_none(), is_sent, "{name}: {:?}", queue.wake_refusal());
        let channels: Vec<&str> = queue.channels().collect();
        let (listening, _) = match channels.is_empty() {
            true => Listening::up(config(db.conninfo(), &["other"])).await,
            false => Listening::up(config(db.conninfo(), &channels)).await,
        };
        assert_eq!(queue.wake(&session).await.unwrap(), is_sent, "{name}");
        let end = channels.first().unwrap_or(&"other");
        session.batch(&format!("notify \"{end}\", 'the end'"), support::DEADLINE).await.unwrap();
        let total = |t: &support::listening::Told| t.wakes().iter().map(|w| w.count).sum::<u64>();
        let expected = 1 + u64::from(is_sent);
        listening.told.until("both", |t| (total(t) >= expected).then_some(())).await;
        assert_eq!(total(&listening.told), expected, "{name}");
    }
}

#[tokio::test]
async fn pausing_uses_the_pause_tables_of_river_and_solid_queue() {
    for (library, table) in
        [("river", "river_queue where paused_at is not null"), ("solid-queue", "solid_queue_pauses")]
    {
        let db = database_of(library).await;
        let client = db.connect().await;
        let session = session(&db).await;
        let queue = the_one(&session, library).await;
        assert_eq!(queue.claimable(&session, 100).await.unwrap().jobs, 5);
        assert!(queue.set_paused(&session, "default", Some("me")).await.unwrap());
        assert!(!queue.set_paused(&session, "default", Some("me")).await.unwrap(), "only once");
        assert_eq!(ask(&client, &format!("select count(*) from {table}")).await.as_deref(), Some("1"));
        let pauses = queue.pauses(&session).await.unwrap();
        assert!(pauses[0].covers("default/mail") && !pauses[0].covers("defaults"), "{pauses:?}");
        let left = queue.claimable(&session, 100).await.unwrap();
        assert_eq!((left.jobs, left.oldest, left.more), (0, None, false));
        assert!(queue.set_paused(&session, "default", None).await.unwrap());
        assert_eq!(queue.pauses(&session).await.unwrap(), []);
    }
}
