//! Shifts: whole incidents on one table. One real dashboard stays open throughout, beside workers that keep a ledger of
//! their claims and runs. The ledger is the only source of expected values.
//!
//! | file | what it has |
//! |---|---|
//! | `tables` | the tables, and their applications' SQL |
//! | `application` | the producer and the workers |
//! | `ledger` | what they did, and when |
//! | `frame`, `figures` | what the screen says, and whether that agrees with the ledger |
//! | `workers` | what the screens say about the workers |
//! | `shift` | the dashboard, and the questions that follow every episode |
//! | `episodes` | the faults, and the keys that end them |
#![allow(dead_code)]

mod application;
mod episodes;
mod figures;
mod frame;
mod ledger;
mod shift;
pub mod tables;
mod workers;

pub use episodes::Episode;
pub use shift::Plan;

pub async fn play(plan: Plan, episodes: &[Episode]) {
    let mut shift = shift::Shift::begin(plan).await;
    for episode in episodes {
        shift.log.push(*episode);
        let before = shift.application.worker_names();
        episode.play(&mut shift).await;
        shift.ask_after_episode().await;
        workers::compare(&mut shift, &before).await;
    }
}

/// As many orders as there are episodes, in which each episode follows each other one.
///
/// The first order takes them from both ends in turn, and each further one shifts it by one. With an even number, that
/// gives every pair once.
pub fn orders(seed: u64) -> Vec<Vec<Episode>> {
    let mut episodes = Episode::ALL;
    fastrand::Rng::with_seed(seed).shuffle(&mut episodes);
    let count = episodes.len();
    let mut orders = Vec::new();
    for shift in 0..count {
        let place = |step: usize| if step % 2 == 1 { step.div_ceil(2) } else { count - step / 2 };
        orders.push((0..count).map(|step| episodes[(place(step) + shift) % count]).collect());
    }
    orders
}
