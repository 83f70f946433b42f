//! The figures of one sample, for tests of a profile's SQL. `status` watches for seconds, because a verdict needs rates.

use pgwake::diagnosis::Watch;
use pgwake::sampler::Sampler;
use serde_json::Value;

use super::Db;
use super::queue::patient;

/// The database's only queue, in the form of `status --json`.
pub fn figures(db: &Db) -> Value {
    // A thread of its own, so that callers needn't be async, and can report their caller's line.
    let mut status = std::thread::scope(|scope| scope.spawn(|| read(db)).join().unwrap());
    assert_eq!(status["queues"].as_array().map(Vec::len), Some(1), "{status}");
    status["queues"][0].take()
}

#[tokio::main(flavor = "current_thread")]
async fn read(db: &Db) -> Value {
    let setup = patient(db.conninfo());
    let tracker = Watch::new(setup.thresholds, 30.0);
    let mut sampler = Box::pin(Sampler::connect(setup)).await.unwrap();
    let samples = Box::pin(sampler.sample()).await.unwrap();
    pgwake::export::status(sampler.server(), &samples, &tracker)
}
