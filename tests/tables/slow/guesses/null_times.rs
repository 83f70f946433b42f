//! A time that's null is no time, whatever the column's type or default.

use crate::support::own_table::{Own, waits_ten_minutes};

const PROFILE: &str = "table = 'tasks'
[states]
ready = 'pending'
running = 'running'
done = 'sent'
failed = 'failed'
[columns]
id = 'id'
status = 'status'
run_at = 'run_at'
";

#[tokio::test]
async fn a_null_epoch_is_not_in_the_future() {
    let own = Own::new(
        "create table tasks (id serial primary key, status text, created_at int8, run_at int8, sent_at int8);
         insert into tasks (status, created_at) select status, date_part('epoch', now() - age) * 1000
         from (values ('pending', interval '10 min'), ('failed', '30 days')) v(status, age)",
    )
    .await;
    let profile = own.profile(&format!("{PROFILE}created_at = 'created_at'\ndone_at = 'sent_at'"));
    assert!(waits_ten_minutes(&own.queue(&["--profile", &profile])));
    let ran = own.run(&["job", "retry", "--ended-since", "1h", "--yes", "--profile", &profile]);
    assert_ne!(ran.code, 2, "{ran:?}");
    assert_eq!(own.text("select status from tasks where id = 2").await, "failed");
}

const WITH_DEFAULT: &str = "
    create table tasks (id serial primary key, status text default 'pending', created_at timestamptz not null,
                        run_at timestamptz default now(), token uuid, locked_until timestamptz);
    insert into tasks (created_at, run_at) values (now() - interval '10 min', null);";

#[tokio::test]
async fn a_null_in_spite_of_a_default_waits_since_its_creation_and_keeps_its_place() {
    let own = Own::new(&format!("{WITH_DEFAULT} insert into tasks (created_at) values (now())")).await;
    let text = format!("{PROFILE}created_at = 'created_at'\n");
    let fenced = format!("fencing = 'token'\n{text}lease_token = 'token'\nlocked_until = 'locked_until'");
    for text in [&text, &fenced] {
        let queue = own.queue(&["--profile", &own.profile(text)]);
        assert!(waits_ten_minutes(&queue) && queue["ready"]["value"] == 2, "{text}: {queue}");
    }
    let (ran, order) = own.drain(&own.profile(&text), "echo $PGWAKE_JOB_ID >>$0");
    assert_eq!(order, "1\n2\n", "{ran:?}");
}

#[tokio::test]
async fn waiting_jobs_without_any_time_are_not_ok() {
    let own = Own::new(WITH_DEFAULT).await;
    let ran = own.run(&["check", "--profile", &own.profile(PROFILE)]);
    assert!(ran.code == 3 && ran.out.contains("no due time"), "{ran:?}");
}
