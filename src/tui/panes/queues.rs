//! The details of a row in the table of all queues.

use super::page::Page;
use crate::config::keys::Action;
use crate::diagnosis::views::queue_row::{QueueRow, RowKind};
use crate::model::OutageKind;
use crate::tui::paint::{Badge, Piece};
use crate::tui::widgets::rows::Rows;
use crate::tui::{Role, Ui};

/// Databases that the details of a server's row name.
const NAMED: usize = 200;

/// `✖ billing / jobs  PROD  no worker alive`.
fn heading(ui: Ui<'_>, row: &QueueRow) -> Vec<Piece> {
    let Badge { symbol, role } = Badge::of(row.level(), row.verdict.is_pending);
    let mut pieces = vec![ui.piece(format!("{symbol} "), role)];
    if !row.name.is_empty() {
        pieces.push(ui.piece(format!("{}  ", row.name), Role::Title));
    }
    if let Some(label) = &row.label {
        let style = ui.theme.bar(row.bar.as_deref()).unwrap_or(ui.style(Role::Label));
        pieces.extend([(format!(" {label} "), style), ui.piece("  ", Role::Text)]);
    }
    pieces.push(ui.piece(&row.verdict.headline, role));
    pieces
}

/// The verdict's evidence, and what opening the row does if that isn't plain.
fn evidence(ui: Ui<'_>, row: &QueueRow) -> String {
    let key = ui.app.keys().key_text(Action::Open);
    let server_now = row.figures.as_ref().map_or(ui.now.wall, |figures| figures.taken_at);
    let detail = ui.app.dated_detail(&row.verdict, server_now);
    let is_unfolded = ui.app.board().is_some_and(|board| !board.is_folded);
    let step = match row.kind {
        RowKind::Outage(OutageKind::Password) => "asks for the password",
        RowKind::Outage(OutageKind::Trust) => "asks whom to trust",
        RowKind::Healthy if is_unfolded => "folds them",
        RowKind::Healthy => "lists them",
        _ => return detail,
    };
    let step = format!("{key} {step}");
    if detail.is_empty() { step } else { format!("{step} · {detail}") }
}

pub(super) fn row(page: &mut Page<'_>, row: &QueueRow) -> String {
    let ui = page.ui;
    page.rows.push(heading(ui, row));
    page.text(&evidence(ui, row), Role::Text);
    page.list("Databases", row.covers.iter(), NAMED, |name| vec![ui.piece(name, Role::Text)]);
    if let Some(finding) = row.finding() {
        page.gap();
        page.text(&format!("What to do: pgwake runbook {}", finding.name), Role::Dim);
    }
    "Details".to_owned()
}

/// The heading and the evidence, in at most `room` rows.
pub(super) fn brief(ui: Ui<'_>, row: &QueueRow, cells: usize, room: usize) -> Rows {
    let mut lines = crate::text::wrap(&evidence(ui, row), cells);
    if lines.len() >= room {
        let last = lines.split_off(room - 2).join(" ");
        lines.push(last);
    }
    let lines = lines.into_iter().map(|line| vec![ui.piece(line, Role::Text)]);
    std::iter::once(heading(ui, row)).chain(lines).collect()
}
