//! Profiles that people write for their own tables: the shortest ones, and their mistakes.

use crate::support::own_table::{MAILS, Own};

const DOCUMENT: &str = include_str!("../../../../docs/reference/profiles.md");

#[tokio::test]
async fn the_table_and_the_meaning_of_ready_are_enough() {
    let own = Own::new(MAILS).await;
    for (ready, expected) in [("pending", 10), ("status = 'pending' and run_after <= now()", 7)] {
        let path = own.profile(&format!("table = \"mail_queue\"\nstates.ready = \"{ready}\""));
        let queue = own.queue(&["--profile", &path]);
        assert_eq!(queue["ready"]["value"], expected, "{ready}");
        assert!(queue["running"]["value"].is_null() && queue["failed"]["value"].is_null(), "{queue}");
    }
}

#[tokio::test]
async fn the_examples_of_the_manual_work() {
    let own = Own::new(&format!(
        "{MAILS}
         create table outbox (id serial primary key, topic text, created_at timestamp, published_at timestamp);
         insert into outbox (created_at, published_at) values ('2020-01-01', null), ('2020-01-01', '2020-01-02');
         create table documents (id serial primary key, changed_at timestamptz, indexed_at timestamptz);
         insert into documents (changed_at, indexed_at) values (now(), null), (now(), '2020-01-01'), (now(), now());"
    ))
    .await;
    let examples = DOCUMENT.split("```toml\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    let ready = |text| own.queue(&["--profile", &own.profile(text)])["ready"]["value"].clone();
    assert_eq!(examples.map(ready).collect::<Vec<_>>(), [7, 1, 2]);
}

#[tokio::test]
async fn check_reports_all_mistakes_at_once() {
    let own = Own::new(MAILS).await;
    let path = own.profile(
        r#"table = "mail_queue"
           columns = { id = "id", status = "status", run_at = "body", attempts = "atempts" }
           states = { ready = "Pending" }"#,
    );
    let ran = own.run(&["profile", "check", &path]);
    assert_eq!(ran.code, 1, "{ran:?}");
    for part in ["did you mean pending?", "body has the type text", "did you mean attempts?"] {
        assert!(ran.out.contains(part), "{part}: {}", ran.out);
    }
    assert!(!ran.out.contains("works here"), "{}", ran.out);
}

#[tokio::test]
async fn check_names_rows_in_no_state() {
    let own = Own::new(MAILS).await;
    let path = own.profile(
        r#"table = "mail_queue"
           columns = { id = "id", status = "status", run_at = "run_after" }
           states = { ready = "pending", done = "sent", failed = "failed" }"#,
    );
    let out = own.ok(&["profile", "check", &path]);
    assert!(out.contains("rows in no state: 'sending' (2 rows)"), "{out}");
    assert!(!out.contains("through an index"), "{out}");
}

#[tokio::test]
async fn a_boolean_column_is_a_condition() {
    let own = Own::new(
        "create table notes (id serial, open bool); insert into notes (open) values (true), (false)",
    )
    .await;
    let path = own.profile("table = 'notes'\nstates = { ready = 't.open', done = 'not t.open' }");
    assert_eq!(
        own.ok(&["job", "--list", "--state", "ready", "--ids", "--profile", &path]).lines().count(),
        1
    );
}

#[tokio::test]
async fn check_tries_the_statements_of_every_section() {
    let own = Own::new("create table notes (id serial primary key, due timestamptz)").await;
    let path = own.profile(
        "table = 'notes'
         channels_sql = 'select name from lost_channels'
         job.run_at = 't.due'
         states.ready = 't.due <= now()'
         workers.select = 'select * from lost_workers'
         leader.select = 'select name from lost_leader'
         history = [{ select = 'select * from lost_history limit $1' }]
         job_log = [{ select = 'select * from lost_log' }]
         recurring = [{ select = 'select * from lost_schedules' }]
         blocked = [{ key = 't.id', holder = 'select * from lost_keys' }]
         pauses = { table = 'lost_pauses', list = 'select * from lost_pauses' }",
    );
    let ran = own.run(&["profile", "check", &path]);
    for table in ["channels", "workers", "leader", "history", "log", "schedules", "keys", "pauses"] {
        assert!(ran.code == 1 && ran.out.contains(&format!("lost_{table}")), "{table}: {ran:?}");
    }
}
