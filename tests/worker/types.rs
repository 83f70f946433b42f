//! Workers that handle only some types of jobs.

use crate::program;
use crate::support;
use std::time::Instant;

use crate::support::DEADLINE;
use crate::support::figures::{report_time, sized};
use crate::support::queue::{LONG, entries_read, run, with_queue};
use crate::work::{Bench, Do, Effects, Running, settings};
use pgwake::queue::{ClaimRequest, Job, JobFilter};
use pgwake::worker::{Handler, HandlerError, Setup};

#[tokio::test]
async fn a_worker_limited_to_some_types_leaves_other_jobs_untouched() {
    let bench = Bench::new().await;
    bench.run("insert into pgwake.scratch values ('\"pgwake\".\"jobs\"')").await;
    bench
        .run(
            "insert into pgwake.jobs (job_type) select t from unnest('{mail,pdf,fax}'::text[]) t, generate_series(1, 30);
             -- one that would be given up, and one whose lease expired
             insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
             select 'fax', 'running', 'dead', now() - interval '1 s', gen_random_uuid(), n from unnest('{1, 5}'::int[]) n;
             create table public.before as select id, xmin::text as writer, ctid::text as place from pgwake.jobs t where job_type = 'fax'",
        )
        .await;
    let args = ["work", bench.db.conninfo(), "--profile", "jobs", "--handler", "noop", "--until-empty"];
    let ran = program::run(&[&args[..], &["--type", "mail", "--type", "pdf"]].concat(), &[], "");
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.err.contains("only type mail, pdf"), "{}", ran.err);
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'done'").await, 60);
    let touched = "select count(*) from public.before b join pgwake.jobs t using (id)
                   where (t.xmin::text, t.ctid::text, t.xmax::text) <> (b.writer, b.place, '0')";
    assert_eq!(bench.number(touched).await, 0);
}

#[tokio::test]
async fn one_job_of_a_type_is_found_without_reading_the_others() {
    let others = sized(30_000, 1_000_000);
    for (profile, column) in [("jobs", "job_type"), ("outbox", "topic")] {
        let (db, session, queue) = with_queue(profile).await;
        let sql = db.connect().await;
        let insert = format!("insert into pgwake.{profile} ({column})");
        let which = JobFilter { types: Some(vec!["rare".into(), "none".into()]), ..JobFilter::default() };
        let ask = || ClaimRequest { which: which.clone(), ..ClaimRequest::new("w", 10, LONG) };
        // The statement is planned while the table is empty.
        assert_eq!(queue.claim_with(&session, &ask()).await.unwrap().jobs.len(), 0);
        run(
            &sql,
            &format!(
                "set statement_timeout = 0; {insert} select 'other' from generate_series(1, {others})"
            ),
        )
        .await;
        // Statistics say that all jobs are of the other type.
        run(&sql, &format!("analyze pgwake.{profile}")).await;
        let mut took = Vec::new();
        for _ in 0..9 {
            run(&sql, &format!("{insert} values ('rare')")).await;
            let began = Instant::now();
            assert_eq!(queue.claim_with(&session, &ask()).await.unwrap().jobs.len(), 1);
            took.push(began.elapsed());
        }
        took.sort();
        report_time("median claim of a rare type", took[4]);
        session.close().await;
        let read = entries_read(&sql, profile).await;
        assert!(read < 1000, "{profile}: {read} rows and index entries for 9 jobs");
    }
}

#[tokio::test]
async fn an_unknown_type_goes_to_another_worker_without_using_an_attempt() {
    let bench = Bench::new().await;
    bench
        .run("insert into pgwake.jobs (job_type) select t from unnest('{new,old}'::text[]) t, generate_series(1, 30)")
        .await;
    let tried = Effects::default();
    let told = tried.clone();
    let old = Running::start(
        bench.setup(settings()),
        Do(move |job: Job| {
            let is_new = job.job_type == "new";
            if is_new {
                told.add(job.id);
            }
            std::future::ready(if is_new {
                Err(HandlerError::unknown_type("no such type"))
            } else {
                Ok(())
            })
        }),
    );
    bench.until_done(30).await;
    let waiting = "select count(*) from pgwake.jobs
                   where job_type = 'new' and status = 'ready' and attempts = 0 and run_at = created_at";
    bench.until(30, "they wait for somebody else", waiting).await;
    let before = tried.len();
    assert!(before < 30, "it stopped trying: {before}");
    let done = Effects::default();
    let new = Running::start(Setup { name: "new".into(), ..bench.setup(settings()) }, done.handler());
    bench.until_done(60).await;
    assert_eq!((done.len(), tried.len()), (30, before));
    assert_eq!(bench.number("select max(attempts) from pgwake.jobs").await, 1);
    old.stop().await;
    new.stop().await;
}

#[tokio::test]
async fn exit_76_leaves_a_job_of_unknown_type_to_other_workers() {
    let bench = Bench::new().await;
    bench.run("insert into pgwake.jobs (job_type) values ('new'), ('old')").await;
    let script = r#"test "$PGWAKE_JOB_TYPE" = old || exit 76"#;
    let args =
        ["work", bench.db.conninfo(), "--profile", "jobs", "--until-empty", "--", "sh", "-c", script];
    let ran = program::run(&args, &[], "");
    assert_eq!(ran.code, 3, "{}", ran.err);
    assert!(ran.err.contains("jobs of type new to other workers"), "{}", ran.err);
    assert!(ran.err.ends_with("pgwake: 1 due job is left\n"), "{}", ran.err);
    let states = "select string_agg(job_type || ' ' || status || ' ' || attempts, ', ' order by id) from pgwake.jobs";
    assert_eq!(bench.text(states).await, "new ready 0, old done 1");
}

struct Mail([String; 1]);

impl Handler for Mail {
    async fn handle(&self, _: Job) -> Result<(), HandlerError> {
        Ok(())
    }

    fn types(&self) -> &[String] {
        &self.0
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_reports_its_types_if_the_schema_has_the_column() {
    let bench = Bench::new().await;
    for (change, expected) in [("select 1", &["mail"][..]), ("alter table pgwake.workers drop types", &[])]
    {
        bench.run(change).await;
        let worker = bench.start(settings(), Mail(["mail".to_owned()])).await;
        bench.until(1, "a report", "select count(*) from pgwake.workers").await;
        support::wait_until("types in status", DEADLINE, async || {
            let ran =
                program::run(&["status", bench.db.conninfo(), "--json", "--profile", "jobs"], &[], "");
            let status: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
            (status["queues"][0]["workers"][0]["types"] == serde_json::json!(expected)).then_some(())
        })
        .await;
        worker.stop().await;
    }
}

#[tokio::test]
async fn a_running_worker_leaves_paused_jobs_alone_until_they_are_resumed() {
    let bench = Bench::new().await;
    let pause = |what: &str| {
        format!("insert into pgwake.pauses (queue, job_type, paused_by) values ('jobs', '{what}', 'me')")
    };
    bench.run(&pause("mail")).await;
    let worker = bench.start(settings(), Effects::default().handler()).await;
    bench.run("select pgwake.enqueue(t) from unnest('{mail,mail,pdf}'::text[]) t").await;
    bench.until_done(1).await;
    assert_eq!(bench.number("select count(*) from pgwake.jobs where attempts > 0").await, 1);
    bench.run("delete from pgwake.pauses").await;
    // Deleting the pause sends no wake-up, so the worker has to notice by itself.
    bench.until_done(3).await;

    bench.run(&pause("")).await;
    let reported = "select count(*) from pgwake.workers, pgwake.pauses where seen_at > paused_at";
    for _ in 0..2 {
        // The worker reads the pauses after each report, so wait for two reports.
        bench.until(1, "a report", reported).await;
        bench.run("update pgwake.pauses set paused_at = clock_timestamp()").await;
    }
    let before = bench.counter("claims_empty").await;
    bench.enqueue(5).await;
    support::wait_until("a claim without jobs", DEADLINE, async || {
        (bench.counter("claims_empty").await > before).then_some(())
    })
    .await;
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'ready'").await, 5);
    bench.run("delete from pgwake.pauses").await;
    bench.until_done(8).await;
    worker.stop().await;
}
