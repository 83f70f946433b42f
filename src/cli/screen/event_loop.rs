//! The main loop of the screen: it takes keys and events, draws, and sends intents.
//!
//! It runs on the main thread, the network on another one. An event buffer and a bounded channel of intents connect
//! them, so a database that hangs never delays a key, and a terminal that blocks never keeps a socket from being read.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::Local;
use clap::Args;
use tokio::sync::{mpsc, oneshot, watch};

use super::keepsakes::{self, Saving};
use super::source::Source;
use crate::cli::signals::{Request, Signals};
use crate::cli::worker_status::WorkerStatus;
use crate::config::{Keymap, Settings};
use crate::diagnosis::FleetView;
use crate::model::{ActionEvent, Intent, LinkState, Message, Now};
use crate::tui::state::{self, App, Msg};
use crate::tui::terminal::{self, Colours, Guard, Input, Pace, TerminalError};
use crate::tui::{self, Theme, ThemeError, Themes};

#[derive(Clone, Debug, Default, Args)]
pub struct Appearance {
    /// Theme name. Press t on the screen to try them all [default: auto, which is dark or light as the terminal is].
    #[arg(long, value_name = "NAME")]
    pub theme: Option<String>,
    /// Draw with ASCII characters only.
    #[arg(long)]
    pub ascii: bool,
    /// Use the mouse: click rows, tabs, column heads and keys. To select text, hold Shift.
    #[arg(long)]
    pub mouse: bool,
}

/// `Some` asks the network thread to pause, and to confirm through the sender once paused. `None` resumes it.
pub(in crate::cli) type SuspendRequest = Option<oneshot::Sender<()>>;

/// Pauses the network thread while the program is suspended. Pausing closes sessions that nobody would read from.
pub struct Pause {
    pub(in crate::cli) requests: mpsc::UnboundedSender<SuspendRequest>,
    pub(in crate::cli) worker: Arc<WorkerStatus>,
}

/// Minimum time between two rings of the bell.
const BELL_REST: Duration = Duration::from_secs(10);

pub struct ScreenOptions {
    pub theme: String,
    pub themes: Themes,
    /// Whether themes may draw their background.
    pub filled: bool,
    pub ascii: bool,
    pub colours: Colours,
    /// Start of the program: zero of the monotonic clock.
    pub start: Instant,
    pub mouse: bool,
    /// Ring the bell when an alert fires.
    pub bell: bool,
    pub keys: Keymap,
    /// Pauses the network thread while the program is suspended. `None` in a replay.
    pub pause: Option<Pause>,
    /// Warnings to log when the screen opens.
    pub notes: Vec<String>,
}

impl ScreenOptions {
    /// Defaults for this terminal: no colours if `NO_COLOR` isn't empty, true colour if `COLORTERM` says so, ASCII
    /// unless the locale is UTF-8.
    pub fn from_env(start: Instant) -> Self {
        Self {
            theme: "dark".to_owned(),
            themes: Themes::built_in(),
            filled: true,
            ascii: !terminal::is_utf8(|name| std::env::var(name).ok()),
            colours: terminal::colours(|name| std::env::var(name).ok()),
            start,
            mouse: false,
            bell: false,
            keys: Keymap::default(),
            pause: None,
            notes: Vec::new(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ScreenError {
    #[error("can't show the dashboard: {0}; `pgwake status` prints one sample without a terminal")]
    NoTerminal(TerminalError),
    #[error(transparent)]
    Theme(#[from] ThemeError),
    #[error("can't use the terminal: {0}")]
    Io(#[from] io::Error),
    /// A thread panicked. The panic hook has already reported it.
    #[error("the dashboard ended because of an internal error; see the report above")]
    Panicked,
}

/// Shows the screen until the user quits. Call [`terminal::watch_panics`] before starting the network thread, so that
/// no panic on that thread is missed.
#[cfg(feature = "internals")]
pub async fn run(
    setup: state::Setup,
    events: Arc<crate::sampler::EventBuffer>,
    intents: mpsc::Sender<Intent>,
    recorder: super::source::Recorder,
    options: ScreenOptions,
) -> Result<(), ScreenError> {
    use super::source::Live;

    let live = Live { recorder: Some(recorder), ..Live::new(setup, events, intents, options.start) };
    show(Source::Live(Box::new(live)), options).await
}

pub(in crate::cli) async fn show(source: Source, options: ScreenOptions) -> Result<(), ScreenError> {
    show_app(&mut source.app(), source, options, None).await
}

/// Shows `app`, which outlives the screen. `fleet` is the fleet that it belongs to.
pub(in crate::cli) async fn show_app(
    app: &mut App,
    source: Source,
    mut options: ScreenOptions,
    mut fleet: Option<watch::Receiver<FleetView>>,
) -> Result<(), ScreenError> {
    let follows_terminal =
        options.theme == Settings::AUTO_THEME && options.themes.get(&options.theme).is_err();
    let first = if follows_terminal { "dark" } else { &options.theme };
    let mut themes = themes_from(first, &options).map_err(|error| error.because_of(&options.notes))?;
    let mut signals = Signals::new()?;
    // Needed for replays. The dashboard already called this before starting its network thread.
    terminal::watch_panics();
    fleet.iter_mut().for_each(watch::Receiver::mark_changed);
    let mut event_loop = EventLoop {
        app,
        source,
        fleet,
        start: options.start,
        pace: Pace::default(),
        pause: options.pause.take(),
        bell: options.bell,
        rang: None,
        zones: tui::Zones::default(),
        own_intents: Vec::new(),
        saving: Saving::default(),
        must_quit: false,
    };
    for text in &options.notes {
        event_loop
            .add_event(Message::Note(crate::model::Note { warn: true, text: crate::text::clean(text) }));
    }
    if !event_loop.wait_for_connection(&mut signals).await? {
        return Ok(());
    }
    let mut guard = Guard::enter().map_err(ScreenError::NoTerminal)?;
    let mut keys = Input::new();
    if follows_terminal
        && options.colours != Colours::None
        && terminal::has_light_background(&mut keys).await
    {
        themes = themes_from("light", &options)?;
    }
    let names = themes.iter().map(|t| t.name().to_owned()).collect();
    event_loop.app.set_keys_and_themes(options.keys, names);
    if options.mouse {
        guard.take_mouse()?;
    }
    event_loop.update_size(&guard);
    event_loop.run(&mut guard, &mut signals, keys, &themes).await
}

/// The current offset of the local time zone, in seconds east of UTC.
pub(in crate::cli) fn utc_offset_s() -> i32 {
    Local::now().offset().local_minus_utc()
}

/// All themes, adapted to this terminal, in the order that the theme key cycles through: the chosen theme, then themes
/// with the same kind of background (dark or light), then the rest.
fn themes_from(chosen: &str, options: &ScreenOptions) -> Result<Vec<Theme>, ThemeError> {
    let adapt = |name: &str| {
        let theme = options.themes.get(name)?.with_ascii(options.ascii);
        let theme = if options.filled { theme } else { theme.unfilled() };
        match options.colours {
            Colours::None => theme.without_colour(),
            Colours::Fixed256 => Ok(theme.in_256_colours()),
            Colours::True => Ok(theme),
        }
    };
    let others = options.themes.names().filter(|n| *n != chosen);
    let all = std::iter::once(chosen).chain(others);
    let mut themes = all.map(adapt).collect::<Result<Vec<_>, _>>()?;
    let is_dark = themes.first().is_some_and(Theme::is_dark);
    themes.sort_by_key(|theme| theme.is_dark() != is_dark);
    Ok(themes)
}

/// Waits for the fleet's next view. Without a fleet, it waits for ever.
async fn next_view(fleet: &mut Option<watch::Receiver<FleetView>>) -> FleetView {
    if let Some(views) = fleet
        && views.changed().await.is_ok()
    {
        return views.borrow_and_update().clone();
    }
    std::future::pending().await
}

struct EventLoop<'a> {
    app: &'a mut App,
    source: Source,
    fleet: Option<watch::Receiver<FleetView>>,
    start: Instant,
    pace: Pace,
    pause: Option<Pause>,
    bell: bool,
    /// When the bell rang last.
    rang: Option<Duration>,
    zones: tui::Zones,
    /// Intents that the loop itself carries out.
    own_intents: Vec<Intent>,
    saving: Saving,
    /// Whether a signal has asked for that while the program was being suspended.
    must_quit: bool,
}

impl EventLoop<'_> {
    async fn run(
        mut self,
        guard: &mut Guard,
        signals: &mut Signals,
        mut keys: Input,
        themes: &[Theme],
    ) -> Result<(), ScreenError> {
        loop {
            let now = self.now();
            let wait = self.pace.wait(self.start.elapsed(), self.app.is_moving(now));
            if wait.is_zero() {
                match self.draw(guard, themes) {
                    Ok(()) => continue,
                    Err(_) if !terminal::is_alive() => return Ok(()),
                    Err(e) => return Err(e.into()),
                }
            }
            // The order matters: a storm of events never delays a key or a signal.
            tokio::select! {
                biased;
                // After a panic, the network thread never sends another event.
                () = terminal::panicked() => return Err(ScreenError::Panicked),
                request = signals.next() => match request {
                    Request::Quit(_) => return Ok(()),
                    Request::Suspend => self.suspend(guard, signals).await?,
                    Request::Resume => self.resume(guard)?,
                },
                key = keys.next() => match key {
                    Some(Ok(event)) if self.takes_command() && keys.drop_further_lines(&event).await => {
                        self.update(Msg::TypedLines);
                    }
                    Some(Ok(event)) => self.handle_input(event),
                    Some(Err(e)) if e.kind() == io::ErrorKind::Interrupted => {}
                    Some(Err(_)) | None => return Ok(()),
                },
                view = next_view(&mut self.fleet) => self.update(Msg::Fleet(Box::new(view))),
                event = self.source.next() => self.add_events(event),
                () = tokio::time::sleep(wait) => {
                    if !terminal::is_alive() {
                        return Ok(());
                    }
                    self.update(Msg::Tick);
                }
            }
            self.carry_out_own_intents(guard, signals).await?;
            if self.app.is_quitting() || self.must_quit {
                return Ok(());
            }
        }
    }

    fn draw(&mut self, guard: &mut Guard, themes: &[Theme]) -> io::Result<()> {
        let now = self.now();
        let theme = &themes[self.app.theme % themes.len()];
        guard.draw(|frame| self.zones = tui::draw_zones(frame, self.app, now, theme))?;
        self.zones.report_to(self.app);
        self.pace.drawn(self.start.elapsed());
        Ok(())
    }

    fn takes_command(&self) -> bool {
        self.app.dialog().is_some_and(|dialog| dialog.takes_command())
    }

    fn handle_input(&mut self, event: crossterm::event::Event) {
        let msg = match terminal::message(event) {
            Some(Msg::Click(column, row)) => self.zones.click(column, row),
            other => other,
        };
        let Some(msg) = msg else { return };
        // Redraw even if the size is unchanged: the terminal may have shrunk in between and cut off the screen.
        if matches!(msg, Msg::Resize(..)) {
            self.own_intents.push(Intent::Redraw);
        }
        self.update(msg);
    }

    async fn carry_out_own_intents(&mut self, guard: &mut Guard, signals: &mut Signals) -> io::Result<()> {
        for intent in std::mem::take(&mut self.own_intents) {
            match intent {
                Intent::Copy(text) => self.copy(guard, &text)?,
                Intent::Report(text) => {
                    self.copy(guard, &text)?;
                    self.update(Msg::AboutReport(keepsakes::save_report(&text)));
                }
                Intent::SaveRecording => self.save_recording(),
                Intent::Redraw => guard.redraw()?,
                Intent::Alarm => {
                    let now = self.start.elapsed();
                    if self.bell && self.rang.is_none_or(|at| now >= at + BELL_REST) {
                        guard.ring()?;
                        self.rang = Some(now);
                    }
                }
                Intent::Suspend => self.suspend(guard, signals).await?,
                _ => {}
            }
        }
        Ok(())
    }

    fn copy(&mut self, guard: &mut Guard, text: &str) -> io::Result<()> {
        guard.copy(text)?;
        if let Some(advice) = crate::tui::terminal::copy_through_tmux(text) {
            let now = self.now();
            state::notice(self.app, advice, now);
        }
        Ok(())
    }

    fn save_recording(&mut self) {
        let Source::Live(live) = &self.source else {
            return self.add_refusal("save a recording", "this is one already");
        };
        if let Err(e) = self.saving.start(live.setup.clone(), self.app.memory(), live.events.clone()) {
            self.add_refusal("save a recording", &e.to_string());
        }
    }

    /// Gives the terminal back to the shell, pauses the network thread, and suspends the program until SIGCONT.
    async fn suspend(&mut self, guard: &mut Guard, signals: &mut Signals) -> io::Result<()> {
        if let Err(why) = terminal::may_stop() {
            self.add_refusal("suspend", why);
            return Ok(());
        }
        guard.give_back();
        if let Some(Pause { requests, worker }) = &self.pause {
            let (begun, paused) = oneshot::channel();
            let _ = requests.send(Some(begun));
            self.must_quit = worker.wait_for_stop(paused, signals).await;
        }
        if self.must_quit {
            return Ok(());
        }
        signals.suspend().await
    }

    /// Retakes the terminal before it resumes the network thread. Retaking can stop the process again, and a stopped
    /// listener would fill the notification queue.
    fn resume(&mut self, guard: &mut Guard) -> io::Result<()> {
        guard.take_again()?;
        self.update_size(guard);
        if let Some(pause) = &self.pause {
            let _ = pause.requests.send(None);
        }
        Ok(())
    }

    fn update_size(&mut self, guard: &Guard) {
        if let Ok((width, height)) = guard.size() {
            self.update(Msg::Resize(width, height));
        }
    }

    fn now(&mut self) -> Now {
        self.source.advance_to_now(self.app)
    }

    /// Waits, without drawing, until the first connection succeeds or fails. Returns `false` on a quit signal.
    async fn wait_for_connection(&mut self, signals: &mut Signals) -> Result<bool, ScreenError> {
        let is_live = matches!(self.source, Source::Live(_)) && !self.app.is_fleet();
        while is_live && self.app.live().link == LinkState::Connecting {
            tokio::select! {
                biased;
                // After a panic, the network thread never sends another event.
                () = terminal::panicked() => return Err(ScreenError::Panicked),
                request = signals.next() => {
                    if matches!(request, Request::Quit(_)) {
                        return Ok(false);
                    }
                }
                event = self.source.next() => self.add_events(event),
            }
        }
        Ok(true)
    }

    /// Adds `event` and the events queued behind it, so that they are drawn in one frame.
    fn add_events(&mut self, event: Option<Message>) {
        match event {
            Some(event) => self.add_event(event),
            None => self.update(Msg::Tick),
        }
        for _ in 0..256 {
            let Some(event) = self.source.try_next() else { break };
            self.add_event(event);
        }
        if let Some(warning) = self.source.dropped_events() {
            self.add_event(warning);
        }
    }

    fn add_event(&mut self, event: Message) {
        let now = self.now();
        self.source.record(&event, now);
        self.update_at(Msg::Event(Box::new(event)), now);
    }

    fn add_refusal(&mut self, what: &str, why: &str) {
        let refused = ActionEvent::Refused { what: what.to_owned(), why: why.to_owned() };
        self.add_event(Message::Action(refused));
    }

    fn update(&mut self, msg: Msg) {
        let now = self.now();
        self.update_at(msg, now);
    }

    fn update_at(&mut self, msg: Msg, now: Now) {
        if self.app.needs_frame_for(&msg) {
            self.pace.changed();
        }
        for intent in state::update(self.app, msg, now) {
            if intent == (Intent::Watch { on: true }) && matches!(self.source, Source::Live(_)) {
                self.app.time_wake_ups_from(now);
            }
            let is_saving = matches!(intent, Intent::Copy(_) | Intent::Report(_) | Intent::SaveRecording);
            if is_saving || matches!(intent, Intent::Redraw | Intent::Suspend | Intent::Alarm) {
                self.own_intents.push(intent);
            } else if let Err(why) = self.source.send(intent) {
                self.add_refusal("this", why);
            }
        }
    }
}
