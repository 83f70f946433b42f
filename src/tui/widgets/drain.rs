//! Draws the steps of a drain, and what it did to its first job. `drain_plan.rs` draws the first step.

use super::drain_plan;
use super::place::place;
use super::rows::{Rows, key_hints, push_field, push_wrapped, scroll};
use crate::config::keys::Action;
use crate::model::{FailedRuns, FirstJob, JobAction};
use crate::text::{clean, counted, fit, fit_middle, sentence, width};
use crate::tui::state::{DrainStage, DrainView};
use crate::tui::{Role, Ui};

pub(super) fn title(ui: Ui<'_>, view: &DrainView, cells: usize) -> String {
    let step = match view.stage {
        DrainStage::Refused(_) => return "Can't start a worker here".to_owned(),
        DrainStage::Failed { is_trial: false, .. }
        | DrainStage::KeepsFailing(_)
        | DrainStage::FailedWithoutRule(_) => "stopped",
        DrainStage::Failed { .. } | DrainStage::Trying | DrainStage::Tried(_) => "step 2 of 3",
        _ => "step 1 of 3",
    };
    let target = place(ui, &view.queues.join(", "));
    let room = cells.saturating_sub(width("Drain  · ") + width(step) + 2);
    format!("Drain {} · {step}", fit_middle(&target, width(&target).min(room)))
}

pub(super) fn rows(ui: Ui<'_>, view: &DrainView, cells: usize, room: usize) -> Rows {
    let mut rows = Rows::new();
    let mut keys = vec![("Esc", "back")];
    // A command from a flag or the configuration stays as it is.
    let change = ("c", if ui.app.setup().asks_for_command { "change the command" } else { "step 1" });
    match &view.stage {
        DrainStage::Unread | DrainStage::Reading | DrainStage::Changing(_) | DrainStage::AskingForRule => {
            push_wrapped(ui, &mut rows, "comparing pgwake's writes with the rows …", Role::Dim, cells)
        }
        DrainStage::Reviewed => return drain_plan::rows(ui, view, cells, room),
        DrainStage::Differs => {
            for harm in view.plan.reviews.iter().flat_map(|review| &review.harms) {
                push_wrapped(ui, &mut rows, &sentence(&harm.text), Role::Warn, cells);
                rows.push(Vec::new());
            }
            push_wrapped(ui, &mut rows, "No job has run yet. Is that intended?", Role::Text, cells);
            keys = vec![("i", "it's intended, go on"), ("c", "step 1"), ("Esc", "stop")];
        }
        DrainStage::CheckingCommand => {
            push_wrapped(ui, &mut rows, "checking the command …", Role::Dim, cells)
        }
        DrainStage::Confirmed | DrainStage::Saving => {
            push_wrapped(ui, &mut rows, "saving the profile …", Role::Dim, cells)
        }
        DrainStage::Refused(why) => {
            push_wrapped(ui, &mut rows, why, Role::Text, cells);
            if view.tables.len() == 1 {
                keys.insert(0, ("c", "see how the table is read"));
            }
        }
        DrainStage::Failed { job, .. } => {
            let what = format!("Job {} of {} has failed: {}", clean(&job.id), job.queue, job.error);
            push_wrapped(ui, &mut rows, &what, Role::Warn, cells);
            let choice = "The table can't record that, so the row is as it was. If you skip it, it goes on waiting, and \
                          later jobs overtake it.";
            push_wrapped(ui, &mut rows, choice, Role::Text, cells);
            keys = vec![
                ("t", "try again"),
                ("s", "skip it for this run"),
                ("c", "step 1"),
                ("Esc", "stay stopped"),
            ];
        }
        DrainStage::KeepsFailing(runs) | DrainStage::GoingOn { runs, .. } => {
            rows = brake_rows(ui, runs, cells);
            keys = vec![("t", "go on"), change];
            if runs.job_type.is_some() {
                keys.push(("l", "leave this type out"));
            }
            keys.push(("Esc", "stop"));
        }
        DrainStage::FailedWithoutRule(run) => {
            let what = format!("Job {} has failed, and waits again:", run.jobs.join(", "));
            push_wrapped(ui, &mut rows, &clean(&what), Role::Text, cells);
            push_last_rows(ui, &mut rows, &run.error, cells);
            rows.push(Vec::new());
            let doubt = "pgwake doesn't know how your application marks a job as failed for good.";
            push_wrapped(ui, &mut rows, doubt, Role::Text, cells);
            keys = vec![("t", "tell it, and try again"), change, ("Esc", "stop")];
        }
        DrainStage::Trying => {
            push_wrapped(ui, &mut rows, "running one job …", Role::Dim, cells);
            keys = vec![("Esc", "let it finish in the background")];
        }
        DrainStage::Tried(job) => {
            rows = job_rows(ui, job, cells);
            keys = match job.is_done {
                true => vec![("Enter", "go on with all jobs"), ("o", "one more")],
                false => vec![("Enter", "one more"), ("a", "go on with all jobs")],
            };
            keys.extend([("c", "step 1"), ("Esc", "stop")]);
        }
    }
    if rows.len() + 2 > room {
        keys.push(("j k", "more"));
    }
    scroll(ui, rows, view.top, room, key_hints(ui, &keys))
}

/// Why the drain has stopped, and what it has recorded.
fn brake_rows(ui: Ui<'_>, runs: &FailedRuns, cells: usize) -> Rows {
    let mut rows = Rows::new();
    let why = sentence(&clean(&runs.summary()));
    push_wrapped(ui, &mut rows, &format!("{}:", why.trim_end_matches('.')), Role::Text, cells);
    push_last_rows(ui, &mut rows, &runs.error, cells);
    rows.push(Vec::new());
    let mut effects = Vec::new();
    if let Some(failed) = runs.about_failed_for_good() {
        let keys = ui.app.keys();
        let (list, retry) = (keys.key_text(Action::Causes), keys.key_text(Action::Job(JobAction::Retry)));
        let them = if runs.failed_for_good == 1 { "it" } else { "them" };
        let sample = ui.app.sample().filter(|sample| sample.queue == runs.queue);
        let way_back = match sample.is_some_and(|sample| sample.ways.refused.contains(&JobAction::Retry)) {
            true => format!("pgwake can't retry {them} in this table."),
            false => format!("To bring {them} back, press {list} on the dashboard, and then {retry}."),
        };
        effects.push(format!("{failed}. {way_back}"));
    }
    if let Some(used) = runs.about_attempts() {
        effects.push(format!(
            "{} If you go on, each gets one more try, and is then skipped.",
            sentence(&clean(&used))
        ));
    }
    if !runs.skipped.is_empty() {
        let jobs = counted(runs.skipped.len() as u64, "earlier job");
        effects.push(format!("Skipped until you start again from step 1: {jobs}."));
    }
    if runs.are_scattered {
        effects.push(format!(
            "If you go on, only {} failures in a row stop the drain again.",
            FailedRuns::IN_A_ROW
        ));
    }
    for text in effects {
        push_wrapped(ui, &mut rows, &text, Role::Text, cells);
    }
    rows
}

fn job_rows(ui: Ui<'_>, job: &FirstJob, cells: usize) -> Rows {
    let mut rows = Rows::new();
    push_wrapped(ui, &mut rows, &job.outcome, if job.is_done { Role::Text } else { Role::Warn }, cells);
    if job.is_done && ui.app.setup().runs.as_deref().is_some_and(has_curl_without_fail) {
        let warning = "Without --fail, curl exits with 0 even if the server refuses a request. Such a job is marked as done.";
        push_wrapped(ui, &mut rows, warning, Role::Warn, cells);
    }
    for (name, output) in [("output", &job.stdout), ("error", &job.stderr)] {
        if !output.is_empty() {
            push_wrapped(
                ui,
                &mut rows,
                &format!("The command wrote to standard {name}:"),
                Role::Text,
                cells,
            );
            push_last_rows(ui, &mut rows, output, cells);
        }
    }
    if !job.changes.is_empty() {
        let names =
            job.changes.iter().map(|change| width(&change.column)).fold(10, usize::max).min(cells / 3);
        let values = cells.saturating_sub(names + 4) / 2;
        let line = |column: &str, before: &str, after: &str, role: Role| {
            let both = format!("  {}  {}", fit(before, values), fit(after, values));
            vec![ui.piece(fit(column, names), Role::Dim), ui.piece(both, role)]
        };
        rows.extend([Vec::new(), line("", "before", "after", Role::Dim)]);
        for change in &job.changes {
            rows.push(line(&change.column, &change.before, &change.after, Role::Text));
        }
    }
    if !job.unchanged.is_empty() {
        rows.push(Vec::new());
        push_field(ui, &mut rows, "unchanged", &job.unchanged.join(", "), Role::Text, cells);
    }
    rows
}

/// A command's output may be long, and its end says the most.
fn push_last_rows(ui: Ui<'_>, rows: &mut Rows, output: &str, cells: usize) {
    const MOST: usize = 5;
    let mut all = Rows::new();
    for line in output.lines() {
        push_wrapped(ui, &mut all, &clean(line), Role::Warn, cells);
    }
    if all.len() > MOST {
        all.splice(..=all.len() - MOST, [vec![ui.piece("…", Role::Dim)]]);
    }
    rows.extend(all);
}

/// Whether the line has the word `curl`, and no option after it that makes curl fail on an HTTP error.
fn has_curl_without_fail(line: &str) -> bool {
    let is_in_word = |c: char| c.is_alphanumeric() || "-_.".contains(c);
    let mut words = line.split(|c| !is_in_word(c)).skip_while(|word| *word != "curl").peekable();
    let makes_it_fail = |word: &str| match word.strip_prefix('-') {
        Some("-fail" | "-fail-with-body") => true,
        Some(letters) => letters.contains('f') && letters.chars().all(|c| c.is_ascii_alphanumeric()),
        None => false,
    };
    words.peek().is_some() && !words.any(makes_it_fail)
}

#[cfg(test)]
mod tests {
    use super::has_curl_without_fail;

    #[test]
    fn only_curl_without_an_option_to_fail_gets_a_warning() {
        for line in [
            "curl -sS -d @- http://a/b-f",
            "/usr/bin/curl -F file=@- http://a",
            "test -f token && curl --form a=b --fail-early http://a",
            "bash -c \"jq .|curl http://a\"",
        ] {
            assert!(has_curl_without_fail(line), "{line}");
        }
        for line in [
            "curl -f http://a",
            "curl http://a -sSfL4",
            "curl --fail-with-body http://a",
            "./curl.sh",
            "./send",
        ] {
            assert!(!has_curl_without_fail(line), "{line}");
        }
    }
}
