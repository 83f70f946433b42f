//! Produces every reason for a page, and compares them with the manual.

use std::collections::BTreeSet;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};

use super::headline::{Diagnosis, unless_disconnected};
use crate::config::Thresholds;
use crate::diagnosis::findings::{FINDINGS, calm};
use crate::diagnosis::rule::policy::{Level, Policy, Reason};
use crate::diagnosis::watch::Watch;
use crate::model::{
    ConnectionLimit, ErrorDetails, JobShare, LastJobs, LimitOf, LinkState, Reading, Sample, Trouble,
};

const AT: DateTime<Utc> = DateTime::UNIX_EPOCH;
const MANUAL: &str = include_str!("../../../docs/reference/alerts.md");

/// The workers have left, and 50 jobs wait.
fn waiting(oldest_s: f64, change: impl Fn(&mut Sample)) -> Sample {
    let mut sample = calm("jobs");
    sample.counts.ready = Reading::exact(50, AT);
    sample.vitals.oldest_ready = Reading::exact(Some(oldest_s), AT);
    sample.activity.pace.as_mut().unwrap().had_worker = true;
    change(&mut sample);
    sample
}

/// Each sample is seen for ten seconds.
fn verdict(limits: Thresholds, samples: &[Sample]) -> Diagnosis {
    let mut watch = Watch::new(limits, 30.0);
    let mut sample = Sample::default();
    for second in 0..samples.len() * 10 {
        sample = samples[second / 10].clone();
        sample.taken_at = AT + TimeDelta::seconds(second as i64);
        watch.observe(&sample, None);
    }
    watch.diagnose(&sample)
}

fn of(sample: Sample) -> Diagnosis {
    verdict(Thresholds::default(), &[sample])
}

fn all_fail(sample: &mut Sample) {
    let all = JobShare { jobs: 40, failed: 40, ..JobShare::default() };
    let mut last = LastJobs::default();
    last.all.recent = all;
    last.all.lasting = Some(all);
    sample.activity.last_jobs = Reading::exact(last, AT);
}

#[test]
fn every_reason_for_a_page_can_come_about() {
    let own_limit = Thresholds { is_broken_for_set: true, ..Thresholds::default() };
    let lost =
        LinkState::Down { loss: ErrorDetails::new(None, "gone"), since: Duration::ZERO, retry_at: None };
    let pages = [
        ("work-stopped", of(waiting(301.0, |_| ()))),
        (
            "jobs-very-late",
            of(waiting(601.0, |s| s.activity.pace.as_mut().unwrap().last_progress = Some(AT))),
        ),
        ("jobs-broken", of(waiting(1.0, all_fail))),
        ("critical-by-itself", of(waiting(1.0, |s| s.evidence.read_only = Reading::exact(true, AT)))),
        ("never-had-worker", of(waiting(20.0, |s| s.activity.pace.as_mut().unwrap().had_worker = false))),
        ("broken-for", verdict(own_limit, &[waiting(20.0, |_| ())])),
        (
            "alert-still-fires",
            verdict(Thresholds::default(), &[waiting(301.0, |_| ()), waiting(100.0, |_| ())]),
        ),
        ("disconnected", unless_disconnected(None, &lost, Duration::ZERO)),
    ];
    for (reason, said) in &pages {
        assert_eq!((said.level, said.level_reason), (Level::Critical, Some(*reason)), "{said:?}");
    }
    let critical = Reason::ALL.into_iter().filter(|reason| reason.level() == Level::Critical);
    assert_eq!(Vec::from_iter(critical.map(Reason::word)), pages.map(|(reason, _)| reason));
}

#[test]
fn without_such_a_reason_missing_workers_do_not_page() {
    assert_eq!(of(waiting(20.0, |_| ())).level_reason, Some("too-young"));
    assert_eq!(of(waiting(100.0, |_| ())).level_reason, Some("no-harm-yet"));
}

#[test]
fn each_fault_of_the_server_or_the_table_pages_without_a_harm() {
    let faults: [fn(&mut Sample); 6] = [
        |s| s.counts.ready = Reading::unknown(Trouble::Missing),
        |s| s.counts.ready = Reading::unknown(Trouble::Locked),
        |s| s.evidence.read_only = Reading::exact(true, AT),
        |s| s.vitals.queue_usage = Reading::exact(0.5, AT),
        |s| {
            let full = ConnectionLimit { of: LimitOf::Server, used: 100, limit: 100, most: None };
            s.clients.limits = Reading::exact(vec![full], AT);
        },
        |s| {
            s.vitals.claim_success = Reading::exact(Some(0.0), AT);
            s.vitals.claim_errors = Reading::exact(Some(1.0), AT);
        },
    ];
    let row = MANUAL.lines().find(|line| line.starts_with("| `critical-by-itself`")).unwrap();
    let mut names = BTreeSet::new();
    for fault in faults {
        let said = of(waiting(20.0, fault));
        assert_eq!(said.level_reason, Some("critical-by-itself"), "{said:?}");
        assert!(row.contains(said.name), "the manual lacks {}", said.name);
        names.insert(said.name);
    }
    let all = FINDINGS.iter().filter(|finding| finding.policy == Policy::CriticalByItself);
    assert_eq!(names, all.map(|finding| finding.name).collect());
}

#[test]
fn the_manual_lists_each_reason_with_its_level() {
    for reason in Reason::ALL {
        let row = format!("| `{}` | {} |", reason.word(), reason.level().word());
        assert!(MANUAL.contains(&row), "{row}");
    }
}
