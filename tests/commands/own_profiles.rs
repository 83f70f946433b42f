//! Profiles that people write for their own tables: the shortest ones, their mistakes, and their actions.

use super::own_table::{MAILS, Own, counts};

const DOCUMENT: &str = include_str!("../../docs/profiles.md");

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
async fn check_names_rows_in_no_state_and_an_index_that_can_be_created() {
    let own = Own::new(MAILS).await;
    let path = own.profile(
        r#"table = "mail_queue"
           columns = { id = "id", status = "status", run_at = "run_after" }
           states = { ready = "pending", done = "sent", failed = "failed" }"#,
    );
    let out = own.ok(&["profile", "check", &path]);
    assert!(out.contains("rows in no state: 'sending' (2 rows)"), "{out}");
    assert!(!out.contains("through an index"), "{out}");
    let indexes: Vec<&str> = out.lines().filter_map(|line| line.trim().strip_prefix("add: ")).collect();
    assert!(!indexes.is_empty(), "{out}");
    for index in indexes {
        own.execute(index).await;
    }
}

#[tokio::test]
async fn release_and_retry_change_the_markers_of_the_named_jobs() {
    let own = Own::new(
        "create table crawl_jobs (id int primary key, url text, run_at timestamptz not null default now(),
           locked_at timestamptz, locked_by text, attempts int not null, max_attempts int not null default 3,
           failed_at timestamptz);
         insert into crawl_jobs (id, locked_at, locked_by, attempts, failed_at) values
           (1, now(), 'a', 1, null), (2, now(), 'b', 1, null), (3, null, null, 3, now()), (4, null, null, 3, now());",
    )
    .await;
    let path = own.profile(&own.ok(&["profile", "suggest", "crawl_jobs"]));
    assert_eq!(counts(&own.queue(&["--profile", &path])), "0 0 2 2");
    own.ok(&["job", "release", "1", "--profile", &path, "--yes", "--live"]);
    own.ok(&["job", "retry", "3", "--profile", &path, "--yes", "--live"]);
    let claimable = "select array_agg(id order by id) from crawl_jobs
                     where locked_at is null and locked_by is null and failed_at is null
                       and attempts < max_attempts and run_at <= now()";
    assert_eq!(own.text(claimable).await, "{1,3}");
    assert_eq!(counts(&own.queue(&["--profile", &path])), "2 0 1 1");
}
