//! Says in the terminal how far a dashboard's last action got, once the screen is gone.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::cli::print_err;
use crate::model::{ActionEvent, Ended, Message, MessageSink, Preview};
use crate::text::{count, counted};

/// Longer than pgwake waits for a batch.
const BATCH_END: Duration = Duration::from_secs(15);

#[derive(Default)]
pub(in crate::cli) struct LastAction {
    state: Mutex<State>,
    ended: Condvar,
}

#[derive(Default)]
struct State {
    /// Careful retries run beside each other, and beside one other action.
    running: Vec<Running>,
    /// The last result that's of many jobs, and those that came after the screen had closed.
    results: Vec<String>,
    is_closed: bool,
    /// The screen that followed the dashboard.
    next_screen: Option<Arc<dyn MessageSink>>,
}

struct Running {
    target: String,
    jobs: u64,
    is_bulk: bool,
    is_careful: bool,
    handled: u64,
    /// The progress of a careful retry.
    step: Option<String>,
}

impl Running {
    fn so_far(&self) -> String {
        match &self.step {
            Some(step) => step.clone(),
            None if self.is_bulk && !self.is_careful => {
                format!("{} of {} handled", count(self.handled), counted(self.jobs, "job"))
            }
            None => self.target.clone(),
        }
    }
}

impl LastAction {
    pub(in crate::cli) fn begin(&self, preview: &Preview) {
        self.state.lock().running.push(Running {
            target: preview.target.clone(),
            jobs: preview.jobs.len() as u64,
            is_bulk: preview.can_be_stopped(),
            is_careful: preview.is_careful(),
            handled: 0,
            step: None,
        });
    }

    pub(in crate::cli) fn note(&self, event: &Message) {
        let Message::Action(event) = event else { return };
        let mut state = self.state.lock();
        let retries = state.running.iter().filter(|running| running.is_careful).count();
        for running in &mut state.running {
            match event {
                ActionEvent::Progress(jobs) if !running.is_careful => running.handled = *jobs,
                // A step doesn't say which retry it's about.
                ActionEvent::Step(text) if running.is_careful && retries == 1 => {
                    running.step = Some(text.clone())
                }
                _ => {}
            }
        }
    }

    pub(in crate::cli) fn end(&self, ended: &Ended) {
        let mut state = self.state.lock();
        let at = state.running.iter().position(|running| running.target == ended.target);
        let is_bulk = at.is_some_and(|at| state.running.remove(at).is_bulk);
        if is_bulk || state.is_closed {
            if !state.is_closed {
                state.results.clear();
            }
            let queue = if ended.queue.is_empty() { &ended.target } else { &ended.queue };
            state.results.push(format!("{queue}: {}", ended.text_with_commands()));
        }
        if let Some(screen) = &state.next_screen {
            screen.emit(Message::Action(ActionEvent::Ended(ended.clone())));
        }
        self.ended.notify_all();
    }

    /// Notes that the dashboard has closed. `next_screen` gets a result that is still to come.
    pub(in crate::cli) fn close(&self, next_screen: Option<Arc<dyn MessageSink>>) {
        let mut state = self.state.lock();
        state.is_closed = true;
        if !state.running.is_empty() {
            state.results.clear();
        }
        state.next_screen = next_screen;
    }

    /// Waits for an action that is still running, and prints the result. No screen may be open.
    pub(in crate::cli) fn report(&self) {
        let mut state = self.state.lock();
        for running in &state.running {
            print_err(format_args!("pgwake: stopping: {}; waiting for the server", running.so_far()));
        }
        self.ended.wait_while_for(&mut state, |state| !state.running.is_empty(), BATCH_END);
        for result in state.results.drain(..) {
            print_err(format_args!("pgwake: {result}"));
        }
        for running in state.running.drain(..) {
            let so_far = running.so_far();
            print_err(format_args!("pgwake: {so_far}; the server didn't answer, so more may have changed"));
        }
    }
}
