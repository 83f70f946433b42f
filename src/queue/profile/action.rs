//! The sections of a library's profile that describe actions on jobs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use super::{Library, RowSource};
use crate::model::{JobAction, JobState, text_enum};

text_enum! {
    key:
    /// An action on jobs in certain states, which has a statement of its own. `key()` names its section in a profile.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum ActionCase {
        Release = "release",
        Retry = "retry",
        GiveUp = "give_up",
        RunNow = "run_now",
        Postpone = "postpone",
        RetryCancelled = "retry_cancelled",
        GiveUpBlocked = "give_up_blocked",
        GiveUpRunning = "give_up_running",
        RunNowBlocked = "run_now_blocked",
        /// For waiting jobs that have had a layout's `attempt_limit`. No profile has a section for it.
        RetryAtLimit = "retry_at_limit",
    }
}

impl ActionCase {
    /// The case for a job in this state. Without a state, the action's usual case.
    pub fn of(action: JobAction, state: Option<JobState>) -> Self {
        match (action, state) {
            (JobAction::Retry, Some(JobState::Cancelled)) => Self::RetryCancelled,
            (JobAction::Retry, Some(JobState::Ready | JobState::Scheduled)) => Self::RetryAtLimit,
            (JobAction::GiveUp, Some(JobState::Blocked)) => Self::GiveUpBlocked,
            (JobAction::GiveUp, Some(JobState::Running)) => Self::GiveUpRunning,
            (JobAction::RunNow, Some(JobState::Blocked)) => Self::RunNowBlocked,
            (JobAction::Release, _) => Self::Release,
            (JobAction::Retry, _) => Self::Retry,
            (JobAction::GiveUp, _) => Self::GiveUp,
            (JobAction::RunNow, _) => Self::RunNow,
            (JobAction::Postpone, _) => Self::Postpone,
        }
    }

    pub fn action(self) -> JobAction {
        match self {
            Self::Release => JobAction::Release,
            Self::Retry | Self::RetryCancelled | Self::RetryAtLimit => JobAction::Retry,
            Self::GiveUp | Self::GiveUpBlocked | Self::GiveUpRunning => JobAction::GiveUp,
            Self::RunNow | Self::RunNowBlocked => JobAction::RunNow,
            Self::Postpone => JobAction::Postpone,
        }
    }

    pub(crate) fn states(self) -> impl Iterator<Item = JobState> {
        let action = self.action();
        let all: &[JobState] = match self {
            Self::GiveUpRunning => &[JobState::Running],
            Self::RunNowBlocked => &[JobState::Blocked],
            Self::RetryAtLimit => &[JobState::Ready, JobState::Scheduled],
            _ => action.states(),
        };
        all.iter().copied().filter(move |state| Self::of(action, Some(*state)) == self)
    }
}

/// How an action was checked against the library's own operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Compared {
    /// A test runs both, and compares the rows.
    Running,
    /// The statement was compared with the library's source.
    Reading,
}

/// How a library's cancel treats a job that runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Stop {
    /// The job stays running until its own code heeds the signal.
    Asks,
    /// The row is cancelled at once, and a worker that hears the signal kills the job.
    Kills,
}

/// SQL of an action on a job, the way the library does it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActionSql {
    /// The SET list for an update of `t`. `g` is the row before the update.
    pub set: Option<String>,
    /// Instead of `set`: CTEs that read from `target g`. One must be named `freed` and return a row for each job.
    #[serde(rename = "with")]
    pub with_list: Option<String>,
    /// A table of the states' `from` whose row is locked along with `t`, because the library's workers lock only that.
    pub locks: Option<String>,
    /// The id under which an undo finds a job that was given up, if that changes: an expression over `t`, before the change.
    pub id_after: Option<String>,
    /// A preview shows the first sentence, and the others on request.
    pub effect: Option<String>,
    /// A danger for every job, which a preview always shows.
    pub(crate) warning: Option<String>,
    /// What a give-up does to the run of a running job. `None`: nothing.
    pub(crate) stop: Option<Stop>,
    pub refuse: Option<String>,
    /// A person may ask for it, but no problem offers it.
    #[serde(skip)]
    pub(crate) is_not_advised: bool,
    /// `None`: the action was compared with nothing.
    pub compared: Option<Compared>,
    /// Jobs that the action leaves alone. The first rule that matches gives the reason.
    #[serde(default)]
    pub skip: Vec<SkipRule>,
    /// Jobs that the action changes without making them ready. The first rule that matches says how they end.
    #[serde(default)]
    pub outcomes: Vec<OutcomeRule>,
    /// A condition on `t`: the action writes another job or a copy of this one, whose columns a newer release may change.
    pub(crate) adds_row: Option<String>,
    /// A condition on the catalog. Where it's false, `otherwise` replaces this section.
    pub only_if: Option<String>,
    pub otherwise: Option<Box<ActionSql>>,
}

/// The way back from a give-up that moves jobs to the failed ones. A give-up with `set` needs none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct UndoSql {
    /// What the way back needs, as JSON: an expression over `t`, before the give-up.
    pub save: String,
    /// CTEs that read the failed jobs from `target g`, and what was saved from `g.pgwake_was`. One must be named `freed`.
    #[serde(rename = "with")]
    pub with_list: String,
    /// The table of the failed state's `from` whose row the give-up has written, if that isn't `t`.
    pub locks: Option<String>,
    /// A condition on the catalog. Where it's false, `otherwise` replaces this section.
    pub only_if: Option<String>,
    pub otherwise: Option<Box<UndoSql>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SkipRule {
    /// A condition on `t`.
    pub when: String,
    pub why: String,
    /// The id of the job that's in the way: an expression over `t`.
    pub(crate) job: Option<String>,
    /// A condition on the catalog. Where it's false, the rule is dropped.
    pub only_if: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutcomeRule {
    /// A condition on `t`, before the change.
    pub when: String,
    /// Such as `failed, because no retries were left`.
    pub says: String,
    /// A condition on the catalog. Where it's false, the rule is dropped.
    pub only_if: Option<String>,
}

impl ActionSql {
    pub fn is_offered(&self) -> bool {
        self.refuse.is_none() && (self.set.is_some() || self.with_list.is_some())
    }

    pub(in crate::queue) fn names_other_jobs(&self) -> bool {
        self.skip.iter().any(|rule| rule.job.is_some())
    }

    pub fn refusal(&self) -> Option<String> {
        let why = || {
            self.refuse
                .clone()
                .unwrap_or_else(|| "no safe way is known; add the action to the profile".to_owned())
        };
        (!self.is_offered()).then(why)
    }

    fn problem(&self, name: &str, pieces: &BTreeMap<String, String>) -> Option<String> {
        if self.set.is_some() && self.with_list.is_some() {
            return Some(format!("{name}: use either set or with, not both"));
        }
        let has_freed = |list: &String| {
            let is_used = |name: &String| list.contains(&format!("{{{name}}}"));
            list.contains("freed")
                || pieces.iter().any(|(name, sql)| is_used(name) && sql.contains("freed"))
        };
        if self.with_list.as_ref().is_some_and(|list| !has_freed(list)) {
            return Some(format!("{name}.with: one of its statements must be named freed"));
        }
        if self.otherwise.is_some() && self.only_if.is_none() {
            return Some(format!("{name}.otherwise: needs {name}.only_if"));
        }
        self.otherwise.as_ref()?.problem(&format!("{name}.otherwise"), pieces)
    }
}

/// Stands for a profile without `[give_up_running]`.
static LEAVES_RUNNING: LazyLock<ActionSql> = LazyLock::new(|| {
    let why = "the job is running, and its worker could put it back or keep it locked; stop that worker, and give the \
               job up once it waits again";
    ActionSql { refuse: Some(why.to_owned()), ..ActionSql::default() }
});

/// Stands for a profile without `[run_now_blocked]`.
static LEAVES_BLOCKED: LazyLock<ActionSql> = LazyLock::new(|| {
    let why = "a blocked job waits for something other than time; use `pgwake job ID` to see for what";
    ActionSql { refuse: Some(why.to_owned()), ..ActionSql::default() }
});

/// Stands for a profile without `[postpone]`.
static KEEPS_DUE_TIMES: LazyLock<ActionSql> = LazyLock::new(|| {
    let why = "its profile doesn't say how to make its workers wait for a later due time; give the jobs up instead, and \
               undo that later";
    ActionSql { refuse: Some(why.to_owned()), ..ActionSql::default() }
});

/// Stands for a table without an `attempt_limit`.
static LEAVES_WAITING: LazyLock<ActionSql> = LazyLock::new(|| ActionSql {
    refuse: Some(
        "only a failed job can be retried; use `pgwake job ID` to see why this one waits".to_owned(),
    ),
    ..ActionSql::default()
});

impl Library {
    pub fn action(&self, action: JobAction) -> &ActionSql {
        self.case(self.usual_case(action))
    }

    /// In a table without failed jobs, a retry is for those that have no attempt left.
    pub(in crate::queue) fn usual_case(&self, action: JobAction) -> ActionCase {
        let is_only_retry = !self.retry.is_offered() && self.case(ActionCase::RetryAtLimit).is_offered();
        match action {
            JobAction::Retry if is_only_retry => ActionCase::RetryAtLimit,
            _ => ActionCase::of(action, None),
        }
    }

    pub fn case(&self, case: ActionCase) -> &ActionSql {
        match case {
            ActionCase::Release => &self.release,
            ActionCase::Retry => &self.retry,
            ActionCase::GiveUp => &self.give_up,
            ActionCase::RunNow => &self.run_now,
            ActionCase::Postpone => self.postpone.as_ref().unwrap_or(&KEEPS_DUE_TIMES),
            ActionCase::RetryCancelled => self.retry_cancelled.as_ref().unwrap_or(&self.retry),
            ActionCase::GiveUpBlocked => self.give_up_blocked.as_ref().unwrap_or(&self.give_up),
            ActionCase::RunNowBlocked => self.run_now_blocked.as_ref().unwrap_or(&LEAVES_BLOCKED),
            ActionCase::RetryAtLimit => self.retry_at_limit.as_ref().unwrap_or(&LEAVES_WAITING),
            ActionCase::GiveUpRunning => match &self.give_up_running {
                Some(section) => section,
                None if self.give_up.is_offered() => &LEAVES_RUNNING,
                None => &self.give_up,
            },
        }
    }

    pub(super) fn actions_mut(&mut self) -> impl Iterator<Item = &mut ActionSql> {
        let sections = [&mut self.release, &mut self.retry, &mut self.give_up, &mut self.run_now];
        let optional = [
            &mut self.postpone,
            &mut self.retry_cancelled,
            &mut self.give_up_blocked,
            &mut self.give_up_running,
            &mut self.run_now_blocked,
            &mut self.retry_at_limit,
        ];
        sections.into_iter().chain(optional.into_iter().flatten())
    }

    /// All texts but those that only the actions need.
    pub(crate) fn reading_sql(&self) -> String {
        let mut library = self.clone();
        library.actions_mut().for_each(|action| *action = ActionSql::default());
        library.undo = None;
        library.calls_change.clear();
        library.schema_version.clear();
        library.all_sql()
    }

    /// All texts. The named pieces are part of those that use them.
    pub(crate) fn all_sql(&self) -> String {
        let all = RefCell::new(String::new());
        Self { sql: BTreeMap::new(), ..self.clone() }.with_texts(&|text| {
            *all.borrow_mut() += &format!("{};\n", text.replace('\0', " "));
            None
        });
        all.into_inner()
    }

    /// The sources of the rows that a case applies to.
    pub(crate) fn case_sources(&self, case: ActionCase) -> impl Iterator<Item = &RowSource> {
        case.states().flat_map(|state| self.sources(state))
    }

    pub(super) fn action_problem(&self) -> Option<String> {
        if self.postpone.as_ref().is_some_and(|section| section.with_list.is_some()) {
            return Some("postpone: use set, because an undo can't take back a with".to_owned());
        }
        ActionCase::ALL.into_iter().find_map(|case| self.case(case).problem(case.key(), &self.sql))
    }
}
