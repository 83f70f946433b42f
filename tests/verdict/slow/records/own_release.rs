//! Most libraries record a release as a failed attempt. The dashboard that made it knows better.

use crate::program::Screen;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

#[tokio::test(flavor = "multi_thread")]
async fn released_jobs_with_random_ids_are_no_failures() {
    let table = Table::of("pg-boss").await;
    table.add("done", 3, "'mail'").await;
    table
        .sql("select public.add_jobs(40, 'mail', 'active', now() - interval '1 h', now() - interval '1 h')")
        .await;
    // Waiting for their retry, the jobs would be late at once.
    table.sql("update pgboss.job set retry_delay = 3600").await;
    let args = table.args(Whole, &["--interval", "1s"]);
    let mut screen = Screen::start(&args.iter().map(String::as_str).collect::<Vec<_>>(), &[], (140, 42));
    screen.wait_for("leases stay expired");
    screen.press("3");
    screen.wait("the leases", |text| text.contains("Leases") && text.contains("attempts"));
    screen.press("R");
    screen
        .wait("the question", |text| text.contains("40 expired leases") && text.contains("Enter confirm"));
    screen.press("\r");
    screen.wait_for("40 jobs released");
    // The read that finds these failures has the releases, too.
    table.sql("select public.add_jobs(20, 'report', 'failed', now(), now(), now(), 'no paper')").await;
    let shown = screen.wait("failures", |text| text.lines().take(5).any(|line| line.contains("jobs fail")));
    let top: String = shown.lines().take(5).collect();
    assert!(top.contains("report") && !top.contains("mail"), "{shown}");
}
