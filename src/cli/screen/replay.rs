//! `pgwake replay`: plays a recording on the screen.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;

use super::event_loop::{self, Appearance, ScreenError};
use super::player::Player;
use super::screenshot;
use super::source::Source;
use crate::cli::options::settings;
use crate::cli::{Failure, Outcome, block_on};
use crate::text::parse_time;

#[derive(Debug, Args)]
pub struct ReplayArgs {
    /// A recording made with `--record`.
    #[arg(value_name = "RECORDING")]
    pub recording: PathBuf,
    /// Start this long after the beginning of the recording.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub at: Option<Duration>,
    #[command(flatten)]
    pub appearance: Appearance,
}

pub(in crate::cli) fn run(connect: &crate::cli::Connect, args: &ReplayArgs) -> Outcome {
    let (about, events) = screenshot::open_recording(&args.recording)?;
    let mut player = Player::new(about, events.clone(), &[], Instant::now())?;
    if let Some(at) = args.at {
        player.jump(player.playback.begin() + at);
    }
    let outcome = play(connect, player, &args.appearance);
    screenshot::report_damage(&args.recording, &events);
    outcome
}

pub(in crate::cli) fn play(
    connect: &crate::cli::Connect,
    player: Player,
    appearance: &Appearance,
) -> Outcome {
    crate::tui::terminal::Guard::check().map_err(|e| Failure::usage(ScreenError::NoTerminal(e)))?;
    let options = settings::screen_options(&settings::load(connect)?, appearance, player.start);
    block_on(async {
        event_loop::show(Source::Replay(Box::new(player)), options).await.map_err(Failure::failed)
    })
}
