//! What the verdict says while the dashboard's own worker drains the shown queue. It changes no level.

use std::time::Duration;

use crate::config::keys::Action;
use crate::diagnosis::views::statements;
use crate::diagnosis::{Diagnosis, Problem};
use crate::model::{DrainProgress, Embedded};
use crate::text::{clean, count, counted, time_text};
use crate::tui::Ui;

/// A backlog also shrinks if its jobs fail, so a drain isn't called "catching up".
pub(super) fn title(ui: Ui<'_>, verdict: &Diagnosis) -> Option<&'static str> {
    (verdict.name == "catching-up" && progress(ui).is_some()).then_some("draining")
}

/// If no job starts because the drain leaves them all alone, its worker isn't at fault.
pub(super) fn title_of_row(ui: Ui<'_>, row: &Problem) -> Option<&'static str> {
    let skipped = skipped_jobs(ui, progress(ui)?);
    let ready = *ui.app.sample()?.counts.ready.exact_value()?;
    (row.is_standstill() && (1..=skipped).contains(&ready)).then_some("only skipped jobs are left")
}

/// The most important comes first, because the others may not fit.
pub(super) fn notes(ui: Ui<'_>, verdict: &Diagnosis) -> Vec<String> {
    if let Some(awaited) = &ui.app.world().awaited {
        let left = awaited.until.saturating_sub(ui.app.shown_now(ui.now).mono).as_secs_f64().ceil();
        let key = ui.app.keys().key_text(Action::Worker);
        let (left, jobs) = (time_text(Duration::from_secs_f64(left)), clean(&awaited.jobs.name()));
        return vec![format!("stopping: waiting up to {left} for {jobs} · {key} ends the wait")];
    }
    if !is_draining(ui) {
        // Only a healthy verdict has this note itself.
        let of_others = ui.app.finding_facts(ui.now).and_then(|facts| facts.about_only_drains());
        return Vec::from_iter(of_others.filter(|note| !verdict.notes.contains(note)));
    }
    let mut notes = Vec::from_iter(progress(ui).map(|progress| describe(ui, progress)));
    notes.extend(forecast(ui));
    if let Some(first) = notes.first_mut().filter(|_| title(ui, verdict).is_none()) {
        first.insert_str(0, "draining: ");
    }
    notes
}

fn is_draining(ui: Ui<'_>) -> bool {
    let Embedded::Running { queues, .. } = &ui.app.world().worker else { return false };
    // A recording doesn't have the worker's queues.
    queues.is_empty() || ui.app.queue().is_some_and(|shown| queues.contains(&shown.name))
}

fn progress<'a>(ui: Ui<'a>) -> Option<&'a DrainProgress> {
    ui.app.world().drains.get(&ui.app.queue()?.name).filter(|_| is_draining(ui))
}

/// `30 done, 7 failed (2 for good) · 5 jobs skipped: a new drain tries them again`.
fn describe(ui: Ui<'_>, progress: &DrainProgress) -> String {
    let mut text = format!("{} done, {} failed", count(progress.done), count(progress.failed));
    if progress.failed_for_good > 0 && progress.failed_for_good == progress.failed {
        text += " for good";
    } else if progress.failed_for_good > 0 {
        text += &format!(" ({} for good)", count(progress.failed_for_good));
    }
    let skipped = skipped_jobs(ui, progress);
    if skipped > 0 {
        let them = if skipped == 1 { "it" } else { "them" };
        text += &format!(" · {} skipped: a new drain tries {them} again", counted(skipped, "job"));
    }
    text
}

/// Somebody else may have finished a skipped job since, so they're no more than those that wait.
fn skipped_jobs(ui: Ui<'_>, progress: &DrainProgress) -> u64 {
    let Some(facts) = ui.app.finding_facts(ui.now) else { return progress.skipped };
    let mut jobs = progress.skipped;
    for by_type in [facts.sample.groups.ready(), facts.sample.groups.scheduled()] {
        let types = by_type.value().into_iter().flat_map(|all| &all.types);
        jobs += types
            .filter(|of| progress.left_out.iter().any(|name| clean(name) == of.job_type))
            .map(|of| of.jobs)
            .sum::<u64>();
    }
    let counts = &facts.sample.counts;
    match counts.ready.exact_value() {
        Some(ready) => jobs.min(ready + counts.scheduled.value().copied().unwrap_or(0)),
        None => jobs,
    }
}

/// Without a problem, the verdict has the forecast.
fn forecast(ui: Ui<'_>) -> Option<String> {
    let rows = ui.app.problem_rows(ui.now);
    let worst = rows.first().filter(|worst| !worst.is_quiet())?;
    statements::about_drained_backlog(ui.app.finding_facts(ui.now)?, &worst.sentence())
}
