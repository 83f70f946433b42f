//! Judges each job of a preview by what its library's profile doesn't know: a value in an unlisted column, or a row that the
//! action would add under a newer release. A job that's held back leaves the preview, so the operation never sees it.
//!
//! A column counts only if it can be a job's state: it's nullable or boolean, isn't generated, and has no default or a
//! constant one. That default and null are no values. An undo ignores such columns.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::Path;

use super::caveats::sentence;
use super::one_job::Scene;
use super::own_columns;
use crate::model::{Consent, JobAction, JobMatch, Preview, ShownJob, Which};
use crate::postgres::Error;
use crate::queue::{Matches, Queue};
use crate::text::{clean, counted};

/// The application's columns by earlier answers and by this one, which is saved.
pub(super) fn answered_columns(
    queue: &Queue,
    audit: Option<&Path>,
    consent: &Consent,
    preview: &mut Preview,
) -> Vec<String> {
    let mut columns = own_columns::load(audit, queue.limits_name());
    for name in &consent.own_columns {
        if columns.contains(name) {
            continue;
        }
        columns.push(name.clone());
        if let Err(e) = own_columns::save(audit, queue.limits_name(), name) {
            let setting = queue.own_columns_setting(&columns);
            preview.warnings.push(clean(&format!(
                "pgwake can't remember your answer: {e}. Put {setting} in the configuration file."
            )));
        }
    }
    columns
}

/// The jobs that match a filter, without those that are held back.
pub(super) async fn matching_jobs(
    scene: Scene<'_>,
    preview: &mut Preview,
    only: &JobMatch,
    limit: i64,
) -> Result<Matches, Error> {
    let mut found = scene.queue.matching_jobs(scene.session, scene.action, only, limit).await?;
    if is_worth_a_look(scene) {
        let jobs: Vec<ShownJob> = found.jobs.iter().map(|matched| matched.job.clone()).collect();
        let held = hold_back(scene, preview, &jobs).await?;
        found.jobs.retain(|matched| !held.contains_key(&matched.job.version));
        // Otherwise the preview would say that none has matched.
        found.more &= held.is_empty() || !found.jobs.is_empty();
    }
    Ok(found)
}

fn is_worth_a_look(scene: Scene<'_>) -> bool {
    let Scene { queue, action, unknown_columns, .. } = scene;
    let may_be_newer = queue.newer_release().is_some() || queue.is_release_unread();
    !unknown_columns.is_empty() || may_be_newer && queue.may_add_rows(action)
}

/// Returns why each job is held back, by its version. The preview gets the sum of that, and warnings about the other jobs.
pub(super) async fn hold_back(
    scene: Scene<'_>,
    preview: &mut Preview,
    jobs: &[ShownJob],
) -> Result<HashMap<String, String>, Error> {
    let Scene { session, queue, action, unknown_columns, allows_unknown, .. } = scene;
    let mut held = HashMap::new();
    if !is_worth_a_look(scene) {
        return Ok(held);
    }
    // A release and a give-up are the ways out of an incident, and start nothing that was held.
    let heeds_columns = matches!(action, JobAction::Retry | JobAction::RunNow) && !allows_unknown;
    let row_refusal = queue.newer_release().filter(|_| !allows_unknown && queue.may_add_rows(action));
    let row_refusal = row_refusal.map(|newer| format!("this would add a row, and {newer}"));
    let found = Box::pin(queue.unknown_parts(session, action, unknown_columns, jobs)).await?;
    let mut columns = BTreeSet::new();
    let (mut with_values, mut with_rows) = (0, 0);
    for job in &found {
        let mut names = Vec::new();
        for (column, _) in unknown_columns.iter().zip(&job.has_values).filter(|(_, has)| **has) {
            names.push(column.name.clone());
        }
        with_values += u64::from(!names.is_empty());
        with_rows += u64::from(job.adds_row);
        if heeds_columns && !names.is_empty() {
            held.insert(job.version.clone(), describe_values(&names));
        } else if let Some(why) = row_refusal.as_ref().filter(|_| job.adds_row) {
            held.insert(job.version.clone(), why.clone());
        }
        columns.extend(names);
    }
    if let Some(why) = row_refusal.as_ref().filter(|_| action == JobAction::GiveUp) {
        // A give-up follows a job that has changed meanwhile, although nobody has judged that one.
        let judged: HashSet<&String> = found.iter().map(|job| &job.version).collect();
        for job in jobs.iter().filter(|job| !judged.contains(&job.version)) {
            held.insert(job.version.clone(), why.clone());
            with_rows += 1;
        }
    }
    preview.unknowns.columns = Vec::from_iter(columns);
    let some = |n: u64| if jobs.len() == 1 { "this job".to_owned() } else { counted(n, "job") };
    let (mut reasons, mut advice) = (Vec::new(), Vec::new());
    if with_values > 0 {
        let why = describe_values(&preview.unknowns.columns);
        if heeds_columns {
            reasons.push(why);
            let setting = queue.own_columns_setting(&preview.unknowns.columns);
            advice.push(format!(
                "if your application has added that, put {setting} in the configuration file"
            ));
        } else {
            preview.warnings.push(format!("In {}, {why}.", some(with_values)));
        }
    }
    if with_rows > 0 {
        match row_refusal {
            Some(why) => reasons.push(why),
            None if queue.is_release_unread() => preview.warnings.push(format!(
                "This adds a row for {}, and pgwake can't read whether the library's release is newer than it knows. \
                 pgwake doctor prints any grant that's missing.",
                some(with_rows)
            )),
            None if queue.newer_release().is_some() => preview.warnings.push(format!(
                "This adds a row for {}, which may lack something that the newer release needs.",
                some(with_rows)
            )),
            None => {}
        }
    }
    if !held.is_empty() {
        let jobs = counted(held.len() as u64, "job");
        preview.unknowns.held_back = Some(format!("{jobs} left alone: {}", reasons.join("; ")));
        advice.push(format!("to {} anyway, add --allow-unknown", action.word()));
        preview.unknowns.advice = advice.join("; ");
    }
    Ok(held)
}

fn describe_values(columns: &[String]) -> String {
    let names = clean(&columns.join(", "));
    match columns {
        [_] => format!("the column {names} has a value, and pgwake doesn't know what it means"),
        _ => format!("the columns {names} have values, and pgwake doesn't know what they mean"),
    }
}

/// Judges the job that a person has named, or says how many of several were held back.
pub(super) async fn complete(scene: Scene<'_>, preview: &mut Preview, which: &Which) -> Result<(), Error> {
    if matches!(which, Which::Job(_)) {
        if preview.refusal.is_none() {
            let jobs = preview.jobs.clone();
            let why = hold_back(scene, preview, &jobs).await?.into_values().next();
            preview.refusal = why.map(|why| format!("left alone: {why}"));
        }
    } else if let Some(held_back) = &preview.unknowns.held_back {
        match &mut preview.refusal {
            Some(refusal) => *refusal += &format!("; {held_back}"),
            None => preview.warnings.push(sentence(held_back)),
        }
    }
    Ok(())
}
