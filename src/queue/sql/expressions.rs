//! The pieces of SQL from which the statements on any library's table are built.

use std::fmt::Display;

use super::{Description, NAME, Origin, Types, usual_path};
use crate::model::{JobState, Served};
use crate::queue::profile::{Library, Profile, RowSource, WorkTable};
use crate::text::{quote_ident, quote_literal};

#[derive(Clone, Copy)]
pub(in crate::queue) struct LibraryBuilder<'a> {
    pub p: &'a Profile,
    pub l: &'a Library,
    pub types: &'a Types,
    pub description: &'a Description,
    /// The states whose jobs are looked for only on some pages.
    pub(in crate::queue) placed: &'a [JobState],
    /// SQL for the pages of the running jobs, if the statement finds them itself.
    pub(in crate::queue) running_pages: Option<&'a str>,
}

impl<'a> LibraryBuilder<'a> {
    pub(in crate::queue) fn new(
        p: &'a Profile,
        l: &'a Library,
        types: &'a Types,
        description: &'a Description,
    ) -> Self {
        Self { p, l, types, description, placed: &[], running_pages: None }
    }

    pub(in crate::queue) fn plain_table(&self) -> Option<WorkTable<'a>> {
        self.types.plain_table(self.p)
    }

    pub(in crate::queue) fn is_watched_through_sql(&self) -> bool {
        self.types.is_watched_through_sql()
    }

    /// The queue to show, as a literal; `None`: all.
    pub(in crate::queue) fn only_queue(&self) -> Option<String> {
        self.p.only_queue.as_deref().filter(|_| self.is_watched_through_sql()).map(quote_literal)
    }

    /// Builds one SELECT per row source of a state, and joins them with `between`.
    pub(in crate::queue) fn select_each(
        &self,
        state: JobState,
        between: &str,
        select: impl Fn(&RowSource) -> String,
    ) -> String {
        self.l.sources(state).iter().map(select).collect::<Vec<_>>().join(between)
    }

    pub(in crate::queue) fn from(&self, source: &RowSource) -> String {
        source.from.clone().unwrap_or_else(|| format!("{} t", self.p.relation()))
    }

    /// Whether the source's rows are those of the job table.
    pub(in crate::queue) fn is_in_job_table(&self, source: &RowSource) -> bool {
        self.description.sources.origin(source) != Origin::Elsewhere
    }

    /// The condition for the source's rows, limited to the chosen queue.
    pub(in crate::queue) fn is(&self, source: &RowSource) -> String {
        let condition = format!("({})", source.condition);
        match (self.only_queue(), &self.l.job.queue) {
            (Some(queue), Some(of)) => format!("{condition} and ({of})::text = {queue}"),
            _ => condition,
        }
    }

    pub(in crate::queue) fn due(&self, source: &RowSource) -> String {
        format!("({})", source.due.as_ref().unwrap_or(self.l.indexed_due()))
    }

    /// Since when a job waits. Unlike [`Self::due`], it may have no index.
    pub(in crate::queue) fn waits_since(&self, source: &RowSource) -> String {
        let due = self.l.unless_zero(&self.due(source));
        match &self.l.job.waits_since {
            Some(since) => format!("coalesce({since}, {due})"),
            None => due,
        }
    }

    /// `id` is SQL for a text.
    pub(in crate::queue) fn by_id(&self, id: impl Display) -> String {
        format!("({})", self.l.by_id(&id.to_string()))
    }

    pub(in crate::queue) fn by_id_in(&self, source: &RowSource, id: impl Display) -> String {
        format!("({})", self.l.by_id_in(source, &id.to_string()))
    }

    pub(in crate::queue) fn text(&self, expression: Option<&String>, characters: u32) -> String {
        let text = expression.map_or_else(|| "null::text".to_owned(), |e| format!("({e})::text"));
        self.types.excerpt(&text, characters)
    }

    pub(in crate::queue) fn id(&self) -> String {
        format!("({})::text", self.l.job.id)
    }

    /// The select list of a subquery that stands for the table. Without a key, a job's id is made of system columns.
    pub(in crate::queue) fn row_columns(&self) -> &'static str {
        if self.description.id.needs_ctid { "t.*, t.ctid, t.xmin, t.tableoid" } else { "t.*" }
    }

    pub(in crate::queue) fn token(&self) -> String {
        format!("coalesce(({})::text, '')", self.l.lease.token)
    }

    pub(in crate::queue) fn whole(expression: Option<&String>) -> String {
        expression.map_or_else(|| "null::int8".to_owned(), |e| format!("({e})::int8"))
    }

    /// The job type, as `queue/type` if the queue has a name of its own.
    pub(in crate::queue) fn kind(&self) -> String {
        match (&self.l.job.queue, &self.l.job.kind) {
            (Some(queue), Some(kind)) if queue != kind => {
                format!("concat_ws('/', ({queue})::text, ({kind})::text)")
            }
            (_, Some(kind)) | (Some(kind), None) => format!("coalesce(({kind})::text, '')"),
            (None, None) => "''::text".to_owned(),
        }
    }

    /// What a job's workers serve, as in [`Served::name`].
    pub(in crate::queue) fn named_queue(&self) -> String {
        match (self.description.habits.workers_serve, &self.l.job.queue) {
            (Served::Queue, Some(queue)) => format!("coalesce(({queue})::text, '')"),
            (Served::Type, _) => self.kind(),
            _ => "''::text".to_owned(),
        }
    }

    /// The type without the queue.
    pub(in crate::queue) fn kind_alone(&self) -> String {
        format!("({})::text", self.l.job.kind.as_deref().unwrap_or("''"))
    }

    /// Like [`usual_path`], but adds the library's schema, since its functions and triggers may use unqualified names.
    pub(in crate::queue) fn library_path(&self) -> String {
        if !self.is_watched_through_sql() {
            return usual_path(None);
        }
        usual_path(Some(&format!("pg_catalog, {}, ", quote_ident(&self.p.schema))))
    }

    pub(in crate::queue) fn queue(&self) -> String {
        self.l.job.queue.as_ref().map_or_else(|| "null::text".to_owned(), |q| format!("({q})::text"))
    }

    /// The queue's name, if [`LibraryBuilder::kind`] contains it.
    pub(in crate::queue) fn queue_of_kind(&self) -> String {
        match (&self.l.job.queue, &self.l.job.kind) {
            (Some(queue), Some(kind)) if queue != kind => self.types.excerpt(&self.queue(), NAME),
            _ => "null::text".to_owned(),
        }
    }

    /// The timestamp, or null if it's outside the range that the client can represent.
    pub(in crate::queue) fn finite(&self, time: Option<&String>) -> String {
        time.map_or_else(
            || "null::timestamptz".to_owned(),
            |t| format!("case when {} then {} end", Self::is_shown(t), self.l.to_timestamptz(t)),
        )
    }

    pub(in crate::queue) fn is_shown(time: &str) -> String {
        format!("({time}) > '-infinity' and ({time}) < '10000-01-01'")
    }

    /// Whether a failed job was given up by a person. It's never null.
    pub(in crate::queue) fn is_given_up(&self) -> String {
        self.l.job.given_up.as_ref().map_or_else(|| "false".to_owned(), |sql| format!("(({sql}) is true)"))
    }

    pub(in crate::queue) fn is_expired(&self) -> String {
        format!("({}) <= {}", self.l.lease.until, self.l.now())
    }
}
