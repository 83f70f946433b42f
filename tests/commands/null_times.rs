//! A time that's null is no time, whatever the column's type or default.

use super::own_table::{Own, waits_ten_minutes};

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
