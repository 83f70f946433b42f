//! Which tables and jobs a command reads in a database with a library's queue, and what it says about the others.

use crate::program::{self, Ran};
use crate::support::queue::run;
use crate::support::{Db, database};

/// Laravel's table, with one job that has waited for an hour.
const LATE_JOB: &str = "
create table jobs (id bigserial primary key, queue text, payload text, attempts smallint, reserved_at int,
  available_at int, created_at int);
insert into jobs (queue, payload, attempts, available_at, created_at)
select 'default', '{}', 0, at, at from extract(epoch from now() - interval '1 hour') at";

async fn late_laravel() -> Db {
    let db = database().await;
    run(&db.connect().await, LATE_JOB).await;
    db
}

fn pgwake(db: &Db, args: &[&str]) -> Ran {
    program::run(&[args, &["-d", db.conninfo()]].concat(), &[], "")
}

fn check(db: &Db, args: &[&str]) -> Ran {
    pgwake(db, &[&["check", "--timeout", "60s"], args].concat())
}

#[tokio::test]
async fn a_table_is_chosen_by_the_name_that_pgwake_shows() {
    let db = late_laravel().await;
    for name in ["laravel", "laravel:public", "default"] {
        let ran = check(&db, &["--queue", name]);
        assert!(ran.code == 2 && ran.out.contains("1 ready") && ran.err.is_empty(), "{name}: {ran:?}");
    }
    assert_eq!(pgwake(&db, &["migrate"]).code, 0);
    assert_eq!(check(&db, &["--queue", "laravel"]).code, 2);
}

#[tokio::test]
async fn commands_that_only_read_see_every_known_queue() {
    let db = late_laravel().await;
    assert_eq!(pgwake(&db, &["migrate"]).code, 0);
    let checked = check(&db, &[]);
    assert_eq!(checked.code, 2, "{checked:?}");
    let status = pgwake(&db, &["status"]);
    assert!(status.out.find("outbox").unwrap() < status.out.find("laravel").unwrap(), "{status:?}");
    for ran in [checked, status, pgwake(&db, &["metrics", "--once"]), pgwake(&db, &["job", "1"])] {
        assert!(ran.out.contains("laravel") && !ran.err.contains("laravel"), "{ran:?}");
    }
    let only_this = format!("--fleet={}", db.name);
    let fleet = check(&db, &["--each-database", &only_this]);
    assert!(fleet.code == 2 && fleet.out.contains("laravel"), "{fleet:?}");
}

#[tokio::test]
async fn an_own_queue_keeps_a_name_that_a_library_has_too() {
    let db = late_laravel().await;
    assert_eq!(pgwake(&db, &["migrate", "--queue", "laravel"]).code, 0);
    let ran = pgwake(&db, &["job", "1"]);
    assert!(ran.out.starts_with("laravel:public: "), "{ran:?}");
}

#[tokio::test]
async fn a_change_reaches_a_library_beside_an_own_queue_unless_both_have_the_id() {
    let db = late_laravel().await;
    let session = db.connect().await;
    run(&session, "update jobs set available_at = available_at + 86400").await;
    assert_eq!(pgwake(&db, &["migrate"]).code, 0);
    let alone = pgwake(&db, &["job", "run-now", "1", "--dry-run"]);
    assert!(alone.code == 1 && alone.err.contains("Laravel has no such operation"), "{alone:?}");

    run(&session, "select pgwake.enqueue('mail', '{}', now() + interval '1 day')").await;
    let both = pgwake(&db, &["job", "run-now", "1", "--yes"]);
    assert!(both.code == 2 && both.err.contains("job 1 is in the queues jobs and laravel"), "{both:?}");
    let shown = pgwake(&db, &["job", "1", "--json"]);
    assert_eq!(shown.out.matches(r#""state": "scheduled""#).count(), 2, "{shown:?}");
}

#[tokio::test]
async fn a_saved_profile_wins_over_the_built_in_one_for_its_table() {
    let db = late_laravel().await;
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("config.toml");
    std::fs::copy(program::home().join(".config/pgwake/config.toml"), &config).unwrap();
    std::fs::create_dir(folder.path().join("profiles")).unwrap();
    std::fs::write(folder.path().join("profiles/shop.toml"), "name = 'shop'\nlike = 'laravel'").unwrap();
    let ran = pgwake(&db, &["job", "1", "--config", config.to_str().unwrap()]);
    assert!(ran.out.starts_with("shop: ") && !ran.out.contains("laravel: "), "{ran:?}");
}
