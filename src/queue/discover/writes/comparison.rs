//! Collects the differences of some transitions, and puts their fixes into a profile.

use super::assumed::layout_for_work;
use super::difference::{Difference, Harm, adjective};
use super::rows::Rows;
use super::{attempts, lease, values};
use crate::model::JobState;
use crate::postgres::{Error, Session};
use crate::queue::discover::recognize::{ServerTime, clocks_to_write};
use crate::queue::profile::{Hold, Layout, LayoutSql, Role, Shape, Transition};

#[derive(Debug, Default)]
pub(in crate::queue) struct Comparison {
    /// The worst comes first.
    pub differences: Vec<Difference>,
    /// Why some writes weren't compared.
    pub unchecked: Option<String>,
    /// Seconds since a lease or a delay last ended.
    pub last_end_s: Option<f64>,
}

impl Comparison {
    pub(in crate::queue) async fn read(
        session: &Session,
        table: LayoutSql<'_>,
        wanted: &[Transition],
    ) -> Result<Self, Error> {
        let mut differences = Vec::new();
        if wanted.contains(&Transition::Claim) {
            differences.extend(values::unknown_cancel_marks(table));
        }
        if table.shape.columns.iter().any(|column| column.traits.plain_type.is_empty()) {
            return Ok(Self {
                differences,
                unchecked: Some("the table's constraints can't be read".to_owned()),
                ..Self::default()
            });
        }
        let rows = Rows::read(session, table, wanted).await?;
        if wanted.contains(&Transition::Claim) {
            differences.extend(lease::compare(table, &rows));
        }
        // A state that wasn't read would pass for empty.
        if rows.trouble.is_none() {
            for at in wanted {
                differences.extend(attempts::compare(table, &rows, *at));
                differences.extend(values::compare(table, &rows, *at));
            }
        }
        let intended = &table.layout.intended.0;
        differences.retain(|difference| {
            !difference.columns(table.layout).iter().any(|name| intended.contains(name))
        });
        differences.sort_by_key(|difference| difference.harm);
        Ok(Self {
            differences,
            unchecked: why_unchecked(&rows, wanted),
            last_end_s: last_end_s(table, &rows),
        })
    }
}

fn last_end_s(table: LayoutSql<'_>, rows: &Rows) -> Option<f64> {
    /// A job that's due sooner after its creation wasn't put off.
    const DELAY_S: f64 = 5.0;
    let mut ends = Vec::new();
    for row in rows.theirs(JobState::Running) {
        ends.extend(table.column(Role::LockedUntil).and_then(|until| row.get(until)));
    }
    for row in rows.theirs(JobState::Ready) {
        let created = table.column(Role::CreatedAt).and_then(|created| row.get(created));
        let times = table.due_columns().filter_map(|due| row.get(due));
        ends.extend(times.filter(|due| created.is_none_or(|created| due - created > DELAY_S)));
    }
    ends.into_iter().filter(|end| *end < 0.0).reduce(f64::max).map(f64::abs)
}

fn why_unchecked(rows: &Rows, wanted: &[Transition]) -> Option<String> {
    if let Some(error) = &rows.trouble {
        return Some(format!("the rows can't be read ({})", error.details()));
    }
    let mut empty = Vec::new();
    for state in [JobState::Ready, JobState::Running, JobState::Done, JobState::Failed] {
        if rows.theirs(state).is_empty() && wanted.iter().any(|at| at.leads_to() == state) {
            empty.push(adjective(state));
        }
    }
    (!empty.is_empty()).then(|| format!("it found no {} job", empty.join(" or ")))
}

/// A setting that was added to a profile.
pub(in crate::queue) struct Fitted {
    pub key: String,
    pub setting: String,
    pub why: String,
}

/// Applies every fix that the rows call for.
pub(in crate::queue) async fn fit(
    session: &Session,
    shape: &Shape,
    layout: &mut Layout,
    time: &ServerTime,
) -> Result<Vec<Fitted>, Error> {
    // Each round starts from the rows that the one before would write.
    let rounds: [&[Transition]; 3] = [
        &[Transition::Claim],
        &[Transition::Done, Transition::Failed],
        &[Transition::Release, Transition::Retry, Transition::GiveUp],
    ];
    let mut all: Vec<Fitted> = Vec::new();
    for wanted in rounds {
        let is_for_worker = !wanted.contains(&Transition::Release);
        let mut used = if is_for_worker { layout_for_work(layout, shape, &[]) } else { layout.clone() };
        let clocks = clocks_to_write(&used, shape, time);
        // A result has the same columns, however a person will say that jobs are held.
        if is_for_worker && (LayoutSql { layout: &used, shape, clocks: &clocks }).needs_hold() {
            used.hold = Some(Hold::RowLock);
        }
        let table = LayoutSql { layout: &used, shape, clocks: &clocks };
        if is_for_worker && table.ensure_workable().is_err() {
            continue;
        }
        let mut wanted = wanted.to_vec();
        if is_for_worker {
            wanted.retain(|at| table.worker_transitions().contains(at));
        }
        let differences = Comparison::read(session, table, &wanted).await?.differences;
        if differences.iter().any(|difference| difference.harm == Harm::WrongZone) {
            continue;
        }
        for difference in differences {
            let Some(fix) = difference.fix else { continue };
            if all.iter().all(|fitted| fitted.key != fix.key()) {
                fix.apply(layout, shape);
                all.push(Fitted { key: fix.key(), setting: fix.setting(), why: difference.theirs });
            }
        }
    }
    Ok(all)
}
