//! State of the dashboard, and how keys and events change it. No I/O, no clock, no terminal.
//!
//! ```text
//! Msg (a key, an event, a tick) ─▶ update(&mut App, Msg, Now) ─▶ Vec<Intent>
//!                                               │
//!                                               ▼
//!                                              App, which tui::draw only reads
//! ```

mod actions;
mod common;
mod culprit;
mod details;
mod dialogs;
mod editor;
mod embedded_worker;
mod hand_over;
mod incoming;
mod job_sets;
mod jobs;
mod lessons;
mod listing;
mod log;
mod long_action;
mod navigation;
mod past;
mod payloads;
mod problems;
mod queues;
mod setup;
mod shown_row;
pub mod timeline;
mod update;
mod work_choices;
mod workers_page;
mod world;

pub(super) use common::CommonView;
pub(super) use culprit::{Aim, aim_of};
pub(super) use details::PANE_FROM;
pub(super) use dialogs::before_writing::may_ask;
pub(super) use dialogs::command_view::CommandView;
pub(super) use dialogs::drain_plan::{DrainPlan, PlanLine};
pub(super) use dialogs::drain_view::{DrainStage, DrainView};
pub use dialogs::{command_palette, dialog, operation_popup, outcome, start_operation, table_view};
pub(crate) use editor::Cursor;
pub(super) use embedded_worker::can_work_here;
pub use jobs::JobsView;
pub(super) use lessons::story::Story;
pub(super) use listing::alert_list::{AlertList, FOLD};
pub(super) use listing::board::Board;
pub(super) use listing::figure_marks::FigureMarks;
pub(super) use listing::lease_spans::HeldThen;
pub(super) use listing::overview_rows::FEW_ROWS;
pub(super) use listing::queue_lines::QueueLine;
pub(super) use listing::tiles::Tile;
pub(super) use listing::tracks::{Columns, Load, Track, Tracks};
pub use listing::{lists, selection, sessions, table};
pub use log::events;
#[cfg(test)]
pub(crate) use log::problems::Judgement;
#[cfg(feature = "internals")]
pub use past::history;
pub(crate) use past::memory::Memory;
pub use past::playback;
pub use past::playback::Playing;
pub use past::time::Past;
pub use setup::{FleetPart, Setup, WorkerSetup};
pub(super) use shown_row::ShownRow;
pub use update::update;
pub(super) use workers_page::{WORKERS_PAGE, tab_of};
pub use world::{QueueState, World};

#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use crate::model::Screen;

use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};

use crate::config::Keymap;
use crate::config::keys::{Key, Scope};
use crate::diagnosis::series::Series;
use crate::diagnosis::{Assessment, Diagnosis};
use crate::diagnosis::{Finding, FleetView, Judged, Problem};
use crate::model::{Ended, LeaseDetail, LinkState, Message, Now, QueueFacts, Sample, WorkerEvent};
use dialogs::dialog::Dialog;
use listing::lists::{List, TypeLine, WorkerLine, arrange};
use listing::sessions::SessionLine;
use listing::table::Table;
use log::events::refusal_text;

pub(crate) const MAX_FILTER_CHARS: usize = 64;

#[derive(Clone, Debug, PartialEq)]
pub enum Msg {
    Key(Key),
    /// Pasted text. It never confirms an action.
    Paste(String),
    /// A line break in a command's field, with more text behind it. That's a paste that the terminal didn't mark as one.
    TypedLines,
    /// New size of the terminal: columns and rows.
    Resize(u16, u16),
    Event(Box<Message>),
    /// Mouse wheel, in rows. Positive: down.
    Scroll(i8),
    /// Click on a column and row of the terminal. The drawing code knows what's there and turns it into another
    /// message.
    Click(u16, u16),
    /// Click on a row of a list, whose first visible row is `top`.
    Row {
        list: List,
        row: usize,
        top: usize,
    },
    /// Click on a column header.
    Head(List, usize),
    Tick,
    /// New position of the replay.
    Playing(Playing),
    /// The newest state of the fleet.
    Fleet(Box<FleetView>),
    /// Where the hand-over report was saved, or why it wasn't.
    AboutReport(String),
}

/// Screen rows that a full-height list can't use: usually up to five lines at the top, the frame, the column headers and the footer.
/// Used to compute the page size.
pub const LIST_CHROME: u16 = 9;

/// A message in the footer.
#[derive(Clone, Debug)]
struct Notice {
    text: String,
    /// When it appeared (monotonic).
    at: Duration,
    is_success: bool,
}

/// State of the dashboard. Only [`update()`] changes it.
#[derive(Clone, Debug, Default)]
pub struct App {
    setup: Setup,
    world: World,
    /// The data and time that the screen shows while it's frozen.
    frozen: Option<Box<(World, Now)>>,
    past: Past,
    journal: past::memory::Journal,
    /// Seconds that the charts show, if a person has chosen that.
    chart_span: Option<u64>,
    current: usize,
    /// The queue that was shown when its table disappeared. It's shown again if it returns before the user picks another.
    awaited: Option<QueueFacts>,
    /// The offered table that a person has chosen. It's shown as soon as it's open.
    chosen_table: Option<String>,
    work_choices: work_choices::WorkChoices,
    /// The queue that the sampler was last asked to read between passes.
    announced: Option<String>,
    /// How many leases the sampler was last asked to list.
    lease_detail: LeaseDetail,
    screen: Screen,
    size: (u16, u16),
    dialog: Option<Dialog>,
    /// The actions on many jobs that run behind the screen.
    long_actions: Vec<long_action::LongAction>,
    /// Whether the worker has stopped since the last key.
    pub(in crate::tui) has_worker_just_stopped: bool,
    /// What has become of the file with the hand-over report.
    pub(in crate::tui) about_report: Option<String>,
    worker_stop: dialogs::worker_stop::WorkerStop,
    notice: Option<Notice>,
    /// Cursor, filter and sort order of each [`List`].
    lists: [Table; List::ALL.len()],
    schedules: Vec<crate::diagnosis::Schedule>,
    marks: listing::marks::Marks,
    types: Vec<TypeLine>,
    type_prefix: listing::type_names::SharedPrefix,
    workers: Vec<WorkerLine>,
    sessions: Vec<SessionLine>,
    /// Jobs screen: the list of individual jobs, if open.
    jobs: Option<JobsView>,
    latest_jobs: Option<JobsView>,
    common: Option<common::CommonView>,
    /// The focused list, on screens with several lists.
    focus: List,
    /// The row that had the cursor in the last frame, unless a key has come since.
    shown_row: Option<ShownRow>,
    typing: bool,
    /// In the filter that is being typed.
    filter_cursor: Cursor,
    /// Leases screen: show only this worker's leases.
    only_holder: Option<String>,
    playing: Option<Playing>,
    /// Sampling interval chosen by key, milliseconds.
    pace: Option<u64>,
    /// Demo only: the evidence for the fault whose guide is open.
    checklist: Option<lessons::checklist::Checklist>,
    /// Demo only: the step of the lesson that a person has selected. Until then, the cursor is on the newest action.
    lesson_step: Option<usize>,
    /// Demo only: the faults that were chosen, and not undone.
    faults_on: Vec<crate::model::Fault>,
    /// Demo only: whether a fault or a lesson was chosen.
    has_had_guide: bool,
    pub theme: usize,
    /// Slow motion on the Wake-ups screen: when it was turned on (monotonic), and the server time it replays from.
    pub slow: Option<(Duration, DateTime<Utc>)>,
    /// By the server's clock. Earlier wake-ups were read once a second, so their times aren't known.
    pub(in crate::tui) wake_ups_timed_from: Option<DateTime<Utc>>,
    problem_lines: Arc<[Problem]>,
    /// Whether a person has moved the cursor of the Overview to a list. Until then, the problems have it.
    has_left_problems: bool,
    selected_job: details::SelectedJob,
    /// `None` while it's hidden.
    payload_column: Option<payloads::PayloadColumn>,
    board: Board,
    /// Whether going back from the Overview leads to the table of all queues.
    came_from_board: bool,
    /// Whether the event is one of many that nobody sees on the way.
    is_catching_up: bool,
    quit: bool,
    /// The dashboard ends, and the table of its fleet returns.
    goes_back: bool,
}

impl App {
    pub fn new(setup: Setup) -> Self {
        let mut app = Self { world: World::new(&setup), setup, size: (80, 24), ..Self::default() };
        app.board.is_open = app.is_fleet();
        app.dialog = app.setup.first_lesson.map(Dialog::Question);
        app
    }

    pub fn setup(&self) -> &Setup {
        &self.setup
    }

    /// Sets the user's keys and themes, which recordings don't contain.
    pub fn set_keys_and_themes(&mut self, keys: Keymap, themes: Vec<String>) {
        self.setup.keys = keys;
        self.setup.themes = themes;
    }

    pub fn keys(&self) -> &Keymap {
        &self.setup.keys
    }

    /// Keeps the open dialog from scrolling past its end. Otherwise the next press of Up would seem to do nothing.
    pub fn limit_scrolling(&mut self, last_top: usize) {
        if let Some(top) = self.dialog.as_mut().and_then(Dialog::top) {
            *top = (*top).min(last_top);
        }
    }

    /// Data on the screen: live, or from the frozen moment.
    pub fn world(&self) -> &World {
        self.frozen.as_ref().map_or(&self.world, |f| &f.0)
    }

    /// Newest data, even while the screen is frozen.
    pub fn live(&self) -> &World {
        &self.world
    }

    /// Time of the data on the screen: `now`, or the frozen moment.
    pub fn shown_now(&self, now: Now) -> Now {
        self.frozen.as_ref().map_or(now, |f| f.1)
    }

    /// Age of the moment that the frozen screen shows.
    pub fn frozen_for(&self, now: Now) -> Option<Duration> {
        self.frozen.as_ref().map(|f| now.mono.saturating_sub(f.1.mono))
    }

    #[cfg(test)]
    pub fn past(&self) -> &Past {
        &self.past
    }

    pub(crate) fn memory(&self) -> Memory {
        Memory { journal: self.journal.clone(), past: self.past.clone() }
    }

    pub(super) fn chart_span(&self) -> Option<u64> {
        self.chart_span
    }

    pub fn screen(&self) -> Screen {
        self.screen
    }

    /// Whether this screen is the current one, and the table of all queues doesn't cover it.
    pub(crate) fn shows(&self, screen: Screen) -> bool {
        self.screen == screen && !self.board.is_open
    }

    /// Whether this message is worth a frame of its own. What comes with every job waits for the next sample's, and so
    /// do the slow figures, except on their own screen.
    pub(crate) fn needs_frame_for(&self, msg: &Msg) -> bool {
        let Msg::Event(event) = msg else { return true };
        match &**event {
            Message::Wake(_) | Message::Moments(_) | Message::Worker(WorkerEvent::Drained { .. }) => {
                self.shows(Screen::WakeUps)
            }
            Message::Backlog(_) => self.shows(Screen::Jobs),
            _ => true,
        }
    }

    pub fn dialog(&self) -> Option<&Dialog> {
        self.dialog.as_ref()
    }

    /// Message for the footer. It disappears after a few seconds.
    pub fn notice(&self, now: Now) -> Option<&str> {
        let notice = self.notice.as_ref()?;
        (now.mono.saturating_sub(notice.at) < Duration::from_secs(6)).then_some(notice.text.as_str())
    }

    /// Whether the notice is the result of an action that did all that was asked.
    pub(super) fn notes_success(&self, now: Now) -> bool {
        self.notice(now).is_some() && self.notice.as_ref().is_some_and(|notice| notice.is_success)
    }

    pub fn playing(&self) -> Option<&Playing> {
        self.playing.as_ref()
    }

    pub(crate) fn has_had_guide(&self) -> bool {
        self.has_had_guide
    }

    pub fn is_quitting(&self) -> bool {
        self.quit
    }

    pub(crate) fn goes_back(&self) -> bool {
        self.goes_back
    }

    pub(crate) fn theme_name(&self) -> Option<&String> {
        self.setup.themes.get(self.theme % self.setup.themes.len().max(1))
    }

    /// Prepares the table of a fleet for being shown again. The first of the themes will be the one in use.
    pub(crate) fn resume(&mut self, opening: Option<String>) {
        (self.theme, self.board.opening) = (0, opening);
    }

    pub fn offers(&self, scope: Scope) -> bool {
        match scope {
            Scope::Everywhere => true,
            Scope::Replay => self.playing.is_some(),
            Scope::LongAction => !self.long_actions.is_empty(),
            _ if self.board.is_open => false,
            Scope::Types if self.list() == List::Problems => true,
            Scope::Leases => {
                matches!(self.screen, Screen::Overview | Screen::Leases | Screen::Workers)
                    || self.list() == List::Jobs
            }
            Scope::Types => matches!(
                self.list(),
                List::Types | List::Recurring | List::Causes | List::Jobs | List::Leases
            ),
            Scope::Jobs => self.list() == List::Jobs,
            Scope::Sets => self.offers(Scope::Leases) || self.screen == Screen::Jobs,
            Scope::OneJob => self.list() == List::Leases || self.screen == Screen::Jobs,
            Scope::Sessions => self.screen == Screen::Sessions || self.session_of_problem().is_some(),
            Scope::WakeUps => self.screen == Screen::WakeUps,
            Scope::Demo => !self.setup.faults.is_empty(),
        }
    }

    pub fn queue(&self) -> Option<&QueueState> {
        self.world().queues.get(self.current)
    }

    /// Properties of the current queue. `None` until they are loaded.
    pub fn facts(&self) -> Option<&QueueFacts> {
        let name = &self.queue()?.name;
        self.world.server.as_ref()?.queues.iter().find(|q| q.name == *name)
    }

    pub fn sample(&self) -> Option<&Sample> {
        self.queue()?.sample.as_ref().map(|(s, _)| s.as_ref())
    }

    pub fn series(&self) -> Option<&Series> {
        self.queue().map(|q| &q.series)
    }

    pub fn sample_age(&self, now: Now) -> Option<Duration> {
        let (_, arrived) = self.queue()?.sample.as_ref()?;
        Some(self.shown_now(now).mono.saturating_sub(*arrived))
    }

    /// Whether the newest sample doesn't describe the current state: it's too old, or the connection is lost.
    pub fn is_stale(&self, now: Now) -> bool {
        let (Some(sample), Some(age)) = (self.sample(), self.sample_age(now)) else { return false };
        matches!(self.world().link, LinkState::Down { .. })
            || age.as_secs_f64() > sample.cost.longest_pause_s(self.setup.thresholds.stale_s)
    }

    /// The server's clock at the moment on the screen.
    pub fn server_now(&self, now: Now) -> DateTime<Utc> {
        let shown = self.shown_now(now);
        self.queue().and_then(|q| q.server_time(shown.mono)).unwrap_or(shown.wall)
    }

    /// The server's clock now, even while the screen is frozen. It decides whether a lease has expired.
    pub fn live_server_now(&self, now: Now) -> DateTime<Utc> {
        let live = self.queue().and_then(|q| self.world.queue(&q.name));
        live.and_then(|q| q.server_time(now.mono)).unwrap_or_else(|| self.server_now(now))
    }

    /// Findings that currently apply or whose alerts are firing, most serious first.
    pub fn problems(&self, now: Now) -> Vec<(&'static Finding, Judged)> {
        match (&self.world().link, self.assessment(now)) {
            (LinkState::Up, Some(assessment)) => assessment.ranked.clone(),
            _ => Vec::new(),
        }
    }

    /// Of the queue and the moment on the screen.
    pub(crate) fn assessment(&self, now: Now) -> Option<std::sync::Arc<Assessment>> {
        self.queue()?.assessment(&self.setup, self.shown_now(now).mono)
    }

    /// Whether work gets done, and if not, why and since when.
    pub fn diagnosis(&self, now: Now) -> Diagnosis {
        let mut found = self.diagnosis_of(self.queue().unwrap_or(&QueueState::default()), now);
        found.detail = self.dated_detail(&found, self.server_now(now));
        found
    }

    /// A verdict's detail, with the start of its problem in front.
    pub(crate) fn dated_detail(&self, found: &Diagnosis, server_now: DateTime<Utc>) -> String {
        let Some(since) = found.since else { return found.detail.clone() };
        format!(
            "{} · {}",
            since.describe(&self.short_clock(since.at, server_now), server_now),
            found.detail
        )
    }

    /// `03:07`, or `Dec 30 03:07` if that isn't today.
    pub(crate) fn short_clock(&self, at: DateTime<Utc>, now: DateTime<Utc>) -> String {
        format!("{}{}", self.day_prefix(at, now), self.local(at).format("%H:%M"))
    }

    /// `03:07:12`, or `Dec 30 03:07:12` if that isn't today.
    pub(crate) fn dated_clock(&self, at: DateTime<Utc>, now: DateTime<Utc>) -> String {
        format!("{}{}", self.day_prefix(at, now), self.clock(at))
    }

    /// Empty for today. A day that's more than half a year away has its year.
    pub(crate) fn day_prefix(&self, at: DateTime<Utc>, now: DateTime<Utc>) -> String {
        let day = self.local(at).date_naive();
        match (day - self.local(now).date_naive()).num_days().abs() {
            0 => String::new(),
            1..=182 => day.format("%b %-d ").to_string(),
            _ => day.format("%Y-%m-%d ").to_string(),
        }
    }

    fn local(&self, at: DateTime<Utc>) -> DateTime<Utc> {
        at.checked_add_signed(TimeDelta::seconds(self.setup.utc_offset_s.into())).unwrap_or(at)
    }

    fn diagnosis_of(&self, queue: &QueueState, now: Now) -> Diagnosis {
        let mono = self.shown_now(now).mono;
        queue.headline(queue.facts(&self.setup, mono), &self.world().link, mono)
    }

    pub fn only_holder(&self) -> Option<&str> {
        self.only_holder.as_deref()
    }

    pub fn read_only(&self) -> Option<String> {
        self.setup.read_only.clone().or_else(|| self.world.read_only_reason())
    }

    /// Reason why no queue can be changed right now, if there is one.
    pub fn refusal(&self) -> Option<String> {
        self.connection_refusal().or_else(|| self.world.read_only_reason())
    }

    /// Reason why no operation at all can be sent, if any. Sessions can still be ended on a read-only server.
    pub fn connection_refusal(&self) -> Option<String> {
        self.setup.read_only.clone().or_else(|| self.world.link_refusal())
    }

    pub fn clock(&self, at: DateTime<Utc>) -> String {
        self.local(at).format("%H:%M:%S").to_string()
    }
}

pub(crate) fn notice(app: &mut App, text: impl Into<String>, now: Now) {
    app.notice = Some(Notice { text: text.into(), at: now.mono, is_success: false });
}

/// Shows the result of an action in one line.
fn note_result(app: &mut App, ended: &Ended, now: Now) {
    app.notice = Some(Notice { text: ended.text_with_commands(), at: now.mono, is_success: ended.ok });
}

/// Shows a notice that explains why `action` (a verb phrase, such as "start a worker") isn't possible.
pub(super) fn refuse(app: &mut App, action: &str, why: &str, now: Now) {
    notice(app, refusal_text(action, why), now);
}

/// Filters and sorts all lists again, after the data on the screen has changed.
pub(super) fn arrange_lists(app: &mut App) {
    for list in List::ALL {
        arrange(app, list);
    }
}

pub(super) fn change_filter(app: &mut App, change: impl FnOnce(&mut String)) {
    let list = app.list();
    change(&mut app.table_mut(list).filter);
    // a person who types a filter looks for another row
    if app.typing && list == List::Queues {
        app.table_mut(list).selection = selection::Selection::default();
    } else if app.typing {
        app.table_mut(list).selection.release();
    }
    arrange(app, list);
}

/// Checks the connection before a request. If it's down, shows a notice with the reason and returns `None`.
pub(super) fn ensure_connected(app: &mut App, now: Now) -> Option<()> {
    let Some(why) = app.world.link_refusal() else { return Some(()) };
    refuse(app, "read this", &why, now);
    None
}
