//! The statement that carries out an action, and the one that foresees what it would do.

use super::failed_again::LATER_VERSIONS;
use crate::model::JobAction;
use crate::model::JobState;
use crate::queue::act::failed_again::Aim;
use crate::queue::profile::{ActionCase, ActionSql, RowSource};
use crate::queue::sql::{ID, LibraryBuilder};
use crate::queue::statement::parameters::{
    HOW, LIVE, NEW_DUE_TIMES, OPERATOR, PLACES, Parameter, QUEUE_NAME, REASON, VERSIONS, WAKE,
};
use crate::queue::statement::{Statement, fill};
use crate::text::quote_literal;

/// A profile's actions know them by their numbers, such as `$6` and `$7` for a note on who did it, and why.
pub(super) const OF_ACTIONS: [Parameter; 8] =
    [PLACES, VERSIONS, LIVE, WAKE, HOW, OPERATOR, REASON, QUEUE_NAME];

/// The index of the first condition that is true, or null.
fn first_true<'a>(conditions: impl Iterator<Item = &'a String>) -> String {
    let cases: Vec<String> =
        conditions.enumerate().map(|(at, sql)| format!("when ({sql}) then {at}")).collect();
    if cases.is_empty() { "null::int".to_owned() } else { format!("case {} end", cases.join(" ")) }
}

fn fates(action: &ActionSql) -> String {
    let in_the_way = match action.names_other_jobs() {
        true => ", array(select pgwake_in_the_way from pgwake_found) as in_the_way",
        false => "",
    };
    // Each array has an item for each job: its version, and the first skip rule and outcome rule that match it.
    format!(
        "array(select pgwake_version from pgwake_found) as versions,\n       \
         array(select pgwake_skip from pgwake_found) as skips,\n       \
         array(select pgwake_outcome from pgwake_found) as outcomes{in_the_way}"
    )
}

/// The CTE `pgwake_found`, from a SELECT for each table. A union can't lock rows, so each gets a CTE of its own.
fn found_in(selects: &[String]) -> String {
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
    /// A plain update also returns `returning`, and the columns in `more` follow the usual ones.
    pub(in crate::queue::act) fn change(
        &self,
        case: ActionCase,
        aim: Aim,
        returning: &str,
        more: &str,
    ) -> Option<Statement> {
        let (action, sql) = (case.action(), self.l.case(case));
        let mut further = self.also_in(case);
        if action == JobAction::Release {
            further += &format!(" and ({LIVE} or {})", self.is_expired());
        }
        let locked = sql.locks.as_ref().map_or_else(|| "t".to_owned(), |other| format!("t, {other}"));
        further += &format!("\n  for update of {locked} skip locked");
        let mut columns = format!("{},\n         {}", self.target_columns(), self.matched_rules(sql));
        if case == ActionCase::Postpone {
            columns += ", pgwake_new_due, pgwake_local_due";
        }
        let later = if aim == Aim::FailedAgain { LATER_VERSIONS } else { "" };
        let change = fill!(
            "change/change.sql",
            found = self.found(case, aim, &columns, &further)?,
            freed = self.apply(sql, returning),
            noted = self.note(case, sql),
            woke = self.wake_ups(action),
            fates = fates(sql),
            more = format!("{later}{more}"),
            path = self.library_path()
        );
        Some(Statement::numbered(&OF_ACTIONS, &change))
    }

    pub(super) fn foresee(&self, case: ActionCase) -> Option<Statement> {
        let sql = self.l.case(case);
        let found = self.found(case, Aim::AsShown, &self.matched_rules(sql), &self.also_in(case))?;
        Some(Statement::numbered(&[PLACES, VERSIONS], &format!("with {found}\nselect {}", fates(sql))))
    }

    /// The CTEs up to `pgwake_found`, which has the jobs with these `VERSIONS`. `None` if the case isn't offered.
    pub(super) fn found(&self, case: ActionCase, aim: Aim, columns: &str, further: &str) -> Option<String> {
        let mut tables: Vec<RowSource> = Vec::new();
        for source in self.l.case_sources(case).filter(|_| self.l.case(case).is_offered()) {
            let condition = format!("({})", source.condition);
            match tables.iter_mut().find(|table| table.from == source.from) {
                Some(table) => table.condition += &format!(" or {condition}"),
                None => tables.push(RowSource { condition, ..source.clone() }),
            }
        }
        if tables.is_empty() {
            return None;
        }
        let (mut first, mut places, mut versions) =
            (String::new(), format!("{PLACES}::tid[]"), VERSIONS.to_string());
        if aim == Aim::FailedAgain {
            first = format!("{}, ", self.failed_again(&tables)?);
            places = "array(select pgwake_place from pgwake_again)".to_owned();
            versions = "array(select pgwake_version from pgwake_again)".to_owned();
        }
        let plan = if case == ActionCase::Postpone { self.new_due_time() } else { String::new() };
        let mut selects = Vec::new();
        for table in &tables {
            selects.push(fill!(
                "change/shown_rows.sql",
                columns,
                from = format!("{}{plan}", self.from(table)),
                places,
                version = self.version(),
                versions,
                is_in_state = self.is(table),
                further
            ));
        }
        Some(first + &found_in(&selects))
    }

    /// A further FROM item, with the time to which the job `t` is postponed.
    fn new_due_time(&self) -> String {
        let local = self.l.now().replacen("now()", "pgwake_new_due", 1);
        format!(
            ",\n    lateral (select ({NEW_DUE_TIMES} ->> ({}))::timestamptz) pgwake_plan(pgwake_new_due),\n    \
             lateral (select {local}) pgwake_local(pgwake_local_due)",
            self.version()
        )
    }

    /// When those of the jobs are due that are still as they were shown.
    pub(in crate::queue::act) fn due_times(&self) -> Option<Statement> {
        // A job that's due at infinity is put off for ever.
        let due = self.l.to_timestamptz(&self.l.job.run_at);
        let columns = format!("{} as version, date_part('epoch', {due}) as due", self.version());
        let found = self.found(ActionCase::Postpone, Aim::AsShown, &columns, "")?;
        Some(Statement::new(&format!("with {found}\nselect * from pgwake_found")))
    }

    /// The columns for [`fates`].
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
            (Some(set), _) => {
                fill!("change/update.sql", table = self.p.relation(), set, returning)
            }
            (None, Some(list)) => list.trim().to_owned(),
            (None, None) => "freed as (select g.pgwake_id as id from target g where false)".to_owned(),
        }
    }

    /// A CTE that records the changes, after a comma. Empty if there's no audit table.
    pub(super) fn note(&self, case: ActionCase, sql: &ActionSql) -> String {
        let is_changed = match sql.set {
            Some(_) => "g.pgwake_id in (select id from freed)",
            None => "exists (select from freed)",
        };
        let noted = match case.action() {
            JobAction::Release if self.types.audit => {
                fill!("change/note_release.sql", is_changed)
            }
            action if action != JobAction::Release && self.types.audits(action) => fill!(
                "change/note_action.sql",
                action = quote_literal(action.word()),
                state_was = quote_literal(case.states().next().map_or("", |state| self.stored_word(state))),
                is_changed
            ),
            _ => return String::new(),
        };
        format!(", {noted}")
    }

    /// A plain table's own word for the state, or else pgwake's.
    fn stored_word(&self, state: JobState) -> &str {
        self.plain_table().map_or(state.word(), |table| table.word(state))
    }

    pub(super) fn wake_ups(&self, action: JobAction) -> String {
        let channel = self.l.wake_on.clone().or_else(|| self.types.wake_channel.clone());
        // In a library without queue names, each job type may have its own workers.
        let is_by_type = self.is_watched_through_sql() && self.l.job.queue.is_none();
        let queue = match is_by_type && self.description.wake_payload.is_none() {
            true => "g.pgwake_kind",
            false => "g.pgwake_queue",
        };
        match (channel, &self.l.wake) {
            (Some(channel), Some(payload)) if action.wakes() => {
                fill!("change/wake_ups.sql", channel, payload, queue)
            }
            _ => "woke as (select 1 where false)".to_owned(),
        }
    }

    pub(super) fn target_columns(&self) -> String {
        // The job's row, and what the audit and the wake-up need.
        format!(
            "t.*, t.ctid as pgwake_at, t.tableoid as pgwake_part, {id} as pgwake_id, {token} as pgwake_token,\n         \
             ({holder})::text as pgwake_holder, {until} as pgwake_until, {due} as pgwake_due,\n         \
             {attempts} as pgwake_attempts, {kind} as pgwake_kind, {queue} as pgwake_queue",
            id = self.id(),
            token = self.token(),
            holder = self.l.lease.holder,
            until = self.l.to_timestamptz(&self.l.lease.until),
            due = self.finite(Some(&self.l.job.run_at)),
            attempts = Self::whole(self.l.job.attempts.as_ref()),
            kind = self.kind(),
            queue = self.queue()
        )
    }
}
