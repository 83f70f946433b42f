//! Requests job lists and job details from the server, and handles the responses.

use std::sync::Arc;

use std::time::Duration;

use chrono::DateTime;

use super::dialogs::dialog::JobView;
use super::listing::lists::{List, arrange, type_lines};
use super::listing::table::Table;
use super::{App, Dialog, Screen, change_filter, ensure_connected, notice};
use crate::model::jobs::search_terms::SearchTerms;
use crate::model::{Intent, JobList, JobQuery, JobState, Message, Now};
use crate::search::parse_search;

/// A sample has an open list of jobs read again once it's this old.
pub(super) const LIST_EVERY: Duration = Duration::from_millis(1_500);

/// The same for the latest jobs of the selected type, which a terminal with this many rows shows.
const LATEST_EVERY: Duration = Duration::from_secs(5);
const LATEST_FROM: u16 = 36;
/// A list that took longer to read rests for so many times as long.
const CHEAP_S: f64 = 0.1;
const REST: f64 = 30.0;
/// A request of which nothing is heard for this long is sent again.
const LOST_AFTER: Duration = Duration::from_secs(70);

#[derive(Clone, Debug, PartialEq)]
pub struct JobsView {
    pub queue: String,
    pub query: JobQuery,
    /// Display text for the type, cause or search.
    pub title: String,
    /// The name of the query's type, if it has one.
    pub type_title: String,
    /// The response and when it arrived (monotonic).
    pub list: Option<(Arc<JobList>, Duration)>,
    /// Whether the person has stopped the search. The list isn't read again then.
    pub is_stopped: bool,
    /// When the request was sent whose search hasn't ended (monotonic).
    pub asked_at: Option<Duration>,
}

impl JobsView {
    pub(super) fn intent(&self) -> Intent {
        Intent::Jobs { queue: self.queue.clone(), query: self.query.clone() }
    }

    pub(super) fn new(queue: String, query: JobQuery, title: String, now: Now) -> Self {
        Self {
            queue,
            query,
            type_title: title.clone(),
            title,
            list: None,
            is_stopped: false,
            asked_at: Some(now.mono),
        }
    }

    /// Whether the first search is still going through the table.
    pub(crate) fn is_searching(&self) -> bool {
        !self.is_stopped && self.list.as_ref().is_some_and(|(list, _)| list.progress.is_running)
    }

    /// The request to read the list again, if it's at least this old. A costly one rests longer.
    fn read_again(&mut self, least: Duration, now: Now) -> Option<Intent> {
        let (list, read_at) = match &self.list {
            Some((list, at)) => (Some(list), *at),
            None => (None, now.mono),
        };
        let took_s = list.map_or(0.0, |list| list.progress.took_s);
        let rest = if took_s > CHEAP_S { Duration::from_secs_f64(took_s * REST).max(least) } else { least };
        let is_awaited = self.asked_at.is_some_and(|at| now.mono.saturating_sub(at) < LOST_AFTER.max(rest))
            || self.is_searching() && now.mono.saturating_sub(read_at) < LOST_AFTER;
        if self.is_stopped || is_awaited || (list.is_some() && now.mono.saturating_sub(read_at) < rest) {
            return None;
        }
        self.asked_at = Some(now.mono);
        Some(self.intent())
    }

    /// A whole list stays until its successor is whole, too.
    fn take(&mut self, list: JobList, now: Now) -> bool {
        if self.is_stopped || self.queue != list.queue || self.query != list.query {
            return false;
        }
        self.asked_at = list.progress.is_running.then_some(now.mono);
        if !list.progress.is_running || self.list.is_none() || self.is_searching() {
            self.list = Some((Arc::new(list), now.mono));
        }
        true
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
        // The date makes no difference to whether the text has a time.
        let is_time = !parse_search(text, DateTime::UNIX_EPOCH)
            .is_ok_and(|query| !query.goes_by_time() && query.added_since.or(query.added_before).is_none());
        self.can_search() && !text.is_empty() && (table.order.is_empty() || is_other_id || is_time)
    }

    /// The latest jobs of the selected type, once they've been asked for.
    pub(crate) fn latest_jobs(&self) -> Option<&JobsView> {
        self.latest_jobs
            .as_ref()
            .filter(|view| view.query.key.as_ref() == self.selected_type().map(|line| &line.key))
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
    match parse_search(&text, app.live_server_now(now)) {
        Ok(query) => {
            change_filter(app, String::clear);
            open_jobs(app, query, text, now)
        }
        Err(why) => {
            app.typing = true;
            notice(app, why.to_string(), now);
            None
        }
    }
}

/// Requests the latest jobs of the selected type, if there's room for them.
pub(super) fn read_latest_jobs(app: &mut App, now: Now) -> Option<Intent> {
    let is_shown = app.shows(Screen::Jobs) && app.jobs.is_none() && app.size.1 >= LATEST_FROM;
    if !is_shown || app.frozen.is_some() || app.world.link_refusal().is_some() {
        return None;
    }
    let (queue, line) = (app.queue()?.name.clone(), app.selected_type()?);
    let (query, title) =
        (JobQuery { is_brief: true, ..JobQuery::of_type(line.key.clone()) }, line.job_type.clone());
    match &mut app.latest_jobs {
        Some(view) if view.queue == queue && view.query == query => view.read_again(LATEST_EVERY, now),
        // However fast the cursor moves, only one request is in flight.
        Some(JobsView { asked_at: Some(at), .. }) if now.mono.saturating_sub(*at) < LIST_EVERY => None,
        latest => Some(latest.insert(JobsView::new(queue, query, title, now)).intent()),
    }
}

fn open_jobs(app: &mut App, query: JobQuery, title: String, now: Now) -> Option<Intent> {
    let queue = app.queue()?.name.clone();
    ensure_connected(app, now)?;
    Some(show_jobs(app, JobsView::new(queue, query, title, now)))
}

pub(super) fn show_jobs(app: &mut App, view: JobsView) -> Intent {
    let intent = view.intent();
    app.jobs = Some(view);
    app.latest_jobs = None;
    app.screen = Screen::Jobs;
    *app.table_mut(List::Jobs) = Table::default();
    arrange(app, List::Jobs);
    intent
}

pub(super) fn open_selected_job(app: &mut App, now: Now) -> Option<Intent> {
    let list = if app.list() == List::Leases { List::Leases } else { List::Jobs };
    let id = app.table(list).selection.key()?.id.clone();
    let queue = app.queue()?.name.clone();
    open_job(app, queue, id, now)
}

pub(super) fn open_job(app: &mut App, queue: String, id: String, now: Now) -> Option<Intent> {
    ensure_connected(app, now)?;
    let payload = app.shows_payloads() || app.setup.show_payloads;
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

/// Notes the types and causes that are new. Returns the request for the open list of jobs, if that's `stale_after` old.
pub(super) fn follow_counts(app: &mut App, name: &str, stale_after: Duration, now: Now) -> Option<Intent> {
    let queue = app.world.queue_or_insert(name);
    let (sample, _) = queue.sample.clone()?;
    queue.seen_causes.note(&sample.groups);
    queue.seen_types.note(type_lines(&sample.groups), now.mono);
    let open = app.jobs.as_mut().filter(|view| view.queue == name && app.frozen.is_none())?;
    open.read_again(stale_after, now)
}

pub(super) fn on_answer(app: &mut App, event: Message, now: Now) -> Option<Intent> {
    match event {
        Message::Backlog(backlog) => {
            let name = backlog.queue.clone();
            app.past.keep_backlog(&backlog, now);
            app.world.set_backlog(*backlog);
            let ask = follow_counts(app, &name, Duration::ZERO, now);
            arrange(app, List::Sessions);
            if app.queue().is_none_or(|shown| shown.name == name) {
                for list in [List::Types, List::Recurring, List::Causes] {
                    arrange(app, list);
                }
            }
            return ask;
        }
        Message::Jobs(list) if list.query.is_brief => {
            app.latest_jobs.as_mut()?.take(*list, now);
        }
        Message::Jobs(list) => {
            let view = app.jobs.as_mut()?;
            let (is_first, queue) = (view.list.is_none(), view.queue.clone());
            let found = list.jobs.value().and_then(|jobs| jobs.first()).map(|job| job.id.clone());
            let terms = SearchTerms::parse(list.query.text.as_deref().unwrap_or_default());
            let found = found.filter(|id| is_first && terms.only_id() == Some(id.as_str()));
            if view.take(*list, now) {
                arrange(app, List::Jobs);
                // a search for an id opens that job, unless the user has opened a dialog in the meantime
                let found = found.filter(|_| app.dialog.is_none())?;
                return open_job(app, queue, found, now);
            }
        }
        Message::Job(detail) => {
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
