//! Statements that read a table by its pages. They need no index, and their cost depends only on the number of pages.

use crate::model::JobState;
use crate::queue::profile::{PausesSql, RowSource};
use crate::queue::sql::{ID, LibraryBuilder, NAME, fill};

const TALLIES: &str = include_str!("pages/tallies.sql");
const TYPES: &str = include_str!("pages/types.sql");
const FAILURES: &str = include_str!("pages/failures.sql");
pub(in crate::queue) const EXTENT: &str = include_str!("pages/extent.sql");

/// The number of the bucket for ready jobs that are paused. The other buckets have the numbers of their states.
const PAUSED: usize = JobState::ALL.len();

/// Rows that one page can have in all partitions together. The planner needs the limit more than the statement does.
const PAGE_ROWS: u32 = 10_000;

/// The rows of one state that have one condition.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::queue) struct StateSource {
    pub state: JobState,
    pub source: RowSource,
}

/// The parameter with the pages on which a state's jobs are looked for. It follows those of every statement.
pub(in crate::queue) fn places_param(state: JobState) -> usize {
    10 + state as usize
}

/// The condition for `pages` pages from `pgwake_range.first` on.
fn in_range(pages: &str) -> String {
    format!(
        "t.ctid >= format('(%s,0)', pgwake_range.first)::tid \
         and t.ctid < format('(%s,0)', pgwake_range.first + {pages})::tid"
    )
}

impl LibraryBuilder<'_> {
    /// FROM and WHERE for the jobs of a source that are on the pages of [`places_param`].
    pub(super) fn rows_on_pages(&self, state: JobState, source: &RowSource) -> String {
        let ranges = format!("unnest(${}::int8[]) pgwake_range(first)", places_param(state));
        let (from, is, page) = (self.from(source), self.is(source), in_range("1"));
        if source.from.is_none() {
            let columns = "t.*, t.ctid, t.tableoid, t.xmin, t.xmax";
            return format!(
                "{ranges}, lateral (select {columns} from {from} where {page} limit {PAGE_ROWS}) t where {is}"
            );
        }
        format!(
            "{from} where t.ctid = any (array(\n    \
             select p.ctid from {ranges}, lateral (select t.ctid from {from} where {page} and {is} limit {PAGE_ROWS}) p))\n  \
             and {is}"
        )
    }

    /// FROM and WHERE for the jobs of a source in a range of pages.
    fn rows_in_range(&self, source: &RowSource, pages: &str) -> String {
        let (from, range, is) = (self.from(source), in_range(pages), self.is(source));
        match source.from {
            // With `coalesce`, no index matches the condition.
            None => format!("{from} where {range} and coalesce({is}, false)"),
            Some(_) => format!("{from} where {range} and {is}"),
        }
    }

    /// The server would convert the present to the table's time zone again for each row.
    fn with_one_now(&self, sql: &str) -> String {
        let now = self.l.now();
        if self.l.zone.is_some() { sql.replace(&now, &format!("(select {now})")) } else { sql.to_owned() }
    }

    /// Counts the jobs of these sources, which must all have the same FROM. See `pages/tallies.sql`.
    pub(in crate::queue) fn tallies(&self, sources: &[StateSource], pauses: Option<&PausesSql>) -> String {
        let (mut buckets, mut dues, mut firsts) = (String::new(), String::new(), String::new());
        let is_paused = pauses.map_or_else(|| "false".to_owned(), |pauses| self.is_paused(pauses));
        for StateSource { state, source } in sources {
            let (is, due, number) = (self.is(source), self.due(source), *state as usize);
            let bucket = match state {
                JobState::Ready => format!("case when {is_paused} then {PAUSED} else {number} end"),
                _ => number.to_string(),
            };
            buckets += &format!("\n                 when {is} then {bucket}");
            match (state, &source.order) {
                // Such a due time may take a lookup, so only the first job has to give it.
                (JobState::Ready, Some(order)) => {
                    let rows = self.rows_in_range(source, "$2");
                    firsts += &format!(
                        "\n  union all\n  (select {number}, 0, null, null, {due} from {rows}\n   \
                         and ({is_paused}) is not true order by {order} limit 1)"
                    );
                }
                (JobState::Ready | JobState::Scheduled, _) => {
                    dues += &format!("\n                 when {is} then {due}");
                }
                _ => {}
            }
        }
        let rows = match sources {
            [StateSource { source, .. }] if source.from.is_some() => self.rows_in_range(source, "$2"),
            _ => format!("{} t where {}", self.p.relation(), in_range("$2")),
        };
        let now = self.l.now();
        let due = format!("case when false then {now}{dues} end");
        self.with_one_now(&fill(
            TALLIES,
            &[
                ("due_epoch", &format!("date_part('epoch', {})", self.l.to_timestamptz("j.due"))),
                ("bucket", &format!("case{buckets} end")),
                ("due", &due),
                ("rows", &rows),
                ("firsts", &firsts),
            ],
        ))
    }

    /// See `pages/types.sql`.
    pub(in crate::queue) fn types_on_pages(&self, sources: &[&StateSource]) -> String {
        let mut selects = Vec::new();
        for StateSource { state, source } in sources {
            let edge = match (state, &source.order) {
                (JobState::Ready, None) => self.waited(source),
                _ => "null::float8".to_owned(),
            };
            let (kind, queue, rows) = (self.kind(), self.queue_of_kind(), self.rows_in_range(source, "1"));
            selects.push(format!("(select {kind}, {queue}, {edge} from {rows} offset 0)"));
        }
        let name = self.types.excerpt("s.kind", NAME);
        self.with_one_now(&fill(
            TYPES,
            &[("sources", &selects.join("\n    union all\n    ")), ("name", &name)],
        ))
    }

    /// See `pages/failures.sql`. The columns are those of [`LibraryBuilder::causes`].
    pub(in crate::queue) fn failures_on_pages(&self, sources: &[&StateSource]) -> String {
        let (id, kind, error) = (self.id(), self.kind(), self.error());
        let ended = self.finite(self.l.job.finished_at.as_ref());
        let given_up = self.is_given_up();
        let mut selects = Vec::new();
        for StateSource { source, .. } in sources {
            let rows = self.rows_in_range(source, "1");
            selects.push(format!(
                "(select {id}, {kind}, ({error})::text, {ended}, {given_up} from {rows} and hashtid(t.ctid) % $2 = 0 offset 0)"
            ));
        }
        fill(
            FAILURES,
            &[
                ("sources", &selects.join("\n    union all\n    ")),
                ("id", &self.types.excerpt("f.id", ID)),
                ("kind", &self.types.excerpt("f.kind", NAME)),
                ("error", &self.types.error_excerpt("f.error")),
            ],
        )
    }

    /// The longest wait among the first $1 ready jobs of each source, in the order of whatever index finds them.
    pub(in crate::queue) fn first_jobs(&self, has_pages: bool) -> String {
        let firsts = self.select_each(JobState::Ready, "\n  union all\n  ", |source| {
            let place = if has_pages && source.from.is_none() { "t.ctid" } else { "null::tid" };
            format!("(select {}, {place} from {} limit $1)", self.due(source), self.rows(source))
        });
        format!(
            "with pgwake_first(due, place) as materialized (\n  {firsts}\n)\n\
             select (select count(*) from pgwake_first) as jobs, {waited} as waited, (f.place::text::point)[0]::int8 as page\n\
             from (select 1) one\n\
             left join (select * from pgwake_first where isfinite(due) order by due limit 1) f on true",
            waited = self.ago("f.due"),
        )
    }

    /// The pages of the $1 newest rows by key. Where finished jobs are deleted, workers are at the oldest ones, so
    /// those count, too. `None` unless the key is a number.
    pub(in crate::queue) fn pages_by_key(&self) -> Option<String> {
        let id = &self.l.job.id;
        let column = id.strip_prefix("t.")?.trim_matches('"');
        self.types.integers.iter().find(|name| *name == column)?;
        let relation = self.p.relation();
        let mut ends = vec![format!("(select t.ctid from {relation} t order by {id} desc limit $1)")];
        if self.l.sources(JobState::Done).is_empty() {
            ends.push(format!("(select t.ctid from {relation} t order by {id} limit $1)"));
        }
        let ends = ends.join(" union all ");
        Some(format!("select distinct (e.place::text::point)[0]::int8 as page from ({ends}) e(place)"))
    }
}
