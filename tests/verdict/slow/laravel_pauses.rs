//! `queue:pause` leaves a row in Laravel's cache, under a prefix that only the application knows.

use crate::support::library_fixture::Fixture;
use crate::support::one_sample::figures;

const CACHE: &str =
    "create table cache (key varchar(255) primary key, value text not null, expiration int not null)";
const FOR_EVER: u32 = 315_360_000;

async fn set(f: &Fixture, key: &str, seconds: i64) {
    f.run(&format!(
        "delete from cache where key like '%illuminate%';
         insert into cache values ('shop-cache-illuminate:{key}', 'b:1;', extract(epoch from now()) + {seconds})"
    ))
    .await;
}

#[tokio::test]
async fn a_pause_counts_while_it_lasts_and_only_for_the_database_connection() {
    for other_keys in [0, 5_000] {
        let f = Fixture::of("laravel", "jobs").await;
        f.run(&format!("{CACHE}; insert into cache select 'shop-cache-a' || n, 'i:1;', 0 from generate_series(1, {other_keys}) n")).await;
        for (key, seconds, paused) in [
            ("queue:paused:database:default", FOR_EVER.into(), 5),
            ("queue:paused:database:default", 3_600, 5),
            ("queues:paused", FOR_EVER.into(), 5),
            ("queue:paused:database:default", -1, 0),
            ("queue:paused:database:slow", 3_600, 0),
            ("queue:paused:redis:default", 3_600, 0),
        ] {
            set(&f, key, seconds).await;
            let queue = figures(&f.db);
            assert_eq!(queue["ready"]["value"], 5 - paused, "{key}");
            assert!(paused == 0 || queue["paused"]["value"] == paused, "{key}: {queue}");
        }
        f.says("job resume default --yes", 1, "queue:resume");
    }
}

#[tokio::test]
async fn another_programs_table_named_cache_is_left_alone() {
    let f = Fixture::of("laravel", "jobs").await;
    f.run("create table cache (key text, value jsonb, expiration timestamptz)").await;
    f.counts(&[("ready", 5)]);
}

#[tokio::test]
async fn doctor_prints_the_grant_for_the_cache() {
    let f = Fixture::of("laravel", "jobs").await;
    let role = format!("{}_watcher", f.db.name);
    f.run(&format!(
        "{CACHE}; create role {role} login; grant select on jobs, failed_jobs, jobs_id_seq to {role}"
    ))
    .await;
    let ran = crate::program::run(&["doctor", "-d", &format!("{} user={role}", f.db.conninfo())], &[], "");
    assert!(
        ran.out.lines().any(|line| line.contains("grant select on") && line.contains("cache")),
        "{ran:?}"
    );
}
