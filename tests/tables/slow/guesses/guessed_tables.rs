//! `status` recognizes queues in tables that it has never seen, and each number is right or unknown.

use crate::support::own_table::{MAILS, Own, counts, waits_ten_minutes};
use crate::support::{DEADLINE, wait_until};

async fn assert_read(sql: &str, expected: &str) -> serde_json::Value {
    let queue = Own::new(sql).await.queue(&[]);
    assert_eq!(counts(&queue), expected, "{queue}");
    assert!(waits_ten_minutes(&queue), "{}", queue["oldest_ready_job_age_seconds"]);
    assert_eq!(queue["guessed"], true);
    queue
}

#[tokio::test]
async fn a_state_column_without_an_end_of_the_lease() {
    let queue = assert_read(MAILS, "7 3 2 4").await;
    assert_eq!(queue["expired"]["quality"], "unknown");
    assert!(queue["channel"].is_null());
}

#[tokio::test]
async fn an_enum_with_quoted_names_and_several_words_for_a_state() {
    let sql = r#"
create type "Step" as enum ('QUEUED', 'RETRYING', 'ACTIVE', 'COMPLETED', 'DEAD');
create table "Export Job" (
  tenant int, "jobId" serial, "jobState" "Step" not null default 'QUEUED', "retryCount" int default 0,
  "nextRunAt" timestamptz not null, "leaseExpiresAt" timestamptz, primary key (tenant, "jobId"));
insert into "Export Job" (tenant, "jobState", "nextRunAt", "leaseExpiresAt") values
  (1, 'QUEUED', now() - interval '10 min', null), (2, 'RETRYING', now(), null),
  (1, 'RETRYING', now() + interval '1 day', null), (1, 'DEAD', now(), null), (1, 'COMPLETED', now(), null),
  (1, 'ACTIVE', now(), now() - interval '1 min'), (2, 'ACTIVE', now(), now() + interval '1 day');"#;
    assert_eq!(assert_read(sql, "2 1 2 1").await["expired"]["value"], 1);
}

#[tokio::test]
async fn a_done_marker_behind_many_done_rows() {
    let sql = "
create table outbox (id bigserial primary key, topic text, payload jsonb,
                     created_at timestamptz not null default now(), processed_at timestamptz);
insert into outbox (created_at, processed_at)
select now() - interval '2 days', now() - interval '1 day' from generate_series(1, 100000);
insert into outbox (created_at) select now() - interval '10 min' from generate_series(1, 5);
analyze outbox;";
    let queue = Own::new(sql).await.queue(&[]);
    assert_eq!(queue["ready"]["value"], 5);
    assert!(waits_ten_minutes(&queue));
    assert!(queue["running"]["value"].is_null(), "the table doesn't say which rows are being sent");
}

#[tokio::test]
async fn a_lock_marker_with_milliseconds_and_attempts_that_are_used_up() {
    let sql = "
create table work_items (id serial primary key, payload text, available_at bigint not null, locked_at bigint,
                         attempts int not null default 0, max_attempts int not null default 3);
insert into work_items (available_at, locked_at, attempts)
select ms + shift * 1000, case when is_locked then ms end, attempts
from (select (extract(epoch from now()) * 1000)::bigint) now(ms),
     (values (-600, false, 0), (-5, false, 1), (86400, false, 0), (-700, true, 1), (-900, false, 3))
       v(shift, is_locked, attempts);";
    assert_read(sql, "2 1 1 1").await;
}

#[tokio::test]
async fn an_empty_table_is_opened() {
    let own = Own::new(&format!("{MAILS} truncate mail_queue")).await;
    assert_eq!(own.queue(&[])["ready"]["value"], 0);
}

#[tokio::test]
async fn rows_in_an_unknown_state_keep_the_verdict_from_healthy() {
    let sql = format!(
        "{MAILS} delete from mail_queue where status <> 'sent';
         insert into mail_queue (status) values ('limbo'), ('limbo')"
    );
    let own = Own::new(&sql).await;
    let queue = own.queue(&[]);
    assert_eq!(queue["other_states"]["value"]["limbo"], 2);
    assert_eq!(queue["diagnosis"]["name"], "unknown-state");
    own.execute("delete from mail_queue where status = 'limbo'").await;
    assert_ne!(own.queue(&[])["diagnosis"]["name"], "unknown-state");
}

/// Two jobs are ready and one is due in an hour. The newest was added just now. `now` is the application's clock.
fn without_zone(now: &str) -> String {
    format!(
        "create table tasks (id serial primary key, payload jsonb, status text not null default 'pending',
                             attempts int not null default 0, run_at timestamp not null, created_at timestamp);
         insert into tasks (run_at, created_at) values
           ({now} - interval '10 min', {now} - interval '10 min'), ({now} - interval '1 min', {now}),
           ({now} + interval '1 hour', {now});"
    )
}

#[tokio::test]
async fn times_without_a_zone_are_read_in_the_zone_that_the_rows_show() {
    for zone in ["America/New_York", "Asia/Tokyo"] {
        for now in ["timezone('UTC', now())", "localtimestamp"] {
            let queue = Own::in_zone(zone, &without_zone(now)).await.queue(&[]);
            assert!(counts(&queue).starts_with("2 1 "), "{zone}, {now}: {}", counts(&queue));
            assert!(waits_ten_minutes(&queue), "{zone}, {now}");
        }
    }
}

#[tokio::test]
async fn without_evidence_for_the_zone_the_age_is_unknown() {
    let sql = without_zone("localtimestamp - interval '3 days'");
    let queue = Own::in_zone("America/New_York", &sql).await.queue(&[]);
    assert_eq!(queue["oldest_ready_job_age_seconds"]["quality"], "unknown");
    assert_ne!(queue["diagnosis"]["level"], "ok");
}

#[tokio::test]
async fn the_channel_comes_from_a_trigger_or_from_a_session_that_listens() {
    let own = Own::new(MAILS).await;
    let listener = own.db.connect().await;
    listener.batch_execute("listen prices").await.unwrap();
    assert!(own.queue(&[])["channel"].is_null(), "an unrelated listener");
    listener.batch_execute("-- wakes; the mailer\nlisten new_mail").await.unwrap();
    assert_eq!(own.queue(&[])["channel"], "new_mail");
    own.execute(
        "create function wake() returns trigger language plpgsql
         as $$ begin perform pg_notify('from_trigger', ''); return null; end $$;
         create trigger wake after insert on mail_queue execute function wake()",
    )
    .await;
    assert_eq!(own.queue(&[])["channel"], "from_trigger");
}

#[tokio::test]
async fn ordinary_tables_are_not_opened() {
    let own = Own::new(
        "create table orders (id serial primary key, status text default 'pending', amount numeric,
                              created_at timestamptz default now(), processed_at timestamptz);
         create table invitations (id serial primary key, email text, status text default 'pending',
                                   expires_at timestamptz, sent_at timestamptz, attempts int);
         create table tasks (id serial primary key, title text, assignee_id int, status text default 'todo',
                             due_date date, completed_at timestamptz);
         create table hook_deliveries (id serial primary key, event_type text, payload jsonb, attempt int,
                                       success boolean default false, delivered_at timestamptz default now());
         create table schedules (id serial primary key, cron text, next_run_at timestamptz, payload jsonb,
                                 last_run_at timestamptz, locked_at timestamptz);",
    )
    .await;
    let ran = own.run(&["status"]);
    assert_eq!(ran.code, 1, "{}", ran.out);
    assert!(ran.err.contains("found no job queue in database"), "{}", ran.err);
}

#[tokio::test]
async fn numbers_for_states_are_read_only_as_far_as_the_rows_explain_them() {
    let own = Own::new(
        "create table queue (id serial primary key, status int not null, run_at timestamptz not null,
                             attempts int not null default 0, payload jsonb);
         insert into queue (status, run_at) values (0, now()), (0, now() + interval '1 day'), (3, now());",
    )
    .await;
    let queue = own.queue(&[]);
    assert_eq!(counts(&queue), "1 1 - -");
    assert_eq!(queue["other_states"]["value"]["3"], 1);
}

#[tokio::test]
async fn a_table_without_any_marker_raises_no_alert_until_it_is_confirmed() {
    let own = Own::new(
        "create table outbox (id serial primary key, payload jsonb not null, created_at timestamptz default now());
         insert into outbox (payload, created_at) select '1', now() - interval '1 day' from generate_series(1, 3);",
    )
    .await;
    let queue = own.queue(&[]);
    assert_eq!(queue["ready"]["value"], 3);
    assert_eq!(queue["diagnosis"]["level"], "unknown", "it may be a log that change data capture reads");
    assert!(queue["diagnosis"].to_string().contains("press e to confirm this"), "{queue}");

    let alerts = |options: &[&str]| {
        !matches!(own.queue(options)["diagnosis"]["level"].as_str(), Some("ok" | "unknown"))
    };
    assert!(alerts(&["--table", "outbox"]));
    assert!(alerts(&["--profile", &own.profile(&own.ok(&["profile", "suggest", "outbox"]))]));
    own.execute("delete from outbox where id = 1").await;
    wait_until("the statistics to show the deleted row", DEADLINE, async || alerts(&[]).then_some(()))
        .await;
}

#[tokio::test]
async fn a_flag_for_errors_the_last_change_and_a_default_in_seconds_are_used() {
    let sql = "
create table mail_outbox (id serial primary key, payload jsonb, delivered bool not null default false,
                     has_error bool not null, created_at timestamptz default now() - interval '10 min');
insert into mail_outbox (has_error) values (true), (true), (false);
create table sync_jobs (id serial primary key, payload jsonb, state text, retries int, mtime timestamptz not null);
insert into sync_jobs (state, mtime) values ('queued', now() - interval '10 min'), ('done', now() - interval '1 day');
create table pdf_jobs (key text primary key, status text, scheduled int not null default extract(epoch from now()));
insert into pdf_jobs values ('a', 'active', 0), ('b', 'queued', extract(epoch from now()) - 600);";
    let queues = Own::new(sql).await.queues(&[]);
    for (name, failed) in [("mail_outbox", 2), ("sync_jobs", 0), ("pdf_jobs", 0)] {
        let queue = queues.iter().find(|queue| queue["queue"] == name).expect(name);
        assert_eq!(queue["ready"]["value"], 1, "{name}");
        assert_eq!(queue["failed"]["value"], failed, "{name}");
        assert!(waits_ten_minutes(queue), "{name}");
    }
}

#[tokio::test]
async fn an_open_question_pages_only_if_no_column_could_answer_it() {
    let sql = "create table letters (id serial primary key, created_at timestamptz, fresh bool);
               insert into letters (created_at, fresh) select now() - interval '1 hour', false from generate_series(1, 30)";
    let own = Own::new(sql).await;
    let ran = own.run(&["check", "--table", "letters"]);
    assert!(ran.code == 3 && ran.out.contains("the column fresh"), "{}", ran.out);
    own.execute("alter table letters drop fresh").await;
    let ran = own.run(&["check", "--table", "letters"]);
    assert!(ran.code == 2 && ran.out.contains("assuming that every row waits"), "{}", ran.out);
}

#[tokio::test]
async fn a_column_that_ends_in_type_is_the_type_if_it_is_always_filled_and_names_nothing_else() {
    for (column, value, is_type) in [
        ("operation_type", "'op' || n % 3", true),
        ("\"syncKind\"", "'op' || n % 3", true),
        ("operation_type", "nullif('op' || n % 3, 'op0')", false),
        ("error_type", "'op' || n % 3", false),
        ("content_type", "'op' || n % 3", false),
        ("user_type", "'op' || n % 3", false),
        ("file_kind", "'op' || n % 3", false),
    ] {
        let own = Own::new(&format!(
            "create table jobs (id serial primary key, status text default 'pending', attempts int default 0, payload jsonb,
                                created_at timestamptz default now(), {column} text);
             insert into jobs ({column}) select {value} from generate_series(1, 30) n"
        ))
        .await;
        let types = own.ok(&["job", "--types", "--table", "jobs"]);
        assert_eq!(types.contains("op1"), is_type, "{column} = {value}: {types}");
    }
}
