//! Whether jobs that could start have waited unusually long while none started or ended. That's a symptom, not a cause.

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::POLL_SLACK_S;
use crate::text::age;

#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) struct Standstill {
    pub seconds: f64,
    /// Whether pgwake would have noticed any job in that time. If not, it only knows that the oldest one still waits.
    pub is_proven: bool,
}

impl<'a> Facts<'a> {
    /// Seconds since a job last started or ended, if that's known.
    pub(crate) fn quiet_s(&self) -> Option<f64> {
        let last = self.sample.activity.pace.as_ref()?.last_progress?;
        Some((self.sample.taken_at - last).as_seconds_f64().max(0.0))
    }

    /// The longest time for which a job was due and none started, in the queue's recent past.
    pub(in crate::diagnosis) fn usual_pause(&self) -> Option<f64> {
        self.sample.activity.pace.as_ref()?.longest_pause_s
    }

    /// How long the library's default poll interval lets a job wait. A busy past doesn't show that, because busy workers
    /// don't sleep.
    pub(in crate::diagnosis) fn poll_patience(&self, job_type: Option<&str>) -> f64 {
        let Some(poll_s) = self.sample.activity.poll.current() else { return 0.0 };
        (poll_s + POLL_SLACK_S).min(self.wait_limit(job_type))
    }

    /// A standstill of the jobs that could start.
    pub(in crate::diagnosis) fn standstill(&self) -> Option<Standstill> {
        standstill_of(*self, self.waits().longest_free_s)
    }

    /// Names the jobs that wait and points to `on_demand`, if work stands still and workers may only come now and then.
    pub(in crate::diagnosis) fn on_demand_advice(&self) -> Option<String> {
        let is_unseen = self.sample.ways.may_disconnect
            && self.sample.reports_no_workers()
            && !self.sample.library_workers.is_current()
            && !self.has_worker_session();
        if !is_unseen
            || self.standstill().is_none()
            || self.starts_on_demand(self.waits().latest.job_type.as_deref())
        {
            return None;
        }
        let longest =
            self.ready_types().max_by(|a, b| a.edge.unwrap_or(0.0).total_cmp(&b.edge.unwrap_or(0.0)));
        let name = match longest {
            Some(of) if !of.job_type.is_empty() => &of.job_type,
            _ => &self.sample.queue,
        };
        Some(format!(
            "if workers for {name} start only now and then, set on_demand and oldest_ready under [limits.QUEUE]"
        ))
    }
}

/// A standstill while a job has been due for `waited` seconds.
pub(in crate::diagnosis) fn standstill_of(facts: Facts<'_>, waited: f64) -> Option<Standstill> {
    let pause = unusual_pause(facts, waited)?;
    if facts.is_blocked() { None } else { Some(pause) }
}

/// The same, even if a lock explains it.
pub(in crate::diagnosis) fn unusual_pause(facts: Facts<'_>, waited: f64) -> Option<Standstill> {
    let pace = facts.sample.activity.pace.as_ref()?;
    let seconds = facts.quiet_s().map_or(waited, |quiet| quiet.min(waited));
    let waits = facts.waits();
    let job_type = waits.latest.job_type.as_deref();
    let patience = facts.patience_of_latest(pace.longest_pause_s).max(facts.poll_patience(job_type));
    let known_s =
        pace.known_since.map_or(seconds, |since| (facts.sample.taken_at - since).as_seconds_f64());
    let is_proven = known_s.min(seconds) >= patience;
    let seconds = if is_proven { seconds.min(known_s) } else { seconds };
    (seconds >= patience).then_some(Standstill { seconds, is_proven })
}

/// ` · one usually starts within 2.0s`. It's the time between two starts, and no job's wait.
pub(in crate::diagnosis) fn about_usual_pause(facts: Facts<'_>) -> String {
    facts
        .usual_pause()
        .map_or_else(String::new, |pause| format!(" · one usually starts within {}", age(pause.max(1.0))))
}
