//! Lists of all screens, and how their rows are made from samples.

use std::cmp::Reverse;

pub(crate) use super::column_names::ColumnName;
pub(crate) use super::queue_lines::QueueColumn;
pub(crate) use super::rows::{
    CauseColumn, EventColumn, JobColumn, LeaseColumn, ScheduleColumn, SessionColumn, TypeColumn,
    WorkerColumn,
};
use super::sessions::{self, SessionLine};
use super::table::{Row, Table};
use super::tiles::{self, Tile};
use super::type_list::shown_types;
pub use super::type_list::{COUNTED, TypeLine, type_lines};
pub use super::worker_list::WorkerLine;
use super::worker_list::worker_lines;
use super::{empty_columns, marks, overview_rows};
use crate::diagnosis::leases::counts::LeaseCounts;
use crate::diagnosis::{Facts, Schedule};
use crate::model::{Backlog, Cause, Causes, Holder, JobGroups, JobRow, Lease, Now, Pause, Reading};
use crate::tui::state::log::events;
use crate::tui::state::{App, JobsView, Screen};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum List {
    #[default]
    Types,
    Causes,
    Jobs,
    Leases,
    Workers,
    Sessions,
    Events,
    Queues,
    Tiles,
    Problems,
    Recurring,
}

impl List {
    pub const ALL: [Self; 11] = [
        Self::Types,
        Self::Causes,
        Self::Jobs,
        Self::Leases,
        Self::Workers,
        Self::Sessions,
        Self::Events,
        Self::Queues,
        Self::Tiles,
        Self::Problems,
        Self::Recurring,
    ];
}

pub(in crate::tui::state) fn arrange(app: &mut App, list: List) {
    fn all<T>(_: &T) -> bool {
        true
    }
    if app.is_catching_up {
        return;
    }
    marks::refresh(app);
    let world = app.frozen.as_ref().map_or(&app.world, |f| &f.0);
    let queue = world.queues.get(app.current);
    let sample = queue.and_then(|q| q.sample.as_ref()).map(|(sample, _)| sample);
    let at = list as usize;
    match list {
        List::Types => {
            app.types = shown_types(app);
            app.type_prefix = super::type_names::SharedPrefix::of(&app.types);
            app.lists[at].hidden = empty_columns::of_types(app);
            if app.screen == Screen::Overview {
                let mut table = std::mem::take(&mut app.lists[at]);
                overview_rows::arrange_types(app, &mut table);
                app.lists[at] = table;
            } else {
                app.lists[at].arrange(app.types.iter(), all);
            }
        }
        List::Recurring => {
            let assessment = queue.and_then(|q| q.assessment(&app.setup, q.sample.as_ref()?.1));
            app.schedules = assessment.map(|it| it.schedules.clone()).unwrap_or_default();
            app.lists[at].arrange(app.schedules.iter(), all);
        }
        List::Causes => {
            let found = queue.and_then(|q| q.newest()?.groups.causes.value());
            let mut rows: Vec<_> = found.into_iter().flat_map(|c| &c.causes).enumerate().collect();
            rows.sort_by_cached_key(|(_, cause)| {
                (
                    cause.given_up,
                    Reverse(app.cause_mark(cause)),
                    queue.map(|q| q.seen_causes.place_of(cause)),
                )
            });
            app.lists[at].hidden = empty_columns::of_causes(app);
            app.lists[at].arrange_indexed(rows);
        }
        List::Jobs => {
            let jobs = app.jobs.as_ref().and_then(|j| j.list.as_ref()).and_then(|l| l.0.jobs.value());
            let mut rows: Vec<_> = jobs.into_iter().flatten().enumerate().collect();
            rows.sort_by_key(|(_, job)| Reverse(app.job_mark(job)));
            app.lists[at].hidden = empty_columns::of_jobs(app);
            app.lists[at].arrange_indexed(rows);
        }
        List::Leases => {
            let leases = sample.and_then(|s| s.shown_leases().value()).map_or(&[][..], Vec::as_slice);
            let only = app.only_holder.as_deref();
            let rows = app.marks.lease_order.iter().filter_map(|i| Some((*i, leases.get(*i)?)));
            let rows: Vec<_> =
                rows.filter(|(_, lease)| only.is_none_or(|name| lease.holder == name)).collect();
            app.lists[at].hidden = empty_columns::of_leases(app);
            app.lists[at].arrange_indexed(rows);
        }
        List::Workers => {
            app.workers = worker_lines(app);
            app.lists[at].hidden = empty_columns::of_workers(app);
            if app.screen == Screen::Overview {
                let mut table = std::mem::take(&mut app.lists[at]);
                overview_rows::arrange_holders(app, &mut table);
                app.lists[at] = table;
            } else {
                app.lists[at].arrange(app.workers.iter(), all);
            }
        }
        List::Sessions => {
            app.sessions = sessions::session_lines(app);
            app.lists[at].arrange(app.sessions.iter(), all);
        }
        List::Tiles => tiles::arrange(&mut app.lists[at]),
        List::Events => app.lists[at].arrange(world.log.newest(), all),
        List::Problems => app.lists[at].arrange(app.problem_lines.iter(), all),
        List::Queues => app.lists[at].arrange(app.board.lines.iter(), all),
    }
}

impl App {
    pub fn table(&self, list: List) -> &Table {
        &self.lists[list as usize]
    }

    pub(in crate::tui::state) fn table_mut(&mut self, list: List) -> &mut Table {
        &mut self.lists[list as usize]
    }

    pub(crate) fn note_undrawn(&mut self, list: List, columns: Vec<usize>) {
        self.table_mut(list).undrawn = columns;
    }

    pub(crate) fn note_drawn_lines(&mut self, list: List, lines: u16) {
        self.table_mut(list).drawn_lines = Some(lines);
    }

    pub fn is_typing(&self) -> bool {
        self.typing
    }

    pub(in crate::tui) fn filter_cursor(&self) -> crate::tui::state::Cursor {
        self.filter_cursor
    }

    /// Rows of the Leases screen. By default, stuck leases are on top.
    pub fn leases(&self) -> Vec<&Lease> {
        let all = self.sample().and_then(|s| s.shown_leases().value()).map_or(&[][..], Vec::as_slice);
        self.table(List::Leases).order.iter().filter_map(|i| all.get(*i)).collect()
    }

    /// Whether row locks are the leases of the queue on the screen.
    pub(crate) fn holds_by_lock(&self) -> bool {
        self.sample().is_some_and(|sample| sample.row_locks.is_some())
    }

    pub fn holder_named(&self, name: &str) -> Option<&Holder> {
        self.queue()?.holders().iter().find(|holder| holder.name == name)
    }

    pub fn backlog(&self) -> Option<&Backlog> {
        self.queue()?.backlog.as_deref()
    }

    /// The shown sample's jobs by type and by cause, once they have been counted.
    pub fn groups(&self) -> Option<&JobGroups> {
        Some(&self.sample()?.groups).filter(|groups| !groups.is_unread())
    }

    #[cfg(feature = "internals")]
    pub fn newest_sample_mut(&mut self, queue: &str) -> Option<&mut std::sync::Arc<crate::model::Sample>> {
        let queue = self.world.watch.queues.iter_mut().find(|it| it.name == queue)?;
        Some(&mut queue.sample.as_mut()?.0)
    }

    pub(crate) fn causes_read(&self) -> Option<&Causes> {
        self.sample()?.groups.causes.value()
    }

    /// The input for evaluating findings, built from the data on the screen.
    pub fn finding_facts(&self, now: Now) -> Option<Facts<'_>> {
        self.queue()?.facts(&self.setup, self.shown_now(now).mono)
    }

    pub(crate) fn lease_counts(&self, now: Now) -> Reading<LeaseCounts> {
        self.assessment(now).map(|assessment| assessment.stuck_leases.counts.clone()).unwrap_or_default()
    }

    pub fn types(&self) -> Vec<&TypeLine> {
        self.table(List::Types).order.iter().filter_map(|i| self.types.get(*i)).collect()
    }

    /// The job type of the selected row, or the type whose jobs are listed.
    pub fn selected_type(&self) -> Option<&TypeLine> {
        let with_key = |key: &String| self.types.iter().find(|line| line.key == *key);
        let name = match self.list() {
            List::Jobs => match self.jobs.as_ref()?.query.key.as_ref() {
                Some(key) => return with_key(key),
                None => &self.selected_job()?.job_type,
            },
            List::Causes => &self.selected_cause().filter(|cause| cause.types == 1)?.job_type,
            List::Leases => &self.selected_lease()?.job_type,
            List::Recurring => self.selected_schedule()?.job.job_type.as_ref()?,
            _ => return with_key(&self.table(List::Types).selection.key()?.id),
        };
        self.types.iter().find(|line| line.job_type == *name)
    }

    /// The pause that applies to the selected job type.
    pub fn selected_pause(&self) -> Option<&Pause> {
        self.pause_of(&self.selected_type()?.job_type)
    }

    /// The pause that keeps workers from claiming jobs of this type.
    pub fn pause_of(&self, job_type: &str) -> Option<&Pause> {
        self.sample()?.pauses.value()?.iter().find(|pause| pause.covers(job_type))
    }

    pub fn causes(&self) -> Vec<&Cause> {
        let all = self.causes_read().map_or(&[][..], |c| &c.causes);
        self.table(List::Causes).order.iter().filter_map(|i| all.get(*i)).collect()
    }

    pub(crate) fn schedules(&self) -> Vec<&Schedule> {
        self.table(List::Recurring).order.iter().filter_map(|i| self.schedules.get(*i)).collect()
    }

    pub(crate) fn selected_schedule(&self) -> Option<&Schedule> {
        self.selected(List::Recurring, &self.schedules)
    }

    pub fn jobs_view(&self) -> Option<&JobsView> {
        self.jobs.as_ref()
    }

    pub fn jobs(&self) -> Vec<&JobRow> {
        let all = self.jobs.as_ref().and_then(|j| j.list.as_ref()).and_then(|l| l.0.jobs.value());
        let all = all.map_or(&[][..], Vec::as_slice);
        self.table(List::Jobs).order.iter().filter_map(|i| all.get(*i)).collect()
    }

    pub fn workers(&self) -> Vec<&WorkerLine> {
        self.table(List::Workers).order.iter().filter_map(|i| self.workers.get(*i)).collect()
    }

    pub fn worker_named(&self, name: &str) -> Option<&WorkerLine> {
        self.workers.iter().find(|w| w.name == name)
    }

    pub fn sessions(&self) -> Vec<&SessionLine> {
        self.table(List::Sessions).order.iter().filter_map(|i| self.sessions.get(*i)).collect()
    }

    pub(super) fn selected<'a, R: Row>(
        &self,
        list: List,
        rows: impl IntoIterator<Item = &'a R>,
    ) -> Option<&'a R> {
        let key = self.table(list).selection.key()?;
        rows.into_iter().find(|row| row.key() == *key)
    }

    pub fn selected_session(&self) -> Option<&SessionLine> {
        self.selected(List::Sessions, &self.sessions)
    }

    /// The selected row's index among all rows of its list, before they are filtered and sorted.
    fn selected_index(&self, list: List) -> Option<usize> {
        let table = self.table(list);
        table.selection.key().and(table.order.get(table.selection.row()).copied())
    }

    /// `None` unless the tiles have the focus.
    pub(crate) fn selected_tile(&self) -> Option<Tile> {
        if self.list() != List::Tiles {
            return None;
        }
        Tile::ALL.get(self.table(List::Tiles).selection.row()).copied()
    }

    pub(crate) fn selected_job(&self) -> Option<&JobRow> {
        self.selected(List::Jobs, self.jobs())
    }

    pub(crate) fn selected_cause(&self) -> Option<&Cause> {
        self.selected(List::Causes, self.causes())
    }

    pub(crate) fn selected_lease(&self) -> Option<&Lease> {
        let lease = self.sample()?.shown_leases().value()?.get(self.selected_index(List::Leases)?);
        self.selected(List::Leases, lease)
    }

    pub(crate) fn selected_worker(&self) -> Option<&WorkerLine> {
        self.worker_named(&self.table(List::Workers).selection.key()?.id)
    }

    pub(crate) fn selected_event(&self) -> Option<&events::Line> {
        self.selected(List::Events, self.world().log.newest())
    }

    pub fn events(&self) -> Vec<&events::Line> {
        let log = &self.world().log;
        self.table(List::Events).order.iter().filter_map(|i| log.get(*i)).collect()
    }

    /// The list of the current screen that the keys act on.
    pub fn list(&self) -> List {
        match self.screen {
            _ if self.board.is_open => List::Queues,
            Screen::Overview if !self.has_left_problems && !self.problem_lines.is_empty() => List::Problems,
            Screen::Overview if matches!(self.focus, List::Recurring | List::Causes) => List::Types,
            Screen::Overview if self.focus == List::Workers && self.table(List::Workers).total == 0 => {
                List::Types
            }
            Screen::Overview => self.focus,
            Screen::Jobs if self.jobs.is_some() => List::Jobs,
            Screen::Jobs if self.focus == List::Causes => List::Causes,
            Screen::Jobs if self.focus == List::Recurring && !self.schedules.is_empty() => List::Recurring,
            Screen::Jobs => List::Types,
            Screen::Leases => List::Leases,
            Screen::Workers | Screen::WakeUps => List::Workers,
            Screen::Sessions => List::Sessions,
            Screen::Events => List::Events,
        }
    }
}
