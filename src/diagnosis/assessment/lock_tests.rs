//! A locked table warns at once, and pages after a minute.

use chrono::{DateTime, TimeDelta, Utc};

use crate::config::Thresholds;
use crate::diagnosis::findings::{calm, table_locked};
use crate::diagnosis::rule::policy::Level;
use crate::diagnosis::watch::Watch;
use crate::model::{LockWait, Reading, Sample, Session, TableLock, Trouble};

const AT: DateTime<Utc> = DateTime::from_timestamp(1_000_000, 0).unwrap();

/// `transaction_s` is the age of the holder's transaction.
fn locked(pid: i32, transaction_s: Option<f64>) -> Sample {
    let mut sample = calm("jobs");
    sample.counts.ready = Reading::unknown(Trouble::Locked);
    let lock = TableLock { pid: Some(pid), granted: true, seconds: transaction_s, ..TableLock::default() };
    sample.evidence.table_locks = Reading::exact(vec![lock], AT);
    sample
}

/// The seconds at which the level is critical, and those at which the alert fires.
fn watch(limits: Thresholds, seconds: i64, sample_at: impl Fn(i64) -> Sample) -> [Vec<i64>; 2] {
    let mut watch = Watch::new(limits, 30.0);
    let (mut critical, mut firing) = (Vec::new(), Vec::new());
    for second in 0..seconds {
        let sample = Sample { taken_at: AT + TimeDelta::seconds(second), ..sample_at(second) };
        watch.observe(&sample, None);
        let verdict = watch.diagnose(&sample);
        if sample.counts.ready.trouble() == Some(&Trouble::Locked) {
            assert!(
                verdict.name == table_locked::FINDING.name && verdict.level >= Level::Warn,
                "{verdict:?}"
            );
        }
        critical.extend((verdict.level == Level::Critical).then_some(second));
        if watch
            .alerts("jobs")
            .any(|(alert, state)| alert.name == table_locked::FINDING.name && state.phase.is_firing())
        {
            firing.push(second);
        }
    }
    [critical, firing]
}

#[test]
fn a_short_lock_of_an_old_transaction_only_warns() {
    let migration = |second| if (10..30).contains(&second) { locked(7, Some(900.0)) } else { calm("jobs") };
    assert_eq!(watch(Thresholds::default(), 90, migration), [[0; 0]; 2]);
}

#[test]
fn a_minute_of_locks_pages_whoever_holds_them() {
    let one_after_another = |second: i64| match second {
        ..10 => calm("jobs"),
        _ => locked(second as i32 / 10, Some((second % 10) as f64)),
    };
    let [critical, firing] = watch(Thresholds::default(), 90, one_after_another);
    assert_eq!((critical.first(), firing.first()), (Some(&70), Some(&70)));
    assert_eq!((critical.len(), firing.len()), (20, 20));
}

#[test]
fn the_users_own_broken_for_still_sets_the_time() {
    let limits = Thresholds { is_broken_for_set: true, broken_for_s: 5.0, ..Thresholds::default() };
    let [_, firing] =
        watch(limits, 30, |second| if second < 10 { calm("jobs") } else { locked(7, Some(3.0)) });
    assert_eq!(firing.first(), Some(&15));
}

#[test]
fn one_look_takes_the_larger_of_the_wait_and_the_transactions_age() {
    let pages = |transaction_s, wait_s: Option<f64>| {
        let mut sample = locked(7, transaction_s);
        let lock = Some(LockWait { seconds: wait_s, by: vec![7], ..LockWait::default() });
        sample.sessions = Reading::exact(vec![Session { pid: 8, lock, ..Session::default() }], AT);
        !watch(Thresholds::default(), 1, |_| sample.clone())[0].is_empty()
    };
    assert!(pages(Some(80.0), Some(15.0)), "the clients time out, and wait again");
    assert!(!pages(Some(30.0), Some(15.0)));
    assert!(pages(Some(5.0), Some(70.0)), "they have waited for an earlier holder, too");
    assert!(pages(None, Some(15.0)), "this role can't see the holder's transaction");
    assert!(pages(Some(900.0), Some(70.0)));
    assert!(!pages(Some(20.0), None));
    assert!(pages(Some(70.0), None));
    assert!(pages(None, None));
}
