//! Puts the cursor on a finding's culprit when a person presses a key that the finding offers.

use super::listing::lists::{List, arrange};
use super::listing::selection::RowKey;
use super::listing::sessions::key_without_session;
use super::listing::table::Row;
use super::{App, Screen, notice};
use crate::config::keys::Action;
use crate::diagnosis::views::why_job_waits::is_growing;
use crate::diagnosis::{Culprit, FINDINGS, Problem, fits_pattern};
use crate::model::{Cause, Lease, Now};

/// The row of a culprit. It may be beyond the end of a list that was cut, or not read yet.
pub(crate) struct Aim {
    pub list: List,
    /// `None` if several rows fit, so that a person has to choose.
    pub key: Option<RowKey>,
}

/// The row that `action` selects for these culprits. `None` if the evidence points to no row of that list.
pub(crate) fn aim_of(app: &App, culprits: &[Culprit], action: Action) -> Option<Aim> {
    let list = match action {
        Action::Show(Screen::Jobs) => List::Types,
        Action::Show(Screen::Leases) => List::Leases,
        Action::Show(Screen::Workers) => List::Workers,
        Action::Show(Screen::Sessions) => List::Sessions,
        Action::Causes => List::Causes,
        _ => return None,
    };
    let suspects = culprits.iter().filter(|culprit| matches!(culprit, Culprit::Suspect(_)));
    if list == List::Sessions && suspects.count() > 1 {
        return Some(Aim { list, key: None });
    }
    let direct = culprits.iter().find_map(|culprit| row_of(app, list, culprit));
    let key = direct.or_else(|| culprits.iter().find_map(|culprit| row_near(app, list, culprit)))?;
    Some(Aim { list, key: Some(key) })
}

fn row_of(app: &App, list: List, culprit: &Culprit) -> Option<RowKey> {
    match (list, culprit) {
        (List::Workers, Culprit::Worker(name)) => Some(RowKey::new(name)),
        (List::Leases, Culprit::Lease(id)) => {
            Some(leases(app).find(|lease| lease.id == *id).map_or_else(|| RowKey::new(id), Row::key))
        }
        (List::Types, Culprit::Type(name)) => {
            app.types.iter().find(|line| line.job_type == *name).map(Row::key)
        }
        (List::Causes, Culprit::Failures { job_type, error }) => {
            likeliest_cause(app, job_type.as_deref(), error.as_deref()).map(Row::key)
        }
        (List::Sessions, Culprit::Session(pid) | Culprit::Suspect(pid)) => Some(RowKey::new(pid)),
        (List::Sessions, Culprit::Blocker(kind, name)) => Some(key_without_session(*kind, name)),
        _ => None,
    }
}

/// The first lease or the session of a worker, if that's listed.
fn row_near(app: &App, list: List, culprit: &Culprit) -> Option<RowKey> {
    let Culprit::Worker(name) = culprit else { return None };
    match list {
        List::Leases => leases(app).find(|lease| lease.holder == *name).map(Row::key),
        List::Sessions => {
            let key = RowKey::new(app.holder_named(name)?.backend?);
            app.sessions.iter().any(|line| line.key() == key).then_some(key)
        }
        _ => None,
    }
}

fn leases(app: &App) -> impl Iterator<Item = &Lease> {
    app.sample().and_then(|sample| sample.leases.value()).into_iter().flatten()
}

/// The largest cause may be an old one, so the error, the type and recent growth count first.
fn likeliest_cause<'a>(app: &'a App, job_type: Option<&str>, error: Option<&str>) -> Option<&'a Cause> {
    let now = app.sample()?.taken_at;
    let may_have_type =
        |cause: &Cause| job_type.is_none_or(|name| cause.types > 1 || cause.job_type == name);
    let causes = app.causes_read()?.causes.iter().filter(|cause| may_have_type(cause));
    causes.max_by_key(|cause| {
        let has_error = error.is_some_and(|error| fits_pattern(error, &cause.cause));
        (has_error, is_growing(cause, now), cause.all_jobs())
    })
}

/// After `action` has shown a list, selects the culprit of the selected problem if its runbook has this key. Otherwise it
/// selects that of a problem whose row shows the key.
pub(super) fn select_for_verdict(app: &mut App, action: Action, now: Now) {
    let is_offered = |row: &&Problem| row.finding.key() == action;
    let is_named =
        |row: &&Problem| row.until.is_none() && row.finding.actions().any(|named| named == action);
    let selected = app.selected_problem().filter(|row| is_offered(row) || is_named(row));
    let mut rows = selected.into_iter().chain(app.problem_lines.iter().filter(is_offered));
    // If nobody is blamed, the latest jobs are the ones to look at.
    let latest = |row: &Problem| Some(Culprit::Type(row.summary.waiting.as_ref()?.types.first()?.clone()));
    let aim_of_row = |row: &Problem| {
        aim_of(app, &row.summary.culprits, action).or_else(|| aim_of(app, &[latest(row)?], action))
    };
    if let Some(aim) = rows.find_map(aim_of_row) {
        app.notice = None;
        select(app, aim, now);
    }
}

/// After `action` has shown a list, selects the culprit of this alert.
pub(super) fn select_for_alert(app: &mut App, alert: usize, action: Action, now: Now) {
    let Some((alert, assessment)) = FINDINGS.get(alert).zip(app.assessment(now)) else { return };
    if let Some(aim) = aim_of(app, &assessment.verdicts.of(alert).culprits, action) {
        app.notice = None;
        select(app, aim, now);
    }
}

fn select(app: &mut App, Aim { list, key }: Aim, now: Now) {
    let Some(key) = key else {
        app.table_mut(list).selection.clear();
        arrange(app, list);
        return notice(app, "several sessions fit, so none is selected", now);
    };
    let id = key.id.clone();
    app.table_mut(list).selection.aim_at(key);
    arrange(app, list);
    if app.table(list).selection.key().is_none() {
        // a filter may hide it
        app.table_mut(list).filter.clear();
        app.only_holder.take_if(|_| list == List::Leases);
        arrange(app, list);
    }
    app.table_mut(list).selection.scroll_to_start();
    if app.table(list).selection.key().is_none() {
        notice(app, format!("{id} isn't in this list, so nothing is selected"), now);
    }
}
