//! A whole shift on each table. `PGWAKE_SHIFT_SEED=7` plays the episodes in other orders.

mod both_tables;
mod shop;

use crate::shifts::tables::{DELETING, JOBS, LEASED_OUTBOX, PLAIN_OUTBOX};
use crate::shifts::{Episode, Plan, orders, play};

async fn shift(number: usize, plan: Plan) {
    let seed = std::env::var("PGWAKE_SHIFT_SEED").map_or(1, |seed| seed.parse().unwrap());
    play(plan, &orders(seed)[number]).await;
}

#[test]
fn each_episode_follows_each_other_one() {
    let orders = orders(1);
    for first in Episode::ALL {
        for next in Episode::ALL.into_iter().filter(|next| *next != first) {
            assert!(
                orders.iter().any(|order| order.windows(2).any(|pair| pair == [first, next])),
                "{first:?}, {next:?}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn jobs_with_wake_ups() {
    shift(0, Plan::on(JOBS)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_outbox_with_leases_and_tokens() {
    shift(1, Plan::on(LEASED_OUTBOX)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_plain_outbox_with_row_locks() {
    shift(2, Plan::on(PLAIN_OUTBOX)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_table_that_deletes_finished_jobs() {
    shift(3, Plan::on(DELETING)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn without_pg_stat_statements() {
    shift(4, Plan { has_statement_statistics: false, ..Plan::on(LEASED_OUTBOX) }).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn with_the_default_limits_and_intervals() {
    shift(5, Plan { has_default_limits: true, ..Plan::on(JOBS) }).await;
}
