//! A sampler that runs for long follows a table that it can't read in one pass.

use std::time::Duration;

use pgwake::model::{Quality, Sample};
use pgwake::sampler::{Sampler, Setup};

use crate::support::queue::{conninfo, number};
use crate::support::sized_table::{CAP, SMALL, Table};
use crate::support::{DEADLINE, wait_until};

/// A sampler whose first look is over.
async fn watch(table: &Table, pages: i64) -> Sampler {
    let mut setup = Setup::new(conninfo(table.db.conninfo()));
    setup.sampling.probe_timeout = Duration::from_secs(8);
    setup.sampling.pages = pages;
    setup.sampling.cap = CAP.cast_signed();
    let mut sampler = Sampler::connect(setup).await.unwrap();
    for _ in 0..3 {
        sampler.sample().await.unwrap();
    }
    sampler
}

async fn until(sampler: &mut Sampler, what: &str, holds: impl Fn(&Sample) -> bool) -> Sample {
    wait_until(what, DEADLINE * 2, async || Some(sampler.sample().await.unwrap().remove(0)).filter(&holds))
        .await
}

fn oldest(sample: &Sample) -> Option<f64> {
    sample.vitals.oldest_ready.current().copied().flatten()
}

#[tokio::test]
async fn a_sweep_finds_late_jobs_in_the_middle_of_a_table_and_sees_them_go() {
    let table = Table::of("delayed-job").await;
    table.add("failed", SMALL * 2, "'mail', 'no'").await;
    table.sql("analyze").await;
    let mut sampler = watch(&table, 1).await;
    let swept = until(&mut sampler, "a whole sweep", |s| s.counts.ready.current() == Some(&0)).await;
    assert_eq!(swept.counts.ready.quality(), Quality::Estimate);
    assert!(swept.counts.ready.at() < Some(swept.taken_at), "it's dated by its oldest page");
    // The new jobs take the place of those that VACUUM has removed.
    table.sql("delete from delayed_jobs where id % 20000 between 5000 and 5200").await;
    table.sql("vacuum delayed_jobs").await;
    table.add_late(50, "mail").await;
    until(&mut sampler, "the late jobs", |s| {
        s.counts.ready.current() == Some(&50) && oldest(s) >= Some(2_400.0)
    })
    .await;
    table.sql("delete from delayed_jobs where failed_at is null").await;
    until(&mut sampler, "their end", |s| s.vitals.oldest_ready.current() == Some(&None)).await;
}

#[tokio::test]
async fn a_backlog_that_vanishes_is_never_reported_as_late() {
    let table = Table::of("laravel").await;
    table.add_late(SMALL * 2, "mail").await;
    table.sql("analyze").await;
    let mut sampler = watch(&table, 300).await;
    table.sql("delete from jobs").await;
    wait_until("an empty queue", DEADLINE, async || {
        let sample = sampler.sample().await.unwrap().remove(0);
        assert_eq!(oldest(&sample), None, "no page confirms a job");
        (sample.counts.ready.current() == Some(&0)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn finished_jobs_are_seen_whether_they_stay_or_are_deleted() {
    for (name, finish) in [
        ("laravel", "delete from jobs where id = (select min(id) from jobs)"),
        (
            "procrastinate",
            "update procrastinate_jobs set status = 'succeeded'
             where id = (select min(id) from procrastinate_jobs where status = 'todo')",
        ),
    ] {
        let table = Table::of(name).await;
        table.add_late(SMALL * 2, "mail").await;
        table.sql("analyze").await;
        let mut sampler = watch(&table, 5).await;
        wait_until("jobs that finish", DEADLINE, async || {
            table.sql(finish).await;
            let sample = sampler.sample().await.unwrap().remove(0);
            sample.survey?.last_finish
        })
        .await;
    }
}

/// The pages of the job table that the server has handed out, once the sampler's session has reported them.
async fn pages_read_by(sampler: Sampler, table: &Table) -> i64 {
    drop(sampler);
    let others = "select count(*) from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid()
                  and backend_type = 'client backend'";
    wait_until("the session's end", DEADLINE, async || {
        (number(&table.client, others).await == 0).then_some(())
    })
    .await;
    // This session reports its own reads, such as those of ANALYZE, a second or more later. The second term has those.
    let fetched = "select pg_stat_get_blocks_fetched('delayed_jobs'::regclass)
                   + pg_stat_get_xact_blocks_fetched('delayed_jobs'::regclass)";
    number(&table.client, fetched).await
}

#[tokio::test]
async fn later_passes_read_few_pages_of_a_large_table() {
    const PASSES: i64 = 10;
    let table = Table::of("delayed-job").await;
    // The pages that autovacuum reads would count, too.
    table.sql("alter table delayed_jobs set (autovacuum_enabled = off)").await;
    table.add_late(SMALL * 8, "mail").await;
    table.sql("analyze").await;
    let pages = number(&table.client, "select pg_relation_size('delayed_jobs') / 8192").await;
    let before = pages_read_by(watch(&table, 1).await, &table).await;
    let mut sampler = watch(&table, 1).await;
    for _ in 0..PASSES {
        sampler.sample().await.unwrap();
    }
    let read = pages_read_by(sampler, &table).await - before;
    // The counts read the table once, and so does the look at its past.
    assert!(read < pages * 3, "{} passes read {read} pages of {pages}", PASSES + 3);
}
