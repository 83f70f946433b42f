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
async fn a_name_that_no_job_has_gets_a_warning() {
    let db = late_laravel().await;
    for args in [&["--queue", "defualt"][..], &["--profile", "laravel", "--queue", "laravel"]] {
        let warning = format!("no unfinished job in the queue {}", args.last().unwrap());
        for ran in [check(&db, args), pgwake(&db, &[&["status"], args].concat())] {
            assert!(ran.code == 0 && ran.err.contains(&warning), "{args:?}: {ran:?}");
        }
    }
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
async fn a_change_says_which_of_two_jobs_with_one_id_is_meant() {
    const HINT: &str = "for job 1 of laravel, add --profile laravel";
    let db = late_laravel().await;
    let session = db.connect().await;
    run(&session, "update jobs set available_at = available_at + 86400").await;
    assert_eq!(pgwake(&db, &["migrate"]).code, 0);
    let missed = pgwake(&db, &["job", "run-now", "1", "--yes"]);
    assert!(missed.code == 1 && missed.err.contains(HINT), "{missed:?}");

    run(
        &session,
        "insert into pgwake.jobs (job_type, payload, run_at) values ('mail', '{}', now() + '1 day')",
    )
    .await;
    for how in ["--dry-run", "--yes"] {
        let ran = pgwake(&db, &["job", "run-now", "1", how]);
        assert!(ran.code == 0 && ran.out.contains(&format!("(in queue jobs; {HINT})")), "{ran:?}");
    }
    let other = pgwake(&db, &["job", "1", "--profile", "laravel", "--json"]);
    assert!(other.out.contains(r#""state": "scheduled""#), "{other:?}");
}
