//! Asks the terminal whether its background is light.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use terminal_colorsaurus::{QueryOptions, ThemeMode, theme_mode};

/// Enough for a terminal behind tmux and SSH, and too short to notice.
const PATIENCE: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Background {
    /// False unless the terminal has said so.
    pub is_light: bool,
    /// When the wait ended, if the answer or its rest may still arrive among the keys.
    pub given_up_at: Option<Instant>,
}

/// Asks once in a process. Call it in raw mode, so that a late answer isn't echoed, and before keys are read.
pub(crate) fn background() -> Background {
    static ANSWER: OnceLock<Background> = OnceLock::new();
    *ANSWER.get_or_init(|| {
        // This moves keys that were typed ahead into crossterm's queue. The question would discard them.
        let _ = crossterm::event::poll(Duration::from_millis(1));
        let mut options = QueryOptions::default();
        options.timeout = PATIENCE;
        let began = Instant::now();
        let is_light = matches!(theme_mode(options), Ok(ThemeMode::Light));
        Background { is_light, given_up_at: (began.elapsed() >= PATIENCE).then(Instant::now) }
    })
}
