//! One branch of the statement that counts jobs: reads some rows, and groups them.
//!
//! Whatever is computed for each row is paid for a hundred thousand times in a flood. So a branch has only the columns
//! that its states need, and names and time zones are applied to the groups.

use std::collections::HashMap;

use super::GroupsOf;
use crate::model::{JobState, TimeSpan};
use crate::postgres::fill;
use crate::queue::observe::counts::question::{Detail, Question, Rows, Wanted};
use crate::queue::observe::counts::subcounts::SUBCOUNTS;
use crate::queue::observe::sql::errors::SHORT;
use crate::queue::observe::sql::pages::in_range;
use crate::queue::profile::RowSource;
use crate::queue::sql::{LibraryBuilder, NAME, Types};
use crate::queue::statement::parameters::{OPEN_RANGE, RANGE_PAGES, RANGE_STARTS, ROW_LIMITS, THINNING};

/// Stands for a text that's sent as bytes from a SQL_ASCII database.
const SENT_TEXT: &str = "sent";
/// The columns of each branch up to the subcounts, and their types.
const FIRST_COLUMNS: &[(&str, &str)] = &[
    ("state", "int4"),
    ("start", "int8"),
    ("kind", "text"),
    ("queue", "text"),
    ("held_by", SENT_TEXT),
    ("is_paused", "bool"),
    ("is_given_up", "bool"),
    ("has_failed", "bool"),
    ("is_at_limit", "bool"),
    ("error", SENT_TEXT),
    ("jobs", "int8"),
];
/// Those after the subcounts. The server's clock follows them.
const LAST_COLUMNS: &[(&str, &str)] = &[
    ("version", "int8"),
    ("bytes", "int8"),
    ("first_due", "timestamptz"),
    ("first_start", "timestamptz"),
    ("first_expiry", "timestamptz"),
    ("first_end", "timestamptz"),
    ("last_end", "timestamptz"),
    ("example", "text[]"),
    ("first_page", "int8"),
    ("last_page", "int8"),
];
const CLOCK: &str = "date_part('epoch', clock_timestamp())";

fn columns() -> Vec<(&'static str, &'static str)> {
    let mut all = FIRST_COLUMNS.to_vec();
    all.extend(SUBCOUNTS.iter().map(|subcount| (subcount.key, "int8")));
    all.extend(LAST_COLUMNS);
    all
}

/// The condition for the pages of a range. No table has as many as the last one may.
fn in_own_range() -> String {
    in_range(&format!(
        "case when pgwake_range.first = {OPEN_RANGE} then 4000000000 - {OPEN_RANGE} else {RANGE_PAGES} end"
    ))
}

/// The rows before the first branch: the statement's `now()`, and the time when it began to read.
pub(super) fn first_clock(types: &Types) -> String {
    let mut nulls = Vec::new();
    for (name, of_type) in columns() {
        let null = if of_type == SENT_TEXT {
            types.sendable("null::text".to_owned())
        } else {
            format!("null::{of_type}")
        };
        nulls.push(format!("{null} as {name}"));
    }
    format!("select {},\n  unnest(array[date_part('epoch', now()), {CLOCK}]) as clock", nulls.join(", "))
}

/// The row after a branch. The server runs the branches in their order.
pub(super) fn clock() -> String {
    format!("select {}{CLOCK}", "null,".repeat(columns().len()))
}

#[derive(Clone, Copy)]
pub(super) struct Member<'a> {
    pub wanted: Wanted,
    pub source: &'a RowSource,
}

impl Member<'_> {
    fn is(&self, state: JobState, least: Detail) -> bool {
        self.wanted.state == state && self.wanted.detail >= least
    }
}

pub(super) struct Branch<'a> {
    pub builder: LibraryBuilder<'a>,
    pub question: &'a Question,
    pub of: GroupsOf<'a>,
    /// Several only if they're read by the pages of the job table.
    pub members: Vec<Member<'a>>,
    pub from_mark: String,
}

/// The select lists of a branch, from the inside out.
#[derive(Default)]
struct Levels {
    /// Over the job `t`.
    of_row: Vec<String>,
    /// Over the row `r`.
    keys: Vec<String>,
    sums: Vec<String>,
    /// Over the group `g`, by their names in [`columns`].
    results: HashMap<&'static str, String>,
}

impl Levels {
    /// Several sums may ask for the same one.
    fn add_value(&mut self, name: &str, of_row: &str) {
        let value = format!("{of_row} as {name}");
        if !self.of_row.contains(&value) {
            self.of_row.push(value);
        }
    }

    fn add_key(&mut self, name: &str, of_row: &str) {
        self.add_value(name, of_row);
        self.keys.push(format!("r.{name}"));
    }

    fn group_by(&mut self, name: &'static str, of_row: Option<String>) {
        if let Some(of_row) = of_row {
            self.add_key(name, &of_row);
            self.results.insert(name, format!("g.{name}"));
        }
    }

    fn add_sum(&mut self, name: &'static str, sum: &str) {
        self.sums.push(format!("{sum} as {name}"));
        self.results.insert(name, format!("g.{name}"));
    }
}

impl Branch<'_> {
    pub(super) fn states(&self) -> Vec<JobState> {
        let mut states: Vec<JobState> = self.members.iter().map(|member| member.wanted.state).collect();
        states.dedup();
        states
    }

    fn is_by_pages(&self) -> bool {
        self.members[0].wanted.rows == Rows::OnPages
    }

    pub(super) fn select(&self) -> String {
        let mut levels = Levels::default();
        levels.add_sum("jobs", "count(*)");
        match self.states().as_slice() {
            [only] => drop(levels.results.insert("state", (*only as usize).to_string())),
            _ => {
                levels.group_by("state", self.by_source(|it| Some((it.wanted.state as usize).to_string())))
            }
        }
        self.add_types(&mut levels);
        self.add_pauses(&mut levels);
        self.add_due_times(&mut levels);
        self.add_subcounts(&mut levels);
        self.add_leases(&mut levels);
        self.add_failures(&mut levels);
        let has_errors = self.add_errors(&mut levels);
        self.add_bytes(&mut levels, has_errors);
        let mut ranges = String::new();
        if self.is_by_pages() {
            levels.add_value("place", "t.ctid");
            levels.add_sum("first_page", "(min(r.place)::text::point)[0]::int8");
            levels.add_sum("last_page", "(max(r.place)::text::point)[0]::int8");
            levels.results.insert("start", "pgwake_range.first".to_owned());
            ranges = format!("unnest({RANGE_STARTS}) pgwake_range(first), lateral ");
        }
        let mut group_by = String::new();
        if !levels.keys.is_empty() {
            // An xid can't be sorted, so a plan that was made for an empty table doesn't sort a flood.
            levels.add_key("hashed", "'0'::xid");
            group_by = format!(" group by {}", levels.keys.join(", "));
        }
        let mut rows = format!("select {}\n        from {}", levels.of_row.join(", "), self.rows());
        if has_errors {
            let types = self.builder.types;
            let (short, long) = (types.sendable("r.whole".to_owned()), types.error_excerpt("r.whole"));
            let error = format!("case when octet_length(r.whole) > {SHORT} then {long} else {short} end");
            rows = format!("select r.*, {error} as error from ({rows}) r offset 0");
        }
        let mut results = Vec::new();
        for (name, _) in columns() {
            results.push(levels.results.get(name).map_or("null", String::as_str));
        }
        fill!(
            "branch.sql",
            results = results.join(","),
            ranges,
            keys_and_sums = [levels.keys, levels.sums].concat().join(", "),
            rows,
            group_by
        )
    }

    fn now(&self) -> String {
        match &self.builder.description.one_now {
            Some(one_now) if self.is_by_pages() => one_now.now.clone(),
            _ => self.builder.l.now(),
        }
    }

    /// One expression for the rows of all members. It's null for those that have none.
    fn by_source(&self, of: impl Fn(Member<'_>) -> Option<String>) -> Option<String> {
        let all: Vec<Option<String>> = self.members.iter().map(|member| of(*member)).collect();
        if all.iter().all(|sql| *sql == all[0]) {
            return all[0].clone();
        }
        let mut cases = String::new();
        for (member, sql) in self.members.iter().zip(all) {
            if let Some(sql) = sql {
                cases += &format!(" when {} then {sql}", self.builder.is(member.source));
            }
        }
        Some(format!("case{cases} end"))
    }

    /// FROM, and all that follows it.
    fn rows(&self) -> String {
        let builder = self.builder;
        let Member { wanted, source } = self.members[0];
        let (from, is, also) = (builder.from(source), builder.is(source), self.further_conditions());
        let limit = format!("limit ({ROW_LIMITS})[{}]", wanted.state as usize + 1);
        match wanted.rows {
            Rows::UpTo(_) => {
                // The order makes the planner take the index that has only these jobs.
                let order = source.order.as_ref().filter(|_| wanted.state == JobState::Ready);
                let order = order.map_or_else(String::new, |order| format!(" order by {order}"));
                format!("{from} where {is}{also}{order} {limit}")
            }
            Rows::First(_) => {
                let lists = LibraryBuilder { placed: self.of.missing.placed(), ..builder };
                let order = lists.order_by(source, wanted.state, self.of.missing);
                format!("{}{also}{order} {limit}", lists.rows(source))
            }
            Rows::Newest(_) => {
                let mut order = Vec::from_iter(self.is_given_up(self.members[0]));
                order.push(format!("{} desc nulls last", builder.ended(wanted.state)));
                order.extend(source.order.as_ref().map(|order| format!("{order} desc")));
                format!("{from} where {is}{also} order by {} {limit}", order.join(", "))
            }
            Rows::OnPages if source.from.is_some() => {
                format!("{from} where {} and {is}{also} offset 0", in_own_range())
            }
            Rows::OnPages if wanted.state == JobState::Done && self.states().len() > 1 => {
                format!("{from} where {}{also} offset 0", in_own_range())
            }
            Rows::OnPages => {
                let any: Vec<String> =
                    self.members.iter().map(|member| builder.is(member.source)).collect();
                // With `coalesce`, no index matches the condition.
                let any = format!("coalesce({}, false)", any.join(" or "));
                format!("{from} where {} and {any}{also} offset 0", in_own_range())
            }
        }
    }

    fn further_conditions(&self) -> String {
        let mut also = self.from_mark.clone();
        if self.question.only_failures {
            also +=
                &format!(" and {}", self.by_source(|it| self.has_failed(it)).as_deref().unwrap_or("false"));
        }
        if self.question.thinning.is_some() {
            let is_given_up = self.by_source(|it| self.is_given_up(it));
            let one_in = is_given_up
                .map_or_else(|| "1".to_owned(), |is| format!("case when {is} then 2 else 1 end"));
            also += &format!(" and {} % ({THINNING})[{one_in}] = 0", self.row_hash());
        }
        also
    }

    /// A number for the row that's as good as random. In a table, it changes whenever the row does.
    fn row_hash(&self) -> String {
        if self.of.has_pages && self.members[0].source.from.is_none() {
            return "hashtid(t.ctid)".to_owned();
        }
        format!("hashtext({})", self.builder.id())
    }

    fn add_types(&self, levels: &mut Levels) {
        let builder = self.builder;
        let typed: Vec<String> = self
            .members
            .iter()
            .filter(|member| member.wanted.detail >= Detail::Types)
            .map(|member| (member.wanted.state as usize).to_string())
            .collect();
        if typed.is_empty() {
            return;
        }
        let mut add_key = |name: &str, sql: String| {
            let of_row = self.by_source(|it| (it.wanted.detail >= Detail::Types).then(|| sql.clone()));
            levels.add_key(name, &of_row.unwrap_or_default());
            format!("g.{name}")
        };
        let columns = &builder.description.job_type.lookup_columns;
        let mut keys = Vec::new();
        for (at, column) in columns.iter().enumerate() {
            keys.push(format!("{} as {column}", add_key(&format!("key{at}"), format!("t.{column}"))));
        }
        let mut of_group = |name: &str, sql: &String| match columns.as_slice() {
            [] => add_key(name, format!("({sql})::text")),
            _ => format!("(select ({sql})::text from (select {}) t)", keys.join(", ")),
        };
        let mut kind = match (&builder.l.job.queue, &builder.l.job.kind) {
            (Some(queue), Some(kind)) if queue != kind => {
                let (queue, kind) = (of_group("queue", queue), of_group("kind", kind));
                levels.results.insert("queue", queue.clone());
                format!("concat_ws('/', {queue}, {kind})")
            }
            (_, Some(kind)) | (Some(kind), None) => format!("coalesce({}, '')", of_group("kind", kind)),
            (None, None) => "''".to_owned(),
        };
        if typed.len() < self.members.len() {
            kind = format!("case when g.state in ({}) then {kind} end", typed.join(", "));
        }
        levels.results.insert("kind", format!("{kind} collate \"C\""));
    }

    fn add_pauses(&self, levels: &mut Levels) {
        let Some(pauses) = self.of.pauses.filter(|_| self.question.tells_paused) else { return };
        let is_paused = format!("({}) is true", self.builder.is_paused(pauses));
        levels.group_by(
            "is_paused",
            self.by_source(|it| it.is(JobState::Ready, Detail::Count).then(|| is_paused.clone())),
        );
    }

    fn add_due_times(&self, levels: &mut Levels) {
        let builder = self.builder;
        if builder.l.unknown_times.due.is_some() {
            return;
        }
        let waits = |it: Member<'_>| matches!(it.wanted.state, JobState::Ready | JobState::Scheduled);
        let id = &builder.l.job.id;
        // Such a due time may take a lookup, so only the first job has to give it.
        let is_by_id = |it: Member<'_>| {
            let is_ordered_by_id = builder.description.sources.is_ordered_by_id(it.source);
            waits(it) && is_ordered_by_id && it.source.from.is_none() && builder.description.id.is_whole
        };
        let mut firsts = Vec::new();
        if let Some(due) =
            self.by_source(|it| (waits(it) && !is_by_id(it)).then(|| builder.waits_since(it.source)))
        {
            levels.add_value("due", &due);
            levels.add_sum("first_due", "min(r.due) filter (where isfinite(r.due))");
            firsts.push("g.first_due".to_owned());
        }
        if let Some(first_id) = self.by_source(|it| is_by_id(it).then(|| id.clone())) {
            let due = self
                .by_source(|it| is_by_id(it).then(|| builder.l.unless_zero(&builder.due(it.source))))
                .unwrap_or_default();
            levels.add_value("ordered_id", &first_id);
            levels.sums.push("min(r.ordered_id) as first_id".to_owned());
            firsts.push(format!(
                "(select {due} from {} t where {id} = g.first_id limit 1)",
                builder.p.relation()
            ));
        }
        if !firsts.is_empty() {
            levels
                .results
                .insert("first_due", builder.l.to_timestamptz(&format!("least({})", firsts.join(", "))));
        }
    }

    /// A sweep only looks for the pages of the jobs.
    fn least_detail_for_sums(&self) -> Detail {
        if self.question.scan.is_some() { Detail::Types } else { Detail::Count }
    }

    /// `None` if the branch doesn't read this state, or with less detail.
    fn in_state(&self, state: JobState, least: Detail, sql: &str) -> Option<String> {
        self.by_source(|it| it.is(state, least).then(|| format!("({sql})")))
    }

    fn add_subcounts(&self, levels: &mut Levels) {
        for subcount in SUBCOUNTS {
            if let Some(value) = (subcount.value)(self.builder.l)
                && let Some(value) = self.in_state(subcount.state, self.least_detail_for_sums(), value)
            {
                levels.add_value(subcount.value_name, &value);
                let counts = (subcount.counts)(&format!("r.{}", subcount.value_name), &self.now());
                levels.add_sum(subcount.key, &format!("count(*) filter (where {counts})"));
            }
        }
    }

    fn add_leases(&self, levels: &mut Levels) {
        let builder = self.builder;
        let of_running = |sql: &str, least: Detail| self.in_state(JobState::Running, least, sql);
        let add_first = |levels: &mut Levels, name: &'static str, time: &str| {
            levels.add_sum(name, &format!("min({time}) filter (where {})", LibraryBuilder::is_shown(time)));
            levels.results.insert(name, builder.l.to_timestamptz(&format!("g.{name}")));
        };
        let least = self.least_detail_for_sums();
        if let Some(until) = builder.l.lease_end().and_then(|until| of_running(until, least)) {
            levels.add_value("until", &until);
            add_first(levels, "first_expiry", "r.until");
        }
        if let Some(started) =
            builder.run_start().as_ref().and_then(|start| of_running(start, Detail::Types))
        {
            levels.add_value("started", &started);
            add_first(levels, "first_start", "r.started");
        }
        let holder =
            builder.types.excerpt(&format!("coalesce(({})::text, '')", builder.l.lease.holder), NAME);
        levels.group_by("held_by", of_running(&holder, Detail::Types));
    }

    fn add_failures(&self, levels: &mut Levels) {
        let is_asked = |it: Member<'_>| it.wanted.detail >= Detail::Failures;
        levels.group_by("is_given_up", self.by_source(|it| self.is_given_up(it).filter(|_| is_asked(it))));
        if let Some(has_failed) = self.by_source(|it| self.has_failed(it).filter(|_| is_asked(it))) {
            levels.group_by("has_failed", Some(has_failed));
            levels.group_by(
                "is_at_limit",
                self.by_source(|it| self.builder.is_at_limit_in(it.wanted.state).filter(|_| is_asked(it))),
            );
            levels.add_value("version", &self.row_hash());
            levels.add_sum("version", "sum(r.version)");
        }
    }

    /// Returns whether errors are read.
    fn add_errors(&self, levels: &mut Levels) -> bool {
        let builder = self.builder;
        let of_failures = |sql: &dyn Fn(JobState) -> String| {
            self.by_source(|it| {
                let has_failed = self.has_failed(it).filter(|_| it.wanted.detail == Detail::Errors)?;
                Some(format!("case when {has_failed} then {} end", sql(it.wanted.state)))
            })
        };
        let Some(error) = of_failures(&|_| format!("({})::text", builder.error())) else { return false };
        levels.add_value("whole", &error);
        levels.keys.push("r.error".to_owned());
        levels.results.insert("error", "g.error".to_owned());
        levels.add_value("ended", &of_failures(&|state| builder.ended(state)).unwrap_or_default());
        let (age, fineness) = ("greatest(date_part('epoch', now() - r.ended), 0)", TimeSpan::FINENESS);
        levels.keys.push(format!("floor(ln({age} + {fineness}) * {fineness})"));
        levels.add_value("id", &builder.id());
        levels.add_sum("first_end", "min(r.ended)");
        levels.add_sum("last_end", "max(r.ended)");
        levels.add_sum("example", "max(array[coalesce(r.ended::text, ''), r.id collate \"C\"])");
        true
    }

    /// The sizes of payloads and errors. Neither is unpacked for that.
    fn add_bytes(&self, levels: &mut Levels, has_errors: bool) {
        let mut sums = Vec::new();
        let columns = &self.builder.description.job_type.payload_columns;
        if self.question.weighs_payloads && !columns.is_empty() {
            let sizes: Vec<String> =
                columns.iter().map(|column| format!("coalesce(pg_column_size(t.{column}), 0)")).collect();
            levels.add_value("bytes", &sizes.join(" + "));
            sums.push("sum(r.bytes)");
        }
        if has_errors {
            sums.push("coalesce(sum(octet_length(r.whole)), 0)");
        }
        if !sums.is_empty() {
            levels.add_sum("bytes", &sums.join(" + "));
        }
    }

    fn is_given_up(&self, member: Member<'_>) -> Option<String> {
        let may_be = member.wanted.state == JobState::Failed && self.builder.l.job.given_up.is_some();
        may_be.then(|| self.builder.is_given_up())
    }

    fn has_failed(&self, member: Member<'_>) -> Option<String> {
        self.builder.has_failed_in(member.wanted.state)
    }
}
