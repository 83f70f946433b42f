//! Memory over three hours with 2,000 types, and 500 workers whose names change every minute.

use std::process::Command;

use pgwake::model::*;
use pgwake::tui::state::{Msg, update};
use pgwake::tui::{Theme, screenshot};

use crate::fixtures::{self, now_at};
use crate::measures::memory;

/// Set in the process that is measured.
pub const CHILD: &str = "PGWAKE_BENCH_CHURN";

const SECONDS: u64 = 3 * 3_600;
const WORKERS: u64 = 500;
const TYPES: u64 = 2_000;
/// A sample has only so many types, so they take turns.
const TYPES_AT_ONCE: u64 = 200;
const SIZE: (u16, u16) = (120, 36);

fn sample(second: u64) -> Sample {
    let mut sample = fixtures::flowing(second, 500.0, 500.0, second % 90);
    let at = sample.taken_at;
    let workers = Vec::from_iter((0..WORKERS).map(|n| format!("pod-{}-{n}", second / 60)));
    let types = Vec::from_iter((0..TYPES_AT_ONCE).map(|n| format!("type-{}", (second * 7 + n) % TYPES)));
    let mut leases = Vec::new();
    for (n, name) in (0..).zip(&workers).filter(|(n, _)| !(n + second).is_multiple_of(3)) {
        let job_type = types[n as usize % types.len()].clone();
        leases.push(Lease { job_type, ..fixtures::lease(second, second * WORKERS + n, name, 0, 60) });
    }
    fixtures::hold(&mut sample, leases, &[]);
    sample.workers =
        Reading::exact(workers.iter().map(|name| fixtures::worker_row(name, second, 0)).collect(), at);
    let mut attempts = Attempts { has_successes: true, is_whole: true, ..Attempts::default() };
    for (n, name) in (0..).zip(&types) {
        let tally = Tally { succeeded: 10 + (second + n) % 30, failed: 0 };
        let outcomes = Outcomes {
            just_now: tally,
            last_minute: tally,
            last_success_s: Some(1.0),
            ..Outcomes::default()
        };
        attempts.types.push(TypeOutcomes { job_type: name.clone(), outcomes, ..TypeOutcomes::default() });
    }
    sample.activity.attempts = Reading::exact(attempts, at);
    let counts = Vec::from_iter(types.iter().map(|name| (name.as_str(), second % 3, None)));
    for state in [JobState::Ready, JobState::Running] {
        sample.groups.by_type.insert(state, fixtures::looked(second, false, &counts));
    }
    sample
}

pub fn child() {
    let theme = Theme::load("dark").unwrap();
    let mut app = fixtures::connected(fixtures::setup());
    update(&mut app, Msg::Resize(SIZE.0, SIZE.1), now_at(0.3));
    for second in 1..=SECONDS {
        fixtures::send(&mut app, second as f64, Message::Sample(Box::new(sample(second))));
        if second.is_multiple_of(10) {
            screenshot::screen(&mut app, SIZE, now_at(second as f64 + 0.2), &theme);
        }
        if second == 60 || second.is_multiple_of(1_800) {
            println!("  after {} min: {:.1} MiB resident", second / 60, memory("self", "VmRSS"));
        }
    }
}

pub fn all() {
    println!("three hours of samples with 2,000 types, and 500 workers whose names change every minute:");
    assert!(Command::new(std::env::current_exe().unwrap()).env(CHILD, "1").status().unwrap().success());
}
