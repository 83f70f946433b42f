//! What `check` leaves in the server, and says about a table that only resembles a built-in one.

use pgwake::demo::{Options, Server};

use crate::shifts::tables::JOBS;
use crate::support::own_table::Own;
use crate::support::{copied, database_on};

#[tokio::test]
async fn the_statement_statistics_do_not_grow_with_each_check() {
    let settings = vec![("shared_preload_libraries".to_owned(), "pg_stat_statements".to_owned())];
    let server = Server::start(Options { settings, ..copied() }).unwrap();
    let own = Own { db: database_on(&server).await };
    own.execute(&format!("create extension pg_stat_statements; {}", JOBS.create)).await;
    // Plans are checked only on a table of some size.
    own.execute(
        "insert into jobs (job_type, status) select 'mail', 'done' from generate_series(1, 2000); analyze",
    )
    .await;
    let mut counts: Vec<u32> = Vec::new();
    for _ in 0..5 {
        own.run(&["check", "--table", "jobs"]);
        let sql =
            "select count(*) from pg_stat_statements where query ~* '^ *(explain|prepare|deallocate)'";
        counts.push(own.text(sql).await.parse().unwrap());
    }
    // A random text would add an entry each time. On a busy machine, a check may get to one more read than those before.
    assert!(counts[0] > 0 && counts.windows(2).any(|pair| pair[0] == pair[1]), "{counts:?}");
}

#[tokio::test]
async fn no_built_in_profile_is_blamed_that_nobody_has_named() {
    let own = Own::new(JOBS.create).await;

    for command in ["status", "check", "doctor"] {
        let ran = own.run(&[command]);
        assert!(!format!("{}{}", ran.out, ran.err).contains("jobs-plain"), "{ran:?}");
    }
    assert!(own.run(&["check"]).out.contains("--table public.jobs"));
    assert!(own.run(&["status", "--profile", "jobs-plain"]).err.contains("jobs-plain"));
}
