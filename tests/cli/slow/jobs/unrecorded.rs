//! Filters on odd rows: null values, binary payloads, and ids that two rows have.

use crate::program::{self, Ran, home};
use crate::support::{Db, database};

const PROFILE: &str = "table = 'mails'
states = { ready = 'pending', done = 'sent', failed = 'failed' }
columns = { id = 'id', status = 'status', job_type = 'kind', payload = 'body', created_at = 'created_at' }";

async fn mails(rows: &str) -> Db {
    let db = database().await;
    let sql = format!(
        "create table mails (id int not null, status text not null, kind text, body bytea, created_at timestamptz default now());
         insert into mails values {rows}"
    );
    db.connect().await.batch_execute(&sql).await.unwrap();
    db
}

fn job(db: &Db, command: &str) -> Ran {
    let file = home().join(format!("{}-mails.toml", db.name));
    std::fs::write(&file, PROFILE).unwrap();
    let mut args = vec!["job"];
    args.extend(command.split(' '));
    args.extend(["-d", db.conninfo(), "--profile", file.to_str().unwrap()]);
    program::run(&args, &[], "")
}

#[tokio::test]
async fn only_jobs_that_meet_the_other_conditions_count_as_unjudged() {
    let db = mails("(1, 'failed', 'a', null), (2, 'failed', 'b', null), (3, 'sent', 'a', null), (4, 'failed', 'a', '{}')").await;
    let list = job(&db, "--list --type a --search order=1");
    assert_eq!((list.code, list.out.as_str()), (0, "no job is known to match\n"), "{list:?}");
    assert!(list.err.contains("payload for 1 failed job and 1 done job,"), "{list:?}");
    for (filter, lack) in
        [("--search order=1", "a readable payload for 2 failed jobs,"), ("--error x", "the error of a job")]
    {
        let retry = job(&db, &format!("retry {filter} --dry-run"));
        assert!(
            format!("{}{}", retry.out, retry.err).contains(&format!("doesn't record {lack}")),
            "{retry:?}"
        );
    }
}

#[tokio::test]
async fn json_in_bytes_is_found_beside_binary_values() {
    let db = mails(
        r#"(1, 'sent', 'a', convert_to('{"to": "Jörg€😀"}', 'UTF8')), (2, 'sent', 'a', '\x00'), (3, 'sent', 'a', '\xeda080'),
           (4, 'sent', 'a', '\xc080'), (5, 'sent', 'a', '\xf4908080'), (6, 'sent', 'a', '\xff00'::bytea || '{"to": "Al"}')"#,
    ).await;
    let found = job(&db, "--list --ids --search to=Jörg€😀");
    assert!(found.code == 0 && found.out == "1\n" && found.err.contains("5 done jobs"), "{found:?}");
    assert_eq!(job(&db, "--list --ids --search to=Al").out, "6\n");
    assert!(job(&db, "3 --payload").out.contains(r"\xeda080"));
}

#[tokio::test]
async fn two_rows_with_one_id_are_both_listed() {
    let db = mails("(7, 'pending'), (7, 'sent')").await;
    for command in ["--list --ids", "--list --ids --search 7"] {
        assert_eq!(job(&db, command).out, "7\n7\n", "{command}");
    }
}

#[tokio::test]
async fn a_type_is_not_denied_while_jobs_have_none() {
    let ran = job(&mails("(1, 'pending', 'a'), (2, 'sent', null)").await, "invoice");
    assert!(ran.code == 1 && ran.err.contains("doesn't record the type of 1 done job"), "{ran:?}");
}
