//! "Healthy" needs evidence that jobs start, succeed and end. The headline, `check` and the metrics agree on what's missing.

use std::time::Duration;

use chrono::TimeDelta;
use pgwake::config::Thresholds;
use pgwake::diagnosis::Diagnosis;
use pgwake::diagnosis::check::{Ranges, check};
use pgwake::diagnosis::{Level, Watch};
use pgwake::export::metrics::render;
use pgwake::model::*;

use super::fixtures::*;

struct Said {
    headline: Diagnosis,
    check: String,
    is_unknown_in_metrics: bool,
}

/// What the outputs say about a library's queue, which pgwake has watched for a second.
fn said(change: impl Fn(&mut Sample)) -> Said {
    let mut sample = quiet(END);
    let at = sample.taken_at;
    sample.ways.is_foreign = true;
    sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
    sample.flow.failed = Reading::default();
    sample.activity.attempts = Reading::exact(Attempts::default(), at);
    sample.activity.pace = Some(Pace { known_since: Some(at - TimeDelta::seconds(1)), ..Pace::default() });
    change(&mut sample);
    let mut tracker = Watch::new(Thresholds::default(), 30.0);
    tracker.observe(&sample, None);
    let mut exporter = Watch::new(Thresholds::default(), 30.0);
    exporter.add(Message::Link(Link::Up(Box::new(server()))), Duration::ZERO);
    exporter.add(Message::Sample(Box::new(sample.clone())), Duration::ZERO);
    let page = render(&exporter, Duration::ZERO);
    let metric = page.lines().find(|line| line.starts_with("pgwake_health_unknown")).unwrap();
    Said {
        headline: tracker.diagnose(&sample),
        check: check(&[sample], &tracker, &Ranges::default()).1,
        is_unknown_in_metrics: metric.ends_with(" 1"),
    }
}

fn with_waiting_jobs(sample: &mut Sample) {
    sample.counts.ready = Reading::exact(4, sample.taken_at);
    sample.vitals.oldest_ready = Reading::exact(Some(4.0), sample.taken_at);
}

#[test]
fn the_healthy_line_gives_its_evidence() {
    let found = said(|s| {
        with_waiting_jobs(s);
        s.activity.pace.as_mut().unwrap().last_progress = Some(s.taken_at);
        let all = Outcomes { last_minute: Tally { succeeded: 97, failed: 3 }, ..Outcomes::default() };
        s.activity.attempts =
            Reading::exact(Attempts { has_successes: true, all, ..Attempts::default() }, s.taken_at);
    });
    assert_eq!(found.headline.name, "healthy");
    assert!(
        found.headline.detail.contains("workers take jobs · 97 of 100 succeeded"),
        "{:?}",
        found.headline
    );
}

#[test]
fn what_the_table_lacks_is_named_and_what_pgwake_missed_is_unknown() {
    let lacks =
        said(|s| s.counts.running = Reading::unknown(Trouble::NotApplicable("no such state".to_owned())));
    assert_eq!((lacks.headline.level, lacks.is_unknown_in_metrics), (Level::Ok, false));
    assert!(lacks.headline.detail.contains("can't see running jobs"), "{:?}", lacks.headline);
    assert!(
        lacks.check.starts_with("PGWAKE OK") && lacks.check.contains("running jobs"),
        "{}",
        lacks.check
    );
    for why in [Trouble::TimedOut, Trouble::NoPrivilege, Trouble::Skipped("no index".to_owned())] {
        let missed = said(|s| s.counts.running = Reading::unknown(why.clone()));
        assert_eq!((missed.headline.level, missed.is_unknown_in_metrics), (Level::Unknown, true), "{why}");
        assert!(missed.check.starts_with("PGWAKE UNKNOWN"), "{}", missed.check);
    }
}

#[test]
fn an_ok_says_that_no_due_job_was_seen_to_start() {
    let found = said(with_waiting_jobs);
    assert_eq!(found.headline.name, "waiting");
    assert!(
        found.check.starts_with("PGWAKE OK") && found.check.contains("no job was seen to start"),
        "{}",
        found.check
    );
}

#[test]
fn one_long_job_doesnt_prove_that_nothing_finished_before_pgwake_came() {
    let found = said(|s| {
        with_waiting_jobs(s);
        s.counts.running = Reading::exact(1, s.taken_at);
        s.leases = Reading::exact(vec![lease(END, 1, "w", 75, 15)], s.taken_at);
    });
    assert!(found.check.starts_with("PGWAKE OK"), "{}", found.check);
}

#[test]
fn attempts_that_timed_out_are_unknown_although_no_job_has_failed_for_good() {
    let found = said(|s| {
        s.counts.failed = Reading::exact(0, s.taken_at);
        s.counts.scheduled = Reading::exact(90, s.taken_at);
        s.activity.seen_ends = Some(SeenEnds { watched_s: 90.0, ..SeenEnds::default() });
        s.activity.attempts = Reading::unknown(Trouble::TimedOut);
    });
    assert!(found.check.starts_with("PGWAKE UNKNOWN") && found.is_unknown_in_metrics, "{}", found.check);
}

#[test]
fn failures_that_cant_be_seen_are_not_called_none() {
    let skipped = Reading::unknown(Trouble::Skipped("no index".to_owned()));
    for (attempts, name, words) in [
        (Reading::default(), "healthy", "can't see whether jobs succeed"),
        (skipped, "unknown", "no index"),
    ] {
        let found = said(|s| {
            s.counts.failed = Reading::exact(0, s.taken_at);
            s.counts.scheduled = Reading::exact(90, s.taken_at);
            s.ways.lacks_attempts = attempts == Reading::default();
            s.activity.attempts = attempts.clone();
        });
        assert!(
            found.headline.name == name && found.headline.detail.contains(words),
            "{:?}",
            found.headline
        );
    }
}

#[test]
fn none_fails_only_where_a_failure_would_show() {
    let says_none_fails = |ways: fn(&mut Ways)| {
        let found = said(|s| {
            s.flow.done = Reading::estimate(3.0, s.taken_at);
            ways(&mut s.ways);
        });
        assert_eq!(found.headline.name, "healthy");
        found.headline.detail.contains("none fails")
    };
    assert!(says_none_fails(|_| ()));
    assert!(!says_none_fails(|ways| ways.lack_of_failures = Some("the library deletes them".to_owned())));
    assert!(!says_none_fails(
        |ways| ways.rescue = Some(toml::from_str("by = 'claim'\non_failure = 'waits'").unwrap())
    ));
}
