//! Lists of all screens, and how their rows are made from samples.

use std::cmp::Reverse;

use chrono::{DateTime, Utc};

use super::sessions::{self, SessionLine};
use super::table::{Row, Table};
use super::tiles::{self, Tile};
use crate::diagnosis::Facts;
use crate::model::{
    Backlog, Cause, Holder, JobRow, JobState, JobTimes, Lease, LibraryWorker, Now, Pause, WorkerRow,
};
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
}

/// Width of the lease expiry column: the bar plus the time left.
pub const EXPIRY: usize = 16;

impl List {
    pub const ALL: [Self; 9] = [
        Self::Types,
        Self::Causes,
        Self::Jobs,
        Self::Leases,
        Self::Workers,
        Self::Sessions,
        Self::Events,
        Self::Queues,
        Self::Tiles,
    ];
}

pub(in crate::tui::state) fn arrange(app: &mut App, list: List) {
    fn all<T>(_: &T) -> bool {
        true
    }
    let world = app.frozen.as_ref().map_or(&app.world, |f| &f.0);
    let queue = world.queues.get(app.current);
    let sample = queue.and_then(|q| q.sample.as_ref()).map(|(sample, _)| sample);
    let at = list as usize;
    match list {
        List::Types => {
            let mut types = app.backlog().map(type_lines).unwrap_or_default();
            if let Some(queue) = queue.filter(|queue| queue.backlog.is_some()) {
                types.extend(queue.seen_types.missing_from(&types));
            }
            sort_types(&mut types);
            types.sort_by_key(|line| app.pause_of(&line.job_type).is_none());
            app.types = types;
            app.lists[at].arrange(app.types.iter(), all);
        }
        List::Causes => {
            let rows = queue.and_then(|q| q.backlog.as_ref()).and_then(|(b, _)| b.causes.value());
            app.lists[at].arrange(rows.into_iter().flat_map(|c| &c.causes), all);
        }
        List::Jobs => {
            let rows = app.jobs.as_ref().and_then(|j| j.list.as_ref()).and_then(|l| l.0.jobs.value());
            app.lists[at].arrange(rows.into_iter().flatten(), all);
        }
        List::Leases => {
            let rows = sample.and_then(|s| s.leases.value()).into_iter().flatten();
            let only = app.only_holder.as_deref();
            app.lists[at].arrange(rows, |l: &Lease| only.is_none_or(|h| l.holder == h));
        }
        List::Workers => {
            app.workers = worker_lines(app);
            app.lists[at].arrange(app.workers.iter(), all);
        }
        List::Sessions => {
            app.sessions = sessions::session_lines(app);
            app.lists[at].arrange(app.sessions.iter(), all);
        }
        List::Tiles => tiles::arrange(&mut app.lists[at]),
        List::Events => app.lists[at].arrange(world.log.newest(), all),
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

    pub fn is_typing(&self) -> bool {
        self.typing
    }

    /// Rows of the Leases screen. The default order is by expiry, so expired leases are on top.
    pub fn leases(&self) -> Vec<&Lease> {
        let all = self.sample().and_then(|s| s.leases.value()).map_or(&[][..], Vec::as_slice);
        self.table(List::Leases).order.iter().filter_map(|i| all.get(*i)).collect()
    }

    pub fn holder_named(&self, name: &str) -> Option<&Holder> {
        self.queue()?.holders().iter().find(|holder| holder.name == name)
    }

    pub fn backlog(&self) -> Option<&Backlog> {
        self.queue()?.backlog.as_ref().map(|(b, _)| b.as_ref())
    }

    /// The input for evaluating findings, built from the data on the screen.
    pub fn finding_facts(&self, now: Now) -> Option<Facts<'_>> {
        self.queue()?.facts(&self.setup, self.shown_now(now).mono)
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
        let all = self.backlog().and_then(|b| b.causes.value()).map_or(&[][..], |c| &c.causes);
        self.table(List::Causes).order.iter().filter_map(|i| all.get(*i)).collect()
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
        let lease = self.sample()?.leases.value()?.get(self.selected_index(List::Leases)?);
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
            Screen::Overview => self.focus,
            Screen::Jobs if self.jobs.is_some() => List::Jobs,
            Screen::Jobs if self.focus == List::Causes => List::Causes,
            Screen::Jobs => List::Types,
            Screen::Leases => List::Leases,
            Screen::Workers | Screen::WakeUps => List::Workers,
            Screen::Sessions => List::Sessions,
            Screen::Events => List::Events,
        }
    }
}

/// Job states in the order of `TypeLine::jobs`.
pub const COUNTED: [JobState; 4] =
    [JobState::Ready, JobState::Scheduled, JobState::Running, JobState::Failed];

#[derive(Clone, Debug, PartialEq)]
pub struct TypeLine {
    /// Identifies the type in queries.
    pub key: String,
    /// Name on the screen, `queue/type` if there are several queues.
    pub job_type: String,
    pub named_queue: Option<String>,
    /// Number of jobs in each state of [`COUNTED`]. `None`: no jobs found.
    pub jobs: [Option<u64>; 4],
    pub blocked: Option<u64>,
    pub cancelled: Option<u64>,
    /// Seconds since the oldest ready job became due.
    pub oldest: Option<f64>,
    pub times: JobTimes,
}

/// Types with fewer ready jobs than this are sorted by name only.
const FEW: u64 = 16;

/// One line per type, sorted by ready jobs (descending, in power-of-two buckets), then by name. The buckets keep the
/// order from changing constantly under the cursor.
pub fn type_lines(backlog: &Backlog) -> Vec<TypeLine> {
    let mut lines: Vec<TypeLine> = Vec::new();
    let mut at = std::collections::HashMap::new();
    let others = [JobState::Done, JobState::Blocked, JobState::Cancelled];
    for (column, state) in COUNTED.into_iter().chain(others).enumerate() {
        let Some(looked) = backlog.jobs_in(state).value() else { continue };
        for t in looked.types.iter().chain(&looked.beyond) {
            let i = *at.entry(t.key.as_str()).or_insert_with(|| {
                lines.push(TypeLine {
                    key: t.key.clone(),
                    job_type: t.job_type.clone(),
                    named_queue: t.named_queue.clone(),
                    jobs: [None; 4],
                    blocked: None,
                    cancelled: None,
                    oldest: None,
                    times: JobTimes::default(),
                });
                lines.len() - 1
            });
            let Some(line) = lines.get_mut(i) else { continue };
            if let Some(jobs) = line.jobs.get_mut(column) {
                *jobs = Some(t.jobs);
            }
            match state {
                JobState::Ready => line.oldest = t.edge,
                JobState::Blocked => line.blocked = Some(t.jobs),
                JobState::Cancelled => line.cancelled = Some(t.jobs),
                _ => {}
            }
            line.times = t.times.unwrap_or(line.times);
        }
    }
    sort_types(&mut lines);
    lines
}

fn sort_types(lines: &mut [TypeLine]) {
    let size = |line: &TypeLine| (line.jobs[0].unwrap_or(0) / FEW).checked_ilog2();
    lines.sort_by(|a, b| size(b).cmp(&size(a)).then_with(|| a.job_type.cmp(&b.job_type)));
}

/// A worker that reports to `pgwake.workers` or to its library's table, or one known only by its leases.
#[derive(Clone, Debug, PartialEq)]
pub struct WorkerLine {
    pub name: String,
    pub row: Option<WorkerRow>,
    pub of_library: Option<LibraryWorker>,
    pub holder: Option<Holder>,
    pub here: bool,
}

/// A worker without leases is no longer listed after this many seconds of silence.
const GONE_S: i64 = 300;

fn is_gone(row: &WorkerRow, holder: Option<&Holder>, now: DateTime<Utc>) -> bool {
    (now - row.seen_at).num_seconds() > GONE_S && holder.is_none_or(|h| h.held == 0)
}

/// Sorts dead workers with leases first, latest expiry on top. Next come workers with expired leases, the embedded
/// worker, and the rest by name. Dead workers without leases come last.
fn worker_lines(app: &App) -> Vec<WorkerLine> {
    let Some(sample) = app.sample() else { return Vec::new() };
    let here = app.world().worker.name();
    let rows = sample.workers.value().map_or(&[][..], Vec::as_slice);
    let mut lines: Vec<WorkerLine> = rows
        .iter()
        .filter(|row| !is_gone(row, app.holder_named(&row.name), sample.taken_at))
        .map(|row| WorkerLine {
            name: row.name.clone(),
            row: Some(row.clone()),
            of_library: None,
            holder: app.holder_named(&row.name).cloned(),
            here: here == Some(row.name.as_str()),
        })
        .collect();
    let others = sample.library_workers.value().map_or(&[][..], Vec::as_slice);
    for worker in others {
        let holder = app.holder_named(&worker.name).cloned();
        if holder.is_some() || worker.silent_s(sample.taken_at) <= worker.dead_after_s + GONE_S as f64 {
            let (name, of_library) = (worker.name.clone(), Some(worker.clone()));
            lines.push(WorkerLine { name, row: None, of_library, holder, here: false });
        }
    }
    let names = rows.iter().map(|r| r.name.as_str()).chain(others.iter().map(|w| w.name.as_str()));
    let names: std::collections::HashSet<&str> = names.collect();
    for holder in sample.holders.value().into_iter().flatten() {
        if !names.contains(holder.name.as_str()) {
            let here = here == Some(holder.name.as_str());
            let (name, holder) = (holder.name.clone(), Some(holder.clone()));
            lines.push(WorkerLine { name, row: None, of_library: None, holder, here });
        }
    }
    // The reports may be stale after a failed read, so judge liveness as of the time they were read.
    let read_at = sample.workers.at().unwrap_or(sample.taken_at);
    lines.sort_by(|a, b| {
        let first = |w: &WorkerLine| {
            let is_dead = w.row.as_ref().is_some_and(|r| !r.is_alive(read_at))
                || w.of_library.as_ref().is_some_and(|w| !w.is_alive(read_at));
            let stuck_until = w.holder.as_ref().filter(|_| is_dead).map(|h| h.next_expiry);
            let is_expired = w.holder.as_ref().is_some_and(|h| h.expired > 0);
            (is_dead && w.holder.is_none(), Reverse(stuck_until), !is_expired, !w.here)
        };
        first(a).cmp(&first(b)).then_with(|| a.name.cmp(&b.name))
    });
    lines
}
