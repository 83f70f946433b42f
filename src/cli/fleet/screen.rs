//! `pgwake --fleet`: the table of a fleet, and the dashboards that are opened from it. One thread samples
//! the fleet all the time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use futures_util::future::{Fuse, FutureExt};
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use super::FleetArgs;
use super::opening::{Attempt, Opener, Reached};
use super::selection::{Purpose, Selection};
use super::state::State;
use crate::cli::dashboard::last_action::LastAction;
use crate::cli::dashboard::network;
use crate::cli::dashboard::{self, DashboardArgs, FleetTable};
use crate::cli::options::{Options, settings};
use crate::cli::screen::event_loop::{self, ScreenOptions};
use crate::cli::screen::source::{Live, Source};
use crate::cli::signals::QuitSignals;
use crate::cli::{Connect, Failure, Outcome, run_to_end};
use crate::diagnosis::FleetView;
use crate::model::{ActionEvent, Intent, Message, MessageSink};
use crate::operations::operator_name;
use crate::sampler::{EventBuffer, FleetSetup};
use crate::tui::state::{App, FleetPart, Setup};
use crate::tui::terminal;

const BETWEEN_VIEWS: Duration = Duration::from_secs(1);
/// The same, while the first answers arrive.
const BETWEEN_FIRST_VIEWS: Duration = Duration::from_millis(100);
const FIRST_ANSWERS: Duration = Duration::from_secs(3);

/// What the thread that samples shares with the screens.
#[derive(Default)]
struct Flags {
    /// A question at the terminal can't be interrupted, so a signal ends the process.
    is_asking: AtomicBool,
    /// A signal may arrive between two screens.
    must_quit: AtomicBool,
}

pub(in crate::cli) fn run(
    connect: &Connect,
    text: Option<String>,
    fleet: &FleetArgs,
    args: &DashboardArgs,
) -> Outcome {
    let options = dashboard::load_options(connect, text, args)?;
    show(&options, args, &Selection::find(&options, fleet, Purpose::Screen)?)
}

pub(in crate::cli) fn show(options: &Options, args: &DashboardArgs, selection: &Selection) -> Outcome {
    let mut actions = Vec::new();
    let outcome = show_screens(options, args, selection, &mut actions);
    for action in actions {
        action.report();
    }
    outcome
}

fn show_screens(
    options: &Options,
    args: &DashboardArgs,
    selection: &Selection,
    actions: &mut Vec<Arc<LastAction>>,
) -> Outcome {
    terminal::watch_panics();
    let start = Instant::now();
    let (state, flags) = (Arc::new(State::new(selection)), Arc::<Flags>::default());
    let (publish, views) = watch::channel(state.view());
    let (setup, sampled, shared) = (selection.setup.clone(), state.clone(), flags.clone());
    network::thread("fleet").spawn(move || run_to_end(sample(&setup, &sampled, &publish, &shared)))?;

    let opener = Opener { options, args, selection, state: &state };
    let setup = Setup {
        fleet: Some(FleetPart::Table),
        operator: operator_name(),
        utc_offset_s: event_loop::utc_offset_s(),
        ..Setup::default()
    };
    let (mut app, events) = (App::new(setup.clone()), Arc::new(EventBuffer::default()));
    let (mut theme, mut next) = (None, None);
    let options = |theme: &Option<String>| {
        let options = settings::screen_options(&options.config, &args.appearance, start);
        ScreenOptions { theme: theme.clone().unwrap_or(options.theme), ..options }
    };
    let asleep = crate::worker::time_asleep();
    while !flags.must_quit.load(Ordering::Relaxed) {
        app.resume(next.as_ref().map(|attempt: &Attempt| attempt.place.target.clone()));
        let (intents, asked) = mpsc::channel(64);
        let live = Live { asleep, ..Live::new(setup.clone(), events.clone(), intents, start) };
        let reached = run_to_end(async {
            let source = Source::Live(Box::new(live));
            tokio::select! {
                shown = event_loop::show_app(&mut app, source, options(&theme), Some(views.clone())) => {
                    shown.map(|()| None)
                }
                reached = open_rows(&opener, next.take(), asked, &events) => Ok(Some(reached)),
            }
        })??;
        theme = app.theme_name().cloned();
        match reached {
            Some(Reached::Dashboard(opened)) => {
                let (setup, opened) = *opened;
                let table = FleetTable { views: views.clone(), events: events.clone(), actions };
                let closed = dashboard::show(setup, options(&theme), opened, None, Some(table))?;
                if !closed.goes_back() {
                    break;
                }
                theme = closed.theme_name().cloned();
            }
            Some(Reached::Question(attempt, failure)) => {
                let target = attempt.place.target.clone();
                flags.is_asking.store(true, Ordering::Relaxed);
                let answered = opener.ask(*attempt, &failure);
                flags.is_asking.store(false, Ordering::Relaxed);
                match answered {
                    Ok(attempt) => next = attempt,
                    Err(failure) => refuse(&events, &target, failure.line),
                }
            }
            Some(Reached::Refused(_)) | None => break,
        }
    }
    Ok(())
}

fn refuse(events: &EventBuffer, target: &str, why: String) {
    events.emit(Message::Action(ActionEvent::Refused { what: format!("open {target}"), why }));
}

/// Opens the rows that the screen asks for, until one of them needs the terminal.
async fn open_rows(
    opener: &Opener<'_>,
    first: Option<Attempt>,
    mut asked: mpsc::Receiver<Intent>,
    events: &EventBuffer,
) -> Reached {
    let start = |attempt: Option<Attempt>| {
        let reach =
            |attempt: Attempt| async { (attempt.place.target.clone(), opener.reach(attempt).await) };
        Box::pin(attempt.map_or_else(Fuse::terminated, |attempt| reach(attempt).fuse()))
    };
    let mut opening = start(first);
    loop {
        tokio::select! {
            (target, reached) = &mut opening => match reached {
                Reached::Refused(why) => refuse(events, &target, why),
                reached => return reached,
            },
            Some(intent) = asked.recv() => {
                let Intent::Open(place) = intent else { continue };
                let attempt = place.and_then(|place| {
                    let target = place.target.clone();
                    opener.attempt(place).map_err(|why| refuse(events, &target, why)).ok()
                });
                opening = start(attempt);
            }
        }
    }
}

/// Samples the fleet and publishes its views, until no screen is left.
async fn sample(
    setup: &FleetSetup,
    state: &State,
    views: &watch::Sender<FleetView>,
    flags: &Flags,
) -> Outcome {
    let mut signals = QuitSignals::new().map_err(Failure::failed)?;
    let began = Instant::now();
    let publish = async {
        loop {
            let is_filling = began.elapsed() < FIRST_ANSWERS && views.borrow().awaited > 0;
            tokio::select! {
                () = sleep(if is_filling { BETWEEN_FIRST_VIEWS } else { BETWEEN_VIEWS }) => {}
                () = views.closed() => return,
                _ = signals.next() => quit(flags),
            }
            views.send_replace(state.view());
        }
    };
    state.watch_while(setup, publish).await;
    Ok(())
}

fn quit(flags: &Flags) {
    flags.must_quit.store(true, Ordering::Relaxed);
    if flags.is_asking.load(Ordering::Relaxed) {
        let _ = crossterm::terminal::disable_raw_mode();
        std::process::exit(130);
    }
}
