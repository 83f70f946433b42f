//! The parts of statements that read a table by its pages. They need no index, and their cost depends only on the number of pages.

use crate::model::JobState;
use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{
    BLOCKED_PAGES, CANCELLED_PAGES, DONE_PAGES, FAILED_PAGES, LIMIT, Parameter, READY_PAGES, RUNNING_PAGES,
    SCHEDULED_PAGES,
};

pub(in crate::queue) const EXTENT: &str = include_str!("extent.sql");

/// Rows that one page can have in all partitions together. The planner needs the limit more than the statement does.
const PAGE_ROWS: u32 = 10_000;

/// The parameter with the pages on which a state's jobs are looked for.
pub(in crate::queue) fn pages_of(state: JobState) -> Parameter {
    match state {
        JobState::Running => RUNNING_PAGES,
        JobState::Ready => READY_PAGES,
        JobState::Scheduled => SCHEDULED_PAGES,
        JobState::Failed => FAILED_PAGES,
        JobState::Done => DONE_PAGES,
        JobState::Cancelled => CANCELLED_PAGES,
        JobState::Blocked => BLOCKED_PAGES,
    }
}

/// The condition for `pages` pages from `pgwake_range.first` on.
pub(super) fn in_range(pages: &str) -> String {
    format!(
        "t.ctid >= format('(%s,0)', pgwake_range.first)::tid \
         and t.ctid < format('(%s,0)', pgwake_range.first + {pages})::tid"
    )
}

impl LibraryBuilder<'_> {
    /// FROM and WHERE for the jobs of a source that are on the pages of [`pages_of`].
    pub(super) fn rows_on_pages(&self, state: JobState, source: &RowSource) -> String {
        let pages = match self.running_pages {
            Some(pages) if state == JobState::Running => pages.to_owned(),
            _ => pages_of(state).to_string(),
        };
        let (from, is, on_page) = (self.from(source), self.is(source), in_range("1"));
        if source.from.is_none() {
            return format!(
                "unnest({pages}) pgwake_range(first), lateral (\n    \
                 select t.*, t.ctid, t.tableoid, t.xmin, t.xmax from {from} where {on_page} limit {PAGE_ROWS}) t where {is}"
            );
        }
        format!(
            "{from} where t.ctid = any (array(\n    \
             select p.ctid from unnest({pages}) pgwake_range(first),\n      \
             lateral (select t.ctid from {from} where {on_page} and {is} limit {PAGE_ROWS}) p))\n  \
             and {is}"
        )
    }

    /// The builder for a read of whole pages.
    pub(super) fn for_pages(&self) -> Self {
        let one_now = self.description.one_now.as_ref();
        Self { l: one_now.map_or(self.l, |one_now| &one_now.library), ..*self }
    }

    /// The pages of the `LIMIT` newest rows by key. Where finished jobs are deleted, workers are at the oldest ones, so
    /// those count, too. `None` unless the key is a number.
    pub(in crate::queue) fn pages_by_key(&self) -> Option<Statement> {
        let id = &self.l.job.id;
        if !self.description.id.is_whole {
            return None;
        }
        let relation = self.p.relation();
        let mut ends = vec![format!("(select t.ctid from {relation} t order by {id} desc limit {LIMIT})")];
        if self.l.sources(JobState::Done).is_empty() {
            ends.push(format!("(select t.ctid from {relation} t order by {id} limit {LIMIT})"));
        }
        Some(Statement::new(&format!(
            "select distinct (e.place::text::point)[0]::int8 as page from ({ends}) e(place)",
            ends = ends.join(" union all ")
        )))
    }
}
