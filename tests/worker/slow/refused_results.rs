//! A result that the server refuses to record.

use crate::program::run;
use crate::support::queue::{ask, migrated, run as sql};

#[tokio::test]
async fn a_refused_result_does_not_end_the_worker_of_pgwakes_own_queue() {
    let db = migrated().await;
    let client = db.connect().await;
    let setup = "alter table pgwake.jobs add check (id <> 1 or status <> 'done' or attempts > 1);
                 select pgwake.enqueue('t') from generate_series(1, 3)";
    sql(&client, setup).await;
    let options =
        ["--queue", "jobs", "--until-empty", "--concurrency", "1", "--batch", "1", "--lease", "6s"];
    let ran = run(&[&["work", "-d", db.conninfo()], &options[..], &["--", "true"]].concat(), &[], "");
    let done = ask(&client, "select count(*) from pgwake.jobs where id > 1 and status = 'done'").await;
    assert_eq!((done.unwrap().as_str(), ran.err.matches("result of job 1").count()), ("2", 1), "{ran:?}");
    assert!(ran.code == 3 && ran.out.contains("not recorded 1"), "{ran:?}");
}
