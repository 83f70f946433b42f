//! Which pauses have ended lately? What happened before that is no news.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Pause, Resumed, Sample};
use crate::text::clean;

const KEPT: TimeDelta = TimeDelta::hours(1);
const MOST: usize = 50;

#[derive(Default)]
pub(super) struct Resumes {
    /// `None` before the first read.
    paused: Option<Vec<Pause>>,
    /// Newest first.
    ended: Vec<Resumed>,
}

impl Resumes {
    /// For a resume before the first sample. Only the pause's name is known.
    pub(super) fn add_earlier(&mut self, name: &str, at: DateTime<Utc>) {
        if self.paused.is_none() {
            let pause = Pause {
                job_type: clean(name),
                is_queue: true,
                in_every_queue: false,
                since: at,
                began_earlier: true,
                by: String::new(),
                is_read_only: false,
            };
            self.add(pause, at);
        }
    }

    pub(super) fn resume(&mut self, sample: &Sample) {
        self.paused = sample.pauses.value().cloned();
        self.ended.clone_from(&sample.activity.resumed);
    }

    pub(super) fn update(&mut self, sample: &Sample) -> Vec<Resumed> {
        if let Some(paused) = sample.pauses.current() {
            for pause in self.paused.replace(paused.clone()).unwrap_or_default() {
                if paused.iter().all(|still| still.job_type != pause.job_type) {
                    self.add(pause, sample.taken_at);
                }
            }
        }
        self.ended.retain(|resumed| sample.taken_at - resumed.at < KEPT);
        self.ended.clone()
    }

    fn add(&mut self, pause: Pause, at: DateTime<Utc>) {
        self.ended.retain(|earlier| earlier.pause.job_type != pause.job_type);
        self.ended.insert(0, Resumed { pause, at });
        self.ended.truncate(MOST);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Reading, Trouble};

    #[test]
    fn a_pause_has_ended_when_a_read_lacks_it_and_not_when_a_read_fails() {
        let at = DateTime::UNIX_EPOCH;
        let pause = serde_json::json!({ "job_type": "mail", "since": at, "by": "" });
        let mut resumes = Resumes::default();
        let mut see = |pauses| resumes.update(&Sample { pauses, ..Sample::empty("jobs", at) });
        assert_eq!(see(Reading::exact(vec![serde_json::from_value(pause).unwrap()], at)), []);
        assert_eq!(see(Reading::unknown(Trouble::TimedOut)), []);
        assert_eq!(see(Reading::exact(Vec::new(), at))[0].pause.job_type, "mail");
    }
}
