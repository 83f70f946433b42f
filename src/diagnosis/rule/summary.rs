//! What a finding says in a problem's row: whom it blames, the whole damage, and the jobs that a key would change.

use chrono::{DateTime, Utc};

use super::culprit::Culprit;
use super::since::Since;
use crate::diagnosis::state::facts::Facts;
use crate::model::{Holder, JobAction, JobMatch};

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
    /// The waiting or failed jobs that the problem is about. Its keys take no others.
    pub set: Option<JobMatch>,
    /// So many jobs of the set have failed for good.
    pub failed_jobs: u64,
    /// Whether the set is most of a very large backlog.
    pub is_flood: bool,
    pub step: Step,
    /// Whether it keeps the level of its finding, although another row of that explains a harm.
    pub is_harmless: bool,
}

/// The safe next step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Step {
    /// Go to the list that the finding names.
    #[default]
    Show,
    /// Look at the stuck jobs. Their worker may be alive.
    Look,
    Release,
    Retry,
    /// End the session with this pid. It blocks the queue, and does nothing.
    EndSession(i32),
    StartWorker,
    Wake,
}

#[derive(Clone, Debug)]
pub(crate) struct StuckJobs {
    pub ids: Vec<String>,
    /// The one with the most jobs comes first.
    pub holders: Vec<String>,
    pub are_abandoned: bool,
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
        row.step = Step::EndSession(*pid);
    }
    vec![row]
}

impl Summary {
    /// What the key of an action offers on this row.
    pub(crate) fn jobs_for(&self, action: JobAction) -> Option<JobMatch> {
        match action {
            JobAction::Release => Some(self.stuck.as_ref()?.to_match()),
            JobAction::Retry if self.failed_jobs == 0 => None,
            _ => self.set.as_ref()?.for_action(action),
        }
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
