//! What `check` leaves in the server, and says about a table that only resembles a built-in one.

use pgwake::demo::{Options, Server};

use crate::shifts::tables::JOBS;
use crate::support::own_table::Own;
use crate::support::{copied, database_on};

#[tokio::test]
async fn a_repeated_check_adds_no_entry_to_the_statement_statistics() {
    let settings = vec![("shared_preload_libraries".to_owned(), "pg_stat_statements".to_owned())];
    let server = Server::start(Options { settings, ..copied() }).unwrap();
    let own = Own { db: database_on(&server).await };
    own.execute(&format!("create extension pg_stat_statements; {}", JOBS.create)).await;
    // Plans are checked only on a table of some size.
    own.execute(
        "insert into jobs (job_type, status) select 'mail', 'done' from generate_series(1, 2000); analyze",
    )
    .await;
    let mut counts = Vec::new();
    for _ in 0..3 {
        own.run(&["check", "--table", "jobs"]);
        counts.push(
            own.text(
                "select count(*) from pg_stat_statements where query ~* '^ *(explain|prepare|deallocate)'",
            )
            .await,
        );
    }
    assert!(counts[0] != "0" && counts[1] == counts[2], "{counts:?}");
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
