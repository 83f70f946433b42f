//! Laravel's job table and its table of failed jobs are named independently.

use crate::program::Ran;
use crate::support::library::fixture;
use crate::support::library_scene::Scene;

const FAILED_JOB: &str = "00000000-0000-4000-8000-000000000001";

async fn laravel(change: &str) -> Scene {
    Scene::new(fixture("laravel"), change).await
}

fn retry(scene: &Scene, more: &[&str]) -> Ran {
    scene.run(&[&["job", "retry", FAILED_JOB, "--yes"], more].concat())
}

/// Whether the failed job has joined this table.
async fn holds_job(scene: &Scene, table: &str) -> bool {
    let sql = format!("select exists (select from {table} where payload like '%{FAILED_JOB}%')");
    scene.client.query_one(&sql, &[]).await.unwrap().get(0)
}

#[tokio::test]
async fn a_retry_goes_to_the_table_in_use_whatever_the_two_are_called() {
    let leftover = "create table jobs (like queue_jobs including all)";
    for (change, table) in [
        ("alter table jobs rename to queue_jobs".to_owned(), "queue_jobs"),
        (format!("alter table jobs rename to queue_jobs; {leftover}"), "queue_jobs"),
        ("alter table failed_jobs rename to \"Job failures\"".to_owned(), "jobs"),
        ("alter table failed_jobs rename to dead; create table failed_jobs (like dead)".to_owned(), "jobs"),
    ] {
        let scene = laravel(&change).await;
        let ran = retry(&scene, &[]);
        assert!(ran.code == 0 && holds_job(&scene, table).await, "{change}: {ran:?}");
    }
}

#[tokio::test]
async fn a_retry_that_has_two_tables_to_choose_from_is_refused_until_one_is_named() {
    for other in ["queue_jobs", "work"] {
        let change = format!(
            "create table {other} (like jobs including all); insert into {other} select * from jobs"
        );
        let scene = laravel(&change).await;
        let ran = retry(&scene, &[]);
        assert!(ran.code != 0 && ran.err.contains(other) && ran.err.contains("--table"), "{ran:?}");
        assert!(holds_job(&scene, "failed_jobs").await);

        let ran = retry(&scene, &["--table", other]);
        assert!(ran.code == 0 && holds_job(&scene, other).await, "{ran:?}");
    }
}

#[tokio::test]
async fn applications_with_a_prefix_each_keep_their_own_failed_jobs() {
    let scene = laravel(
        "alter table jobs rename to shop_jobs; alter table failed_jobs rename to shop_failed_jobs;
         create table blog_jobs (like shop_jobs including all); insert into blog_jobs select * from shop_jobs;
         create table blog_failed_jobs (like shop_failed_jobs including all)",
    )
    .await;
    let ran = retry(&scene, &[]);
    assert!(ran.code == 0 && holds_job(&scene, "shop_jobs").await, "{ran:?}");
}
