//! Finds the columns that pgwake would leave set or empty unlike the application, and the writes that can't succeed.

use std::collections::BTreeSet;

use super::difference::{Difference, Fix, Harm, adjective};
use super::rows::{Rows, all_have, common_value, filled};
use crate::model::JobState;
use crate::queue::discover::recognize::{fits, is_cancel_mark, is_step_of_work, may_name_worker};
use crate::queue::profile::{Column, Kind, LayoutSql, Role, Transition, Written};

/// Fewer rows may agree by chance.
pub(super) const SEVERAL: usize = 3;
/// It takes this many done jobs to know a holder by its values alone.
const MANY: usize = 10;
/// Columns that differ between the jobs of one state, or that have rules of their own.
const NOT_COMPARED: [Role; 7] = [
    Role::Attempts,
    Role::MaxAttempts,
    Role::Expiries,
    Role::LastError,
    Role::UpdatedAt,
    Role::CancelledAt,
    Role::DeletedAt,
];
const OF_WORKERS: [Role; 9] = [
    Role::LockedBy,
    Role::LockedAt,
    Role::LockedUntil,
    Role::LeaseToken,
    Role::HeartbeatAt,
    Role::StartedAt,
    Role::FinishedAt,
    Role::DoneAt,
    Role::FailedAt,
];

#[derive(Clone, Copy)]
struct Columns<'a> {
    table: LayoutSql<'a>,
    rows: &'a Rows,
    at: Transition,
}

pub(super) fn compare(table: LayoutSql<'_>, rows: &Rows, at: Transition) -> Vec<Difference> {
    let this = Columns { table, rows, at };
    let mut found = Vec::from_iter(this.rejected_by_check());
    if at == Transition::Claim {
        found.extend(table.claiming().columns().filter_map(|column| this.rejected_column(column)));
    }
    for column in &table.shape.columns {
        let is_settled = table.layout.written(at, &column.name).is_some();
        let is_compared = table.is_writable(column)
            && !column.is_generated
            && !table.layout.is(&column.name, &NOT_COMPARED)
            && !is_cancel_mark(column);
        if is_settled || !is_compared {
            continue;
        }
        if at == Transition::GiveUp {
            found.extend(this.leaves_job_waiting(column));
        } else if at.leads_to() == JobState::Ready {
            found.extend(this.keeps_job_from_waiting(column));
        } else {
            let by_presence = this.left_empty(column).or_else(|| this.left_set(column));
            found.extend(by_presence.or_else(|| this.left_unchanged(column)));
        }
    }
    found
}

/// Only the catalog decides this.
pub(super) fn unknown_cancel_marks(table: LayoutSql<'_>) -> Option<Difference> {
    let layout = table.layout;
    let mut marks = Vec::new();
    for column in &table.shape.columns {
        if is_cancel_mark(column) && !layout.uses(&column.name) && !layout.intended.0.contains(&column.name)
        {
            marks.push(column.name.clone());
        }
    }
    if marks.is_empty() {
        return None;
    }
    let columns = [layout.all(Role::CancelledAt), &marks].concat();
    Some(Difference {
        at: Transition::Claim,
        harm: Harm::Likely,
        ours: format!("ignores {}", marks.join(" and ")),
        theirs: "that looks like a mark for cancelled jobs".to_owned(),
        fix: Some(Fix::CancelMarks { columns, ends_fencing: layout.fencing.is_some() }),
    })
}

impl Columns<'_> {
    fn differs(self, harm: Harm, ours: String, theirs: String, fix: Option<Fix>) -> Difference {
        Difference { at: self.at, harm, ours, theirs, fix }
    }

    fn write(self, column: &Column, how: Written) -> Fix {
        Fix::Write { at: self.at, column: column.name.clone(), how }
    }

    /// A worker skips a single job that's rejected.
    fn rejected_by_check(self) -> Option<Difference> {
        let ours = self.rows.ours(self.at);
        let name = ours
            .first()?
            .rejected_by
            .iter()
            .find(|name| ours.iter().all(|row| row.rejected_by.contains(name)))?;
        let ours = format!("writes a {} row", adjective(self.at.leads_to()));
        Some(self.differs(Harm::Rejected, ours, format!("the constraint {name} rejects it"), None))
    }

    fn rejected_column(self, column: &Column) -> Option<Difference> {
        let is_name = self.table.layout.is(&column.name, &[Role::LockedBy, Role::LeaseToken]);
        let theirs = if column.is_generated {
            "that column is generated"
        } else if is_name && column.traits.is_foreign_key {
            "that column is a foreign key"
        } else {
            return None;
        };
        let fix = self.table.is_writable(column).then(|| self.write(column, Written::Keep));
        Some(self.differs(Harm::Rejected, format!("writes {}", column.name), theirs.to_owned(), fix))
    }

    fn keeps_job_from_waiting(self, column: &Column) -> Option<Difference> {
        let ours = self.rows.ours(self.at);
        let waiting = self.rows.theirs(JobState::Ready);
        let is_outcome =
            !column.kind.is_time() && fits(&column.name, "error response result reason statuscode");
        // New jobs lack these, but the application may work out its back-off from them.
        let is_history = column.kind != Kind::Text
            && fits(&column.name, "attempt tried ^first ^last+!lock+!heartbeat+!claim");
        if filled(ours, column) == 0 || is_outcome || is_history || self.table.is_due_time(column) {
            return None;
        }
        let leaves = format!("leaves {} set", column.name);
        let is_named = may_name_worker(column) && !column.not_null;
        if waiting.is_empty() {
            let is_suspect = is_named && !self.table.layout.uses(&column.name);
            return is_suspect
                .then(|| self.differs(Harm::Likely, leaves, "it may name a worker".to_owned(), None));
        }
        let is_workers = self.is_holder(column) || self.is_step(column);
        let stands_out = filled(waiting, column) == 0
            && (is_named || all_have(ours, column) && waiting.len() >= SEVERAL);
        if !is_workers && !stands_out {
            return None;
        }
        let fix = is_workers.then(|| self.write(column, Written::Clear));
        Some(self.differs(Harm::Likely, leaves, "waiting jobs don't have it".to_owned(), fix))
    }

    /// Without a word for it, any column may be the one by which the application tells failed jobs from waiting ones.
    fn leaves_job_waiting(self, column: &Column) -> Option<Difference> {
        let stop = self.table.stopping()?;
        let ours = self.rows.ours(self.at);
        let is_missing = all_have(self.rows.theirs(JobState::Failed), column)
            && filled(self.rows.theirs(JobState::Ready), column) == 0
            && filled(ours, column) == 0;
        // No claim looks for a token.
        let is_token = self.table.layout.is(&column.name, &[Role::LeaseToken]);
        if is_token || stop.is_by_word || stop.state != JobState::Failed || !is_missing {
            return None;
        }
        let is_step = self.is_step(column) || may_name_worker(column);
        let fix =
            (is_step && self.table.mark_of(column).is_some()).then(|| self.write(column, Written::Now));
        let harm = if is_step { Harm::StillWaits } else { Harm::Likely };
        let theirs = "failed jobs have it, and waiting ones don't".to_owned();
        Some(self.differs(harm, format!("leaves {} empty", column.name), theirs, fix))
    }

    fn left_empty(self, column: &Column) -> Option<Difference> {
        let state = self.at.leads_to();
        let theirs = self.rows.theirs(state);
        let ours = self.rows.ours(self.at);
        let layout = self.table.layout;
        let is_old_lease = state != JobState::Running
            && layout
                .is(&column.name, &[Role::LockedBy, Role::LockedAt, Role::LockedUntil, Role::LeaseToken]);
        if ours.is_empty() || filled(ours, column) > 0 || !all_have(theirs, column) || is_old_lease {
            return None;
        }
        let takes_name =
            column.takes_any_word() && !column.traits.is_foreign_key && may_name_worker(column);
        let may_get_holder =
            !layout.has(Role::LockedBy) && (layout.fencing.is_none() || layout.has(Role::LockedUntil));
        let is_past = column.kind == Kind::Bool || theirs.iter().all(|row| row.get(column) <= Some(1.0));
        let mut fix = None;
        let mut harm = Harm::Slight;
        if takes_name && may_get_holder && self.is_holder(column) {
            fix = Some(Fix::Holder(column.name.clone()));
        } else if self.is_time_of_success(column) && is_past {
            // The application may go by it, and not by the state.
            harm = Harm::Likely;
            fix = self.table.mark_of(column).map(|_| self.write(column, Written::Now));
        } else if self.is_step(column) && is_past && self.table.mark_of(column).is_some() {
            fix = Some(self.write(column, Written::Now));
        } else if self.table.is_due_time(column)
            || theirs.len() < SEVERAL && !self.is_holder(column) && !self.is_flag_of_success(column)
        {
            return None;
        }
        if self.is_flag_of_success(column) {
            harm = Harm::Likely;
        }
        let theirs = format!("{} jobs have it", adjective(state));
        Some(self.differs(harm, format!("leaves {} empty", column.name), theirs, fix))
    }

    /// Whether a time that every done job has comes with the success, whatever it's called.
    fn is_time_of_success(self, column: &Column) -> bool {
        let is_time = column.kind.is_time() || self.table.now_in(column).is_some();
        self.at == Transition::Done
            && is_time
            && !self.table.is_due_time(column)
            && filled(self.rows.theirs(JobState::Ready), column) == 0
    }

    fn left_set(self, column: &Column) -> Option<Difference> {
        let state = self.at.leads_to();
        let theirs = self.rows.theirs(state);
        let is_clear = theirs.len() >= SEVERAL && filled(theirs, column) == 0;
        if state == JobState::Running || !is_clear || !all_have(self.rows.ours(self.at), column) {
            return None;
        }
        let is_ours = self.is_step(column) || self.table.is_due_time(column);
        let fix = is_ours.then(|| self.write(column, Written::Clear));
        let theirs = format!("{} jobs don't have it", adjective(state));
        let harm = if self.is_flag_of_success(column) { Harm::Likely } else { Harm::Slight };
        Some(self.differs(harm, format!("leaves {} set", column.name), theirs, fix))
    }

    /// A flag such as 'N' and 'Y' is never empty.
    fn left_unchanged(self, column: &Column) -> Option<Difference> {
        let ours = format!("leaves {} unchanged", column.name);
        let theirs = "done jobs have another value".to_owned();
        self.flips_with_success(column).then(|| self.differs(Harm::Likely, ours, theirs, None))
    }

    /// Whether all done jobs have one value, and those that pgwake finishes would keep another.
    fn flips_with_success(self, column: &Column) -> bool {
        let done = self.rows.theirs(JobState::Done);
        let values = common_value(done, column).zip(common_value(self.rows.ours(self.at), column));
        // Without a default, a few rows may differ in an input.
        let is_enough = done.len() >= SEVERAL || column.default_value().is_some();
        self.at == Transition::Done
            && is_enough
            && !may_name_worker(column)
            && values.is_some_and(|(theirs, ours)| theirs != ours)
    }

    /// The application may go by such a flag, and not by the state.
    fn is_flag_of_success(self, column: &Column) -> bool {
        let is_flag = column.kind == Kind::Bool || column.is_number_flag();
        self.at == Transition::Done && is_flag || self.flips_with_success(column)
    }

    /// Whether it records something that a worker did, and that no waiting job has.
    fn is_step(self, column: &Column) -> bool {
        let is_named = self.table.layout.is(&column.name, &OF_WORKERS) || is_step_of_work(column);
        is_named && filled(self.rows.theirs(JobState::Ready), column) == 0
    }

    /// Whether each claim writes a worker into it. It mustn't be an input that only some jobs have, because it gets cleared.
    fn is_holder(self, column: &Column) -> bool {
        let [waiting, running, done] =
            [JobState::Ready, JobState::Running, JobState::Done].map(|s| self.rows.theirs(s));
        // Earlier releases may have left it in a few waiting jobs.
        let comes_with_claim =
            filled(waiting, column) * 5 < waiting.len() && filled(running, column) == running.len();
        if !comes_with_claim
            || self.table.layout.is(&column.name, &[Role::Payload, Role::Key, Role::IdempotencyKey])
        {
            return false;
        }
        if may_name_worker(column) {
            return all_have(done, column)
                || !running.is_empty() && filled(done, column) + filled(waiting, column) == 0;
        }
        let values: BTreeSet<u64> =
            done.iter().filter_map(|row| row.get(column)).map(f64::to_bits).collect();
        column.takes_any_word()
            && !running.is_empty()
            && waiting.len() >= SEVERAL
            && filled(waiting, column) == 0
            && done.len() >= MANY
            && all_have(done, column)
            && values.len() * 2 <= done.len()
    }
}
