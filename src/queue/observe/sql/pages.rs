//! The parts of statements that read a table by its pages. They need no index, and their cost depends only on the number of pages.

use crate::model::JobState;
use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;

pub(in crate::queue) const EXTENT: &str = include_str!("extent.sql");

/// Rows that one page can have in all partitions together. The planner needs the limit more than the statement does.
const PAGE_ROWS: u32 = 10_000;

/// The parameter with the pages on which a state's jobs are looked for. It follows those of every statement.
pub(in crate::queue) fn places_param(state: JobState) -> usize {
    11 + state as usize
}

/// The condition for `pages` pages from `pgwake_range.first` on.
pub(super) fn in_range(pages: &str) -> String {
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

    /// The server would convert the present to the table's time zone again for each row.
    pub(super) fn with_one_now(&self, sql: &str) -> String {
        let now = self.l.now();
        if self.l.zone.is_some() { sql.replace(&now, &format!("(select {now})")) } else { sql.to_owned() }
    }

    /// The pages of the $1 newest rows by key. Where finished jobs are deleted, workers are at the oldest ones, so
    /// those count, too. `None` unless the key is a number.
    pub(in crate::queue) fn pages_by_key(&self) -> Option<String> {
        let id = &self.l.job.id;
        if !self.description.id.is_whole {
            return None;
        }
        let relation = self.p.relation();
        let mut ends = vec![format!("(select t.ctid from {relation} t order by {id} desc limit $1)")];
        if self.l.sources(JobState::Done).is_empty() {
            ends.push(format!("(select t.ctid from {relation} t order by {id} limit $1)"));
        }
        let ends = ends.join(" union all ");
        Some(format!("select distinct (e.place::text::point)[0]::int8 as page from ({ends}) e(place)"))
    }
}
