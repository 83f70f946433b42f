//! A problem in full: its cause, the next steps, its damage, its error or its stuck jobs, and its consequences.

use std::collections::HashSet;

use super::page::{Page, without_error};
use crate::config::keys::Action;
use crate::diagnosis::views::quieting::Quieting;
use crate::diagnosis::views::work::describe_work;
use crate::diagnosis::{Level, Problem, Remedy, ShownFacts, Stage, Story, StuckJobs};
use crate::model::Holder;
use crate::model::JobAction;
use crate::text::{age, counted};
use crate::tui::Role;
use crate::tui::hints::{is_allowed, key_label, usable, would_help};
use crate::tui::widgets::rows::key_hints;

const MOST_JOBS: usize = 50;

pub(super) fn problem(page: &mut Page<'_>, row: &Problem) -> String {
    let app = page.ui.app;
    let summary = &row.summary;
    let now = app.server_now(page.ui.now);
    let since = row.since.map(|since| {
        format!("{}{}", app.short_clock(since.at, now), if since.or_earlier { " or earlier" } else { "" })
    });
    let evidence = without_error(&summary.evidence, summary.error.as_ref());
    // The verdict has the sentence of the worst problem, and the title, start and damage of each.
    let is_on_screen = !page.is_in_full();
    let is_worst = app.problem_rows(page.ui.now).first().is_some_and(|worst| worst.is_same(row));
    let has_sentence = is_on_screen && is_worst && !row.is_quiet();
    let shown = if has_sentence { row.sentence() } else { String::new() };
    for fact in ShownFacts::of(&shown).new_in(&evidence) {
        page.text(fact, Role::Text);
    }
    page.gap();
    let (last, first): (Vec<Remedy>, Vec<Remedy>) =
        usable(page.ui, &summary.remedies).into_iter().partition(|remedy| *remedy == Remedy::GiveUp);
    let facts = app.finding_facts(page.ui.now);
    if let Some(check) = facts.and_then(|facts| row.outside_check(facts))
        && first.is_empty()
        && matches!(row.stage, Stage::Open | Stage::Pending)
    {
        page.text(check, Role::Text);
    }
    for remedy in first {
        offer(page, remedy.key(), describe(row, remedy).as_deref());
    }
    offer(page, row.finding.key(), None);
    for remedy in last {
        offer(page, remedy.key(), describe(row, remedy).as_deref());
    }
    page.gap();
    if !is_on_screen {
        if summary.stuck.is_none() {
            page.text(&summary.damage, Role::Text);
        }
        page.fields([
            ("began", since.unwrap_or_default()),
            ("ended", row.until.map(|until| app.short_clock(until, now)).unwrap_or_default()),
        ]);
    }
    if let Some(stuck) = &summary.stuck {
        stuck_jobs(page, stuck);
    }
    if let Some(error) = &summary.error {
        let cause = summary.cause();
        let whole =
            app.causes().into_iter().find(|it| Some(&it.cause) == cause).and_then(|it| it.example.as_ref());
        let whole = whole.unwrap_or(error);
        // Its first line is in the verdict.
        let rest =
            if has_sentence { whole.split_once('\n').map(|(_, rest)| rest) } else { Some(whole.as_str()) };
        if let Some(text) = rest {
            page.heading("Error");
            page.text(text, Role::Warn);
        }
    }
    let mut said = ShownFacts::of(&summary.evidence);
    for effect in &row.consequences {
        let link = if row.is_proven_cause() { "As a result," } else { "Also:" };
        page.heading(&format!("{link} {}", effect.summary.title));
        page.text(
            &said.rest_of(&without_error(&effect.summary.evidence, summary.error.as_ref())),
            Role::Text,
        );
    }
    if let Some(advice) = row.advice() {
        page.heading("A setting may help");
        page.text(advice, Role::Text);
    }
    if !page.is_in_full() {
        page.gap();
        offer(page, Action::Details, Some("why this level, and how to quiet it"));
        return super::EVIDENCE.to_owned();
    }
    let unserved = facts.and_then(|facts| row.quieting_of_unserved(facts));
    let is_critical = |other: &Problem| other.level() == Level::Critical && !other.is_same(row);
    let would_stay = app.problem_rows(page.ui.now).iter().any(is_critical)
        || row.consequences.iter().any(|it| is_critical(it) && !it.finding.is_about_waiting_jobs());
    if let Some(quieting) = facts
        .and_then(|facts| row.quieting(facts))
        .filter(|it| Some(it) != unserved.as_ref() && !would_stay)
    {
        page.heading("If this is normal");
        configuration(page, &quieting);
    }
    if let Some(quieting) = &unserved {
        page.heading("If nobody is meant to serve this queue");
        offer(page, Action::Job(JobAction::GiveUp), Some("give up its jobs, or else ignore its alerts"));
        configuration(page, quieting);
    }
    // Such a problem has its level whatever the jobs do.
    if matches!(row.finding.story(), Story::Own(_)) && row.finding.level == Level::Critical {
        if row.level() == Level::Critical {
            page.heading("Why it's critical");
            page.text(&row.finding.meaning(), Role::Text);
        }
    } else if !row.is_quiet() {
        work(page);
    }
    summary.title.clone()
}

fn configuration(page: &mut Page<'_>, quieting: &Quieting) {
    let how = if quieting.has_table {
        "Set this in your configuration"
    } else {
        "Add this to your configuration"
    };
    page.text(&format!("{how}, and restart pgwake:"), Role::Dim);
    for line in &quieting.lines {
        page.text(line, Role::Text);
    }
}

/// `None` if the key's own help says it.
fn describe(row: &Problem, remedy: Remedy) -> Option<String> {
    let summary = &row.summary;
    Some(match remedy {
        Remedy::Wake => return None,
        Remedy::StartWorker => "drain the queue with a worker here".to_owned(),
        Remedy::EndSession => format!("end session {}", summary.idle_session?),
        Remedy::Pause => "pause these jobs until the fix".to_owned(),
        Remedy::Release => {
            let stuck = summary.stuck.as_ref()?;
            let condition = if stuck.are_abandoned { "" } else { ", if the worker has ended" };
            format!("release {}{condition}", counted(stuck.jobs, "job"))
        }
        Remedy::Retry if summary.unblocking.is_some() => {
            "retry the failed jobs that are in the way".to_owned()
        }
        Remedy::Retry if summary.is_safe(remedy) => "retry these jobs, a few first".to_owned(),
        Remedy::Retry => "retry the failed jobs, after the fix".to_owned(),
        Remedy::RunNow if summary.unblocking.as_ref().is_some_and(|jobs| jobs.ids.is_some()) => {
            "run the jobs now that are in the way".to_owned()
        }
        Remedy::RunNow if summary.is_safe(remedy) => "run these jobs now".to_owned(),
        Remedy::RunNow => "run the waiting retries now, after the fix".to_owned(),
        Remedy::Postpone => "postpone the flood, so that other jobs get their turn".to_owned(),
        Remedy::GiveUp => match &summary.running_job {
            Some(id) => format!("give up job {id}"),
            None => "give up the waiting jobs of this problem".to_owned(),
        },
    })
}

/// The figures that decide whether the jobs are worth a page.
pub(super) fn work(page: &mut Page<'_>) {
    let Some(facts) = page.ui.app.finding_facts(page.ui.now) else { return };
    if !page.is_in_full() || facts.age_s > facts.longest_pause_s() {
        return;
    }
    let Some(assessment) = page.ui.app.assessment(page.ui.now) else { return };
    let is_critical = page.ui.app.diagnosis(page.ui.now).level == Level::Critical;
    page.heading(if is_critical { "Why it's critical" } else { "What would make it critical" });
    for line in describe_work(&assessment) {
        page.text(&line, Role::Text);
    }
}

fn offer(page: &mut Page<'_>, action: Action, words: Option<&str>) {
    let ui = page.ui;
    if let Some(binding) = ui.app.keys().binding(action)
        && is_allowed(ui, binding)
        && would_help(ui, action)
    {
        let key = binding.keys.first().map(key_label).unwrap_or_default();
        page.rows.push(key_hints(ui, &[(&key, words.unwrap_or(binding.help))]));
    }
}

fn stuck_jobs(page: &mut Page<'_>, stuck: &StuckJobs) {
    let ui = page.ui;
    let Some(sample) = ui.app.sample() else { return };
    let ids: HashSet<&String> = stuck.ids.iter().take(MOST_JOBS).collect();
    page.heading("Stuck jobs");
    for lease in
        sample.leases.value().into_iter().flatten().filter(|lease| ids.contains(&lease.id)).take(ids.len())
    {
        let held =
            lease.known_run_s(sample.taken_at).map(|s| format!("held {}", age(s))).unwrap_or_default();
        let worker = if Holder::is_name(&lease.holder) { lease.holder.as_str() } else { "" };
        page.text(&format!("{}  {}  {held}  {worker}", lease.id, lease.job_type), Role::Text);
    }
    if stuck.jobs > ids.len() as u64 {
        page.text(&format!("and {} more", stuck.jobs - ids.len() as u64), Role::Dim);
    }
}
