//! A table whose only time is that of a job's creation: nothing overwrites it.

use crate::program::{Ran, run, state_dir};
use crate::support::queue::{number, run as sql};
use crate::support::{Db, database};

/// A table with a failed, an expired and a ready job, and a trigger that rejects every change of `column`.
async fn mails(column: &str) -> Db {
    let db = database().await;
    let table = format!(
        "create table mails (
           id serial primary key, \"{column}\" timestamptz not null default '2020-01-01',
           status text not null check (status in ('ready', 'running', 'done', 'failed', 'cancelled')),
           attempts int not null default 0, max_attempts int not null default 3,
           locked_by text, locked_until timestamptz);
         insert into mails (status, locked_by, locked_until)
         values ('failed', null, null), ('running', 'w', now()), ('ready', null, null);
         create function reject() returns trigger language plpgsql as 'begin raise ''overwritten''; end';
         create trigger fixed before update of \"{column}\" on mails execute function reject();"
    );
    sql(&db.connect().await, &table).await;
    db
}

fn suggest(db: &Db) -> String {
    let ran = run(&["profile", "suggest", "mails", "-d", db.conninfo()], &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    ran.out
}

fn run_with(db: &Db, profile: &str, args: &[&str]) -> Ran {
    std::fs::create_dir_all(state_dir()).unwrap();
    let path = state_dir().join(format!("{}.toml", db.name));
    std::fs::write(&path, profile).unwrap();
    run(&[&["-d", db.conninfo(), "--profile", path.to_str().unwrap()], args].concat(), &[], "")
}

#[tokio::test]
async fn no_action_and_no_worker_writes_the_time_of_creation() {
    for (column, is_named) in [
        ("created_at", true),
        ("created_at", false),
        ("inserted_at", false),
        ("enqueued_at", false),
        ("createdAt", false),
    ] {
        let db = mails(column).await;
        let suggested = suggest(&db);
        assert!(suggested.contains("cancelled = \"cancelled\""), "{suggested}");
        let lines = suggested.lines().filter(|line| is_named || !line.starts_with("created_at ="));
        let profile = lines.collect::<Vec<_>>().join("\n");
        for args in [["job", "retry", "1", "--yes"], ["job", "release", "2", "--yes"]] {
            let ran = run_with(&db, &profile, &args);
            assert_eq!(ran.code, 0, "{column}: {ran:?}");
        }
        let ran = run_with(&db, &profile, &["job", "run-now", "--all", "--yes"]);
        assert!(ran.code == 1 && ran.err.contains("records when a job was created"), "{ran:?}");
        let ran = run_with(&db, &profile, &["work", "--until-empty", "--", "false"]);
        let recorded = "select count(*) from mails where attempts > 0 and status <> 'running'";
        assert_eq!(number(&db.connect().await, recorded).await, 3, "{column}: {ran:?}");
        assert!(ran.code == 1 && ran.err.contains("no job was done"), "{ran:?}");
    }
}

#[tokio::test]
async fn a_job_can_be_added_but_not_with_a_delay() {
    let db = mails("created_at").await;
    let profile = suggest(&db);
    let ran = run_with(&db, &profile, &["enqueue", "mail", "{}"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    let ran = run_with(&db, &profile, &["enqueue", "--in", "1h", "mail", "{}"]);
    assert!(ran.code == 1 && ran.err.contains("records when a job was created"), "{ran:?}");
    assert_eq!(
        number(&db.connect().await, "select count(*) from mails where created_at <= now()").await,
        4
    );
}

#[tokio::test]
async fn a_retried_job_waits_since_its_retry_or_else_the_preview_warns() {
    for has_update_time in [true, false] {
        let db = database().await;
        let table = "
            create table mails (id serial primary key, status text not null, attempts int not null default 0, last_error text,
              created_at timestamptz not null default now(), updated_at timestamptz not null default now(), sent_at timestamptz);
            insert into mails (status, attempts, last_error, created_at, updated_at)
            select 'dead', 10, 'no', now() - interval '2 days', now() - interval '47 h' from generate_series(1, 60);
            insert into mails (status, created_at, updated_at, sent_at) select 'sent', t, t, t
            from generate_series(now() - interval '1 h', now() - interval '10 s', '20 s') t;
            insert into mails (status) values ('pending');";
        let change = if has_update_time { "" } else { "alter table mails drop updated_at" };
        sql(&db.connect().await, &format!("{table} {change}")).await;
        let profile = suggest(&db);
        let retried = run_with(&db, &profile, &["job", "retry", "--all", "--yes"]);
        assert!(retried.out.contains("60 jobs retried"), "{retried:?}");
        assert_eq!(
            retried.err.contains("won't show when a job was retried"),
            !has_update_time,
            "{retried:?}"
        );
        let status: serde_json::Value = run_with(&db, &profile, &["status", "--json"]).out.parse().unwrap();
        let waited_s = status["queues"][0]["oldest_ready_job_age_seconds"]["value"].as_f64();
        assert_eq!(waited_s.unwrap_or_else(|| panic!("{status}")) < 3600.0, has_update_time);
    }
}
