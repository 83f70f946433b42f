//! Says in the terminal how far a dashboard's last action got, once the screen is gone.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::cli::print_err;
use crate::model::{ActionEvent, Ended, Event, Preview, Sink};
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
    running: Option<Running>,
    /// The result, if it's of many jobs or came after the screen had closed.
    result: Option<String>,
    is_closed: bool,
    /// The screen that followed the dashboard.
    next_screen: Option<Arc<dyn Sink>>,
}

struct Running {
    target: String,
    jobs: u64,
    is_bulk: bool,
    handled: u64,
    /// The progress of a careful retry.
    step: Option<String>,
}

impl Running {
    fn so_far(&self) -> String {
        match &self.step {
            Some(step) => step.clone(),
            None if self.is_bulk => {
                format!("{} of {} handled", count(self.handled), counted(self.jobs, "job"))
            }
            None => self.target.clone(),
        }
    }
}

impl LastAction {
    pub(in crate::cli) fn begin(&self, preview: &Preview) {
        self.state.lock().running = Some(Running {
            target: preview.target.clone(),
            jobs: preview.jobs.len() as u64,
            is_bulk: preview.can_be_stopped(),
            handled: 0,
            step: None,
        });
    }

    pub(in crate::cli) fn note(&self, event: &Event) {
        let Event::Action(event) = event else { return };
        let mut state = self.state.lock();
        match (event, &mut state.running) {
            (ActionEvent::Progress(jobs), Some(running)) => running.handled = *jobs,
            (ActionEvent::Step(text), Some(running)) => running.step = Some(text.clone()),
            _ => {}
        }
    }

    pub(in crate::cli) fn end(&self, ended: &Ended) {
        let mut state = self.state.lock();
        let is_bulk = state.running.take().is_some_and(|running| running.is_bulk);
        if is_bulk || state.is_closed {
            let queue = if ended.queue.is_empty() { &ended.target } else { &ended.queue };
            state.result = Some(format!("{queue}: {}", ended.text_with_undo()));
        }
        if let Some(screen) = &state.next_screen {
            screen.emit(Event::Action(ActionEvent::Ended(ended.clone())));
        }
        self.ended.notify_all();
    }

    /// Notes that the dashboard has closed. `next_screen` gets a result that is still to come.
    pub(in crate::cli) fn close(&self, next_screen: Option<Arc<dyn Sink>>) {
        let mut state = self.state.lock();
        state.is_closed = true;
        state.next_screen = next_screen;
    }

    /// Waits for an action that is still running, and prints the result. No screen may be open.
    pub(in crate::cli) fn report(&self) {
        let mut state = self.state.lock();
        if let Some(running) = &state.running {
            print_err(format_args!("pgwake: stopping: {}; waiting for the server", running.so_far()));
            self.ended.wait_while_for(&mut state, |state| state.running.is_some(), BATCH_END);
        }
        if let Some(result) = state.result.take() {
            print_err(format_args!("pgwake: {result}"));
        }
        if let Some(running) = state.running.take() {
            let so_far = running.so_far();
            print_err(format_args!("pgwake: {so_far}; the server didn't answer, so more may have changed"));
        }
    }
}
