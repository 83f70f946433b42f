//! A queue's statements, and the pieces that they share. They're built once, when the queue is opened.
//!
//! Each is written beside the code that runs it, in `observe/sql`, `act/sql` or `work/sql`.

mod description;
mod due_rows;
mod expressions;
mod plain;
mod statements;

use super::profile::{
    Clock, Layout, LayoutSql, Library, Profile, Role, RowSource, Shape, WorkSql, WorkTable, WorkWrites,
};
use crate::model::JobState;
use crate::text::quote_literal;
pub(super) use description::{Description, IdForm, Origin, column_name};
pub(super) use due_rows::{Listed, MAX_INLINE_PAYLOAD, Manner, PICK, Rows, Until, nested};
pub(super) use expressions::LibraryBuilder;
pub(super) use statements::{Shown, Statements, Usage};

/// Facts from the catalog that decide how statements are written.
#[derive(Clone, Debug)]
pub(super) struct Types {
    /// SQL type of the id column. The next four fields are column types too.
    pub id: String,
    pub status: String,
    pub job_type: String,
    pub key: String,
    pub idempotency_key: String,
    /// When a row was created, in SQL. Its text is the same for every session and every attempt.
    pub creation: Option<String>,
    /// Names of the columns with a built-in integer type.
    pub integers: Vec<String>,
    /// The column that looks like a priority.
    pub priority: Option<String>,
    /// Names of the `bytea` columns.
    pub bytes: Vec<String>,
    /// Names of the columns that are never null.
    pub not_null: Vec<String>,
    /// Names of the columns that aren't timestamps.
    pub timeless: Vec<String>,
    /// Whether the table has partitions or children, so that a ctid is unique only within one of them.
    pub is_partitioned: bool,
    /// Whether this is a SQL_ASCII database, where texts may not be valid UTF-8.
    pub is_sql_ascii: bool,
    pub audit: bool,
    pub audit_actions: bool,
    pub audit_postponed: bool,
    pub sent_rows: SentRows,
    /// With row locks: whether a claim waits for the first job, instead of skipping it.
    pub keeps_order: bool,
    pub ids: Ids,
    /// The argument for `pg_notify`.
    pub wake_channel: Option<String>,
    /// The columns and words of a plain table. `None` if the queue is watched through SQL.
    pub plain: Option<Layout>,
    /// For a plain table.
    pub writes: WorkWrites,
}

/// What a worker can rely on when it names a job by its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ids {
    /// No index says that they're unique. A worker holds only one row of an id at a time.
    MayRepeat,
    Unique,
    /// They're unique, and an index finds each quickly. In a backlog, claims go by a list of them.
    Listed,
}

/// Which versions of a job's whole row come with its claim.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SentRows {
    pub claimed: bool,
    /// Only the beginning of each value.
    pub before: bool,
}

/// Describes a plain table in SQL, and adds its worker's writes to `types`.
pub(super) fn plain_library(p: WorkTable<'_>, types: &mut Types, shape: &Shape) -> Library {
    let mut library = Builder { p, types, work: None }.as_library();
    let may_be_null = shape.column(p.required(Role::RunAt)).is_some_and(|due| !due.not_null);
    if may_be_null && !p.layout.has(Role::RunAtUnset) && p.is_hand_written() {
        // A job without a due time would be in no state, however long it has waited.
        library.states.entry(JobState::Ready).or_default().push(RowSource {
            condition: format!("{} and {} is null", p.is_ready(), p.run_at()),
            due: library.job.created_at.clone(),
            ..RowSource::default()
        });
    }
    // A table with any other clock is watched through SQL.
    let times = p.layout.roles().filter(|(role, _)| role.is_time());
    let clocks = times.map(|(_, name)| (name.to_owned(), Clock::Native)).collect();
    let sql = LayoutSql { layout: p.layout, shape, clocks: &clocks };
    library.job.updated_at = sql.time(Role::UpdatedAt);
    library.job.heartbeat_at = sql.time(Role::HeartbeatAt);
    library.job.error = sql.error();
    library.job.lost_runs = sql.lost_runs(p.is_hand_written());
    sql.add_actions(&mut library);
    types.writes = sql.work_writes(&[]);
    library
}

/// Condition that restores the role's own search_path until the end of the transaction, because the table's triggers
/// may need it. Statements are parsed under a search_path in which nobody else can create objects. Writes go in CTEs,
/// which the server runs only after evaluating this condition. Manual: "Data-Modifying Statements in WITH".
pub(super) fn usual_path(first_schemas: Option<&str>) -> String {
    let first = first_schemas.map_or_else(String::new, |schemas| format!("{} || ", quote_literal(schemas)));
    format!(
        "(select set_config('search_path', {first}current_setting('pgwake.usual_path'), true)) is not null"
    )
}

/// Longest name or type that is read, in characters.
pub(super) const NAME: u32 = 512;
/// Longest id or token that is read, in characters. A longer one is cut and then matches no job.
pub(super) const ID: u32 = 1024;

impl Types {
    /// Whether the database's audit tables record this action.
    pub(in crate::queue) fn audits(&self, action: crate::model::JobAction) -> bool {
        match action {
            crate::model::JobAction::Release => self.audit,
            crate::model::JobAction::Postpone => self.audit_postponed,
            _ => self.audit_actions,
        }
    }

    pub(super) fn plain_table<'a>(&'a self, profile: &'a Profile) -> Option<WorkTable<'a>> {
        Some(WorkTable::of(profile, self.plain.as_ref()?))
    }

    pub(super) fn is_watched_through_sql(&self) -> bool {
        self.plain.is_none()
    }

    fn is_integer(&self, column: &str) -> bool {
        self.integers.iter().any(|name| name == column)
    }

    /// A column as `int8`, or null if it isn't a whole number, so that one odd row doesn't break a list.
    pub(super) fn whole(&self, p: WorkTable<'_>, column: Option<&str>) -> String {
        match column {
            None => "null::int8".to_owned(),
            Some(c) if self.is_integer(c) => format!("{}::int8", p.t(c)),
            Some(c) => {
                format!("case when {0}::text ~ '^-?[0-9]{{1,18}}$' then {0}::text::int8 end", p.t(c))
            }
        }
    }

    /// The beginning of a text, for [`crate::postgres::Fields::text`]. In a SQL_ASCII database it's sent as bytes, because
    /// a single text that isn't valid UTF-8 would make the whole query fail.
    pub(super) fn excerpt(&self, text: &str, characters: u32) -> String {
        self.sendable(format!("left({text}, {characters})"))
    }

    pub(super) fn sendable(&self, text: String) -> String {
        if self.is_sql_ascii { format!("convert_to({text}, 'SQL_ASCII')") } else { text }
    }
}

pub(super) struct Builder<'a> {
    pub p: WorkTable<'a>,
    pub types: &'a Types,
    /// For a worker's statements, if the profile has no `fencing` with a lease.
    pub work: Option<&'a WorkSql>,
}

impl Builder<'_> {
    pub(super) fn id(&self) -> String {
        self.work.map_or_else(|| self.p.id(), |work| work.id.clone())
    }

    pub(super) fn state(&self, value: &str) -> String {
        // The cast is for enums: they accept a literal, but not the text that a CASE returns.
        format!("{}::{}", quote_literal(value), self.types.status)
    }

    pub(super) fn text_or_null(&self, column: Option<&str>, cast: &str) -> String {
        column.map_or_else(|| format!("null::{cast}"), |c| format!("{}::{cast}", self.p.t(c)))
    }

    /// A column as text. Integers skip the cast to save time, because the simple protocol sends them as text anyway.
    pub(super) fn sent(&self, column: Option<&str>) -> String {
        match column {
            Some(c) if self.types.is_integer(c) => self.p.t(c),
            _ => self.text_or_null(column, "text"),
        }
    }

    /// Selects a row's ctid as `at` and, in a partitioned table, its tableoid as `part`.
    pub(super) fn place(&self) -> &'static str {
        if self.types.is_partitioned { "t.ctid as at, t.tableoid as part" } else { "t.ctid as at" }
    }

    pub(super) fn is_at(&self, from: &str) -> String {
        let part = if self.types.is_partitioned {
            format!(" and t.tableoid = {from}.part")
        } else {
            String::new()
        };
        format!("t.ctid = {from}.at and {} = {from}.id{part}", self.id())
    }
}
