//! What a finding says in a problem's row: whom it blames, the whole damage, and the jobs that a key would change.

use chrono::{DateTime, Utc};

use super::culprit::Culprit;
use super::remedy::Remedy;
use super::since::Since;
use crate::config::keys::Action;
use crate::diagnosis::state::facts::Facts;
use crate::model::{Holder, JobAction, JobMatch, JobState, Which};

#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    /// Tells the rows of one finding apart, such as a job type. Empty if the row is about the whole queue.
    pub subject: String,
    pub title: String,
    /// Empty if the evidence says it all.
    pub damage: String,
    /// The size of the damage, to find the worst moment of a problem.
    pub jobs: u64,
    pub evidence: String,
    /// A setting that may fit.
    pub advice: Option<String>,
    pub error: Option<String>,
    pub culprits: Vec<Culprit>,
    pub stuck: Option<StuckJobs>,
    /// The waiting jobs that its words are about.
    pub waiting: Option<WaitingJobs>,
    /// The waiting or failed jobs that the problem is about. Its keys take no others.
    pub set: Option<JobMatch>,
    /// So many jobs of the set have failed for good.
    pub failed_jobs: u64,
    /// The waiting jobs that have no attempt left.
    pub jobs_at_limit: u64,
    /// Whether the set is most of a very large backlog.
    pub is_flood: bool,
    /// Whether that flood is being worked on, and its table lets it be put aside.
    pub may_postpone: bool,
    /// Whether the workers are getting through the set, so that giving up isn't the first thing to do.
    pub is_shrinking: bool,
    /// Whether the jobs of the set can never succeed. Only they and a flood are worth giving up.
    pub is_hopeless: bool,
    /// Those of its finding that fit this row, the best first.
    pub remedies: Vec<Remedy>,
    /// What to do if no remedy is safe.
    pub step: Option<NextStep>,
    /// Whether the failed jobs needn't wait for a fix.
    pub may_retry: bool,
    /// The pid of the culprit, if that's idle in a transaction.
    pub idle_session: Option<i32>,
    /// The jobs to retry or to run, so that those behind a key move again.
    pub unblocking: Option<JobMatch>,
    /// The job to give up if the whole set is running. Such jobs are given up one by one.
    pub running_job: Option<String>,
    /// Whether it keeps the level of its finding, although another row of that explains a harm.
    pub is_harmless: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NextStep {
    /// A few words, where no key helps.
    Do(String),
    /// Words for a problem that will end by itself. They can do no harm, so they also fit one that's pending.
    Wait(String),
    /// Only a person can tell whether the holder is gone.
    ReleaseIfGone { has_one_worker: bool },
}

impl NextStep {
    pub(crate) fn if_gone(has_one_worker: bool) -> &'static str {
        if has_one_worker { "if that worker is gone, " } else { "if those workers are gone, " }
    }

    pub(in crate::diagnosis) fn restart_workers() -> Self {
        Self::Do("restart the workers".to_owned())
    }
}

/// What a line of the configuration needs to know about the jobs that wait in one named queue.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct WaitingJobs {
    /// `None` if the table is one queue.
    pub named_queue: Option<String>,
    /// Those with a wait. The latest comes first.
    pub types: Vec<String>,
    pub jobs: u64,
    /// For this long, some of them have been due.
    pub seconds: f64,
    pub is_late: bool,
    /// Whether their named queue stands, while others work.
    pub does_queue_stand: bool,
    /// Whether only this part of their queue waits.
    pub is_one_type: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct StuckJobs {
    pub ids: Vec<String>,
    /// The one with the most jobs comes first.
    pub holders: Vec<String>,
    pub are_abandoned: bool,
    /// Nothing proves that they're abandoned, but all workers have restarted since.
    pub are_workers_replaced: bool,
    /// More than `ids` if it stands for all expired leases, and only some are listed.
    pub jobs: u64,
}

impl StuckJobs {
    /// Only these jobs, because their worker may have others that are fine.
    pub(crate) fn to_match(&self) -> JobMatch {
        if self.jobs > self.ids.len() as u64 {
            return JobMatch::default();
        }
        let workers = match self.holders.as_slice() {
            [only] if Holder::is_name(only) => Some(vec![only.clone()]),
            _ => None,
        };
        JobMatch { ids: Some(self.ids.clone()), workers, live: true, ..JobMatch::default() }
    }
}

/// A problem with its time. It has no end while it lasts.
#[derive(Clone, Debug)]
pub(in crate::diagnosis) struct Spell {
    pub summary: Summary,
    pub since: Option<Since>,
    pub until: Option<DateTime<Utc>>,
}

/// Offers to end the culprit if it's idle in a transaction. A session that runs a statement deserves a look first.
pub(in crate::diagnosis) fn offer_to_end(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    if let Some(Culprit::Session(pid)) = row.culprits.first()
        && let Some(sessions) = facts.sample.sessions.current()
        && let Some(session) = sessions.iter().find(|session| session.pid == *pid)
        && session.state.as_deref().is_some_and(|state| state.starts_with("idle in transaction"))
    {
        row.idle_session = Some(*pid);
    }
    vec![row]
}

impl Summary {
    #[must_use]
    pub(in crate::diagnosis) fn without(mut self, remedy: Remedy) -> Self {
        self.remedies.retain(|other| *other != remedy);
        self
    }

    /// Drops the remedies that would find nothing to change.
    pub(in crate::diagnosis) fn drop_idle_remedies(&mut self) {
        self.remedies = self.remedies.iter().copied().filter(|remedy| self.has_target(*remedy)).collect();
    }

    /// The jobs that the key of an action takes on this row.
    pub(crate) fn target(&self, action: JobAction) -> Option<Which> {
        if action == JobAction::GiveUp {
            if let Some(id) = &self.running_job {
                return Some(Which::Job(id.clone()));
            }
            if let Some(stuck) = self.stuck.as_ref().filter(|_| !self.is_worth_giving_up()) {
                let running = JobMatch { live: true, ..JobMatch::in_state(JobState::Running) };
                return Some(Which::Listed(JobMatch { ids: Some(stuck.ids.clone()), ..running }));
            }
        }
        self.jobs_for(action).map(Which::All)
    }

    fn is_worth_giving_up(&self) -> bool {
        (self.is_flood || self.is_hopeless) && self.jobs_for(JobAction::GiveUp).is_some()
    }

    fn has_target(&self, remedy: Remedy) -> bool {
        match remedy.key() {
            Action::Terminate => self.idle_session.is_some(),
            Action::Job(JobAction::GiveUp) => self.is_worth_giving_up(),
            Action::Job(JobAction::Postpone) if !self.may_postpone => false,
            Action::Job(action) => self.jobs_for(action).is_some(),
            _ => true,
        }
    }

    /// Whether a person can take the remedy without a closer look. Only such a key is in the headline.
    pub(crate) fn is_safe(&self, remedy: Remedy) -> bool {
        match remedy {
            Remedy::Release => {
                self.stuck.as_ref().is_some_and(|stuck| stuck.are_abandoned || stuck.are_workers_replaced)
            }
            Remedy::Retry => self.may_retry,
            Remedy::GiveUp => self.is_flood && !self.is_shrinking,
            // Before the fix, that would only use up attempts.
            Remedy::RunNow => !self.set.as_ref().is_some_and(|set| set.has_failed),
            Remedy::EndSession | Remedy::StartWorker | Remedy::Wake | Remedy::Pause | Remedy::Postpone => {
                true
            }
        }
    }

    pub(crate) fn offers(&self, key: Action) -> bool {
        self.remedies.iter().any(|remedy| remedy.key() == key)
    }

    /// A release also works where it isn't offered.
    pub(crate) fn takes(&self, key: Action) -> bool {
        self.offers(key) || key == Remedy::Release.key() && self.stuck.is_some()
    }

    pub(crate) fn recommends(&self, key: Action) -> bool {
        self.remedies.iter().any(|remedy| remedy.key() == key && self.is_safe(*remedy))
    }

    /// What the key of an action offers on this row.
    pub(crate) fn jobs_for(&self, action: JobAction) -> Option<JobMatch> {
        match action {
            JobAction::Release => Some(self.stuck.as_ref()?.to_match()),
            JobAction::Retry | JobAction::RunNow
                if self.unblocking.is_some() && self.offers(Action::Job(action)) =>
            {
                self.unblocking.clone()
            }
            JobAction::Retry if self.failed_jobs + self.jobs_at_limit == 0 => None,
            _ => self.set.as_ref()?.for_action(action),
        }
    }

    /// The pids of the sessions that fit, if nothing shows which is the culprit.
    pub(crate) fn suspects(&self) -> Vec<i32> {
        let pid = |culprit: &Culprit| if let Culprit::Suspect(pid) = culprit { Some(*pid) } else { None };
        self.culprits.iter().filter_map(pid).collect()
    }

    pub(crate) fn cause(&self) -> Option<&String> {
        self.set.as_ref()?.cause.as_ref()
    }

    pub(crate) fn workers(&self) -> Vec<&str> {
        let mut names: Vec<&str> =
            self.stuck.iter().flat_map(|stuck| &stuck.holders).map(String::as_str).collect();
        for culprit in &self.culprits {
            if let Culprit::Worker(name) = culprit
                && !names.contains(&name.as_str())
            {
                names.push(name);
            }
        }
        names.retain(|name| Holder::is_name(name));
        names
    }
}
