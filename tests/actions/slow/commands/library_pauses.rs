//! Pauses that were made in a library, and what a resume says after a long pause.

use crate::program;
use crate::support::library::fixture;
use crate::support::library_scene::Scene;
use crate::support::queue::{ask, migrated, run as sql};

impl Scene {
    /// Asserts the number of ready jobs, and the names of the pauses.
    #[track_caller]
    fn assert_ready(&self, jobs: u64, paused: &[&str]) {
        let status = self.figures();
        let pauses = status["pauses"].as_array().unwrap_or_else(|| panic!("{status:#}"));
        let names: Vec<&str> = pauses.iter().map(|pause| pause["job_type"].as_str().unwrap()).collect();
        assert_eq!((status["ready"]["value"].as_u64(), &names[..]), (Some(jobs), paused), "{status:#}");
    }

    #[track_caller]
    fn change(&self, word: &str, name: &str) {
        let ran = self.run(&["job", word, name, "--yes"]);
        assert!(ran.code == 0 && ran.out.contains(&format!("{name} {word}d")), "{ran:?}");
    }
}

const GOOD_JOB_SETTINGS: &str = "
    delete from good_jobs where performed_at is not null;
    create table good_job_settings (key text, value jsonb, updated_at timestamp);";

/// GoodJob's fixture has three ready jobs of the class MailJob, and two of the class ReportJob.
async fn good_job(pauses: &str) -> Scene {
    let more = format!("{GOOD_JOB_SETTINGS} insert into good_job_settings values ('pauses', '{pauses}')");
    Scene::new(fixture("good-job"), &more).await
}

#[tokio::test]
async fn a_queue_paused_in_good_job_raises_no_alert_and_can_be_resumed() {
    let scene = good_job(r#"{"queues": ["default", "slow"], "job_classes": [], "labels": []}"#).await;
    scene.assert_ready(0, &["default", "slow"]);
    let check = scene.run(&["check"]);
    assert_eq!(check.code, 0, "{check:?}");
    let why = scene.run(&["job", "MailJob"]).out;
    assert!(why.contains("its queue has been paused;"), "the library doesn't say since when: {why}");

    let refused = scene.run(&["job", "pause", "other", "--yes"]);
    assert!(refused.code == 1 && refused.err.contains("enable_pauses"), "{refused:?}");
    scene.change("resume", "default");
    let left = ask(&scene.client, "select value from good_job_settings").await.unwrap();
    assert_eq!(left, r#"{"labels": [], "queues": ["slow"], "job_classes": []}"#);
    scene.assert_ready(5, &["slow"]);
}

#[tokio::test]
async fn a_class_paused_in_good_job_is_paused_in_every_queue() {
    let scene = good_job(r#"{"job_classes": ["MailJob", "Job"]}"#).await;
    sql(&scene.client, "update good_jobs set queue_name = 'other' where id::text like '%01'").await;
    scene.assert_ready(2, &["Job", "MailJob"]);
    assert!(scene.run(&["job", "other/MailJob"]).out.contains("its type has been paused"));
    assert!(!scene.run(&["job", "ReportJob"]).out.contains("has been paused"));
    let preview = scene.run(&["job", "resume", "MailJob", "--dry-run"]).out;
    assert!(preview.contains("jobs of type MailJob") && preview.contains("3 jobs, up to"), "{preview}");
    scene.change("resume", "MailJob");
    scene.assert_ready(5, &["Job"]);
}

#[tokio::test]
async fn jobs_with_a_label_paused_in_good_job_are_blocked() {
    let scene = good_job(r#"{"labels": ["nightly"]}"#).await;
    sql(&scene.client, "update good_jobs set labels = '{big,nightly}' where job_class = 'MailJob'").await;
    scene.assert_ready(2, &[]);
    assert_eq!(scene.figures()["blocked"]["value"], 3);
    let why = scene.run(&["job", "00000000-0000-4000-8000-000000000001"]).out;
    assert!(why.contains("pause") && why.contains("nightly"), "{why}");
}

#[tokio::test]
async fn an_oban_queue_is_paused_if_all_its_live_producers_are() {
    let producers = r#"
        create table oban_producers (uuid uuid default gen_random_uuid(), node text, queue text, meta jsonb,
                                     started_at timestamp, updated_at timestamp);
        insert into oban_producers (node, queue, meta, updated_at)
        select node, queue, meta::jsonb, now() at time zone 'utc' + seen::interval from (values
          ('a', 'default', '{"paused": true}', '1 hour'), ('b', 'default', '{"paused": false}', '-1 hour'),
          ('a', 'slow', '{"paused": true}', '1 hour'), ('b', 'slow', '{"paused": false}', '1 hour'),
          ('a', 'ending', '{"paused": true, "shutdown_started_at": "now"}', '1 hour')
        ) p(node, queue, meta, seen)"#;
    let scene = Scene::new(fixture("oban"), producers).await;
    scene.assert_ready(0, &["default"]);
    let why = scene.run(&["job", "1"]).out;
    assert!(why.contains("resume it in the library"), "{why}");
    for word in ["pause", "resume"] {
        let refused = scene.run(&["job", word, "default", "--yes"]);
        assert!(refused.code == 1 && refused.err.contains("resume_queue"), "{refused:?}");
    }
}

#[tokio::test]
async fn chancy_queues_are_paused_until_their_time_to_resume() {
    let columns = "alter table chancy_queues add state text default 'active', add resume_at timestamptz";
    let scene = Scene::new(fixture("chancy"), columns).await;
    scene.change("pause", "mail");
    scene.assert_ready(0, &["mail"]);
    sql(&scene.client, "update chancy_queues set resume_at = now()").await;
    scene.assert_ready(1, &[]);
    sql(&scene.client, "update chancy_queues set resume_at = now() + interval '1 hour'").await;
    scene.change("resume", "mail");
    let row = ask(&scene.client, "select q from chancy_queues q").await;
    assert_eq!(row.as_deref(), Some("(mail,active,)"));
}

#[tokio::test]
async fn awa_queues_are_paused_and_resumed() {
    let more = "create table awa.queue_meta (
                  queue text primary key, paused boolean not null, paused_at timestamptz, paused_by text);
                insert into awa.queue_meta values ('mail', true, null, null);
                insert into awa.jobs_hot (id, state, attempt) values (7, 'available', 0)";
    let scene = Scene::new(fixture("awa"), more).await;
    scene.assert_ready(0, &["mail"]);
    scene.change("resume", "mail");
    scene.assert_ready(1, &[]);
    scene.change("pause", "mail");
    let is_signed = "select paused and paused_at is not null and paused_by <> '' from awa.queue_meta";
    assert_eq!(ask(&scene.client, is_signed).await.as_deref(), Some("true"));
}

#[tokio::test]
async fn pg_boss_queues_are_paused_where_the_version_has_pauses() {
    let tables = "
        create schema pgboss;
        create type pgboss.job_state as enum ('created', 'retry', 'active', 'completed', 'cancelled', 'failed');
        create table pgboss.queue (name text primary key, notify boolean default true);
        create table pgboss.job (
          id uuid default gen_random_uuid(), name text, state pgboss.job_state default 'created',
          data jsonb, output jsonb, singleton_key text, blocked boolean default false,
          retry_count int default 0, retry_limit int default 2, expire_seconds int, heartbeat_seconds int,
          created_on timestamptz default now(), start_after timestamptz default now(), started_on timestamptz,
          heartbeat_on timestamptz, completed_on timestamptz, keep_until timestamptz);
        insert into pgboss.queue values ('mail'), ('mail/bulk');
        insert into pgboss.job (name) values ('mail'), ('mail'), ('mail/bulk')";
    let scene = Scene::new(tables, "").await;
    assert_eq!(scene.figures()["ready"]["value"], 3);
    assert_eq!(scene.run(&["job", "pause", "mail", "--yes"]).code, 1);

    sql(&scene.client, "alter table pgboss.queue add paused_on timestamptz").await;
    scene.change("pause", "mail");
    scene.assert_ready(1, &["mail"]);
    assert!(!scene.run(&["job", "mail/bulk"]).out.contains("has been paused"));
    scene.change("resume", "mail");
    scene.assert_ready(3, &[]);
}

#[tokio::test]
async fn a_resume_after_a_long_pause_says_how_many_old_jobs_go_first() {
    let db = migrated().await;
    sql(
        &db.connect().await,
        "insert into pgwake.jobs (job_type, run_at)
         select 'mail', now() - interval '3 hours' from generate_series(1, 1200);
         insert into pgwake.jobs (job_type) values ('pdf'), ('sms');
         insert into pgwake.pauses (queue, job_type, paused_by, paused_at)
         values ('jobs', 'mail', 'me', now() - interval '3 hours'), ('jobs', 'sms', 'me', now())",
    )
    .await;
    let resume = |name: &str, how: &str| {
        program::run(&["job", "resume", name, how, "--queue", "jobs", "-d", db.conninfo()], &[], "").out
    };
    for how in ["--dry-run", "--yes"] {
        let out = resume("mail", how);
        assert!(out.contains("1,200 jobs, up to 3h00m old, will go before newer ones"), "{out}");
    }
    assert_eq!(resume("sms", "--yes"), "jobs: sms resumed\n");
}
