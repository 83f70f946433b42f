//! A retry that finds only jobs in their back-off leads to "run now".

use crate::program::Screen;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_of_a_cause_whose_jobs_back_off_offers_to_run_them_now() {
    let table = Table::of("oban").await;
    table
        .sql(
            "truncate oban_jobs; select add_scheduled(30, 'hook');
             update oban_jobs set state = 'retryable', attempt = 1, attempted_at = now() at time zone 'UTC',
                                  errors = array['{\"error\": \"KeyError\"}'::jsonb];
             select add_scheduled(4, 'hook')",
        )
        .await;
    let refused = format!("{:?}", table.run(Whole, &["job", "retry", "--error", "KeyError", "--yes"]));
    assert!(refused.contains("30 jobs left alone") && refused.contains("job run-now"), "{refused}");

    let mut screen = Screen::start(&[table.db.conninfo()], &[], (120, 36));
    screen.wait_for("Oldest ready");
    screen.press("f");
    screen.wait_for("Why jobs");
    screen.wait_for("KeyError");
    screen.press("a");
    screen.wait_for("u run those that wait now");
    screen.press("u");
    screen.wait_for("30 scheduled jobs");
}
