//! Moves a drain's dialog from stage to stage: sends what each needs, and takes the answers.

use std::time::Duration;

use super::command_view::CommandView;
use super::dialog::Dialog;
use super::drain_plan::PlanLine;
use super::drain_view::{DrainStage, DrainView};
use super::table_view::{Next, TableView};
use super::worker_stop;
use crate::model::{DrainEvent, Embedded, Intent, Now, TableIntent, WriteNeed};
use crate::tui::state::embedded_worker::note_start;
use crate::tui::state::log::drains;
use crate::tui::state::work_choices;
use crate::tui::state::world::Awaited;
use crate::tui::state::{App, notice, refuse};

/// Called after each message.
pub(in crate::tui::state) fn advance(app: &mut App, now: Now) -> Vec<Intent> {
    worker_stop::show(app);
    return_from_table(app);
    let Some(Dialog::Drain(view)) = &app.dialog else { return Vec::new() };
    let mut known = app.world.server.iter().flat_map(|server| &server.queues);
    let is_saved = known.any(|facts| facts.name == view.tables[0] && !facts.is_guessed);
    // A guess is a reason to refuse changes, too.
    let refusal = if is_saved { app.refusal() } else { app.connection_refusal() };
    let Some(Dialog::Drain(view)) = &mut app.dialog else { return Vec::new() };
    match view.stage.clone() {
        DrainStage::Unread => {
            view.enter(DrainStage::Reading);
            vec![Intent::ReviewWork { queues: view.queues.clone(), proposal: view.plan.proposal.clone() }]
        }
        DrainStage::Reviewed => {
            let view = view.clone();
            work_choices::keep_plan(app, &view.queues, &view.plan);
            Vec::new()
        }
        DrainStage::Changing(line) => open_table(view.clone(), Some(line), WriteNeed::Work, app),
        DrainStage::AskingForRule => open_table(view.clone(), None, WriteNeed::Failures, app),
        DrainStage::GoingOn { runs, left_out } => {
            if let Some(why) = refusal {
                view.enter(DrainStage::KeepsFailing(runs));
                refuse(app, "start a worker", &why, now);
                return Vec::new();
            }
            view.plan.left_out.extend(left_out);
            let DrainView { queues, plan, .. } = *view.clone();
            app.dialog = None;
            work_choices::keep_plan(app, &queues, &plan);
            let start = Intent::StartWorker { queues };
            note_start(app, &start);
            vec![Intent::LeaveOut(plan.left_out), Intent::TryOnceMore(runs), start]
        }
        DrainStage::Confirmed if refusal.is_some() => {
            view.plan.trouble = refusal;
            view.enter(DrainStage::Reviewed);
            Vec::new()
        }
        // Otherwise the dashboard has yet to open the profile that was just saved.
        DrainStage::Confirmed if is_saved || view.plan.proposal.is_some() => go_on(app),
        _ => Vec::new(),
    }
}

fn open_table(
    view: Box<DrainView>,
    changes: Option<PlanLine>,
    need: WriteNeed,
    app: &mut App,
) -> Vec<Intent> {
    let queue = view.tables[0].clone();
    let table =
        TableView { queue: queue.clone(), next: Some(Next::Worker(view)), changes, ..TableView::default() };
    app.dialog = Some(Dialog::Table(Box::new(table)));
    vec![Intent::Table(TableIntent::Prepare { queue, need })]
}

/// Takes the next thing that a confirmed plan needs: the command, the saved profile, and then the worker.
fn go_on(app: &mut App) -> Vec<Intent> {
    let Some(Dialog::Drain(view)) = &mut app.dialog else { return Vec::new() };
    if let Some(typed) = view.plan.command.as_ref().map(|command| command.typed.trim().to_owned())
        && typed != app.setup.typed_command
    {
        view.enter(DrainStage::CheckingCommand);
        return vec![Intent::UseCommand(typed)];
    }
    if view.plan.proposal.is_some() {
        view.enter(DrainStage::Saving);
        return vec![Intent::Table(TableIntent::Save { queue: view.tables[0].clone() })];
    }
    let queues = view.queues.clone();
    let mut intents = vec![Intent::LeaveOut(view.plan.left_out.clone())];
    intents.extend(view.plan.jobs_at_once.map(|jobs| Intent::JobsAtOnce { queues: queues.clone(), jobs }));
    let start = if view.runs_all {
        app.dialog = None;
        Intent::StartWorker { queues: queues.clone() }
    } else {
        view.enter(DrainStage::Trying);
        Intent::TryOneJob { queues: view.tables.clone() }
    };
    work_choices::keep_command(app, &queues);
    note_start(app, &start);
    intents.push(start);
    intents
}

/// Closes the dialog about the table once it has nothing left to ask for a drain.
fn return_from_table(app: &mut App) {
    let Some(Dialog::Table(table)) = &mut app.dialog else { return };
    let (Some(Next::Worker(view)), Some(reading)) = (&table.next, &table.reading) else { return };
    let is_busy =
        table.is_waiting || table.answer.is_some() || table.trouble.is_some() || table.changes.is_some();
    if is_busy || table.needs_answer() {
        return;
    }
    let mut view = view.clone();
    view.plan.proposal.clone_from(&reading.proposal);
    view.plan.assumptions.clone_from(&reading.assumptions);
    view.enter(DrainStage::Unread);
    app.dialog = Some(Dialog::Drain(view));
}

pub(in crate::tui::state) fn on_drain(app: &mut App, event: DrainEvent, now: Now) {
    drains::on_drain(&mut app.world, &event);
    match (event, &mut app.dialog) {
        (DrainEvent::Reviewed { queues, reviews }, Some(Dialog::Drain(view)))
            if view.stage == DrainStage::Reading && view.queues == queues =>
        {
            let reviews = match reviews {
                Ok(reviews) => reviews,
                Err(why) => return view.enter(DrainStage::Refused(why)),
            };
            view.plan.show(reviews);
            let typed = CommandView::new(view.plan.last_command.clone());
            let command = view.plan.command.take().unwrap_or(typed);
            view.plan.command = app.setup.asks_for_command.then_some(command);
            view.enter(DrainStage::Reviewed);
        }
        (DrainEvent::Reviewed { .. }, _) => {}
        (DrainEvent::Tried(job), Some(Dialog::Drain(view))) if view.stage == DrainStage::Trying => {
            view.enter(DrainStage::Tried(job))
        }
        (DrainEvent::Failed(job), _) => {
            let is_trial = app.world.is_worker_on_trial;
            worker_stop::on_failure(app, job.queue.clone(), DrainStage::Failed { job, is_trial });
        }
        (DrainEvent::KeepsFailing(runs), _) => {
            worker_stop::on_failure(app, runs.queue.clone(), DrainStage::KeepsFailing(runs))
        }
        (DrainEvent::FailedWithoutRule(run), _) => {
            worker_stop::on_failure(app, run.queue.clone(), DrainStage::FailedWithoutRule(run))
        }
        (DrainEvent::Waits(jobs), _) => {
            let until = now.mono.saturating_add(Duration::from_millis(jobs.left_ms));
            app.world.worker = Embedded::Stopping;
            app.world.awaited = Some(Awaited { jobs, until });
        }
        (DrainEvent::Progress(progress), _) => {
            app.world.drains.insert(progress.queue.clone(), progress);
        }
        (DrainEvent::Tried(job), _) => notice(app, &job.outcome, now),
    }
}

impl DrainView {
    pub(in crate::tui::state) fn on_command_taken(&mut self) {
        if self.stage == DrainStage::CheckingCommand {
            self.enter(DrainStage::Confirmed);
        }
    }

    /// Saving a profile may rename its queue.
    pub(super) fn on_saved(&mut self, queue: &str) {
        if self.stage != DrainStage::Saving {
            return;
        }
        (self.queues, self.tables) = (vec![queue.to_owned()], vec![queue.to_owned()]);
        for left in &mut self.plan.left_out {
            queue.clone_into(&mut left.queue);
        }
        self.plan.proposal = None;
        self.plan.assumptions.clear();
        self.enter(DrainStage::Confirmed);
    }

    /// Ends the dialog's wait, because what it waits for was refused.
    pub(in crate::tui::state) fn on_refusal(&mut self, why: &str) {
        match self.stage {
            DrainStage::CheckingCommand | DrainStage::Saving => {
                (self.plan.trouble, self.plan.line) = (Some(why.to_owned()), PlanLine::Command);
                self.enter(DrainStage::Reviewed);
            }
            DrainStage::Reading | DrainStage::Trying => self.enter(DrainStage::Refused(why.to_owned())),
            _ => {}
        }
    }
}
