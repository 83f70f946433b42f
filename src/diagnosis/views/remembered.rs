//! The records of the types and the recurring jobs, in words. The screen and `pgwake job --types` use the same.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::jobs::schedules::{Schedule, Timing};
use crate::model::{EndedJobs, Past, Quality, Reach, Reading, Recurring, RunResult, Sample};
use crate::text::{age, ago};

pub(crate) const UNKNOWN: &str = "—";

/// `3d ago`.
pub(crate) fn time_ago(at: Option<DateTime<Utc>>, now: DateTime<Utc>) -> String {
    at.map_or_else(|| UNKNOWN.to_owned(), |at| ago((now - at).as_seconds_f64()))
}

/// `1,204`, `≥80` or `—`. A bound of 0 says nothing.
pub(crate) fn ended_jobs(jobs: Option<u64>, span: EndedJobs) -> String {
    match jobs {
        Some(jobs) if jobs > 0 || !span.is_bound => Quality::of_list(span.is_bound).count(jobs),
        _ => UNKNOWN.to_owned(),
    }
}

/// How far back the records go, unless they have all that the table does.
pub(crate) fn reach(past: &Reading<std::sync::Arc<Past>>, now: DateTime<Utc>) -> Option<String> {
    let Some(past) = past.value() else {
        return past
            .trouble()
            .filter(|_| !past.is_unread())
            .map(|why| format!("finished jobs unread: {why}"));
    };
    let more = if past.is_reading { " so far" } else { "" };
    match past.reach {
        Reach::All | Reach::Since(_) if past.is_cut && past.types.len() < Past::MOST_TYPES => {
            Some(format!("only some finished jobs counted{more}"))
        }
        Reach::All => past.is_cut.then(|| format!("finished jobs of {} types only", past.types.len())),
        Reach::Since(at) if past.is_cut => Some(format!(
            "past of {}{more}, {} types only",
            age((now - at).as_seconds_f64()),
            past.types.len()
        )),
        Reach::Since(at) => Some(format!("past of {}{more}", age((now - at).as_seconds_f64()))),
        Reach::Some => Some(format!("only some finished jobs read{more}")),
    }
}

/// `list cut at 200`, if there are more recurring jobs.
pub(crate) fn cut_of_schedules(sample: &Sample) -> Option<String> {
    (sample.activity.recurring.quality() == Quality::AtLeast)
        .then(|| format!("list cut at {}", Recurring::MOST))
}

impl Schedule {
    /// `0 3 * * * Europe/Berlin`, or `~every 10m`.
    pub(crate) fn rule(&self) -> String {
        let job = &self.job;
        match (&job.schedule, job.gap_s) {
            (Some(schedule), _) => match job.zone.as_deref() {
                None | Some("UTC" | "Etc/UTC") => schedule.clone(),
                Some(zone) => format!("{schedule} {zone}"),
            },
            (None, Some(gap_s)) => format!("~every {}", whole_time(gap_s)),
            (None, None) => UNKNOWN.to_owned(),
        }
    }

    pub(crate) fn result(&self) -> &'static str {
        self.job.result.map_or(UNKNOWN, RunResult::word)
    }

    /// `in 4m`, `~in 4m` or `overdue 3d`.
    pub(crate) fn next(&self, now: DateTime<Utc>) -> String {
        if self.job.is_switched_off {
            return "switched off".to_owned();
        }
        let Some(due) = self.job.next_run else { return UNKNOWN.to_owned() };
        let mark = if self.job.is_next_run_estimated() { "~" } else { "" };
        let left_s = (due - now).as_seconds_f64();
        match self.timing {
            Timing::Paused => "paused".to_owned(),
            _ if self.job.is_halted => "after a retry".to_owned(),
            Timing::Missed | Timing::Absent => format!("{mark}overdue {}", short_time(-left_s)),
            _ if left_s > 0.0 => format!("{mark}in {}", short_time(left_s)),
            _ => format!("{mark}due {}", ago(-left_s)),
        }
    }

    pub(crate) fn is_overdue(&self) -> bool {
        matches!(self.timing, Timing::Missed | Timing::Absent)
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.job.result == Some(RunResult::Failed)
    }

    pub(crate) fn name(&self) -> &str {
        if self.job.name.is_empty() { "a recurring job" } else { &self.job.name }
    }

    /// `App.Expire last ran 3d ago`.
    pub(crate) fn remark(&self, now: DateTime<Utc>) -> String {
        let name = self.name();
        match self.job.last_run {
            Some(_) => format!("{name} last ran {}", time_ago(self.job.last_run, now)),
            None => format!("{name} has no run on record"),
        }
    }

    /// The two lines of the configuration that turn its absence into a warning.
    pub(crate) fn expectation(&self, queue: &str) -> Option<[String; 2]> {
        let job = &self.job;
        let gap_s = job.gap_s.or_else(|| Some((job.next_run? - job.last_run?).as_seconds_f64()))?;
        let job_type = job.job_type.as_deref().filter(|name| !name.is_empty());
        let minutes = (gap_s * 2.0 / 60.0).round().max(1.0);
        let time =
            if minutes < 120.0 { format!("{minutes}m") } else { format!("{}h", (minutes / 60.0).round()) };
        Some([crate::config::limits_table(queue, job_type), format!("expect_every = \"{time}\"")])
    }
}

/// `4m`.
fn short_time(seconds: f64) -> String {
    ago(seconds).trim_end_matches(" ago").to_owned()
}

/// A gap of 599.8 s is `10m`.
fn whole_time(seconds: f64) -> String {
    short_time(seconds * 1.01 + 0.4)
}
