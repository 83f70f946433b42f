//! Alert tracking for several queues without a dashboard, as `status` and `metrics` use it.

use chrono::{DateTime, TimeDelta};
use pgwake::config::Thresholds;
use pgwake::diagnosis::Watch;
use pgwake::model::{NotifyLock, Reading, Sample};

fn blocked(t: i64) -> Sample {
    let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(t);
    let mut s = Sample::empty("jobs", at);
    s.activity.pace = Some(Default::default());
    s.notify_lock = Reading::exact(NotifyLock { holder: Some(7), waiters: 2, ..NotifyLock::default() }, at);
    s
}

/// Takes a sample at each of `times`, and returns the second at which an alert first fires.
fn fires(times: &[i64]) -> Option<i64> {
    let mut tracker = Watch::new(Thresholds::default(), 30.0);
    times.iter().copied().find(|t| tracker.observe(&blocked(*t), None).iter().any(|c| c.fired))
}

#[test]
fn a_gap_between_samples_does_not_count_towards_an_alert() {
    assert_eq!(fires(&[0, 1, 2, 3, 4, 5, 6]), Some(5));
    assert_eq!(fires(&[0, 60, 61, 62, 63, 64, 65, 66]), Some(65), "a minute that nobody saw");
    assert_eq!(fires(&[100, 0, 1, 2, 3, 4, 5]), Some(5), "a clock that went back");
    assert_eq!(fires(&[0, 4, 8]), Some(8), "samples may be seconds apart");
}

#[test]
fn queues_do_not_share_their_alerts() {
    let mut tracker = Watch::new(Thresholds::default(), 30.0);
    (0..9).for_each(|t| drop(tracker.observe(&blocked(t), None)));
    let other = Sample { queue: "outbox".into(), ..blocked(9) };
    tracker.observe(&other, None);
    let firing = |queue| tracker.alerts(queue).filter(|(_, state)| state.phase.is_firing()).count();
    assert_eq!((firing("jobs"), firing("outbox")), (1, 0));
}
