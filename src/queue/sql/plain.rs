//! Describes a plain table as a `Library`, so that monitoring and operator statements are written only once.

use std::collections::BTreeMap;

use super::Builder;
use crate::model::JobState;
use crate::queue::profile::{JOB_ID, JobSql, LeaseSql, Library, Role, RowSource, no_time};
use crate::text::{quote_ident, quote_literal};

impl Builder<'_> {
    /// Everything but the actions.
    pub(super) fn as_library(&self) -> Library {
        let p = self.p;
        let column = |role| p.column(role).map(|name| p.t(name));
        let whole = |role| p.column(role).map(|name| self.types.whole(p, Some(name)));
        let (id, run_at) = (p.id(), p.run_at());
        let rows = |condition, order| vec![RowSource { condition, order, ..RowSource::default() }];
        let mut states = BTreeMap::from([
            (JobState::Scheduled, rows(format!("{} and {run_at} > now()", p.is_ready()), None)),
            (JobState::Ready, rows(format!("{} and {run_at} <= now()", p.is_ready()), None)),
            (JobState::Running, rows(p.is_running(), None)),
            (JobState::Failed, rows(p.is_failed(), Some(p.id()))),
            (JobState::Done, rows(p.is_done(), Some(p.id()))),
        ]);
        if let Some(cancelled) = p.layout.words(JobState::Cancelled).first() {
            let is_cancelled = format!("{} = {}", p.status(), quote_literal(cancelled));
            states.insert(JobState::Cancelled, rows(is_cancelled, Some(p.id())));
        }
        self.add_further_words(&mut states);
        let is_foreign = p.schema != "pgwake";
        let (status, due) = (quote_ident(p.required(Role::Status)), quote_ident(p.required(Role::RunAt)));
        let index = format!("create index concurrently on {} ({status}, {due})", p.relation());
        Library {
            other_states: Some(is_foreign),
            known_rows: Some(self.has_known_word()),
            index: if is_foreign { Library::one_index(&index) } else { BTreeMap::new() },
            job: JobSql {
                by_id: format!("{id} = {JOB_ID}::{}", self.types.id),
                status: Some(p.status()),
                queue: None,
                kind: column(Role::JobType),
                attempts: whole(Role::Attempts),
                max_attempts: whole(Role::MaxAttempts),
                expiries: whole(Role::Expiries),
                created_at: column(Role::CreatedAt),
                started_at: column(Role::StartedAt),
                finished_at: column(Role::FinishedAt).or(column(Role::DoneAt)),
                payload: column(Role::Payload),
                key: column(Role::Key),
                run_at: run_at.clone(),
                id: id.clone(),
                waits_for: None,
                ..JobSql::default()
            },
            states,
            lease: LeaseSql {
                holder: column(Role::LockedBy).unwrap_or_else(|| "null".to_owned()),
                until: column(Role::LockedUntil).unwrap_or_else(no_time),
                token: p.token(),
                order: Some(
                    column(Role::LockedUntil).map_or_else(|| id.clone(), |until| format!("{until}, {id}")),
                ),
            },
            wake: Some("'ready'".to_owned()),
            ..Library::default()
        }
    }

    fn further_words(&self) -> impl Iterator<Item = (JobState, &String)> {
        let of = |state| self.p.layout.further_words(state).iter().map(move |word| (state, word));
        JobState::ALL.into_iter().flat_map(of)
    }

    /// Workers know only the first word of each state. The others are for watching.
    fn add_further_words(&self, states: &mut BTreeMap<JobState, Vec<RowSource>>) {
        for (state, word) in self.further_words() {
            let has_word = format!("{} = {}", self.p.status(), quote_literal(word));
            let mut add = |state, condition| {
                states.entry(state).or_default().push(RowSource { condition, ..RowSource::default() });
            };
            if state == JobState::Ready {
                add(JobState::Ready, format!("{has_word} and {} <= now()", self.p.run_at()));
                add(JobState::Scheduled, format!("{has_word} and {} > now()", self.p.run_at()));
            } else {
                add(state, has_word);
            }
        }
    }

    fn has_known_word(&self) -> String {
        let further = self.further_words().map(|(_, word)| word.as_str());
        let words = self.p.written_words().into_iter().chain(further).map(quote_literal);
        format!("{} in ({})", self.p.status(), words.collect::<Vec<_>>().join(", "))
    }
}
