//! What one look at a hand-written table learns from its rows, and where it has to stay unsure.

use serde_json::Value;

use crate::support::own_table::{MAILS, Own, counts, waits_ten_minutes};

async fn read(sql: &str) -> Value {
    Own::new(sql).await.queue(&[])
}

async fn assert_read(sql: &str, expected: &str) {
    let queue = read(sql).await;
    assert_eq!(counts(&queue), expected, "{sql}");
    assert_eq!(queue["ready"]["quality"], "exact", "{sql}");
    assert!(waits_ten_minutes(&queue), "{}", queue["oldest_ready_job_age_seconds"]);
}

#[tokio::test]
async fn a_lock_time_that_no_row_lacks_is_the_due_time() {
    for column in ["locked_until timestamptz", "locked_at timestamptz"] {
        let sql = format!(
            "create table print_queue ({column}, id serial primary key, payload jsonb);
             insert into print_queue values (now() - interval '10 min'), (now()), (now() + interval '1 day')"
        );
        assert_read(&sql, "2 - - -").await;
    }
}

#[tokio::test]
async fn numbers_mark_rows_and_an_action_writes_them() {
    let own = Own::new(
        "create table sms_queue (id serial primary key, payload text, created_at timestamptz default now(),
                                 sent int default 0, locked smallint not null default 0, failed int not null default 0);
         insert into sms_queue (sent, locked) values (0, 0), (null, 0), (0, 1), (1, 1), (1, 0)",
    )
    .await;
    assert_eq!(counts(&own.queue(&[])), "2 0 1 0");
    let profile = own.profile(&own.ok(&["profile", "suggest", "sms_queue"]));
    own.ok(&["job", "give-up", "1", "--yes", "--profile", &profile]);
    assert_eq!(own.text("select failed from sms_queue where id = 1").await, "1");
}

#[tokio::test]
async fn an_untried_job_without_a_due_time_is_due_now() {
    for default in ["", "default now()"] {
        let sql = format!(
            "create table push_queue (id serial primary key, payload text, tries int not null default 0,
                                      created_at timestamptz not null, next_try timestamptz {default});
             insert into push_queue (tries, created_at, next_try) values
               (0, now() - interval '10 min', null), (1, now() - interval '1 hour', now()), (1, now(), now() + interval '1 day')"
        );
        assert_read(&sql, "2 1 - -").await;
    }
}

#[tokio::test]
async fn a_due_time_can_be_a_date() {
    let sql = "
create table letter_queue (id serial primary key, payload text, status text default 'pending', send_on date not null,
                           created_at timestamptz not null default now() - interval '10 min');
insert into letter_queue (send_on) values (current_date - 1), (current_date + 3), (current_date + 4)";
    assert_read(sql, "1 2 0 0").await;
}

#[tokio::test]
async fn a_table_of_states_gives_their_words() {
    let sql = "
create table states (id int primary key, about text, name text);
insert into states values (1, 'all went well', 'Done'), (2, null, 'In progress'), (3, null, 'Failed'), (4, null, 'Queued');
create table export_jobs (id serial primary key, payload jsonb, status_id int not null references states,
                          created_at timestamptz default now() - interval '10 min');
insert into export_jobs (status_id) values (1), (2), (3), (3), (4), (4), (4)";
    assert_read(sql, "3 0 1 2").await;
}

#[tokio::test]
async fn an_idle_table_without_a_default_is_a_queue() {
    for (kind, done) in [("text", "'COMPLETED'"), ("int", "2")] {
        let own = Own::new(&format!(
            "create table scan_jobs (id serial primary key, status {kind} not null, attempts int, finished_at timestamptz)"
        ))
        .await;
        assert_eq!(own.queue(&[])["ready"]["value"], 0);
        own.execute(&format!("insert into scan_jobs values (1, {done}, 1, now())")).await;
        assert_eq!(own.queue(&[])["ready"]["value"], 0);
    }
}

#[tokio::test]
async fn no_figure_is_exact_while_failed_jobs_may_be_tried_again() {
    let table = format!(
        "{MAILS} alter table mail_queue add updated_at timestamptz default now();
         update mail_queue set attempts = 3 where status = 'failed';"
    );
    assert_read(&table, "7 3 2 4").await;
    let one = "id = (select min(id) from mail_queue where status = 'failed')";
    let due_ahead = format!("update mail_queue set updated_at = run_after - interval '1 min' where {one};");
    // All have the table's highest count of attempts.
    assert_read(&format!("{table} {due_ahead}"), "7 3 2 4").await;
    for change in [
        format!("update mail_queue set attempts = 1 where {one}"),
        format!("{due_ahead} update mail_queue set attempts = 1 where status = 'failed'"),
    ] {
        let queue = read(&format!("{table} {change}")).await;
        assert_eq!(queue["other_states"]["value"]["failed"], 4, "{change}");
        for figure in ["ready", "scheduled", "failed", "oldest_ready_job_age_seconds"] {
            assert_ne!(queue[figure]["quality"], "exact", "{change}: {figure}");
        }
    }
}

#[tokio::test]
async fn logs_and_steps_stay_closed_and_the_most_certain_queue_comes_first() {
    let parts =
        "id serial primary key, status text default 'queued', attempt int, payload jsonb, error text";
    let own = Own::new(&format!(
        "{MAILS}
         create table job_events ({parts}, job_id int);
         create table job_steps ({parts}, job_id int, position int);
         create table task_outcomes ({parts}, task_id int);
         create table mail_queue_archive (like mail_queue including all);
         create table hook_calls (id serial primary key, status text, attempt int, payload jsonb, error text);
         insert into hook_calls (status) values ('success'), ('failed');
         create table avatar_jobs (id serial primary key, status text default 'queued', attempts int)"
    ))
    .await;
    let names: Vec<Value> = own.queues(&[]).iter().map(|queue| queue["queue"].clone()).collect();
    assert_eq!(names, ["mail_queue", "avatar_jobs"]);
}

#[tokio::test]
async fn rows_with_an_unexplained_end_are_unclear() {
    let queue = read(
        "create table pings (id serial primary key, error text, sent_at timestamptz, dismissed_at timestamptz);
         create index on pings (id) where sent_at is null;
         insert into pings (dismissed_at) values (null), (null), (now())",
    )
    .await;
    assert_eq!(queue["ready"]["value"], 2);
    assert_eq!(queue["ready"]["quality"], "at_least");
}
