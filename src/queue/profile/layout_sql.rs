//! Turns the columns and words of a [`Layout`] into SQL: which rows are in which state, and what their times are.

use std::collections::BTreeMap;

use super::JOB_ID;
use super::absent::no_time;
use super::creation::records_creation;
use super::hold::Hold;
use super::layout::{Clock, Layout, Role, STATES};
use super::library::{JobSql, LeaseSql, Library, RowSource, UnknownTimes};
use super::shape::{Column, Kind, Shape};
use crate::model::{JobState, Trouble};
use crate::text::{clean, quote_ident, quote_literal};

/// The clock of each column that holds times.
pub(in crate::queue) type Clocks = BTreeMap<String, Clock>;

/// Rows that are in one state for one reason.
#[derive(Clone, Debug)]
pub(in crate::queue) struct Rule {
    pub state: JobState,
    pub condition: String,
    pub basis: Basis,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Basis {
    Word(String),
    /// Any of the usual words counts for this state.
    UsualWords,
    Column(Role),
    /// Nothing marks the row.
    Rest,
}

/// A condition that takes rows out of those that wait.
struct Marker {
    /// `None`: the rows are in no state.
    state: Option<JobState>,
    role: Role,
    is_set: String,
    is_unset: String,
}

#[derive(Clone, Copy)]
pub(in crate::queue) struct LayoutSql<'a> {
    pub layout: &'a Layout,
    pub shape: &'a Shape,
    pub clocks: &'a Clocks,
}

impl<'a> LayoutSql<'a> {
    /// Everything but the actions.
    pub(in crate::queue) fn library(self) -> Library {
        let mut library = Library::of_application();
        let rules = self.rules();
        library.known_rows = Some(any(rules.iter().map(|rule| rule.condition.clone())));
        library.unknown = self.unknown_states(&rules);
        for rule in rules.iter().flat_map(|rule| self.split_by_time(rule)) {
            if !library.unknown.contains_key(&rule.state) {
                library.states.entry(rule.state).or_default().extend(self.sources(&rule));
            }
        }
        if library.sources(JobState::Running).is_empty()
            && !library.unknown.contains_key(&JobState::Running)
        {
            let none = RowSource { condition: "false".to_owned(), ..RowSource::default() };
            library.states.insert(JobState::Running, vec![none]);
        }
        library.holds_by_lock = self.holds_by_lock();
        library.only_drain_locks_rows = library.holds_by_lock && self.likely_hold() != Hold::RowLock;
        library.counts_unmarked = library.holds_by_lock
            && self.layout.unknown.is_empty()
            && !library.unknown.contains_key(&JobState::Ready);
        library.doubtful = self.doubtful_states();
        library.other_states =
            Some(self.layout.has(Role::Status) || self.layout.conditions.unclear.is_some());
        library.has = self.layout.roles().map(|(_, name)| name.to_owned()).collect();
        library.zone = self.zone().map(str::to_owned);
        library.late_result.clone_from(&self.layout.late_result);
        library.wake = Some("''".to_owned());
        (library.job, library.lease, library.index) = (self.job(), self.lease(), self.indexes());
        library.job.has_failed = self.has_failed_without_count(&rules);
        library.left_behind = self.left_behind();
        library.attempt_limit = self.layout.stated_limit();
        library.unknown_times = UnknownTimes { due: self.due().err(), lease_end: self.lease_end().err() };
        library
    }

    pub(in crate::queue) fn column(self, role: Role) -> Option<&'a Column> {
        self.shape.column(self.layout.column(role)?)
    }

    pub(super) fn columns(self, role: Role) -> impl Iterator<Item = &'a Column> {
        self.layout.all(role).iter().filter_map(move |name| self.shape.column(name))
    }

    /// The rules of all states. Those for waiting rows say `Ready`, whenever the rows are due.
    pub(in crate::queue) fn rules(self) -> Vec<Rule> {
        let deleted = self.column(Role::DeletedAt);
        let is_kept: Vec<String> = deleted.map(|column| column.marks(false)).into_iter().collect();
        let mut rules = Vec::new();
        for Rule { state, condition, basis } in self.word_rules() {
            let mut so_far = [vec![condition], is_kept.clone()].concat();
            for marker in self.markers().into_iter().filter(|_| state == JobState::Ready) {
                let condition = all(so_far.iter().chain([&marker.is_set]));
                let basis = Basis::Column(marker.role);
                rules.extend(marker.state.map(|state| Rule { state, condition, basis }));
                so_far.push(marker.is_unset);
            }
            rules.push(Rule { state, condition: all(so_far.iter()), basis });
        }
        let basis = Basis::Column(Role::DeletedAt);
        rules.extend(deleted.map(|c| Rule { state: JobState::Done, condition: c.marks(true), basis }));
        rules
    }

    /// Holds for every row that a claim may take, and for no finished one. It has no clock and no SQL of the user, so an
    /// index can have it. `None` if no column marks finished rows.
    pub(super) fn unfinished_rows(self) -> Option<String> {
        let mut is_unmarked = Vec::new();
        for Marker { state, role, is_unset, .. } in self.markers() {
            if role != Role::Attempts && state.is_some_and(JobState::is_finished) {
                is_unmarked.push(is_unset);
            }
        }
        let mut ways = Vec::new();
        for Rule { state, condition, .. } in self.word_rules() {
            match state {
                JobState::Ready => ways.push(all([&condition].into_iter().chain(&is_unmarked))),
                JobState::Running => ways.push(condition),
                _ => {}
            }
        }
        let is_kept = self.column(Role::DeletedAt).map(|column| column.marks(false));
        Some(all([any(ways.into_iter())].iter().chain(&is_kept))).filter(|rows| rows != "true")
    }

    /// The rows that would wait, but are in no state by `conditions.unclear`.
    pub(super) fn unclear_rows(self) -> Option<String> {
        self.layout.conditions.unclear.as_ref()?;
        let mut conditions = vec![any(self
            .word_rules()
            .into_iter()
            .filter(|rule| rule.state == JobState::Ready)
            .map(|rule| all([&rule.condition].into_iter())))];
        conditions.extend(self.column(Role::DeletedAt).map(|column| column.marks(false)));
        for marker in self.markers() {
            conditions.push(if marker.state.is_none() { marker.is_set } else { marker.is_unset });
        }
        Some(all(conditions.iter()))
    }

    /// A watcher needs no `hold` to take row locks for the leases.
    fn holds_by_lock(self) -> bool {
        if self.layout.hold.is_some() {
            return self.layout.locks_rows();
        }
        self.likely_hold() == Hold::RowLock && !self.layout.unknown.contains_key(&JobState::Running)
    }

    /// The states that rows in no state may belong to, whatever their word is.
    fn doubtful_states(self) -> Vec<JobState> {
        let layout = self.layout;
        let wordless = [JobState::Running, JobState::Failed].into_iter();
        let mut states: Vec<_> =
            wordless.filter(|state| layout.has(Role::Status) && layout.words(*state).is_empty()).collect();
        if layout.conditions.unclear.is_some() {
            states.extend([JobState::Ready, JobState::Failed]);
        }
        if layout.is_guessed && layout.assumed_word(JobState::Ready).is_some() {
            states.push(JobState::Ready);
        }
        // Such jobs may be waiting for a retry.
        if layout.has_unclear.contains(&JobState::Failed) || layout.has_unclear.contains(&JobState::Ready) {
            states.push(JobState::Ready);
        }
        states
    }

    fn word_rules(self) -> Vec<Rule> {
        let Some(status) = self.column(Role::Status) else {
            return vec![Rule { state: JobState::Ready, condition: String::new(), basis: Basis::Rest }];
        };
        let mut rules = Vec::new();
        for state in STATES {
            let words = self.layout.words(state);
            rules.extend(words.iter().map(|word| {
                let condition = format!("{} = {}", status.sql(), quote_literal(word));
                Rule { state, condition, basis: Basis::Word(word.clone()) }
            }));
            let usual: Vec<String> =
                self.layout.unlisted_words(state).iter().map(|w| quote_literal(w)).collect();
            if !usual.is_empty() && status.takes_any_word() {
                let condition = format!("{} in ({})", status.sql(), usual.join(", "));
                rules.push(Rule { state, condition, basis: Basis::UsualWords });
            }
        }
        rules
    }

    /// In the order in which they count. A state that has all its words needs no marker, but a request to cancel counts
    /// before a worker has written the word.
    fn markers(self) -> Vec<Marker> {
        let of_column = |state, role| {
            let column = self.column(role)?;
            Some(Marker {
                state: Some(state),
                role,
                is_set: column.marks(true),
                is_unset: column.marks(false),
            })
        };
        let of_condition = |state, condition: &String| Marker {
            state,
            role: Role::Attempts,
            is_set: format!("({condition})"),
            is_unset: format!("({condition}) is not true"),
        };
        let conditions = &self.layout.conditions;
        let ended = [Role::DoneAt, Role::FinishedAt].into_iter().find_map(|role| self.column(role));
        let ended_badly = ended.zip(conditions.ended_badly.as_ref()).map(|(ended, condition)| {
            of_condition(Some(JobState::Failed), &format!("{} and ({condition})", ended.marks(true)))
        });
        let by_columns = [
            ended_badly,
            of_column(JobState::Done, Role::DoneAt),
            of_column(JobState::Failed, Role::FailedAt),
            self.cancel_marker(),
            of_column(JobState::Done, Role::FinishedAt).filter(|_| !self.layout.has(Role::Status)),
            self.lock_marker().and_then(|role| of_column(JobState::Running, role)),
            self.used_up().map(|condition| of_condition(Some(JobState::Failed), &condition)),
        ];
        let is_needed = |marker: &Marker| {
            marker.role == Role::CancelledAt || marker.state.is_some_and(|s| !self.layout.has_all_words(s))
        };
        let by_conditions = [
            (Some(JobState::Done), &conditions.done),
            (Some(JobState::Failed), &conditions.failed),
            (None, &conditions.unclear),
        ];
        let by_conditions = by_conditions.map(|(state, sql)| Some(of_condition(state, sql.as_ref()?)));
        by_columns
            .into_iter()
            .flatten()
            .filter(is_needed)
            .chain(by_conditions.into_iter().flatten())
            .collect()
    }

    /// The column whose mark says that a job runs, where no word does.
    pub(in crate::queue) fn lock_marker(self) -> Option<Role> {
        let can_mark = |role: &Role| {
            let is_due_time = |column| self.layout.has(Role::Status) && self.is_due_time(column);
            self.column(*role).is_some_and(|column| column.no_mark().is_some() && !is_due_time(column))
        };
        [Role::LockedAt, Role::LockedUntil, Role::LockedBy].into_iter().find(can_mark)
    }

    /// Whether a job's attempts have reached its own limit.
    pub(in crate::queue) fn used_up(self) -> Option<String> {
        let (made, most) = self.column(Role::Attempts).zip(self.column(Role::MaxAttempts))?;
        Some(format!("{} >= nullif({}, 0)", made.sql(), most.sql()))
    }

    fn cancel_marker(self) -> Option<Marker> {
        let is_unset: Vec<String> = self.cancel_marks().map(|column| column.marks(false)).collect();
        Some(Marker {
            state: Some(JobState::Cancelled),
            role: Role::CancelledAt,
            is_set: self.is_cancelled()?,
            is_unset: all(is_unset.iter()),
        })
    }

    pub(in crate::queue) fn cancel_marks(self) -> impl Iterator<Item = &'a Column> {
        self.columns(Role::CancelledAt).filter(|column| column.no_mark().is_some())
    }

    /// Whether a row has a mark for cancelled. `None` without such a column.
    pub(super) fn is_cancelled(self) -> Option<String> {
        self.cancel_marks().next()?;
        Some(any(self.cancel_marks().map(|column| column.marks(true))))
    }

    /// The rows in this state. `Ready` includes those that aren't due yet.
    pub(in crate::queue) fn is_in(self, state: JobState) -> String {
        any(self.rules().into_iter().filter(|rule| rule.state == state).map(|rule| rule.condition))
    }

    pub(in crate::queue) fn is_due_time(self, column: &Column) -> bool {
        self.due_columns().any(|due| due.name == column.name)
    }

    /// Splits a rule for waiting rows into ready and scheduled ones.
    pub(in crate::queue) fn split_by_time(self, rule: &Rule) -> Vec<Rule> {
        let (mut is_due, mut is_later) = (Vec::new(), Vec::new());
        for column in self.due_columns().filter(|_| rule.state == JobState::Ready) {
            let Some(now) = self.now_in(column) else { return vec![rule.clone()] };
            let sql = column.sql();
            is_due.push(match column.has_always_value() {
                true => format!("{sql} <= {now}"),
                false => format!("({sql} is null or {sql} <= {now})"),
            });
            is_later.push(format!("{sql} > {now}"));
        }
        if is_due.is_empty() {
            return vec![rule.clone()];
        }
        let with = |state, more: &[String]| Rule {
            state,
            condition: all([&rule.condition].into_iter().chain(more)),
            ..rule.clone()
        };
        vec![with(JobState::Ready, &is_due), with(JobState::Scheduled, &[any(is_later.into_iter())])]
    }

    /// The columns that can put a job off. The time of creation can't.
    pub(in crate::queue) fn due_columns(self) -> impl Iterator<Item = &'a Column> {
        let created = self.layout.column(Role::CreatedAt);
        let names =
            self.layout.all(Role::RunAt).iter().filter(move |name| !records_creation(name, created));
        names.filter_map(move |name| self.shape.column(name))
    }

    pub(in crate::queue) fn unknown_states(self, rules: &[Rule]) -> BTreeMap<JobState, String> {
        let mut unknown = self.layout.unknown.clone();
        let lacks = |state| rules.iter().all(|rule| rule.state != state);
        let why_waiting_is_unknown = match self.due_columns().find(|column| self.now_in(column).is_none()) {
            _ if lacks(JobState::Ready) => {
                Some("the profile doesn't say which state means ready".to_owned())
            }
            column => column.map(unclear_clock),
        };
        if let Some(why) = why_waiting_is_unknown {
            unknown.extend([JobState::Ready, JobState::Scheduled].map(|state| (state, why.clone())));
        }
        for state in [JobState::Running, JobState::Failed] {
            if lacks(state) && !self.layout.has(Role::Status) {
                unknown.entry(state).or_insert_with(|| format!("no column marks {} jobs", state.word()));
            }
        }
        unknown
    }

    pub(in crate::queue) fn clock(self, column: &Column) -> &'a Clock {
        if column.kind == Kind::Timestamptz {
            return &Clock::Native;
        }
        self.clocks.get(&column.name).unwrap_or(&Clock::Unknown)
    }

    /// The zone in which all times are compared. It's that of the due time, so that its index can be used.
    fn zone(self) -> Option<&'a str> {
        match self.clock(self.column(Role::RunAt)?) {
            Clock::Zone(zone) => Some(zone),
            _ => None,
        }
    }

    /// The present, as this column would store it.
    pub(in crate::queue) fn now_in(self, column: &Column) -> Option<String> {
        match self.clock(column) {
            Clock::Native => Some("now()".to_owned()),
            Clock::Zone(zone) => Some(format!("(now() at time zone {})", quote_literal(zone))),
            Clock::Epoch(units) => Some(format!("floor(date_part('epoch', now()) * {units})::int8")),
            Clock::Unknown => None,
        }
    }

    /// The value that marks a row: the present, or else a flag's.
    pub(in crate::queue) fn mark_of(self, column: &Column) -> Option<String> {
        if column.kind == Kind::Bool {
            return Some("true".to_owned());
        }
        if column.is_number_flag() && !self.clocks.contains_key(&column.name) {
            return Some("1".to_owned());
        }
        self.time_to_write(column, "now()")
    }

    /// A time as pgwake writes it into this column. An application's table gets whole milliseconds: a worker in JavaScript
    /// can't hold more, and would never find the row by the time that it has read.
    pub(super) fn time_to_write(self, column: &Column, time: &str) -> Option<String> {
        let now = self.now_in(column)?;
        if self.shape.schema == "pgwake" || matches!(self.clock(column), Clock::Epoch(_)) {
            return Some(now.replacen("now()", time, 1));
        }
        Some(now.replacen("now()", &format!("date_trunc('milliseconds', {time})"), 1))
    }

    /// A column's time in [`LayoutSql::zone`].
    pub(super) fn time_of(self, column: &Column) -> Result<String, Trouble> {
        let sql = column.sql();
        let instant = match self.clock(column) {
            Clock::Zone(zone) if Some(zone.as_str()) == self.zone() => return Ok(sql),
            Clock::Native if column.kind == Kind::Timestamptz => sql,
            Clock::Native => format!("({sql}::timestamptz)"),
            Clock::Zone(zone) => format!("({sql} at time zone {})", quote_literal(zone)),
            // Applications write the largest number for "never", which is beyond the server's last time.
            // `least` skips a null, so it must not get one.
            Clock::Epoch(units) => {
                format!("to_timestamp(case when {sql} <> 0 then least({sql} / {units}.0, 1e11) end)")
            }
            Clock::Unknown => return Err(Trouble::Skipped(unclear_clock(column))),
        };
        Ok(match self.zone() {
            Some(zone) => format!("({instant} at time zone {})", quote_literal(zone)),
            None => instant,
        })
    }

    pub(in crate::queue) fn time(self, role: Role) -> Option<String> {
        self.time_of(self.column(role)?).ok()
    }

    /// The column that counts while the due time is null.
    pub(super) fn due_substitute(self) -> Option<&'a Column> {
        self.column(Role::RunAtUnset).or(self.column(Role::CreatedAt))
    }

    /// A due time with a default is seldom null. Such rows are read apart, so that its index still orders the others.
    fn sources(self, rule: &Rule) -> Vec<RowSource> {
        let source = |condition, due| RowSource { condition, due, ..RowSource::default() };
        if matches!(rule.state, JobState::Ready | JobState::Scheduled)
            && let [due] = self.columns(Role::RunAt).collect::<Vec<_>>()[..]
            && due.kind.is_time()
            && !due.not_null
            && due.default.is_some()
            && self.due_substitute().is_some_and(|other| other != due)
        {
            let with = |test| format!("{} and {} {test}", rule.condition, due.sql());
            return vec![
                source(with("is not null"), self.time_of(due).ok()),
                source(with("is null"), None),
            ];
        }
        vec![source(rule.condition.clone(), None)]
    }

    /// When a job became due, or why that's unknown.
    pub(super) fn due(self) -> Result<String, Trouble> {
        let columns = self.layout.all(Role::RunAt).iter().filter_map(|name| self.shape.column(name));
        let columns: Vec<&Column> = columns.collect();
        let times = columns.iter().map(|column| self.time_of(column)).collect::<Result<Vec<_>, _>>()?;
        let latest = match times.as_slice() {
            [] => None,
            [one] => Some(one.clone()),
            all => Some(format!("greatest({})", all.join(", "))),
        };
        let is_always_set = |column: &&Column| column.has_always_value() && !column.kind.is_number();
        let is_usually_set = |column: &&Column| column.default.is_some() && !column.kind.is_number();
        let instead = self.due_substitute();
        let has_substitute = instead.is_some_and(|column| self.time_of(column).is_ok());
        match (latest, instead) {
            (Some(latest), _) if columns.iter().any(is_always_set) => Ok(latest),
            (Some(latest), _) if !has_substitute && columns.iter().any(is_usually_set) => Ok(latest),
            (Some(latest), Some(instead)) if columns == [instead] => Ok(latest),
            (Some(latest), Some(instead)) => Ok(format!("coalesce({latest}, {})", self.time_of(instead)?)),
            (Some(latest), None) if columns.iter().any(|column| column.not_null) => Ok(latest),
            (None, Some(instead)) => self.time_of(instead),
            (_, None) => {
                Err(Trouble::NotApplicable("the table doesn't say since when each job waits".to_owned()))
            }
        }
    }

    pub(in crate::queue) fn lease_end(self) -> Result<String, Trouble> {
        self.time_of(self.column(Role::LockedUntil).ok_or_else(UnknownTimes::no_lease_end)?)
    }

    fn job(self) -> JobSql {
        let sql = |role| self.column(role).map(Column::sql);
        let whole = |role| self.column(role).filter(|column| column.kind.is_number()).map(Column::sql);
        let started_at = self.time(Role::StartedAt).or_else(|| self.time(Role::LockedAt));
        let mut ends =
            Vec::from_iter(self.time(Role::FinishedAt).into_iter().chain(self.time(Role::DoneAt)));
        let mut failed_at = None;
        if let Some(failed) = self.time(Role::FailedAt) {
            // `finished_at` promises a time for the successes, too.
            if ends.is_empty() && self.rules().iter().any(|rule| rule.state == JobState::Done) {
                failed_at = first_set([failed].into_iter().chain(started_at.clone()));
            } else {
                ends.push(failed);
            }
        }
        let key = if self.layout.has(Role::Id) { self.layout.all(Role::Id) } else { &self.shape.key };
        let (id, by_id) = identity(self.shape, key);
        JobSql {
            id,
            by_id,
            status: sql(Role::Status),
            kind: sql(Role::JobType),
            run_at: self.due().unwrap_or_else(|_| no_time()),
            attempts: whole(Role::Attempts),
            max_attempts: whole(Role::MaxAttempts),
            expiries: whole(Role::Expiries),
            created_at: self.time(Role::CreatedAt),
            started_at,
            running_since: self.time(Role::StartedAt).and(self.time(Role::LockedAt)),
            updated_at: self.time(Role::UpdatedAt),
            heartbeat_at: self.time(Role::HeartbeatAt),
            finished_at: first_set(ends),
            failed_at,
            cancelled_at: first_set(self.cancel_marks().filter_map(|column| self.time_of(column).ok())),
            error: self.error(),
            payload: sql(Role::Payload),
            key: sql(Role::Key),
            lost_runs: self.lost_runs(true),
            ..JobSql::default()
        }
    }

    fn lease(self) -> LeaseSql {
        let sql = |role| self.column(role).map(Column::sql);
        let parts = [Role::LockedBy, Role::LockedAt, Role::StartedAt, Role::Attempts].map(sql);
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        let made_up = (!parts.is_empty()).then(|| format!("concat_ws('#', {})", parts.join(", ")));
        let default = LeaseSql::without_columns();
        LeaseSql {
            holder: sql(Role::LockedBy).unwrap_or(default.holder),
            until: self.lease_end().unwrap_or(default.until),
            token: sql(Role::LeaseToken).or(made_up).unwrap_or(default.token),
            order: None,
        }
    }

    /// One index that serves every figure.
    fn indexes(self) -> BTreeMap<String, String> {
        let due = if self.layout.has(Role::RunAt) { Role::RunAt } else { Role::CreatedAt };
        let columns = [Role::Status, due].map(|role| self.layout.column(role).map(quote_ident));
        let mut columns: Vec<String> = columns.into_iter().flatten().collect();
        if columns.is_empty() {
            columns.extend(self.shape.columns.first().map(|column| quote_ident(&column.name)));
        }
        let done = self.column(Role::DoneAt).or(self.column(Role::FinishedAt));
        let only = done.filter(|_| !self.layout.has(Role::Status));
        let only = only.map(|done| format!(" where {}", done.marks(false).replacen("t.", "", 1)));
        let (relation, only) = (self.shape.relation(), only.unwrap_or_default());
        Library::one_index(&format!(
            "create index concurrently on {relation} ({}){only}",
            columns.join(", ")
        ))
    }
}

/// The id of a row without a key. Its address may pass to a new row after a vacuum, and to a row of the same transaction after
/// a rewrite. So the id also has a hash of that transaction and of the table's file.
const ADDRESS: &str =
    "(t.ctid::text || '/' || to_hex(hashtext(concat(t.xmin, ' ', pg_relation_filenode(t.tableoid)))))";

/// A job's id and the condition that finds the job by it. Without a key, the row's place has to do.
pub(in crate::queue) fn identity(shape: &Shape, key: &[String]) -> (String, String) {
    let columns: Vec<&Column> = key.iter().filter_map(|name| shape.column(name)).collect();
    let (id, first) = match columns.as_slice() {
        [] => {
            let by_id = format!("t.ctid = split_part({JOB_ID}, '/', 1)::tid and {ADDRESS} = {JOB_ID}");
            return (ADDRESS.to_owned(), by_id);
        }
        [one] => return (one.sql(), format!("{} = {JOB_ID}::{}", one.sql(), one.type_name)),
        [first, ..] => (columns.iter().map(|column| column.sql()).collect::<Vec<_>>(), first),
    };
    let id = format!("concat_ws('/', {})", id.join(", "));
    let by_id = match first.kind {
        // These can't contain a slash, so the key's index can narrow the search.
        Kind::Integer | Kind::Uuid => {
            let (column, type_name) = (first.sql(), &first.type_name);
            // In a key such as (tenant_id, id), a number alone would name another job than the person means.
            let is_job_number = first.name == "id"
                || columns[1..]
                    .iter()
                    .all(|other| !matches!(other.kind, Kind::Integer | Kind::Uuid) && other.name != "id");
            let short = if is_job_number { format!(", {column}::text") } else { String::new() };
            format!("{column} = split_part({JOB_ID}, '/', 1)::{type_name} and {JOB_ID} in ({id}{short})")
        }
        _ => format!("{id} = {JOB_ID}"),
    };
    (id, by_id)
}

pub(in crate::queue) fn unclear_clock(column: &Column) -> String {
    let what = if column.kind.is_number() { "unit" } else { "time zone" };
    format!("the {what} of {} isn't known; set it in the profile", clean(&column.name))
}

/// The first of these values that isn't null.
fn first_set(values: impl IntoIterator<Item = String>) -> Option<String> {
    let mut values = Vec::from_iter(values);
    if values.len() > 1 { Some(format!("coalesce({})", values.join(", "))) } else { values.pop() }
}

fn all<'a>(conditions: impl Iterator<Item = &'a String>) -> String {
    let parts: Vec<&str> =
        conditions.map(String::as_str).filter(|c| !c.is_empty() && *c != "true").collect();
    if parts.is_empty() { "true".to_owned() } else { parts.join(" and ") }
}

pub(super) fn any(conditions: impl Iterator<Item = String>) -> String {
    let mut parts: Vec<String> = conditions.collect();
    match parts.len() {
        0 => "false".to_owned(),
        1 => parts.remove(0),
        _ => format!("({})", parts.join(" or ")),
    }
}
