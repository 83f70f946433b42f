//! The slow sampler on a real server. Its queries are bounded and read-only, and read payloads only on request.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::support::figures::report_time;
use crate::support::queue::patient;
use crate::support::queue::*;
use crate::support::{DEADLINE, Db};
use pgwake::model::*;
use pgwake::sampler::{EventBuffer, Sampler, Setup, SlowSampler};
use tokio::sync::{mpsc, watch};

fn setup(db: &Db) -> Setup {
    let mut setup = patient(db.conninfo());
    setup.sampling.by_type = 20;
    setup
}

fn of<'a>(reading: &'a Reading<ByType>, job_type: &str) -> Option<&'a TypeCount> {
    reading.current().unwrap().types.iter().find(|t| t.job_type == job_type)
}

const SOME: &str = "\
insert into pgwake.jobs (job_type, run_at) select 'mail', now() - interval '90 s' from generate_series(1, 5);
insert into pgwake.jobs (job_type, run_at) select 'invoice', now() - interval '9 s' from generate_series(1, 2);
insert into pgwake.jobs (job_type, run_at) values ('mail', now() + interval '1 h'), ('mail', 'infinity');
insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token)
values ('mail', 'running', 'w', now() + interval '1 h', gen_random_uuid());
insert into pgwake.jobs (job_type, status, attempts, last_error, finished_at)
values ('invoice', 'failed', 5, E'no such\\nfile', now());
insert into pgwake.jobs (job_type, status, finished_at) select 'mail', 'done', now() from generate_series(1, 50)";

#[tokio::test]
async fn the_backlog_is_counted_by_type_and_finished_jobs_are_not() {
    let db = migrated().await;
    run(&db.connect().await, SOME).await;
    let passes = SlowSampler::new(setup(&db)).pass().await.unwrap();
    assert_eq!(passes.iter().map(|b| b.queue.as_str()).collect::<Vec<_>>(), ["jobs", "outbox"]);
    let b = Sampler::connect(setup(&db)).await.unwrap().sample().await.unwrap().remove(0).groups;
    let mail = of(b.ready(), "mail").unwrap();
    assert_eq!(mail.jobs, 5);
    assert!((90.0..600.0).contains(&mail.edge.unwrap()), "{mail:?}");
    assert_eq!(of(b.ready(), "invoice").unwrap().jobs, 2);
    assert_eq!(of(b.scheduled(), "mail").unwrap().jobs, 2);
    assert_eq!(of(b.running(), "mail").unwrap().jobs, 1);
    assert_eq!(of(b.failed(), "invoice").unwrap().jobs, 1);
    assert!(!b.ready().current().unwrap().more);
    let table = passes[0].table.current().unwrap();
    assert!(table.table_bytes > 0 && table.index_bytes > 0, "{table:?}");
}

#[tokio::test]
async fn the_causes_of_jobs_that_were_retried_leave_the_samples() {
    let db = migrated().await;
    let client = db.connect().await;
    let failed = "insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
                  select 'mail', 'failed', 5, now(), 'SMTP 421' from generate_series(1, 20)";
    run(&client, failed).await;
    let mut sampler = Sampler::connect(setup(&db)).await.unwrap();
    let mut explained = async |jobs: u64| loop {
        let sample = sampler.sample().await.unwrap().remove(0);
        if sample.groups.causes.value().is_some_and(|causes| causes.seen == jobs) {
            break;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    };
    tokio::time::timeout(10 * DEADLINE, explained(20)).await.expect("the first causes");
    run(&client, "update pgwake.jobs set status = 'ready', finished_at = null where id > 5").await;
    tokio::time::timeout(10 * DEADLINE, explained(5)).await.expect("new causes");
}

#[tokio::test]
async fn a_locked_table_only_affects_its_own_figures() {
    let db = migrated().await;
    run(&db.connect().await, SOME).await;
    let mut slow = SlowSampler::new(setup(&db));
    slow.pass().await.unwrap();
    let other = db.connect().await;
    run(&other, "begin; lock table pgwake.jobs in access exclusive mode").await;
    let passes = slow.pass().await.unwrap();
    assert!(passes[0].table.value().is_some(), "what was known is kept, and called old");
    assert_eq!(passes[0].table.trouble(), Some(&Trouble::Locked));
    assert!(passes[1].table.is_current(), "the other queue goes on");
    run(&other, "rollback").await;
    assert!(slow.pass().await.unwrap()[0].table.is_current());
}

async fn jobs(slow: &mut SlowSampler, key: Option<String>) -> Vec<JobRow> {
    let query = JobQuery { key, ..JobQuery::default() };
    jobs_that_match(slow, query).await
}

async fn jobs_that_match(slow: &mut SlowSampler, query: JobQuery) -> Vec<JobRow> {
    let ask = Intent::Jobs { queue: "jobs".into(), query };
    let Some(Message::Jobs(list)) = slow.answer(&ask).await else { panic!("no list") };
    list.jobs.current().expect("jobs").clone()
}

async fn job(slow: &mut SlowSampler, id: &str, payload: bool) -> JobDetail {
    let ask = Intent::Job { queue: "jobs".into(), id: id.to_owned(), payload };
    let Some(Message::Job(detail)) = slow.answer(&ask).await else { panic!("no job") };
    *detail
}

#[tokio::test]
async fn jobs_of_a_type_are_listed_in_every_state_even_if_its_name_is_odd() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, SOME).await;
    run(&client, "insert into pgwake.jobs (job_type) values (E'\\x1b]0;x\\x07'), (E'\\x1b]0;x\\x08')")
        .await;
    let mut slow = SlowSampler::new(setup(&db));
    let b = Sampler::connect(setup(&db)).await.unwrap().sample().await.unwrap().remove(0).groups;
    let key = of(b.ready(), "mail").unwrap().key.clone();
    let mail = jobs(&mut slow, Some(key)).await;
    let states: Vec<_> = mail.iter().filter_map(|j| j.state).collect();
    let done = states.iter().filter(|s| **s == JobState::Done).count();
    let all_done = "select count(*) from pgwake.jobs where job_type = 'mail' and status = 'done'";
    assert_eq!(
        (states.len() - done, done.to_string()),
        (8, crate::support::queue::ask(&client, all_done).await.unwrap())
    );
    assert_eq!(mail[0].holder.as_deref(), Some("w"));
    // Two types that look the same on screen have different keys.
    let odd: Vec<_> =
        b.ready().current().unwrap().types.iter().filter(|t| t.job_type.contains('␛')).collect();
    assert_eq!(odd.len(), 2);
    assert_eq!(jobs(&mut slow, Some(odd[0].key.clone())).await.len(), 1);
    let failed = jobs(&mut slow, Some(of(b.failed(), "invoice").unwrap().key.clone())).await;
    let failed = failed.iter().find(|j| j.state == Some(JobState::Failed)).unwrap();
    assert_eq!(failed.error.as_deref(), Some("no such file"));
}

#[tokio::test]
async fn jobs_are_found_by_id_type_error_state_cause_and_a_field_of_the_payload() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, SOME).await;
    let more = r#"insert into pgwake.jobs (job_type, payload) values ('a', '{"customer": 42, "to": "x@y.z"}'), ('b', '{"customer": 421}')"#;
    run(&client, more).await;
    let mut slow = SlowSampler::new(setup(&db));
    let mut found = async |text: &str| {
        let jobs = jobs_that_match(&mut slow, JobQuery::search(text)).await;
        jobs.iter().map(|job| job.job_type.clone()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(found("customer=42").await, "a");
    assert_eq!(found("to=x@y.z").await, "a");
    assert_eq!(found("customer=4").await, "");
    assert_eq!(found("NO SUCH").await, "invoice", "by its error");
    assert_eq!(found("failed").await, "invoice");
    assert_eq!(found("12").await, "mail", "an id finds its job only: it's done, and not among the newest");
    let cause = Some("no such".to_owned());
    let failed = jobs_that_match(&mut slow, JobQuery { cause, ..JobQuery::default() }).await;
    assert_eq!(failed.len(), 1);
}

#[tokio::test]
async fn list_and_detail_queries_do_not_read_the_payload() {
    for (_db, _session, queue) in every_builtin().await {
        for (name, sql) in queue.statements() {
            let reads = name.ends_with("_by_type")
                || matches!(name.as_str(), "jobs" | "leases" | "counts" | "find");
            if reads {
                assert!(!sql.contains("payload"), "{name} of {} reads the payload:\n{sql}", queue.name());
            }
            if name == "job" {
                // pg_column_size gets the stored size without reading the payload.
                let left = sql.replace("pg_column_size(t.\"payload\")", "");
                assert!(!left.contains("payload"), "{sql}");
            }
        }
    }
}

#[tokio::test]
async fn a_payload_is_read_up_to_four_thousand_characters_and_only_on_demand() {
    let db = migrated().await;
    let client = db.connect().await;
    let big = "insert into pgwake.jobs (job_type, payload)
               select 'big', jsonb_build_object('x', string_agg(md5(i::text), '')) from generate_series(1, 100000) i";
    run(&client, big).await;
    let id = ask(&client, "select id::text from pgwake.jobs").await.unwrap();
    let mut slow = SlowSampler::new(setup(&db));
    let hidden = job(&mut slow, &id, false).await;
    let facts = hidden.found.current().unwrap().as_ref().unwrap();
    assert_eq!((&facts.payload.text, facts.payload.length), (&None, None));
    assert!(facts.payload.stored.unwrap() > 1_000_000);
    let shown = job(&mut slow, &id, true).await;
    let payload = &shown.found.current().unwrap().as_ref().unwrap().payload;
    assert_eq!(payload.text.as_ref().unwrap().chars().count(), 4096);
    assert!(payload.length.unwrap() > 3_000_000);
    // Recordings never contain the payload.
    let json = serde_json::to_string(&Message::Job(Box::new(shown.clone()))).unwrap();
    assert!(json.len() < 2_000, "{} bytes", json.len());
}

#[tokio::test]
async fn a_missing_job_an_invalid_id_and_an_unknown_queue_are_reported() {
    let db = migrated().await;
    let mut slow = SlowSampler::new(setup(&db));
    assert_eq!(job(&mut slow, "4711", false).await.found.current(), Some(&None));
    assert!(job(&mut slow, "no number", false).await.found.trouble().is_some());
    let odd = Intent::Jobs { queue: "nowhere".into(), query: JobQuery::default() };
    let Some(Message::Jobs(list)) = slow.answer(&odd).await else { panic!("no answer") };
    assert_eq!(list.jobs.trouble(), Some(&Trouble::Missing));
    assert!(slow.answer(&Intent::Quit).await.is_none());
}

#[tokio::test]
async fn the_slow_sampler_answers_requests_reconnects_and_stops_when_asked() {
    let db = migrated().await;
    run(&db.connect().await, SOME).await;
    let events = Arc::new(EventBuffer::default());
    let (asks, intents) = mpsc::channel(4);
    let (stop, stopped) = watch::channel(false);
    let mut setup = setup(&db);
    setup.sampling.slow_interval = Duration::from_millis(300);
    let sampling = tokio::spawn(SlowSampler::new(setup).run(events.clone(), intents, stopped));
    let next = || async { tokio::time::timeout(DEADLINE, events.next()).await.expect("an event in time") };
    assert!(matches!(next().await, Message::Backlog(_)));
    let kill = "select pg_terminate_backend(pid) from pg_stat_activity
                where datname = current_database() and pid <> pg_backend_pid()";
    run(&db.connect().await, kill).await;
    asks.send(Intent::Job { queue: "jobs".into(), id: "1".into(), payload: false }).await.unwrap();
    let found = loop {
        if let Message::Job(detail) = next().await {
            break detail;
        }
    };
    assert_eq!(found.id, "1");
    // Backlog figures arrive again once the sampler has reconnected.
    loop {
        if let Message::Backlog(b) = next().await
            && b.table.is_current()
        {
            break;
        }
    }
    stop.send(true).unwrap();
    let began = Instant::now();
    tokio::time::timeout(DEADLINE, sampling).await.expect("it ends").unwrap();
    report_time("exit", began.elapsed());
}
