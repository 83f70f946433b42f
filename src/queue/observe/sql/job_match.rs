//! The conditions of a [`crate::model::JobMatch`]. Lists and actions use the same, so that both take the same jobs.
//!
//! | parameter | meaning |
//! |---|---|
//! | $1 | limit |
//! | $2, $3 | type or its hash; workers |
//! | $4, $6 | part of the error; cause. The statements compare these themselves |
//! | $5 | age in seconds |
//! | $7 | whether leases that haven't expired match |
//! | $8, $9 | the times between which jobs were added |
//! | $10, $11 | an id or a part of the type or error; a pattern for the payload |
//! | $12, $13 | the times between which jobs ended |
//! | $14 | a state |
//! | $15, $16 | whether their last attempt must have failed; whether they must be unclaimable |
//! | $17 | for each column its value, and a pattern for the payload |

use std::collections::BTreeSet;

use crate::model::JobState;
use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;

/// Each stands for conditions that are only added on request. Not every role may read the payload.
const IN_JOB_TABLE: &str = "'pgwake: in the job table' is not null";
const ELSEWHERE: &str = "'pgwake: elsewhere' is not null";

/// What takes the place of those two. Another table may lack a column.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Additions {
    pub in_job_table: Vec<String>,
    pub elsewhere: Vec<String>,
}

impl Additions {
    /// It makes one pass, because a column's name may be any text.
    pub(in crate::queue) fn add_to(&self, sql: &str) -> String {
        if self.in_job_table.is_empty() {
            return sql.to_owned();
        }
        let elsewhere = self.elsewhere.join(" and ");
        let parts: Vec<String> =
            sql.split(IN_JOB_TABLE).map(|part| part.replace(ELSEWHERE, &elsewhere)).collect();
        parts.join(&self.in_job_table.join(" and "))
    }
}

impl LibraryBuilder<'_> {
    /// Whether `t` is the job table itself, perhaps joined with others.
    pub(in crate::queue) fn is_in_job_table(&self, source: &RowSource) -> bool {
        let table = format!("{} t", self.p.relation());
        let from = self.from(source);
        from.split(&table).skip(1).any(|rest| !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_'))
    }

    /// For each other table with jobs, a statement that lists its columns if it has a row.
    pub(in crate::queue) fn columns_elsewhere(&self) -> BTreeSet<String> {
        let mut all = BTreeSet::new();
        for source in JobState::ALL.into_iter().flat_map(|state| self.l.sources(state)) {
            if !self.is_in_job_table(source) {
                let row = format!("select to_jsonb(t) from {} limit 1", self.from(source));
                all.insert(format!("select jsonb_object_keys(({row})) as name limit 1600"));
            }
        }
        all
    }

    /// The conditions that are the same in each state. Each begins with `and`.
    pub(in crate::queue) fn matches_in_any_state(&self, source: &RowSource) -> String {
        let (kind, holder) = (self.kind(), &self.l.lease.holder);
        let (only, id, error) = (self.kind_alone(), self.id(), self.error());
        let added = self.finite(self.l.job.created_at.as_ref());
        let additions = if self.is_in_job_table(source) { IN_JOB_TABLE } else { ELSEWHERE };
        format!(
            "\n       and ($2::text is null or $2::text in ({kind}, md5({kind}), {only}))\n       \
             and ($3::text[] is null or ({holder})::text = any ($3::text[]))\n       \
             and ($8::timestamptz is null or {added} >= $8) and ($9::timestamptz is null or {added} < $9)\n       \
             and ($10::text is null or {id} = $10 or strpos(lower(concat_ws(' ', {kind}, ({error})::text)), lower($10)) > 0)\n       \
             and {additions}"
        )
    }

    /// The other conditions. With `by_lease`, a job's age counts from the end of its lease.
    pub(in crate::queue) fn matches_in(&self, state: JobState, by_lease: bool) -> String {
        let waits_since = self.waits_since(&RowSource::default());
        let since = self.l.to_timestamptz(if by_lease { &self.l.lease.until } else { &waits_since });
        let (ended, word) = (self.last_end(state), state.word());
        let has_failed = self.has_failed_in(state).unwrap_or_else(|| "false".to_owned());
        let unclaimable =
            self.l.job.unclaimable.as_deref().filter(|_| state == JobState::Ready).unwrap_or("null");
        format!(
            "\n       and coalesce($14::text, '{word}') = '{word}' and (not $15::bool or {has_failed})\n       \
             and ($5::float8 is null or {since} <= now() - make_interval(secs => $5::float8))\n       \
             and ($12::timestamptz is null or {ended} >= $12) and ($13::timestamptz is null or {ended} < $13)\n       \
             and (not $16::bool or ({unclaimable}) is not null)"
        )
    }

    /// When a job ended, or when the last attempt of a waiting one failed.
    pub(super) fn last_end(&self, state: JobState) -> String {
        match self.has_failed_in(state).filter(|_| state != JobState::Running) {
            _ if state.is_finished() => self.ended(state),
            Some(has_failed) => format!("case when {has_failed} then {} end", self.ended(state)),
            None => "null::timestamptz".to_owned(),
        }
    }
}
