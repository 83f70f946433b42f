//! Opens the details of the selected row, and reads the whole error of a selected job. Lists only have its start.

use std::time::Duration;

use super::dialogs::dialog::Dialog;
use super::listing::lists::List;
use super::{App, Screen, notice};
use crate::model::{Intent, JobDetail, JobFacts, JobRow, Now};

/// From this many columns, a pane beside each list shows the details of the selected row.
pub(crate) const PANE_FROM: u16 = 140;
/// From this many rows, such a terminal also has the charts below each list.
const CHARTS_FROM: u16 = 50;
/// A request without an answer is given up after this long.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(super) struct SelectedJob {
    /// The queue and the row for which the job was last requested.
    asked: Option<(String, JobRow)>,
    /// When the request that's still in flight was sent (monotonic).
    waits_since: Option<Duration>,
    facts: Option<Box<JobFacts>>,
}

impl SelectedJob {
    pub(super) fn answer(&mut self, detail: &JobDetail) {
        if self.asked.as_ref().is_some_and(|(queue, row)| *queue == detail.queue && row.id == detail.id) {
            self.facts = detail.found.value().cloned().flatten();
            self.facts.iter_mut().for_each(|facts| facts.payload.text = None);
            self.waits_since = None;
        }
    }
}

impl App {
    /// Whether the screen has a pane in a terminal this wide.
    pub(crate) fn has_pane(&self, columns: u16) -> bool {
        columns >= PANE_FROM && !self.board.is_open && matches!(self.screen, Screen::Jobs | Screen::Events)
    }

    /// Whether the details in full begin with the evidence of the verdict. A problem and a figure have their own.
    pub(crate) fn explains_verdict(&self) -> bool {
        self.shows(Screen::Overview) && !matches!(self.list(), List::Problems | List::Tiles)
    }

    /// Rows for the charts below the list. They depend only on the terminal, so that the list never jumps.
    pub(crate) fn rows_below_list(&self, (columns, rows): (u16, u16)) -> u16 {
        let has_own_graphs = self.screen == Screen::Jobs && self.jobs.is_none();
        if self.has_pane(columns) && rows >= CHARTS_FROM && !has_own_graphs {
            (rows / 3).min(24)
        } else {
            0
        }
    }

    /// Everything about this row of the list of jobs, once it has been read.
    pub(crate) fn facts_of_job(&self, job: &JobRow) -> Option<&JobFacts> {
        self.selected_job.facts.as_deref().filter(|_| self.has_asked_for(job))
    }

    fn has_asked_for(&self, job: &JobRow) -> bool {
        let asked = self.selected_job.asked.as_ref().zip(self.jobs.as_ref());
        asked.is_some_and(|((queue, row), view)| {
            *queue == view.queue
                && (&row.id, row.attempts, &row.error) == (&job.id, job.attempts, &job.error)
        })
    }
}

pub(super) fn open(app: &mut App, now: Now) {
    let has_row = !app.shows(Screen::WakeUps) && app.table(app.list()).selection.key().is_some();
    if !has_row && !app.explains_verdict() {
        return notice(app, "no row is selected", now);
    }
    app.dialog = Some(Dialog::Details { top: 0 });
}

/// Requests the selected job if its error is on the screen. Only one request is in flight, however fast the cursor moves.
pub(super) fn read_selected_job(app: &mut App, now: Now) -> Option<Intent> {
    let is_shown = app.has_pane(app.size.0) || matches!(app.dialog, Some(Dialog::Details { .. }));
    if !is_shown || app.list() != List::Jobs || app.world.link_refusal().is_some() {
        return None;
    }
    let job = app.selected_job().filter(|job| job.error.is_some())?;
    let is_due = match app.selected_job.waits_since {
        Some(since) => now.mono.abs_diff(since) > PATIENCE,
        None => !app.has_asked_for(job),
    };
    let queue = app.jobs.as_ref().filter(|_| is_due)?.queue.clone();
    let intent = Intent::Job { queue: queue.clone(), id: job.id.clone(), payload: false };
    let asked = Some((queue, job.clone()));
    app.selected_job = SelectedJob { asked, waits_since: Some(now.mono), facts: None };
    Some(intent)
}
