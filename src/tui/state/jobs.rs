//! Requests job lists and job details from the server, and handles the responses.

use std::sync::Arc;

use std::time::Duration;

use super::dialogs::dialog::JobView;
use super::listing::lists::{List, arrange, type_lines};
use super::listing::table::Table;
use super::{App, Dialog, Screen, change_filter, ensure_connected};
use crate::model::{Event, Intent, JobList, JobQuery, JobState, Now};

/// A sample has an open list of jobs read again once it's this old.
pub(super) const LIST_EVERY: Duration = Duration::from_millis(1_500);

#[derive(Clone, Debug, PartialEq)]
pub struct JobsView {
    pub queue: String,
    pub query: JobQuery,
    /// Display text for the type, cause or search.
    pub title: String,
    /// The response and when it arrived (monotonic).
    pub list: Option<(Arc<JobList>, Duration)>,
}

impl JobsView {
    pub(super) fn intent(&self) -> Intent {
        Intent::Jobs { queue: self.queue.clone(), query: self.query.clone() }
    }
}

pub(super) fn open_type(app: &mut App, now: Now) -> Option<Intent> {
    let line = app.selected_type()?;
    let (key, title) = (line.key.clone(), line.job_type.clone());
    open_jobs(app, JobQuery::of_type(key), title, now)
}

pub(super) fn open_cause(app: &mut App, now: Now) -> Option<Intent> {
    let cause = app.table(List::Causes).selection.key()?.id.clone();
    let state = Some(JobState::Failed);
    open_jobs(app, JobQuery { state, cause: Some(cause.clone()), ..JobQuery::default() }, cause, now)
}

impl App {
    /// Whether Enter searches the queue table: no row matches the filter, or it looks like a job id that isn't listed.
    pub fn would_search(&self) -> bool {
        let table = self.table(self.list());
        let text = table.filter.trim();
        let is_other_id = self.list() == List::Jobs
            && text.parse::<u64>().is_ok()
            && !self.jobs().iter().any(|job| job.id.contains(text));
        self.can_search() && !text.is_empty() && (table.order.is_empty() || is_other_id)
    }

    /// Whether a filter on this list can become a search of the table.
    pub(crate) fn can_search(&self) -> bool {
        !matches!(self.list(), List::Sessions | List::Events | List::Queues)
    }
}

/// If no row matches the filter, searches the table instead.
pub(super) fn search_jobs(app: &mut App, now: Now) -> Option<Intent> {
    if !app.would_search() {
        return None;
    }
    let text = app.table(app.list()).filter.trim().to_owned();
    change_filter(app, String::clear);
    open_jobs(app, JobQuery::search(&text), text, now)
}

fn open_jobs(app: &mut App, query: JobQuery, title: String, now: Now) -> Option<Intent> {
    let queue = app.queue()?.name.clone();
    ensure_connected(app, now)?;
    let view = JobsView { queue, query, title, list: None };
    let intent = view.intent();
    app.jobs = Some(view);
    app.screen = Screen::Jobs;
    *app.table_mut(List::Jobs) = Table::default();
    arrange(app, List::Jobs);
    Some(intent)
}

pub(super) fn open_selected_job(app: &mut App, payload: bool, now: Now) -> Option<Intent> {
    let list = if app.list() == List::Leases { List::Leases } else { List::Jobs };
    let id = app.table(list).selection.key()?.id.clone();
    let queue = app.queue()?.name.clone();
    open_job(app, queue, id, payload, now)
}

pub(super) fn open_job(
    app: &mut App,
    queue: String,
    id: String,
    payload: bool,
    now: Now,
) -> Option<Intent> {
    ensure_connected(app, now)?;
    let payload = payload || app.setup.show_payloads;
    let intent = Intent::Job { queue: queue.clone(), id: id.clone(), payload };
    let view = JobView { queue, id, payload, detail: None, is_asked: true, top: 0 };
    app.dialog = Some(Dialog::Job(Box::new(view)));
    Some(intent)
}

/// Requests the open job again to keep it current, unless a request is already in flight.
pub(super) fn refresh_job(app: &mut App) -> Option<Intent> {
    let Some(Dialog::Job(view)) = &mut app.dialog else { return None };
    let (queue, id) = (view.queue.clone(), view.id.clone());
    (!std::mem::replace(&mut view.is_asked, true)).then_some(Intent::Job { queue, id, payload: false })
}

/// Arranges the lists of types and causes anew. Returns the request for the open list of jobs, if that's `stale_after` old.
pub(super) fn follow_counts(app: &mut App, name: &str, stale_after: Duration, now: Now) -> Option<Intent> {
    let queue = app.world.queue_or_insert(name);
    let (backlog, _) = queue.backlog.clone()?;
    queue.seen_causes.note(&backlog);
    queue.seen_types.note(type_lines(&backlog), now.mono);
    if app.queue().is_none_or(|shown| shown.name == name) {
        arrange(app, List::Types);
        arrange(app, List::Recurring);
        arrange(app, List::Causes);
    }
    let open = app.jobs.as_ref().filter(|view| view.queue == name && app.frozen.is_none())?;
    let age = open.list.as_ref().map_or(Duration::ZERO, |(_, at)| now.mono.saturating_sub(*at));
    (age >= stale_after).then(|| open.intent())
}

pub(super) fn on_answer(app: &mut App, event: Event, now: Now) -> Option<Intent> {
    match event {
        Event::Backlog(backlog) => {
            let name = backlog.queue.clone();
            app.past.keep_backlog(&backlog, now);
            app.world.add_backlog(*backlog, now.mono);
            arrange(app, List::Sessions);
            return follow_counts(app, &name, Duration::ZERO, now);
        }
        Event::Jobs(list) => {
            if let Some(view) = &mut app.jobs
                && view.queue == list.queue
                && view.query == list.query
            {
                let (is_first, queue) = (view.list.is_none(), view.queue.clone());
                let found = list.jobs.value().and_then(|jobs| jobs.first()).map(|job| job.id.clone());
                let found = found.filter(|id| is_first && list.query.text.as_ref() == Some(id));
                view.list = Some((Arc::new(*list), now.mono));
                arrange(app, List::Jobs);
                // a search for an id opens that job, unless the user has opened a dialog in the meantime
                let found = found.filter(|_| app.dialog.is_none())?;
                return open_job(app, queue, found, false, now);
            }
        }
        Event::Job(detail) => {
            app.selected_job.answer(&detail);
            if let Some(Dialog::Job(view)) = &mut app.dialog
                && view.queue == detail.queue
                && view.id == detail.id
            {
                view.answer(*detail);
            }
        }
        _ => {}
    }
    None
}
