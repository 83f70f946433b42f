//! `pgwake demo --fleet`: a dozen databases on a throwaway PostgreSQL, and their table.

use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::cli::dashboard::network;
use crate::cli::dashboard::{self, DashboardArgs};
use crate::cli::fleet::{self, Selection, State};
use crate::cli::screen::event_loop::Appearance;
use crate::cli::signals::QuitSignals;
use crate::cli::{Connect, Failure, Outcome, print, print_err, runtime};
use crate::config::{FleetSettings, HandlerKind, Settings};
use crate::demo::{FleetDemo, Options};
use crate::export;

/// Shorter than usual, so that people see at once what their keys have changed.
const INTERVAL: Duration = Duration::from_secs(3);
/// How long the final sample waits for a database that hasn't answered yet.
const LAST_ANSWER: Duration = Duration::from_secs(30);

/// The default settings. The look of the screen and the keys stay the user's.
fn demo_settings(user: Settings) -> Settings {
    let Settings { theme, theme_background, ascii, mouse, bell, keys, .. } = user;
    let fleet = FleetSettings { interval: INTERVAL, ..FleetSettings::default() };
    Settings { theme, theme_background, ascii, mouse, bell, keys, fleet, ..Settings::default() }
}

pub(in crate::cli) fn on_screen(connect: &Connect, server: Options, appearance: &Appearance) -> Outcome {
    let args = DashboardArgs {
        handler: Some(HandlerKind::Simulate),
        appearance: appearance.clone(),
        ..DashboardArgs::default()
    };
    let connect = Connect { config: connect.config.clone(), ..Connect::default() };
    let mut options = dashboard::load_options(&connect, None, &args)?;
    *options.settings_mut() = demo_settings(options.settings().clone());
    print_err("pgwake: starting a throwaway PostgreSQL with a dozen databases …");
    let runtime = runtime()?;
    let demo = runtime.block_on(Box::pin(FleetDemo::start(server)))?;
    let selection = Selection::of_demo(options.settings(), demo.conninfo().clone())?;
    let (stop, stopped) = oneshot::channel::<()>();
    let thread = network::thread("demo").spawn(move || {
        runtime.block_on(async {
            let _ = stopped.await;
            demo.shutdown().await
        })
    })?;
    let outcome = fleet::screen::show(&options, &args, &selection);
    drop(stop);
    outcome.and(thread.join().unwrap_or(Ok(())).map_err(Failure::failed))
}

/// Samples the fleet for `time`, and prints what `status --fleet --json` would.
pub(in crate::cli) async fn headless(server: Options, time: Duration) -> Outcome {
    let demo = Box::pin(FleetDemo::start(server)).await?;
    let mut ends = QuitSignals::new()?;
    let selection = Selection::of_demo(&demo_settings(Settings::default()), demo.conninfo().clone())?;
    let state = State::new(&selection);
    let wait = async {
        sleep(time).await;
        state.settled(LAST_ANSWER).await;
    };
    let json = || format!("{:#}\n", state.ask(export::fleet::json));
    let outcome = tokio::select! {
        () = state.watch_while(&selection.setup, wait) => print(&json()),
        name = ends.next() => Err(Failure::failed(format!("stopped by {name}"))),
    };
    outcome.and(demo.shutdown().await.map_err(Failure::failed))
}
