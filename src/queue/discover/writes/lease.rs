//! Finds out whether the application would take a lease of pgwake's worker for over.

use super::difference::{Difference, Fix, Harm};
use super::rows::{Row, Rows, all_have, filled};
use super::values::SEVERAL;
use crate::model::JobState;
use crate::queue::discover::recognize::{fits, is_lease_end, is_step_of_work};
use crate::queue::profile::{Column, Kind, LayoutSql, Role, Transition, Written};
use crate::text::age;

/// The application's clock may be this many seconds ahead.
const SKEW: f64 = 5.0;
/// An event that's this far in the future is more than a wrong clock.
const FUTURE: f64 = 600.0;
/// A time without a zone that's further ahead may as well be in another zone.
const HOUR: f64 = 3_600.0;
/// No lease is longer, and no zone further away.
const DAY: f64 = 26.0 * HOUR;
const STARTS: [Role; 3] = [Role::LockedAt, Role::StartedAt, Role::HeartbeatAt];
const EVENTS: [Role; 5] =
    [Role::CreatedAt, Role::UpdatedAt, Role::FinishedAt, Role::DoneAt, Role::FailedAt];

#[derive(Clone, Copy)]
struct Leases<'a> {
    table: LayoutSql<'a>,
    rows: &'a Rows,
}

pub(super) fn compare(table: LayoutSql<'_>, rows: &Rows) -> Vec<Difference> {
    let leases = Leases { table, rows };
    // In the wrong zone, every time looks like the end of a lease.
    if let Some(difference) = leases.wrong_zone() {
        return vec![difference];
    }
    let mut found = Vec::new();
    for column in &table.shape.columns {
        let is_settled = table.layout.is(&column.name, &[Role::LockedUntil])
            || table.layout.written(Transition::Claim, &column.name).is_some();
        let is_time = column.kind != Kind::Date && table.now_in(column).is_some();
        if is_settled || !is_time || !table.is_writable(column) || column.is_generated {
            continue;
        }
        if let Some(harm) = leases.ends_lease(column) {
            found.push(Difference {
                at: Transition::Claim,
                harm,
                ours: format!("puts no lease end into {}", column.name),
                theirs: "your application's claims move it ahead".to_owned(),
                fix: Some(Fix::Write {
                    at: Transition::Claim,
                    column: column.name.clone(),
                    how: Written::LeaseEnd,
                }),
            });
        }
    }
    found
}

fn count_ahead(rows: &[Row], column: &Column, seconds: f64) -> usize {
    rows.iter().filter(|row| row.get(column).is_some_and(|time| (seconds..DAY).contains(&time))).count()
}

impl<'a> Leases<'a> {
    fn zoneless(self, role: Role) -> Option<&'a Column> {
        self.table.column(role).filter(|column| column.kind == Kind::Timestamp)
    }

    fn wrong_zone(self) -> Option<Difference> {
        let layout = self.table.layout;
        let running = self.rows.theirs(JobState::Running);
        let mut own = [Role::LockedUntil].into_iter().chain(STARTS).filter_map(|role| self.zoneless(role));
        let is_moved = |due: &&Column| due.kind == Kind::Timestamp && count_ahead(running, due, SKEW) > 0;
        let lease = own.next().or_else(|| self.table.due_columns().find(is_moved))?;
        let differs = |column: &Column, seconds: f64| Difference {
            at: Transition::Claim,
            harm: Harm::WrongZone,
            ours: format!("writes {} without a zone", lease.name),
            theirs: format!("{} is over {} ahead in your application's rows", column.name, age(seconds)),
            fix: None,
        };
        for event in EVENTS.into_iter().filter_map(|role| self.zoneless(role)) {
            let ahead: usize =
                JobState::ALL.map(|state| count_ahead(self.rows.theirs(state), event, FUTURE)).iter().sum();
            if ahead >= SEVERAL && self.table.clock(event) == self.table.clock(lease) {
                return Some(differs(event, FUTURE));
            }
        }
        let is_stated =
            layout.zone.is_some() || layout.times.get(&lease.name).is_some_and(|zone| zone != "unknown");
        // A start in the past confirms the zone, however long the lease is.
        let witness = own.find(|start| all_have(running, start)).unwrap_or(lease);
        let seconds = if layout.is(&witness.name, &STARTS) { HOUR - FUTURE } else { HOUR + SKEW };
        (!is_stated && count_ahead(running, witness, seconds) > 0).then(|| differs(witness, seconds))
    }

    /// `None` unless the application's claims write the end of their lease into this column.
    fn ends_lease(self, column: &Column) -> Option<Harm> {
        let layout = self.table.layout;
        let [waiting, running, done] =
            [JobState::Ready, JobState::Running, JobState::Done].map(|s| self.rows.theirs(s));
        let follow_claim = |rows: &[Row]| rows.iter().filter(|row| self.follows_claim(row, column)).count();
        // Most running jobs may be abandoned, so that their time has passed.
        let is_ahead = !running.is_empty() && count_ahead(running, column, SKEW) * 10 >= running.len();
        let was_ahead = follow_claim(running) * 2 > running.len();
        if self.table.is_due_time(column) {
            let stays_ahead = done.len() >= SEVERAL && follow_claim(done) * 10 >= done.len() * 9;
            return (is_ahead || was_ahead || stays_ahead).then_some(Harm::LeaseIsOver);
        }
        if layout.is(&column.name, &STARTS) {
            if is_ahead || is_lease_end(&column.name) {
                return Some(Harm::LeaseIsOver);
            }
            // The application may also renew such a time while the job runs.
            return (was_ahead && layout.is(&column.name, &[Role::LockedAt])).then_some(Harm::Likely);
        }
        let is_named =
            is_step_of_work(column) || fits(&column.name, "until timeout visib expir deadline stale reap");
        if layout.is(&column.name, &Role::ALL)
            || !all_have(running, column)
            || waiting.is_empty()
            || !is_named
        {
            return None;
        }
        // A time that waiting jobs have, too, belongs to the job.
        (filled(waiting, column) == 0 && (is_ahead || was_ahead)).then_some(Harm::Likely)
    }

    /// Whether a time lies shortly after the last that's known of the job's claim.
    fn follows_claim(self, row: &Row, column: &Column) -> bool {
        let time = |role: Role| {
            row.get(
                self.table
                    .column(role)
                    .filter(|other| *other != column && self.table.now_in(other).is_some())?,
            )
        };
        let mut times: Vec<f64> =
            STARTS.into_iter().chain([Role::FinishedAt, Role::DoneAt]).filter_map(time).collect();
        // Some applications never change `updated_at`.
        if let (Some(updated), Some(created)) = (time(Role::UpdatedAt), time(Role::CreatedAt))
            && updated > created + 1.0
        {
            times.push(updated);
        }
        match (times.into_iter().reduce(f64::max), row.get(column)) {
            (Some(claimed), Some(end)) => (SKEW..HOUR - FUTURE).contains(&(end - claimed)),
            _ => false,
        }
    }
}
