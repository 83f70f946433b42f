//! Collects the rows of a pane, and stops working once the pane is full.

use crate::diagnosis::Culprit;
use crate::text::{width, wrap};
use crate::tui::paint::{Badge, Piece, shorten};
use crate::tui::widgets::rows::{Rows, fields};
use crate::tui::{Role, Ui};

pub(super) struct Page<'a> {
    pub ui: Ui<'a>,
    pub cells: usize,
    room: usize,
    /// More than `room` rows mean that something was left out.
    pub rows: Rows,
}

impl<'a> Page<'a> {
    pub(super) fn new(ui: Ui<'a>, cells: usize, room: usize) -> Self {
        Self { ui, cells, room, rows: Rows::new() }
    }

    /// Whether this is the dialog, and not the pane beside a list.
    pub(super) fn is_in_full(&self) -> bool {
        self.room == super::MOST_ROWS
    }

    /// Rows that may still be added: one more than fit.
    fn left(&self) -> usize {
        (self.room + 1).saturating_sub(self.rows.len())
    }

    /// Adds labelled values. Empty ones are left out.
    pub(super) fn fields(&mut self, all: impl IntoIterator<Item = (&'static str, String)>) {
        self.rows.extend(fields(self.ui, all, self.cells));
    }

    /// Adds a text with its line breaks and indentation, and wraps the lines that are too long.
    pub(super) fn text(&mut self, text: &str, role: Role) {
        for line in text.lines() {
            if self.left() == 0 {
                return;
            }
            if width(line) <= self.cells {
                self.rows.push(vec![self.ui.piece(line, role)]);
                continue;
            }
            let visible = shorten(line, (self.left() + 1) * self.cells);
            self.rows
                .extend(wrap(&visible, self.cells).into_iter().map(|row| vec![self.ui.piece(row, role)]));
        }
    }

    pub(super) fn gap(&mut self) {
        if self.rows.last().is_some_and(|row| !row.is_empty()) {
            self.rows.push(Vec::new());
        }
    }

    pub(super) fn heading(&mut self, title: &str) {
        self.gap();
        self.text(title, Role::Title);
    }

    /// Adds a heading and at most `most` rows, or nothing if there are no items.
    pub(super) fn list<T>(
        &mut self,
        title: &str,
        mut items: impl Iterator<Item = T>,
        most: usize,
        row: impl Fn(T) -> Vec<Piece>,
    ) {
        let most = most.min(self.left());
        let rows: Rows = items.by_ref().take(most).map(row).collect();
        let more = items.count();
        if rows.is_empty() {
            return;
        }
        self.heading(title);
        self.rows.extend(rows);
        if more > 0 {
            self.text(&format!("and {more} more"), Role::Dim);
        }
    }

    /// Adds the problems whose evidence points to this row.
    pub(super) fn problems(&mut self, is_this: impl Fn(&Culprit) -> bool) {
        let shown = if self.is_in_full() { 0 } else { 1 };
        // A pane leaves out the worst, which is in the verdict.
        for (finding, judged) in self.ui.app.problems(self.ui.now).into_iter().skip(shown) {
            if judged.culprits.iter().any(&is_this) {
                self.gap();
                let badge = Badge::of(finding.level_for(&judged), judged.is_pending());
                let title = format!("{} {}", badge.symbol, finding.title_for(&judged));
                self.text(&title, badge.role);
                let error = judged.culprits.iter().find_map(|culprit| match culprit {
                    Culprit::Failures { error, .. } => error.as_ref(),
                    _ => None,
                });
                self.text(&without_error(&judged.detail, error), Role::Text);
            }
        }
    }
}

/// The evidence of a problem, for a page that shows its error in full.
pub(super) fn without_error(evidence: &str, error: Option<&String>) -> String {
    error.map_or_else(|| evidence.to_owned(), |error| evidence.replacen(&format!(": {error}"), "", 1))
}
