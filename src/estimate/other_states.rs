//! Keeps counts from looking exact while rows are in a state that the profile doesn't know.

use crate::model::{JobState, Reading, Sample, Trouble};

/// A state that such rows may belong to has a lower bound, or no number at all instead of 0. They may belong to
/// the `always` states, and to those that their words usually mean.
pub(super) fn doubt_counts(sample: &mut Sample, always: &[JobState]) {
    let Some(others) = sample.activity.other_states.value().filter(|others| !others.words.is_empty())
    else {
        return;
    };
    let why = Trouble::NotApplicable(format!("some rows are in an unknown state: {}", others.describe()));
    let may_be =
        |state| always.contains(&state) || others.words.iter().any(|other| other.may_be == Some(state));
    let counts = &mut sample.counts;
    let mut doubtful = Vec::new();
    if may_be(JobState::Ready) {
        doubtful.extend([&mut counts.ready, &mut counts.scheduled]);
        match sample.vitals.oldest_ready.current().copied() {
            Some(None) => sample.vitals.oldest_ready = Reading::unknown(why.clone()),
            Some(waited) => sample.vitals.oldest_ready = Reading::at_least(waited, sample.taken_at),
            None => {}
        }
    }
    if may_be(JobState::Running) {
        doubtful.extend([&mut counts.running, &mut counts.expired]);
    }
    doubtful.extend(may_be(JobState::Failed).then_some(&mut counts.failed));
    for count in doubtful {
        match count.current().copied() {
            Some(0) => *count = Reading::unknown(why.clone()),
            Some(jobs) => *count = Reading::at_least(jobs, sample.taken_at),
            None => {}
        }
    }
}

/// Makes the figures unknown, because the jobs may be in other tables.
pub(super) fn forget_jobs(sample: &mut Sample, why: &Trouble) {
    let c = &mut sample.counts;
    let usual = [&mut c.ready, &mut c.scheduled, &mut c.running, &mut c.expired, &mut c.failed];
    for count in usual.into_iter().chain(&mut c.blocked).chain(&mut c.cancelled) {
        *count = Reading::unknown(why.clone());
    }
    for rate in [&mut sample.flow.arrived, &mut sample.flow.done, &mut sample.flow.failed] {
        *rate = Reading::unknown(why.clone());
    }
    sample.vitals.oldest_ready = Reading::unknown(why.clone());
    sample.next_scheduled = Reading::unknown(why.clone());
}
