//! Sets up the terminal for the dashboard and restores it exactly once, even after a panic.

use std::io::{self, BufWriter, IsTerminal, Stdout, Write};
use std::mem::ManuallyDrop;
use std::os::fd::AsFd;
use std::panic::PanicHookInfo;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, Once, PoisonError, TryLockError};
use std::time::{Duration, Instant};

use crossterm::clipboard::CopyToClipboard;
use crossterm::cursor::{Hide, Show};
use crossterm::event::{
    DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture,
};
use crossterm::style::Print;
use crossterm::terminal::{
    BeginSynchronizedUpdate, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen,
    disable_raw_mode, enable_raw_mode,
};
use crossterm::{execute, queue};
use ratatui::backend::CrosstermBackend;
use ratatui::{Frame, Terminal};
use tokio::sync::Notify;

/// Whether the terminal is set up for us. Whoever clears this flag restores the terminal.
static ENTERED: AtomicBool = AtomicBool::new(false);

/// Whether mouse events are switched on.
static MOUSE: AtomicBool = AtomicBool::new(false);

/// Whether a panic has happened on any thread since [`watch_panics`].
static PANICKED: AtomicBool = AtomicBool::new(false);
/// Whether its report has been printed, so that the program may end.
static REPORTED: AtomicBool = AtomicBool::new(false);

/// Wakes [`panicked`] after a panic.
static PANIC: Notify = Notify::const_new();

/// Locked while a frame is written, so that nobody restores the terminal in the middle of it.
static WRITING: Mutex<()> = Mutex::new(());

/// The panic hook is installed once per process, because hooks can't be removed from a chain.
static HOOK: Once = Once::new();

#[derive(Debug, thiserror::Error)]
pub enum TerminalError {
    /// Input or output is a pipe or a file.
    #[error("{0} is not a terminal")]
    NotATerminal(&'static str),
    /// `TERM=dumb` cannot place a cursor.
    #[error("TERM=dumb can't show a screen")]
    Dumb,
    #[error("the terminal failed: {0}")]
    Io(#[from] io::Error),
}

pub struct Guard {
    /// Never dropped: if the terminal is gone, ratatui's drop tries to print an error, and that panics.
    terminal: ManuallyDrop<Terminal<CrosstermBackend<BufWriter<Stdout>>>>,
    /// Whether the next frame must be drawn in full.
    is_screen_unknown: bool,
}

impl Guard {
    pub fn check() -> Result<(), TerminalError> {
        if !io::stdin().is_terminal() {
            return Err(TerminalError::NotATerminal("standard input"));
        }
        if !io::stdout().is_terminal() {
            return Err(TerminalError::NotATerminal("standard output"));
        }
        if std::env::var_os("TERM").is_some_and(|t| t == "dumb") {
            return Err(TerminalError::Dumb);
        }
        Ok(())
    }

    /// Switches to raw mode, the alternate screen and bracketed paste, and hides the cursor. Call [`watch_panics`]
    /// first.
    pub fn enter() -> Result<Self, TerminalError> {
        Self::check()?;
        enable_raw_mode()?;
        // from here on, a failure must restore the terminal
        ENTERED.store(true, Ordering::SeqCst);
        let entered = (|| {
            execute!(io::stdout(), EnterAlternateScreen, EnableBracketedPaste, Hide)?;
            // a frame is one write, not a line at a time
            Terminal::new(CrosstermBackend::new(BufWriter::with_capacity(64 * 1024, io::stdout())))
        })();
        match entered {
            Ok(terminal) => Ok(Self { terminal: ManuallyDrop::new(terminal), is_screen_unknown: false }),
            Err(e) => {
                leave();
                Err(e.into())
            }
        }
    }

    /// Switches mouse events on. Text can then no longer be selected as usual.
    pub fn take_mouse(&mut self) -> io::Result<()> {
        MOUSE.store(true, Ordering::SeqCst);
        execute!(io::stdout(), EnableMouseCapture)
    }

    /// Restores the terminal for the shell until [`Guard::take_again`].
    pub fn give_back(&mut self) {
        let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
        leave();
    }

    /// Sets up the terminal again after [`Guard::give_back`]. The next frame is drawn in full.
    pub fn take_again(&mut self) -> io::Result<()> {
        let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
        if PANICKED.load(Ordering::SeqCst) {
            return Ok(());
        }
        // the shell may have changed modes; crossterm only enters raw mode again after leaving it
        disable_raw_mode()?;
        enable_raw_mode()?;
        ENTERED.store(true, Ordering::SeqCst);
        let mut out = io::stdout();
        execute!(out, EnterAlternateScreen, EnableBracketedPaste, Hide)?;
        if MOUSE.load(Ordering::SeqCst) {
            execute!(out, EnableMouseCapture)?;
        }
        self.redraw()
    }

    /// Runs `output` unless the terminal was restored, and keeps it from being restored meanwhile.
    fn write(&mut self, output: impl FnOnce(&mut Self) -> io::Result<()>) -> io::Result<()> {
        let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
        if ENTERED.load(Ordering::SeqCst) { output(self) } else { Ok(()) }
    }

    /// Draws the next frame in full, whatever the terminal shows now.
    pub fn redraw(&mut self) -> io::Result<()> {
        self.is_screen_unknown = true;
        Ok(())
    }

    /// Discards ratatui's copy of the screen. `Terminal::clear` would query the cursor position and read the response
    /// from the same stream as key presses.
    fn forget(&mut self) -> io::Result<()> {
        let size = self.terminal.size()?;
        self.terminal.resize(size.into())
    }

    /// Copies `text` to the clipboard of the terminal (OSC 52), which also works over SSH.
    pub fn copy(&mut self, text: &str) -> io::Result<()> {
        self.write(|g| execute!(g.terminal.backend_mut(), CopyToClipboard::to_clipboard_from(text)))
    }

    pub fn ring(&mut self) -> io::Result<()> {
        self.write(|g| execute!(g.terminal.backend_mut(), Print('\x07')))
    }

    /// Draws one frame, as a synchronised update where the terminal supports it.
    pub fn draw(&mut self, render: impl FnOnce(&mut Frame<'_>)) -> io::Result<()> {
        self.write(|g| {
            queue!(g.terminal.backend_mut(), BeginSynchronizedUpdate)?;
            // This clears the screen, so it belongs inside the update.
            if std::mem::take(&mut g.is_screen_unknown) {
                g.forget()?;
            }
            g.terminal.draw(render)?;
            execute!(g.terminal.backend_mut(), EndSynchronizedUpdate)
        })
    }

    pub fn size(&self) -> io::Result<(u16, u16)> {
        let size = self.terminal.size()?;
        Ok((size.width, size.height))
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        leave();
    }
}

/// Restores the terminal, unless that has happened already.
fn leave() {
    if !ENTERED.swap(false, Ordering::SeqCst) {
        return;
    }
    // errors don't matter: if the terminal is gone, there is nothing to restore
    let mut out = io::stdout();
    if MOUSE.load(Ordering::SeqCst) {
        let _ = execute!(out, DisableMouseCapture);
    }
    let _ = execute!(out, EndSynchronizedUpdate, DisableBracketedPaste, LeaveAlternateScreen, Show);
    let _ = disable_raw_mode();
    let _ = out.flush();
}

/// Restores the terminal, reports the panic and ends the dashboard, whichever thread panicked. Otherwise the dashboard
/// would draw over the restored terminal.
fn on_panic(info: &PanicHookInfo<'_>, report: &dyn Fn(&PanicHookInfo<'_>)) {
    PANICKED.store(true, Ordering::SeqCst);
    if ENTERED.load(Ordering::SeqCst) {
        // Let the current frame finish. Time out in case this thread panicked while drawing and holds the lock itself.
        let until = Instant::now() + Duration::from_millis(100);
        let _writing = loop {
            match WRITING.try_lock() {
                Ok(lock) => break Some(lock),
                Err(TryLockError::Poisoned(lock)) => break Some(lock.into_inner()),
                Err(TryLockError::WouldBlock) if Instant::now() < until => {
                    std::thread::sleep(Duration::from_millis(2));
                }
                Err(TryLockError::WouldBlock) => break None,
            }
        };
        leave();
    }
    report(info);
    REPORTED.store(true, Ordering::SeqCst);
    PANIC.notify_one();
}

/// Installs a panic hook that restores the terminal first and then wakes [`panicked`]. Call it before starting threads.
/// Further calls do nothing.
pub fn watch_panics() {
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| on_panic(info, &*before)));
    });
}

/// Waits for a panic on any thread since [`watch_panics`].
pub async fn panicked() {
    while !REPORTED.load(Ordering::SeqCst) {
        PANIC.notified().await;
    }
}

/// Whether the terminal of standard input still exists. Some terminals close without a SIGHUP, and the program would
/// run on without a user.
pub fn is_alive() -> bool {
    rustix::termios::tcgetattr(io::stdin()).is_ok()
}

/// Whether an output was a terminal that has been closed.
pub fn is_closed(output: impl AsFd) -> bool {
    matches!(rustix::termios::tcgetattr(output), Err(rustix::io::Errno::IO))
}
