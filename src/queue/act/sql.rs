//! Statements for changes that a person asks for: release, retry, give up and run now.
//!
//! Jobs are identified by ctid and row version. Every update creates a new version, so a job that has changed since it
//! was shown is never touched.

use crate::model::{JobAction, JobState};
use crate::queue::observe::{Additions, Test};
use crate::queue::plans::MissingFigures;
use crate::queue::profile::{ActionCase, ActionSql, RowSource};
use crate::queue::sql::filter_params::{CAUSE, ERROR, LIMIT, LIVE};
use crate::queue::sql::{ID, LibraryBuilder, NAME, Statements, Types};
use crate::text::quote_literal;

/// Identifies one version of a row: partition, ctid, the transaction that wrote it, and the server's start. After a
/// fail-over or a restore, another job can get the same ctid from a transaction with the same number.
pub(super) const VERSION: &str = "t.tableoid::text || ' ' || t.ctid::text || ' ' || t.xmin::text \
                       || ' ' || date_part('epoch', pg_postmaster_start_time())::text";

/// The columns of a job for [`crate::model::ShownJob`].
fn shown_job(id: &str, version: &str) -> String {
    format!("{id} as id, t.ctid::text as place, {version} as version")
}

/// Filters jobs by error. `jobs` selects [`shown_job`], error, state, kind and added. Comparing errors is slow, so at most `LIMIT` rows are
/// checked. Row number `LIMIT` is returned even if it doesn't match, to signal that there may be more.
///
/// `ERROR` substring of the error, or null. If `CAUSE` names a cause, the seventh column has the error, for the caller to compare.
fn choose(types: &Types, jobs: &str) -> String {
    format!(
        "select id, place, version, fits, n >= {LIMIT}, state, case when fits and {CAUSE} is not null then {error} end,\n       \
         kind, added\n\
         from (\n  select b.*, row_number() over () as n, coalesce(\n    \
             {ERROR} is null or strpos(lower(b.error), lower({ERROR})) > 0, false) as fits\n  \
         from (select * from (\n{jobs}\n  ) j limit {LIMIT}) b\n) s\nwhere fits or n >= {LIMIT}",
        error = types.error_excerpt("s.error")
    )
}

/// The index of the first condition that is true, or null.
fn first_true<'a>(conditions: impl Iterator<Item = &'a String>) -> String {
    let cases: Vec<String> =
        conditions.enumerate().map(|(at, sql)| format!("when ({sql}) then {at}")).collect();
    if cases.is_empty() { "null::int".to_owned() } else { format!("case {} end", cases.join(" ")) }
}

/// Three arrays, with an item for each job in `pgwake_found`: its version, and the indexes of the first skip rule and the
/// first outcome rule that match it.
const RULES: &str = "\
array(select pgwake_version from pgwake_found),
       array(select pgwake_skip from pgwake_found), array(select pgwake_outcome from pgwake_found)";

/// [`RULES`], and the array `in_the_way` if a rule names such a job.
fn rule_arrays(action: &ActionSql) -> String {
    if action.names_other_jobs() {
        return format!("{RULES}, array(select pgwake_in_the_way from pgwake_found) as in_the_way");
    }
    RULES.to_owned()
}

/// The CTE `pgwake_found`, from a SELECT for each table. A union can't lock rows, so each gets a CTE of its own.
fn found(selects: &[String]) -> String {
    if let [only] = selects {
        return format!("pgwake_found as materialized (\n  {only}\n)");
    }
    let (mut ctes, mut all) = (String::new(), Vec::new());
    for (at, select) in selects.iter().enumerate() {
        ctes += &format!("pgwake_found_{at} as materialized (\n  {select}\n), ");
        all.push(format!("select * from pgwake_found_{at}"));
    }
    format!("{ctes}pgwake_found as materialized (\n  {}\n)", all.join(" union all "))
}

impl LibraryBuilder<'_> {
    pub(in crate::queue) fn with_actions(
        &self,
        others: Statements,
        missing: &MissingFigures,
    ) -> Statements {
        Statements {
            change: ActionCase::ALL.map(|case| self.change(case, "", "")),
            foresee: ActionCase::ALL.map(|case| self.foresee(case)),
            matching: ActionCase::ALL.map(|case| self.matching(case, missing, &Additions::default())),
            match_given_up: self.match_given_up(missing, &Additions::default()),
            find_to_change: self.find_to_change(),
            ..others
        }
    }

    /// The version includes the lease token, because some libraries keep leases in a separate table, where a new lease
    /// doesn't change the job's row.
    fn version(&self) -> String {
        format!("{VERSION} || ' ' || {}", self.token())
    }

    /// The columns for [`RULES`].
    fn matched_rules(&self, action: &ActionSql) -> String {
        let skip = first_true(action.skip.iter().map(|rule| &rule.when));
        let outcome = first_true(action.outcomes.iter().map(|rule| &rule.when));
        let mut columns = format!(
            "{} as pgwake_version, {skip} as pgwake_skip, {outcome} as pgwake_outcome",
            self.version()
        );
        if action.names_other_jobs() {
            columns += ", case";
            for rule in &action.skip {
                let job = format!("({})::text", rule.job.as_deref().unwrap_or("null"));
                columns += &format!(
                    " when ({}) then {}",
                    rule.when,
                    self.types.excerpt(&format!("coalesce({job}, '')"), ID)
                );
            }
            columns += " else '' end as pgwake_in_the_way";
        }
        columns
    }

    /// The CTEs that change the jobs. `freed` returns one row per changed job, with `returning` if it's a plain update.
    pub(super) fn apply(&self, action: &ActionSql, returning: &str) -> String {
        match (&action.set, &action.with_list) {
            (Some(set), _) => format!(
                "freed as (\n  update {} t set {set}\n  from target g where t.ctid = g.pgwake_at and t.tableoid = g.pgwake_part\n  \
                 returning g.pgwake_id as id{returning}\n)",
                self.p.relation()
            ),
            (None, Some(list)) => list.trim().to_owned(),
            (None, None) => "freed as (select g.pgwake_id as id from target g where false)".to_owned(),
        }
    }

    /// A CTE that records the changes in the audit table, if there is one.
    pub(super) fn note(&self, case: ActionCase, sql: &ActionSql) -> String {
        let action = case.action();
        let (has_table, columns, values) = match action {
            JobAction::Release => (
                self.types.audit,
                "releases (operator, how, reason, ledger, job_id, holder, lease_token, locked_until, attempts, was_expired)",
                "$6, $5, $7, $8, g.pgwake_id, coalesce(g.pgwake_holder, ''), g.pgwake_token, \
                 coalesce(g.pgwake_until, 'infinity'), \
                 (case when g.pgwake_attempts between -2147483648 and 2147483647 then g.pgwake_attempts end)::int, \
                 coalesce(g.pgwake_until <= now(), false)"
                    .to_owned(),
            ),
            _ => (
                self.types.audit_actions,
                "actions (operator, action, how, reason, ledger, job_id, job_type, state_was, run_at_was, attempts_was)",
                format!(
                    "$6, {}, $5, $7, $8, g.pgwake_id, g.pgwake_kind, {}, g.pgwake_due, g.pgwake_attempts",
                    quote_literal(action.word()),
                    quote_literal(case.states().next().map_or("", |state| self.p.word(state))),
                ),
            ),
        };
        if !has_table {
            return String::new();
        }
        let changed = match sql.set {
            Some(_) => "g.pgwake_id in (select id from freed)",
            None => "exists (select from freed)",
        };
        format!(
            ", noted as (\n  insert into pgwake.{columns}\n  select {values} from target g where {changed}\n)"
        )
    }

    /// Sends one wake-up for each queue in which a job became ready.
    pub(super) fn wake_ups(&self, action: JobAction) -> String {
        let channel = self.l.wake_on.clone().or_else(|| self.p.wake_channel_sql());
        // In a library without queue names, each job type may have its own workers.
        let is_by_type = self.p.library.is_some() && self.l.job.queue.is_none();
        let queue = match is_by_type && self.l.manual_wake_payload().is_none() {
            true => "g.pgwake_kind",
            false => "g.pgwake_queue",
        };
        match (channel, &self.l.wake) {
            (Some(channel), Some(payload)) if action.wakes() => format!(
                "woke as (\n  select pg_notify(w.channel, w.payload) from (\n    \
                   select ({channel})::text as channel, min(({payload})::text) as payload\n    \
                   from target g where exists (select from freed) and g.pgwake_outcome is null\n    \
                   group by 1, {queue}\n  ) w where $4::bool\n)",
            ),
            _ => "woke as (select 1 where false)".to_owned(),
        }
    }

    /// The columns of `target`: the job's row, and what the audit and the wake-up need.
    pub(super) fn target_columns(&self) -> String {
        format!(
            "t.*, t.ctid as pgwake_at, t.tableoid as pgwake_part, {id} as pgwake_id, {token} as pgwake_token, \
             ({holder})::text as pgwake_holder,\n         \
             {until} as pgwake_until, {due} as pgwake_due, {attempts} as pgwake_attempts, \
             {kind} as pgwake_kind, {queue} as pgwake_queue",
            id = self.id(),
            token = self.token(),
            holder = self.l.lease.holder,
            until = self.l.to_timestamptz(&self.l.lease.until),
            due = self.finite(Some(&self.l.job.run_at)),
            attempts = Self::whole(self.l.job.attempts.as_ref()),
            kind = self.kind(),
            queue = self.queue(),
        )
    }

    /// $1 ctids and $2 versions of the jobs, $3 whether to release unexpired leases, $4 whether to send a wake-up. For
    /// the audit: $5 how, $6 operator, $7 reason, $8 queue. Returns three counts: jobs changed, jobs that were still as
    /// shown and not locked, and wake-ups sent. [`RULES`] follow, and then the columns in `more`.
    pub(super) fn change(&self, case: ActionCase, returning: &str, more: &str) -> String {
        let (action, sql) = (case.action(), self.l.case(case));
        let shown = self.shown_rows(case);
        if shown.is_empty() {
            return String::new();
        }
        let also = match action {
            JobAction::Release => format!(" and ($3::bool or {})", self.is_expired()),
            _ => String::new(),
        };
        let columns = format!("{},\n         {}", self.target_columns(), self.matched_rules(sql));
        let locked = sql.locks.as_ref().map_or_else(|| "t".to_owned(), |other| format!("t, {other}"));
        let select = |rows: &String| {
            format!("select {columns}\n  from {rows}{also}\n  for update of {locked} skip locked")
        };
        format!(
            "with {found}, target as materialized (\n  select * from pgwake_found where pgwake_skip is null\n\
             ), {apply}{note}, {woke}\n\
             select (select count(*) from freed), (select count(*) from pgwake_found), (select count(*) from woke),\n       \
             {rules}{more}\nwhere {path}",
            rules = rule_arrays(sql),
            found = found(&Vec::from_iter(shown.iter().map(select))),
            path = self.library_path(),
            apply = self.apply(sql, returning),
            note = self.note(case, sql),
            woke = self.wake_ups(action),
        )
    }

    /// $1 ctids and $2 versions of the jobs. Returns [`RULES`], and changes nothing.
    fn foresee(&self, case: ActionCase) -> String {
        let (sql, shown) = (self.l.case(case), self.shown_rows(case));
        if shown.is_empty() {
            return String::new();
        }
        let rules = self.matched_rules(sql);
        let select = |rows: &String| format!("select {rules}\n  from {rows}");
        let found = found(&Vec::from_iter(shown.iter().map(select)));
        format!("with {found}\nselect {}", rule_arrays(sql))
    }

    /// FROM and WHERE for the jobs with ctids $1 and versions $2, for each table that holds such jobs. Empty if the case
    /// isn't offered.
    ///
    /// The versions identify the jobs. The ctids only speed up the lookup: they aren't unique across partitions.
    ///
    /// The state condition is wrapped in COALESCE so that no partial index matches it. With stale statistics, the
    /// planner would prefer such an index to a TID scan and read every job in that state.
    fn shown_rows(&self, case: ActionCase) -> Vec<String> {
        let mut tables: Vec<RowSource> = Vec::new();
        for source in self.l.case_sources(case).filter(|_| self.l.case(case).is_offered()) {
            let condition = format!("({})", source.condition);
            match tables.iter_mut().find(|table| table.from == source.from) {
                Some(table) => table.condition += &format!(" or {condition}"),
                None => tables.push(RowSource { condition, ..source.clone() }),
            }
        }
        let rows = |source: &RowSource| {
            format!(
                "{from}\n  where t.ctid = any ($1::text[]::tid[]) and {version} = any ($2::text[])\n    \
                 and coalesce({is}, false)",
                from = self.from(source),
                version = self.version(),
                is = self.is(source),
            )
        };
        tables.iter().map(rows).collect()
    }

    /// $1 id.
    fn find_to_change(&self) -> String {
        let id = self.types.excerpt(&self.id(), ID);
        let shown = shown_job(&id, &self.version());
        let relation = self.p.relation();
        let rows =
            |source: &RowSource| format!("{} where {}", self.from(source), self.by_id_in(source, "$1"));
        // Some libraries keep the jobs of a state in a table of their own.
        let sources = JobState::ALL.iter().flat_map(|state| self.l.sources(*state));
        let others = sources.filter(|source| !self.from(source).contains(&relation));
        let mut all: Vec<String> = others
            .map(|source| format!("(select {shown}, false as is_shared from {} limit 1)", rows(source)))
            .collect();
        // An id needn't be unique: partitions and child tables have their own keys, and a key's parts may contain a slash.
        all.push(format!(
            "(select two.*, count(*) over () > 1 as is_shared from (select {shown} from {} limit 2) two limit 1)",
            rows(&RowSource::default())
        ));
        format!("select * from (\n{}\n) one limit 1", all.join("\nunion all\n"))
    }

    /// Finds the jobs for a bulk action, except failed jobs that a person gave up. Cancelled and running jobs are found
    /// even if the action can't change them, because the preview counts them.
    pub(super) fn matching(
        &self,
        case: ActionCase,
        missing: &MissingFigures,
        additions: &Additions,
    ) -> String {
        let is_counted = match case {
            ActionCase::RetryCancelled => true,
            ActionCase::GiveUpRunning => self.l.give_up.is_offered(),
            _ => false,
        };
        if !self.l.case(case).is_offered() && !is_counted {
            return String::new();
        }
        let also = match (case, &self.l.job.given_up) {
            (ActionCase::Release, _) => format!(" and ({LIVE} or {})", self.is_expired()),
            (ActionCase::Retry, Some(given_up)) => format!(" and ({given_up}) is not true"),
            _ => String::new(),
        };
        self.matching_where(case, &also, missing, additions)
    }

    /// Finds the failed jobs that a person gave up.
    pub(super) fn match_given_up(&self, missing: &MissingFigures, additions: &Additions) -> String {
        let given_up = self.l.job.given_up.as_ref().filter(|_| self.l.retry.is_offered());
        given_up.map_or_else(String::new, |given_up| {
            self.matching_where(ActionCase::Retry, &format!(" and ({given_up})"), missing, additions)
        })
    }

    /// Has a row if the job with the id $1 has failed because a person gave it up.
    pub(super) fn find_given_up(&self) -> String {
        self.select_each(JobState::Failed, "\nunion all\n", |source| {
            let (rows, has_id) = (self.rows(source), self.by_id_in(source, "$1"));
            format!("(select 1 from {rows} and {has_id} and {} limit 1)", self.is_given_up())
        })
    }

    /// Its parameters are those of a [`crate::model::JobMatch`]. `also` adds conditions.
    fn matching_where(
        &self,
        case: ActionCase,
        also: &str,
        missing: &MissingFigures,
        additions: &Additions,
    ) -> String {
        let kind = self.kind();
        let added = self.finite(self.l.job.created_at.as_ref());
        let error = self.l.job.error.as_deref().unwrap_or("null");
        let select = |state: JobState| {
            let in_state = Test::all(&self.matches_in(state, case == ActionCase::Release));
            self.select_each(state, "\nunion all\n", |source| {
                let others = Test::all(&self.matches_in_any_state(
                    source,
                    &format!("'{}'", state.word()),
                    additions,
                ));
                let also = format!("{also}\n       and {in_state}\n       and {others}");
                let order = match &source.order {
                    Some(order) => format!(" order by {order}"),
                    None => self.order_by(source, state, missing),
                };
                format!(
                    "    (select {shown}, ({error})::text as error, '{word}'::text as state,\n            \
                     {named} as kind, {added} as added\n     \
                     from {rows}{also}{order} limit {LIMIT})",
                    word = state.word(),
                    shown = shown_job(&self.types.excerpt(&self.id(), ID), &self.version()),
                    named = self.types.excerpt(&kind, NAME),
                    rows = self.rows(source),
                )
            })
        };
        let all: Vec<String> = case.states().map(select).filter(|s| !s.is_empty()).collect();
        if all.is_empty() { String::new() } else { choose(self.types, &all.join("\nunion all\n")) }
    }
}
