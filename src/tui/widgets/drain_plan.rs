//! Draws the first step of a drain: what the worker would do, the command, and what may go wrong.

use super::rows::{Rows, key_hints, push_wrapped, scroll};
use super::text_field;
use crate::model::{DueTypes, LeftOut, WorkReview};
use crate::text::{clean, count, counted, fit, width};
use crate::tui::paint::{Piece, pieces_width, shorten, wrap};
use crate::tui::state::{DrainPlan, DrainView, PlanLine, WorkerSetup};
use crate::tui::{Role, Ui};

const LABEL: usize = 9;
/// The marker of the selected line, and the label.
const MARGIN: usize = 2 + LABEL;
/// More rows of types would push the warnings off a small screen.
const TYPE_ROWS: usize = 3;
/// Nobody on call reads more.
const MOST_WARNINGS: usize = 2;

struct Page<'a> {
    ui: Ui<'a>,
    plan: &'a DrainPlan,
    cells: usize,
    rows: Rows,
}

pub(super) fn rows(ui: Ui<'_>, view: &DrainView, cells: usize, room: usize) -> Rows {
    let plan = &view.plan;
    let mut page = Page { ui, plan, cells, rows: Rows::new() };
    for review in &plan.reviews {
        if view.queues.len() > 1 {
            page.text(&review.queue, Role::Title);
        }
        page.terms(review);
    }
    page.command();
    page.rows.push(Vec::new());
    if plan.shows_more {
        page.details();
    } else {
        page.warnings();
    }
    let mut rows = page.rows;
    rows.pop_if(|row| row.is_empty());
    let is_cut = rows.len() + 2 > room;
    scroll(ui, rows, view.top, room, keys(ui, view, is_cut))
}

fn keys(ui: Ui<'_>, view: &DrainView, is_cut: bool) -> Vec<Piece> {
    let plan = &view.plan;
    let mut keys = match plan.line {
        PlanLine::Order => vec![("←→", "jobs at a time")],
        PlanLine::Types => vec![("Enter", "take or leave out"), ("←→", "type")],
        PlanLine::Command if plan.proposal.is_some() => vec![("Enter", "save, and run one job")],
        PlanLine::Command if view.may_skip_trial() => vec![("Enter", "run one job"), ("a", "all jobs")],
        PlanLine::Command => vec![("Enter", "run one job")],
        _ => vec![("Enter", "change it")],
    };
    keys.push(match plan.line {
        _ if is_cut => ("PgDn", "read on"),
        PlanLine::Command => ("↑↓", "change a line"),
        _ => ("↑↓", "line"),
    });
    keys.extend([("Tab", if plan.shows_more { "less" } else { "more" }), ("Esc", "back")]);
    key_hints(ui, &keys)
}

/// The gravest first. What the tables' own rows and keys show is one warning, so that none of it gets hidden.
fn warnings_of(plan: &DrainPlan) -> Vec<String> {
    let (mut grave, mut all) = (Vec::new(), Vec::new());
    for review in &plan.reviews {
        for (at, warning) in review.warnings.iter().enumerate() {
            let list = if at < review.grave_warnings { &mut grave } else { &mut all };
            if !list.contains(warning) {
                list.push(warning.clone());
            }
        }
    }
    if !grave.is_empty() {
        all.insert(0, grave.join(" "));
    }
    all
}

impl Page<'_> {
    fn text(&mut self, text: &str, role: Role) {
        push_wrapped(self.ui, &mut self.rows, text, role, self.cells);
    }

    fn margin(&self, label: &str, is_selected: bool) -> Vec<Piece> {
        vec![
            self.ui.piece(if is_selected { "▶ " } else { "  " }, Role::Accent),
            self.ui.piece(fit(label, LABEL), if is_selected { Role::Accent } else { Role::Dim }),
        ]
    }

    fn line(&mut self, label: &str, line: Option<PlanLine>, text: &str, role: Role) {
        let mut rows = Rows::new();
        push_wrapped(self.ui, &mut rows, text, role, self.cells.saturating_sub(MARGIN));
        self.labelled(label, line, rows);
    }

    fn labelled(&mut self, label: &str, line: Option<PlanLine>, rows: Rows) {
        for (at, text) in rows.into_iter().enumerate() {
            let mut row = if at == 0 {
                self.margin(label, line == Some(self.plan.line))
            } else {
                self.margin("", false)
            };
            row.extend(text);
            self.rows.push(row);
        }
    }

    fn terms(&mut self, review: &WorkReview) {
        self.line("Takes", Some(PlanLine::Takes), &review.takes, Role::Text);
        let jobs = self.plan.jobs_at_once.unwrap_or(review.jobs_at_once);
        let role = if jobs > 1 { Role::Warn } else { Role::Text };
        self.line("Order", Some(PlanLine::Order), &review.order_with(jobs), role);
        if let Some(due) = &review.due {
            self.types(&review.queue, due);
        }
        self.line("Holds", Some(PlanLine::Holds), &review.holds, Role::Text);
        self.line("Writes", Some(PlanLine::Writes), &review.writes, Role::Text);
        if !self.plan.assumptions.is_empty() {
            self.line("Assumes", None, &self.plan.assumptions.join("; "), Role::Warn);
        }
    }

    /// The selected type is always among the shown rows.
    fn types(&mut self, queue: &str, due: &DueTypes) {
        if due.types.is_empty() {
            return self.line("Types", None, "no job is due now", Role::Text);
        }
        let room = self.cells.saturating_sub(MARGIN);
        let selected = self
            .plan
            .types()
            .into_iter()
            .nth(self.plan.type_at)
            .filter(|_| self.plan.line == PlanLine::Types);
        let mut rows: Rows = vec![Vec::new()];
        let mut selected_row = None;
        for it in &due.types {
            let key = LeftOut { queue: queue.to_owned(), job_type: it.name.clone() };
            let is_left_out = self.plan.left_out.contains(&key);
            let name = if it.name.is_empty() { "(no type)".to_owned() } else { clean(&it.name) };
            let jobs = format!("{}{}", if due.is_cut { "≥" } else { "" }, count(it.jobs));
            let name = shorten(&name, room.saturating_sub(width(&jobs) + 5));
            let text = format!("[{}] {name} {jobs}", if is_left_out { ' ' } else { 'x' });
            let mut row = rows.pop().unwrap_or_default();
            if pieces_width(&row) + 3 + width(&text) > room && !row.is_empty() {
                rows.push(std::mem::take(&mut row));
            } else if !row.is_empty() {
                row.push(self.ui.piece("   ", Role::Text));
            }
            let mut role = if is_left_out { Role::Dim } else { Role::Text };
            if selected.as_ref() == Some(&key) {
                (role, selected_row) = (Role::Selection, Some(rows.len()));
            }
            row.push(self.ui.piece(text, role));
            rows.push(row);
        }
        let is_whole = rows.len() <= TYPE_ROWS;
        let first = (selected_row.unwrap_or(0) + 1).saturating_sub(TYPE_ROWS);
        for (at, row) in rows.into_iter().skip(first).take(TYPE_ROWS).enumerate() {
            let margin =
                if at == 0 { self.margin("Types", selected_row.is_some()) } else { self.margin("", false) };
            self.rows.push([margin, row].concat());
        }
        if !is_whole {
            self.line(
                "",
                None,
                &format!("{} types in all; → on this line shows the rest", due.types.len()),
                Role::Warn,
            );
        }
        if due.is_cut {
            self.line("", None, "not all jobs were counted; other types would run, too", Role::Warn);
        }
    }

    fn command(&mut self) {
        let setup = self.ui.app.setup();
        if let Some(command) = &self.plan.command {
            let rows = text_field::rows(
                self.ui,
                &command.typed,
                command.cursor,
                self.cells.saturating_sub(MARGIN),
            );
            self.labelled("Command", Some(PlanLine::Command), rows);
        } else {
            let text = match (&setup.runs, &setup.worker) {
                (Some(command), _) => command.clone(),
                (None, WorkerSetup::Available { handler }) => format!("none; the handler is {handler}"),
                (None, WorkerSetup::Unavailable { .. }) => "none".to_owned(),
            };
            self.line("Command", Some(PlanLine::Command), &text, Role::Text);
        }
        match (&self.plan.trouble, self.plan.reviews.as_slice()) {
            (Some(why), _) => self.line("", None, why, Role::Critical),
            (None, [review]) if self.plan.command.is_some() => {
                self.line("", None, &format!("gets {}; exit status 0 means done", review.gives), Role::Dim);
            }
            (None, _) => {}
        }
    }

    fn warning(&mut self, warning: &str) {
        for (at, text) in wrap(warning, self.cells.saturating_sub(2)).into_iter().enumerate() {
            let mark = if at == 0 { "▲" } else { " " };
            self.rows.push(vec![self.ui.piece(format!("{mark} {text}"), Role::Warn)]);
        }
    }

    fn warnings(&mut self) {
        let all = warnings_of(self.plan);
        for warning in all.iter().take(MOST_WARNINGS) {
            self.warning(warning);
        }
        let mut last = WorkReview::UNKNOWN_RULES.to_owned();
        if all.len() > MOST_WARNINGS {
            last += &format!(" Tab shows {}.", counted((all.len() - MOST_WARNINGS) as u64, "more remark"));
        }
        self.text(&last, Role::Dim);
    }

    fn details(&mut self) {
        for warning in warnings_of(self.plan).iter().skip(MOST_WARNINGS) {
            self.warning(warning);
        }
        for review in &self.plan.reviews {
            if self.plan.command.is_none() && !review.gives.is_empty() {
                self.line("Passes", None, &review.gives, Role::Text);
            }
            self.line("Ignores", None, &review.ignores, Role::Text);
            for note in review.notes.iter().chain(&review.unchecked) {
                self.text(note, Role::Text);
            }
        }
        if let WorkerSetup::Unavailable { how } = &self.ui.app.setup().worker {
            self.text("A typed command isn't saved.", Role::Dim);
            for line in how.lines().filter(|line| !line.is_empty()) {
                self.text(line, Role::Dim);
            }
        }
    }
}
