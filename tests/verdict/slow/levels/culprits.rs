//! Whom the verdict blames for jobs that wait.

use crate::support::levels::{TABLE, done, running, table, waiting};
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

#[tokio::test]
async fn failures_that_are_over_follow_a_queue_that_stands_still() {
    let history = "insert into jobs (kind, status, attempts, last_error, run_at, locked_at, locked_by, finished_at)
        select kind, case when bad then 'failed' else 'done' end, 1, case when bad then 'no VAT rate' end, t, t, 'w1', t + '1 s'
        from generate_series(900, 150, -1) ago,
             lateral (select now() - ago * interval '1 s' t, (array['invoice', 'mail', 'thumb'])[1 + ago % 3] kind) a,
             lateral (select kind = 'invoice' and ago between 300 and 700 bad) b;";
    let own =
        table(&[history.to_owned(), running("140 s").repeat(6), waiting(300, "thumb", "130 s")]).await;
    let queue = own.queue(&TABLE);
    let names =
        Vec::from_iter(queue["problems"].as_array().unwrap().iter().map(|problem| &problem["name"]));
    assert!(names.iter().any(|name| *name == "failing"), "{names:?}");
    assert_ne!(queue["diagnosis"]["name"], "failing", "{names:?}");
    assert!(
        queue["diagnosis"]["detail"].as_str().unwrap().starts_with("mail holds 6 of 6 leases"),
        "{queue}"
    );
}

#[tokio::test]
async fn a_named_queue_whose_types_all_wait_is_named_with_all_its_jobs() {
    let table = Table::of("oban").await;
    table
        .sql(
            "truncate oban_jobs;
             select add_ready(40, 'refund', '8 min'), add_ready(260, 'charge', '7 min');
             update oban_jobs set queue = 'payments';
             insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, inserted_at, scheduled_at, attempted_at, completed_at)
             select 'completed', 'mailers', 'mail', '{}', 1, 1, t, t, t, t
             from generate_series(300, 0, -1) n, lateral (select now() at time zone 'UTC' - n * interval '2 s') e(t)",
        )
        .await;
    let ran = table.run(Whole, &["check"]);
    assert!(
        ran.code == 2 && ran.out.contains("the queue payments stands still · 300 jobs wait"),
        "{ran:?}"
    );
}

#[tokio::test]
async fn check_names_a_stuck_job_however_long_its_line_is() {
    let name = "com.example.billing.invoices.".repeat(3) + "Export";
    let rename = format!("update jobs set kind = '{name}';");
    let own =
        table(&[done("1 s", "1 s"), running("2 hours").repeat(3), waiting(30, "mail", "3 min"), rename])
            .await;
    let line = own.run(&[&["check", "--timeout", "60s"], &TABLE[..]].concat()).out;
    assert!((21..=23).any(|id| line.contains(&format!("job {id} ("))), "{line}");
}

#[tokio::test]
async fn a_long_job_of_another_queue_is_not_blamed_for_the_queue_that_stands() {
    let mut table = Table::of("oban").await;
    table
        .sql(
            "truncate oban_jobs;
             select add_ready(90, 'mail', '3 min');
             update oban_jobs set queue = 'mailers';
             insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, inserted_at, scheduled_at, attempted_at, completed_at)
             select 'completed', 'mailers', 'mail', '{}', 1, 1, t, t, t, t
             from generate_series(400, 181, -1) n, lateral (select now() at time zone 'UTC' - n * interval '1 s') e(t);
             insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, attempted_by, inserted_at, scheduled_at, attempted_at)
             select 'executing', 'reports', 'report', '{}', 1, 1, '{shop@b,1}', t, t, t
             from (select now() at time zone 'UTC' - interval '4 min') e(t)",
        )
        .await;
    // Every session here is newer than the report, as after a restart. So this role doesn't see them.
    let role = format!("{}_reader", table.db.name);
    table.sql(&format!("create role {role} login in role pg_read_all_data")).await;
    table.connect_as(&role);
    let _node = table.db.connect().await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("the queue mailers stands"), "{ran:?}");
    assert!(!ran.out.contains("nothing finishes"), "{ran:?}");
}
