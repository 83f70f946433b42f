//! What a person has chosen for each queue's worker. It's kept while the dashboard is open, and never applies to another queue.

use std::collections::BTreeMap;

use super::App;
use super::dialogs::drain_plan::DrainPlan;
use crate::model::LeftOut;

/// By table, because saving a profile may rename its queue.
#[derive(Clone, Debug, Default)]
pub(super) struct WorkChoices(BTreeMap<String, Choices>);

#[derive(Clone, Debug, Default)]
struct Choices {
    command: String,
    left_out: Vec<String>,
    jobs_at_once: Option<usize>,
}

fn table_of(app: &App, queue: &str) -> Option<String> {
    let facts = app.world.server.as_ref()?.queues.iter().find(|facts| facts.name == queue)?;
    Some(facts.relation.clone())
}

fn choices<'a>(app: &'a App, queue: &str) -> Option<&'a Choices> {
    app.work_choices.0.get(&table_of(app, queue)?)
}

fn change(app: &mut App, queue: &str, edit: impl FnOnce(&mut Choices)) {
    if let Some(table) = table_of(app, queue) {
        edit(app.work_choices.0.entry(table).or_default());
    }
}

/// Empty if none was typed for these queues.
pub(super) fn command(app: &App, queues: &[String]) -> String {
    let chosen = queues.first().and_then(|queue| choices(app, queue));
    chosen.map(|chosen| chosen.command.clone()).unwrap_or_default()
}

pub(super) fn keep_command(app: &mut App, queues: &[String]) {
    let command = app.setup.typed_command.clone();
    for queue in queues {
        change(app, queue, |chosen| chosen.command.clone_from(&command));
    }
}

/// The first step of a drain, as it was left.
pub(super) fn plan(app: &App, queues: &[String]) -> DrainPlan {
    let mut plan = DrainPlan { last_command: command(app, queues), ..DrainPlan::default() };
    for queue in queues {
        let Some(chosen) = choices(app, queue) else { continue };
        plan.jobs_at_once = plan.jobs_at_once.or(chosen.jobs_at_once);
        for job_type in &chosen.left_out {
            plan.left_out.push(LeftOut { queue: queue.clone(), job_type: job_type.clone() });
        }
    }
    plan
}

pub(super) fn keep_plan(app: &mut App, queues: &[String], plan: &DrainPlan) {
    for queue in queues {
        let of_queue = plan.left_out.iter().filter(|left| left.queue == *queue);
        change(app, queue, |chosen| {
            chosen.jobs_at_once = plan.jobs_at_once;
            chosen.left_out = of_queue.map(|left| left.job_type.clone()).collect();
        });
    }
}
