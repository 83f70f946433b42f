//! The five figures and the verdict of a real dashboard, in a short shift.

use crate::shifts::{Episode, Plan, play, tables};

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_short_shift_agrees_with_the_ledger() {
    play(Plan::on(tables::JOBS), &[Episode::Backlog, Episode::Crash]).await;
}
