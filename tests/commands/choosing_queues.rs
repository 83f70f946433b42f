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
async fn a_library_that_isnt_read_is_named_and_a_fleet_reads_it() {
    let db = late_laravel().await;
    assert_eq!(pgwake(&db, &["migrate"]).code, 0);
    for ran in [check(&db, &[]), pgwake(&db, &["status"]), pgwake(&db, &["metrics", "--once"])] {
        assert_eq!(ran.err.matches("--profile laravel").count(), 1, "{ran:?}");
    }
    let only_this = format!("--fleet={}", db.name);
    let fleet = check(&db, &["--each-database", &only_this]);
    assert!(fleet.code == 2 && fleet.out.contains("laravel"), "{fleet:?}");
}
