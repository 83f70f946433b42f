//! The column of payloads in the lists of jobs and leases. Only the rows on the screen are read, and nothing is kept once it's hidden.

use std::collections::HashMap;
use std::time::Duration;

use super::listing::lists::{List, arrange};
use super::navigation::page_height;
use super::{App, Screen, ensure_connected, notice};
use crate::model::{Intent, Now, Payloads};

/// A request without an answer is given up after this long.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(super) struct PayloadColumn {
    queue: String,
    by_id: HashMap<String, String>,
    /// When the request that's still in flight was sent (monotonic).
    waits_since: Option<Duration>,
}

impl App {
    pub(crate) fn shows_payloads(&self) -> bool {
        self.payload_column.is_some()
    }

    /// `…` until it has been read.
    pub(crate) fn payload_of(&self, id: &str) -> &str {
        self.payload_column.as_ref().and_then(|column| column.by_id.get(id)).map_or("…", String::as_str)
    }
}

/// On the Jobs screen, it also shows or hides what the waiting jobs have in common.
pub(super) fn toggle(app: &mut App, now: Now) -> Option<Intent> {
    let has_column = matches!(app.list(), List::Jobs | List::Leases);
    let is_shown = app.common_jobs().is_some() || has_column && app.shows_payloads();
    let mut intent = None;
    if is_shown {
        (app.payload_column, app.common) = (None, None);
    } else if app.playing.is_some() {
        notice(app, "a recording has no payloads", now);
    } else if ensure_connected(app, now).is_some() {
        app.payload_column = has_column.then(PayloadColumn::default);
        intent = super::common::open(app, now);
    }
    for list in [List::Jobs, List::Leases] {
        arrange(app, list);
    }
    intent
}

pub(super) fn on_answer(app: &mut App, answer: Payloads) {
    let Some(column) = app.payload_column.as_mut().filter(|column| column.queue == answer.queue) else {
        return;
    };
    column.waits_since = None;
    for (id, text) in answer.by_id {
        column.by_id.insert(id, answer.trouble.as_ref().map_or(text, |why| format!("not read: {why}")));
    }
}

/// Called after each message. Only one request is in flight, however fast the list scrolls.
pub(super) fn read_shown(app: &mut App, now: Now) -> Option<Intent> {
    if !app.shows_payloads() || app.world.link_refusal().is_some() {
        return None;
    }
    let queue = app.queue()?.name.clone();
    let mut ids = shown_ids(app);
    let column = app.payload_column.as_mut()?;
    if column.queue != queue {
        *column = PayloadColumn { queue: queue.clone(), ..PayloadColumn::default() };
    }
    if column.waits_since.is_some_and(|since| now.mono.abs_diff(since) <= PATIENCE) {
        return None;
    }
    column.by_id.retain(|id, _| ids.contains(id));
    ids.retain(|id| !column.by_id.contains_key(id));
    if ids.is_empty() {
        return None;
    }
    column.waits_since = Some(now.mono);
    Some(Intent::Payloads { queue, ids })
}

fn shown_ids(app: &App) -> Vec<String> {
    let (list, all): (List, Vec<&String>) = match app.list() {
        List::Jobs => (List::Jobs, app.jobs().into_iter().map(|job| &job.id).collect()),
        List::Leases | List::Workers | List::Sessions if app.screen != Screen::Overview => {
            (List::Leases, app.leases().into_iter().map(|lease| &lease.id).collect())
        }
        _ => return Vec::new(),
    };
    // A page is a few rows less than the list has.
    let rows = page_height(app).unsigned_abs() + 3;
    let top = app.table(list).selection.top(all.len(), rows);
    all.into_iter().skip(top).take(rows).cloned().collect()
}
