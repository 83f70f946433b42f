//! What the waiting jobs of the selection have in common, and the cursor among those rows. Nothing is kept once it's hidden.

use std::ops::ControlFlow;

use super::jobs::{JobsView, show_jobs};
use super::listing::lists::List;
use super::{App, Screen, notice};
use crate::config::keys::Action;
use crate::model::{CommonJobs, Intent, JobQuery, Now, SharedTrait};

#[derive(Clone, Debug)]
pub(in crate::tui) struct CommonView {
    /// The selection.
    pub of: JobsView,
    /// `None` until it has been read.
    pub found: Option<CommonJobs>,
    pub has_cursor: bool,
    pub row: usize,
}

impl App {
    /// It shows only for as long as its jobs are the selection.
    pub(in crate::tui) fn common_jobs(&self) -> Option<&CommonView> {
        let view = self.common.as_ref().filter(|_| self.shows(Screen::Jobs))?;
        (self.queue()?.name == view.of.queue && self.selection()?.query == view.of.query).then_some(view)
    }

    pub(in crate::tui) fn selected_trait(&self) -> Option<&SharedTrait> {
        let view = self.common_jobs().filter(|view| view.has_cursor)?;
        view.found.as_ref()?.shared.get(view.row)
    }

    /// The search for the jobs of the selected row.
    pub(super) fn view_of_selected_trait(&self) -> Option<JobsView> {
        let (of, likeness) = (&self.common_jobs()?.of, &self.selected_trait()?.likeness);
        let title = format!("{} {}", of.title, likeness.describe(|at| self.clock(at)));
        Some(JobsView { query: likeness.narrow(&of.query), title, ..of.clone() })
    }

    fn selection(&self) -> Option<Selection<'_>> {
        if let Some(view) = &self.jobs {
            let query = JobQuery::clone(&view.query);
            return Some(Selection { query, title: &view.title, type_title: &view.type_title });
        }
        if self.list() == List::Causes {
            let cause = &self.selected_cause()?.cause;
            let query = JobQuery { cause: Some(cause.clone()), ..JobQuery::default() };
            return Some(Selection { query, title: cause, type_title: "" });
        }
        let line = self.selected_type()?;
        Some(Selection {
            query: JobQuery::of_type(&line.key),
            title: &line.job_type,
            type_title: &line.job_type,
        })
    }
}

struct Selection<'a> {
    query: JobQuery,
    title: &'a str,
    type_title: &'a str,
}

pub(super) fn open(app: &mut App, now: Now) -> Option<Intent> {
    if !app.shows(Screen::Jobs) {
        return None;
    }
    let queue = app.queue()?.name.clone();
    let Some(Selection { query, title, type_title }) = app.selection() else {
        notice(app, "select a type, to see what its waiting jobs have in common", now);
        return None;
    };
    let intent = Intent::Common { queue: queue.clone(), query: query.clone() };
    let of = JobsView {
        type_title: type_title.to_owned(),
        ..JobsView::new(queue, query, title.to_owned(), now)
    };
    app.common = Some(CommonView { of, found: None, has_cursor: true, row: 0 });
    let list = app.list();
    app.table_mut(list).selection.hold();
    Some(intent)
}

pub(super) fn on_answer(app: &mut App, found: CommonJobs) {
    if let Some(view) =
        app.common.as_mut().filter(|it| it.of.queue == found.queue && it.of.query == found.query)
    {
        view.found = Some(found);
    }
}

/// Breaks if the key was for these rows.
pub(super) fn on_key(app: &mut App, action: Action, now: Now) -> ControlFlow<Option<Intent>> {
    if app.common_jobs().is_none() {
        app.common = None;
    }
    let search = app.view_of_selected_trait();
    let is_in_list_of_jobs = app.jobs.is_some();
    let Some(view) = &mut app.common else { return ControlFlow::Continue(()) };
    let rows = view.found.as_ref().map_or(0, |found| found.shared.len());
    match (action, search) {
        (Action::NextList, _) if rows > 0 => view.has_cursor ^= true,
        (Action::Back, search) if search.is_some() || !is_in_list_of_jobs => app.common = None,
        (Action::Up, Some(_)) => view.row = view.row.saturating_sub(1),
        (Action::Down, Some(_)) => view.row = (view.row + 1).min(rows - 1),
        (Action::Top | Action::PageUp, Some(_)) => view.row = 0,
        (Action::Bottom | Action::PageDown, Some(_)) => view.row = rows - 1,
        (Action::Open, Some(search)) => {
            app.common = None;
            return ControlFlow::Break(Some(show_jobs(
                app,
                JobsView { asked_at: Some(now.mono), ..search },
            )));
        }
        // An answer that comes later mustn't take the cursor from a person who has gone on.
        (_, None) if view.found.is_none() => {
            view.has_cursor = false;
            return ControlFlow::Continue(());
        }
        _ => return ControlFlow::Continue(()),
    }
    ControlFlow::Break(None)
}
