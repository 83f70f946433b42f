//! The history behind the charts.

use std::time::Duration;

use chrono::{DateTime, Utc};
use pgwake::diagnosis::series::{Curve, Series};
use pgwake::model::{Reading, Sample, Trouble};

const AT: DateTime<Utc> = DateTime::UNIX_EPOCH;

fn sample(done: Reading<f64>) -> Sample {
    let mut s = Sample::empty("jobs", AT);
    s.cost.effective_ms = 1000;
    s.flow.done = done;
    s
}

fn secs(s: u64) -> Duration {
    Duration::from_secs(s)
}

fn done(series: &Series, columns: usize, width: u64, now: u64) -> Vec<Option<f64>> {
    series.columns(Curve::Done, columns, secs(width), secs(now))
}

#[test]
fn a_failed_reading_is_a_gap_and_not_a_zero() {
    let mut s = Series::default();
    s.push(&sample(Reading::exact(5.0, AT)), None, secs(0));
    let kept = Reading::unknown(Trouble::TimedOut).or_last(&Reading::exact(5.0, AT));
    s.push(&sample(kept), None, secs(1));
    s.push(&sample(Reading::exact(7.0, AT)), None, secs(2));
    assert_eq!(done(&s, 3, 1, 2), [Some(5.0), None, Some(7.0)]);
}

#[test]
fn points_in_one_column_become_their_mean_or_the_largest() {
    let mut s = Series::default();
    for (t, v) in [(0, 1), (1, 3), (2, 8)] {
        let mut sample = sample(Reading::exact(v as f64, AT));
        sample.counts.ready = Reading::exact(v, AT);
        s.push(&sample, None, secs(t));
    }
    let column = |curve| s.columns(curve, 1, secs(3), secs(2))[0];
    assert_eq!((column(Curve::Done), column(Curve::Ready)), (Some(4.0), Some(8.0)));
}

#[test]
fn the_history_is_bounded() {
    let mut s = Series::default();
    for t in 0..3 * 3600 {
        s.push(&sample(Reading::exact(1.0, AT)), None, secs(t));
    }
    assert_eq!(s.length(secs(3 * 3600)), secs(3600));
}

#[test]
fn an_hour_of_history_is_kept_with_its_gaps() {
    let mut s = Series::default();
    for t in (0..3600).filter(|t| !(100..160).contains(t)) {
        s.push(&sample(Reading::exact((t % 5) as f64, AT)), None, secs(t));
    }
    let got = s.columns(Curve::Done, 20, secs(10), secs(199));
    assert_eq!(
        got.iter().map(|v| if v.is_some() { '1' } else { '0' }).collect::<String>(),
        "11111111111000001111"
    );
    assert_eq!(got[3], Some(2.0));
    // The sample at second 99 counts for 2.5 seconds. After that the chart has a gap.
    assert_eq!(done(&s, 5, 1, 103), [Some(4.0), Some(4.0), Some(4.0), None, None]);
    s.forget_after(secs(99));
    assert_eq!(s.columns(Curve::Done, 1, secs(10), secs(120)), [None]);
}
