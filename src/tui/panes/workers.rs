//! Details of a worker, and of a lease.

use super::events;
use super::page::Page;
use crate::diagnosis::Culprit;
use crate::model::{Holder, Lease};
use crate::text::{age, fit_middle};
use crate::tui::Role;
use crate::tui::paint::Badge;
use crate::tui::state::lists::WorkerLine;
use crate::tui::widgets::grid::{fit_id, marked_role};
use crate::tui::widgets::lease::{expiry, held_and_usual, held_text, sampled_at};
use crate::tui::widgets::rows::field;
use crate::tui::widgets::worker::{facts, further_facts};

const MOST_LEASES: usize = 16;
/// Cells for how long a lease has been held.
const HELD: usize = 8;

pub(super) fn worker(page: &mut Page<'_>, line: &WorkerLine) -> String {
    let known = if page.is_in_full() { facts } else { further_facts };
    page.rows.extend(known(page.ui, line, page.cells));
    page.problems(|culprit| matches!(culprit, Culprit::Worker(name) if *name == line.name));
    if page.is_in_full() {
        list_leases(page, "Its jobs", |lease| lease.holder == line.name, |lease| lease.job_type.clone());
        events::list_about(page, &line.name);
    }
    if line.title.starts_with("worker ") { line.title.clone() } else { format!("Worker {}", line.title) }
}

pub(super) fn lease(page: &mut Page<'_>, lease: &Lease) -> String {
    let ui = page.ui;
    let facts = ui.app.finding_facts(ui.now);
    if page.is_in_full() {
        let held = facts.map(|facts| held_and_usual(lease, facts, sampled_at(ui)));
        page.fields([
            ("job", lease.id.clone()),
            ("type", lease.job_type.clone()),
            ("attempts", lease.runs_explained()),
            ("held", held.unwrap_or_default()),
        ]);
        page.rows.push(field(ui, "expiry", expiry(ui, lease.expires, ui.app.lease_mark(lease))));
    } else {
        let usual_s = facts.and_then(|facts| facts.usual_run(&lease.job_type));
        page.fields([(
            "usual run",
            usual_s.map(|seconds| format!("up to {}", age(seconds.max(0.1)))).unwrap_or_default(),
        )]);
    }
    page.fields([("held since", lease.since.map(|at| ui.clock(at)).unwrap_or_default())]);
    page.problems(|culprit| match culprit {
        Culprit::Lease(id) => *id == lease.id,
        Culprit::Worker(name) => *name == lease.holder,
        _ => false,
    });
    if Holder::is_name(&lease.holder) && page.is_in_full() {
        add_worker(page, Some(&lease.holder));
        let is_other = |other: &Lease| other.holder == lease.holder && other.id != lease.id;
        list_leases(page, "Other jobs of this worker", is_other, |other| other.job_type.clone());
    }
    format!("Lease of job {}", lease.id)
}

/// Adds what's known about the worker that runs a job.
pub(super) fn add_worker(page: &mut Page<'_>, name: Option<&str>) {
    if let Some(line) = name.and_then(|name| page.ui.app.worker_named(name))
        && Holder::is_name(&line.name)
    {
        page.heading("Its worker");
        page.rows.extend(facts(page.ui, line, page.cells));
    }
}

/// Lists leases with their job's id, the text that `name` picks, and how long they have been held.
pub(super) fn list_leases(
    page: &mut Page<'_>,
    title: &str,
    is_wanted: impl Fn(&Lease) -> bool,
    name: impl Fn(&Lease) -> String,
) {
    let ui = page.ui;
    let leases = ui.app.leases_worst_first();
    let cells = page.cells.saturating_sub(HELD + 4) / 3;
    page.list(title, leases.filter(|lease| is_wanted(lease)), MOST_LEASES, |lease| {
        let mark = ui.app.lease_mark(lease);
        let symbol = mark.map_or(" ", |level| Badge::of_mark(level).symbol);
        let name = name(lease);
        let text = if name.is_empty() {
            format!("{symbol} {} ", fit_id(&lease.id, &lease.job_type, cells * 3 + 1))
        } else {
            format!("{symbol} {} {} ", fit_middle(&lease.id, cells), fit_middle(&name, cells * 2))
        };
        [
            vec![ui.piece(text, marked_role(ui, mark, Role::Text))],
            vec![
                ui.piece(held_text(lease.shown_start(), lease.is_start_known(), sampled_at(ui)), Role::Dim),
            ],
        ]
        .concat()
    });
    if ui.app.sample().is_some_and(|sample| !sample.has_all_leases()) {
        page.text(
            "Of so many leases, only some are read. Enter twice on a worker lists all of its own.",
            Role::Dim,
        );
    }
}
