//! Whether pgwake's worker can serve a queue, and on which terms.

use crate::model::WorkFacts;
use crate::queue::Queue;
use crate::queue::profile::{HAVE_USUAL_WORDS, Layout, Role, WorkSql};
use crate::queue::sql::Ids;
use crate::text::clean;

impl Queue {
    pub(super) fn work_sql(&self) -> Option<&WorkSql> {
        self.inner.completed.work.sql()
    }

    /// The columns and words that a worker uses. `None` for a profile in SQL.
    pub(in crate::queue) fn work_layout(&self) -> Option<&Layout> {
        self.work_sql().map(|work| &work.layout).or(self.inner.completed.layout.as_deref())
    }

    /// Whether a worker claims its jobs as it does on pgwake's own tables.
    pub(crate) fn has_fast_claim(&self) -> bool {
        self.work_sql().is_none() && self.plain_table().is_some_and(|table| table.has_lease())
    }

    /// Whether a worker's leases have an end.
    pub(crate) fn has_lease(&self) -> bool {
        self.has_column(Role::LockedUntil)
    }

    pub(crate) fn has_type_column(&self) -> bool {
        self.has_column(Role::JobType)
    }

    /// Whether a plain table stores a new token with each claim.
    pub(crate) fn has_token_column(&self) -> bool {
        self.plain_table().is_some_and(|table| table.layout.has(Role::LeaseToken))
    }

    pub(crate) fn payload_column(&self) -> Option<&str> {
        self.work_layout()?.column(Role::Payload)
    }

    fn has_column(&self, role: Role) -> bool {
        self.work_layout().is_some_and(|layout| layout.has(role))
    }

    pub(super) fn why_run_at_is_fixed(&self) -> Option<String> {
        self.plain_table()?.why_run_at_is_fixed()
    }

    /// Why the profile doesn't let a worker serve the queue. `None` if it does.
    pub(crate) fn work_refusal(&self) -> Option<String> {
        let profile = self.profile();
        if let Some(why) = self.inner.completed.work.refusal() {
            return Some(why.to_owned());
        }
        if self.has_fast_claim() || self.work_sql().is_some() {
            return None;
        }
        if profile.is_guessed() {
            return self.why_read_only();
        }
        Some(match self.library_name() {
            None => "its profile has no lease columns".to_owned(),
            Some(_) if profile.is_of_application() => {
                "its profile is in SQL, and a worker needs one that names its columns; pgwake profile suggest makes one"
                    .to_owned()
            }
            Some(library) => {
                format!("only {library}'s own workers can claim its jobs; pgwake can watch them")
            }
        })
    }

    /// Why a worker can't tell what becomes of a job that has failed, and what to set.
    pub(crate) fn failure_doubt(&self) -> Option<String> {
        self.work_layout()?.failure_doubt()
    }

    /// Whether the profile says that a success deletes the job's row.
    pub(crate) fn deletes_done(&self) -> bool {
        self.work_sql().is_some_and(|work| work.deletes_done)
    }

    /// Whether a row can show that an attempt has failed.
    pub(crate) fn records_failures(&self) -> bool {
        self.work_sql().is_none_or(|work| work.records_failures)
    }

    pub(crate) fn has_heartbeat_column(&self) -> bool {
        self.has_column(Role::HeartbeatAt)
    }

    /// Whether two rows may have the same id, so that a claim mustn't take more than one job.
    pub(crate) fn may_repeat_ids(&self) -> bool {
        self.inner.types.ids == Ids::MayRepeat
    }

    /// Whether the rows show which worker has claimed them.
    pub(crate) fn finds_lost_claims(&self) -> bool {
        self.work_sql().is_none_or(|work| work.is_own.is_some())
    }

    /// Whether columns tell two claims of a job apart. If not, any update of the row looks like a new claim.
    pub(crate) fn has_claim_tokens(&self) -> bool {
        self.work_sql().is_none_or(|work| work.token.is_some())
    }

    /// What a person should know before a worker starts.
    pub(crate) fn work_caveats(&self) -> Vec<String> {
        let Some(work) = self.work_sql() else { return Vec::new() };
        let mut caveats = Vec::new();
        if work.lease_end.is_none() && !work.locks_rows {
            caveats.push(
                "The worker never takes over a running job. If pgwake is killed, its jobs stay running until somebody \
                 releases them. An orderly stop gives them back."
                    .to_owned(),
            );
        }
        if work.token.is_none() {
            caveats.push("If anything changes a running job's row, its result isn't recorded.".to_owned());
        }
        let mut words = Vec::new();
        let used = &work.layout;
        if let Some(saved) = self.profile().layout() {
            for state in HAVE_USUAL_WORDS.into_iter().filter(|state| saved.words(*state).is_empty()) {
                let written = used.words(state).iter().filter(|_| used.assumed_word(state).is_none());
                words.extend(written.map(|word| format!("'{}'", clean(word))));
            }
        }
        if !words.is_empty() {
            caveats.push(format!(
                "Where the profile has no word for a state, the worker writes {}. Make sure that your application knows that.",
                words.join(", ")
            ));
        }
        caveats
    }

    pub(in crate::queue) fn work_facts(&self) -> Option<WorkFacts> {
        let profile = self.profile();
        if !profile.is_of_application()
            || !self.is_watched_through_sql() && self.has_lease() && !profile.is_hand_written()
        {
            return None;
        }
        Some(WorkFacts {
            refusal: self.work_refusal(),
            caveats: self.work_caveats(),
            is_final: self.inner.completed.lacks_key,
        })
    }
}
