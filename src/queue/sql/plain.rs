//! Describes a plain table as a `Library`, so that monitoring and operator statements are written only once. Also
//! builds two checks specific to pgwake's own workers: `locked_rows` and `inconsistent`.

use std::collections::BTreeMap;

use super::Builder;
use crate::model::JobState;
use crate::queue::profile::{JOB_ID, JobSql, LeaseSql, Library, RowSource, no_time};
use crate::text::{quote_ident, quote_literal};

impl Builder<'_> {
    /// Everything but the actions.
    pub(super) fn as_library(&self) -> Library {
        let (p, c) = (self.p, &self.p.columns);
        let column = |name: &Option<String>| name.as_ref().map(|name| p.t(name));
        let whole = |name: &Option<String>| name.as_ref().map(|_| self.types.whole(p, name.as_ref()));
        let (id, run_at) = (p.id(), p.run_at());
        let rows = |condition, order| vec![RowSource { condition, order, ..RowSource::default() }];
        let mut states = BTreeMap::from([
            (JobState::Scheduled, rows(format!("{} and {run_at} > now()", p.is_ready()), None)),
            (JobState::Ready, rows(format!("{} and {run_at} <= now()", p.is_ready()), None)),
            (JobState::Running, rows(p.is_running(), None)),
            (JobState::Failed, rows(p.is_failed(), Some(p.id()))),
            (JobState::Done, rows(p.is_done(), Some(p.id()))),
        ]);
        if let Some(cancelled) = &p.states.cancelled {
            let is_cancelled = format!("{} = {}", p.status(), quote_literal(cancelled));
            states.insert(JobState::Cancelled, rows(is_cancelled, Some(p.id())));
        }
        self.add_further_words(&mut states);
        let is_foreign = p.schema != "pgwake";
        let (status, due) = (quote_ident(&c.status), quote_ident(&c.run_at));
        let index = format!("create index concurrently on {} ({status}, {due})", p.relation());
        Library {
            other_states: Some(is_foreign),
            known_rows: Some(self.has_known_word()),
            index: if is_foreign { Library::one_index(&index) } else { BTreeMap::new() },
            job: JobSql {
                by_id: format!("{id} = {JOB_ID}::{}", self.types.id),
                status: Some(p.status()),
                queue: None,
                kind: column(&c.job_type),
                attempts: whole(&c.attempts),
                max_attempts: whole(&c.max_attempts),
                expiries: whole(&c.expiries),
                created_at: column(&c.created_at),
                started_at: column(&c.started_at),
                finished_at: column(&c.finished_at).or(column(&c.done_at)),
                error: column(&c.last_error),
                payload: column(&c.payload),
                key: column(&c.key),
                run_at: run_at.clone(),
                id: id.clone(),
                waits_for: None,
                lost_runs: self.lost_runs(),
                ..JobSql::default()
            },
            states,
            lease: LeaseSql {
                holder: column(&c.locked_by).unwrap_or_else(|| "null".to_owned()),
                until: column(&c.locked_until).unwrap_or_else(no_time),
                token: p.token(),
                order: Some(
                    column(&c.locked_until).map_or_else(|| id.clone(), |until| format!("{until}, {id}")),
                ),
            },
            wake: Some("'ready'".to_owned()),
            ..Library::default()
        }
    }

    fn further_words(&self) -> impl Iterator<Item = (JobState, &String)> {
        let of = |state| {
            self.p.layout.iter().flat_map(move |l| l.further_words(state)).map(move |word| (state, word))
        };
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
        let s = &self.p.states;
        let words = [&s.ready, &s.running, &s.done, &s.failed].into_iter().chain(&s.cancelled);
        let words = words.chain(self.further_words().map(|(_, word)| word)).map(|word| quote_literal(word));
        format!("{} in ({})", self.p.status(), words.collect::<Vec<_>>().join(", "))
    }

    /// In a table that counts claims, earlier attempts without an error had no result.
    fn lost_runs(&self) -> Option<String> {
        let (p, c) = (self.p, &self.p.columns);
        let counts_claims = c.expiries.is_none() && c.attempts.is_some() && p.counts_crashes();
        let error = c.last_error.as_ref().filter(|_| counts_claims)?;
        let attempts = self.types.whole(p, c.attempts.as_ref());
        Some(format!("case when {} is null then {attempts} - 1 end", p.t(error)))
    }
}
