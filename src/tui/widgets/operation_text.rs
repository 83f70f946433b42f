//! What the popup of an operation says about it: a few lines that are enough to decide, or all that its preview has.

use std::collections::HashSet;

use super::lease::{held_and_usual, held_text, last_claim_text, worker_state};
use super::rows::{Rows, field, plain_text, push_field, push_marked, push_wrapped};
use crate::diagnosis::views::release_grounds;
use crate::model::{JobAction, JobMatch, Lease, Operation, Preview, Which};
use crate::text::fit;
use crate::tui::paint::{shorten, wrap};
use crate::tui::{Role, Ui};

/// The facts of a preview that a decision rarely needs.
const BEHIND_TAB: [&str; 7] = ["queue", "such as", "worker", "ended", "added", "role", "statement"];

/// The facts and the evidence that belong on the first page, with a row for each.
pub(super) fn grounds(ui: Ui<'_>, preview: &Preview, cells: usize) -> Rows {
    let mut rows = Rows::new();
    for (name, value) in &preview.facts {
        let is_about_burst = name == "added" && preview.burst.is_some();
        if is_about_burst || !BEHIND_TAB.contains(&name.as_str()) {
            let role = if name == "error" { Role::Warn } else { Role::Text };
            let label = ui.piece(format!("{name}: "), Role::Dim);
            let room = cells.saturating_sub(label.0.len());
            for (at, line) in wrap(&shorten(value, room * 2), room).into_iter().enumerate() {
                let label =
                    if at == 0 { label.clone() } else { ui.piece(" ".repeat(label.0.len()), Role::Dim) };
                rows.push(vec![label, ui.piece(line, role)]);
            }
        }
    }
    for sentence in about_leases(ui, preview).unwrap_or_default() {
        push_wrapped(ui, &mut rows, &sentence, Role::Text, cells);
    }
    rows
}

/// One warning for each risk. The first ones of a release all say that a worker may still run its job.
pub(super) fn risks(preview: &Preview) -> Vec<String> {
    let Some(release) = preview.release.as_ref().filter(|release| release.warnings > 0) else {
        return preview.warnings.clone();
    };
    let twice = match release.leases.as_slice() {
        [lease] => format!(
            "If {} still runs the job, it runs twice.",
            lease
                .holder
                .as_deref()
                .filter(|name| crate::model::Holder::is_name(name))
                .unwrap_or("its worker")
        ),
        _ => "If a worker still runs one of these jobs, that job runs twice.".to_owned(),
    };
    [&[twice], &preview.warnings[release.warnings..]].concat()
}

/// All facts, the command, all warnings and the statement.
pub(super) fn in_full(ui: Ui<'_>, preview: &Preview, cells: usize) -> Rows {
    let mut rows = Rows::new();
    for (name, value) in &preview.facts {
        push_field(
            ui,
            &mut rows,
            name,
            value,
            if name == "error" { Role::Warn } else { Role::Text },
            cells,
        );
    }
    if let Operation::Jobs {
        which: Which::All(JobMatch { live: true, workers: Some(names), .. }), ..
    } = &preview.operation
    {
        for line in names.iter().filter_map(|name| ui.app.worker_named(name)) {
            if line.has_heartbeats() {
                rows.push(field(ui, "last seen", vec![worker_state(ui, line, usize::MAX)]));
            } else if line.last_claim.is_some() {
                rows.push(field(ui, "last claim", plain_text(ui, last_claim_text(ui, line))));
            }
        }
    }
    if !preview.command.is_empty() {
        push_field(ui, &mut rows, "command", &fit(&preview.command, cells * 3), Role::Text, cells);
    }
    push_wrapped(ui, &mut rows, &preview.details, Role::Text, cells);
    for warning in &preview.warnings {
        push_marked(ui, &mut rows, "▲", warning, Role::Warn, cells);
    }
    push_wrapped(ui, &mut rows, &preview.sql, Role::Accent, cells);
    rows
}

/// Why the workers of a release may be gone, and how long they've held their jobs. It's live, even while the screen is frozen.
fn about_leases(ui: Ui<'_>, preview: &Preview) -> Option<Vec<String>> {
    let Operation::Jobs { queue, action: JobAction::Release, which, .. } = &preview.operation else {
        return None;
    };
    let queue = ui.app.live().queue(queue)?;
    let facts = queue.facts(ui.app.setup(), ui.now.mono)?;
    let now = queue.server_time(ui.now.mono)?;
    let ids: HashSet<&String> = match which {
        Which::Job(id) => HashSet::from([id]),
        Which::All(_) | Which::Listed(_) => preview.jobs.iter().map(|job| &job.id).collect(),
    };
    let leases: Vec<&Lease> =
        facts.sample.leases.current()?.iter().filter(|lease| ids.contains(&lease.id)).collect();
    let oldest = leases.iter().min_by_key(|lease| lease.shown_start())?;
    let newest = leases.iter().max_by_key(|lease| lease.shown_start())?;
    let mut held = held_and_usual(oldest, facts, now);
    // A worker with one stuck job may have just begun another.
    if leases.len() == ids.len()
        && newest.known_run_s(now) < oldest.known_run_s(now).map(|seconds| seconds / 2.0)
    {
        held +=
            &format!("; the newest for {}", held_text(newest.shown_start(), newest.is_start_known(), now));
    }
    let mut sentences = release_grounds::describe(facts, &leases, ids.len());
    sentences.push(format!("Held {held}."));
    Some(sentences)
}
