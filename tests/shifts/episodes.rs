//! The episodes of a shift. Each causes a fault, sees that the verdict names it and stays still, and ends it.

use chrono::{TimeDelta, Utc};

use super::application::{FAILING_TYPE, USUAL_RUN_MS};
use super::figures::Figures;
use super::frame::{Frame, Headline};
use super::ledger::{Span, State};
use super::shift::Shift;
use super::tables::Unknown;

/// Beyond the default limit, and too short for a page.
const LATE: TimeDelta = TimeDelta::seconds(70);
/// Esc as the terminal reports it without doubt.
const ESC: &str = "\u{1b}[27u";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Episode {
    /// The workers stop, jobs pile up, and the workers return and catch up.
    Backlog,
    /// The workers stop, `w` drains while jobs keep arriving, `w` stops it, and the workers return.
    Drain,
    /// A worker is killed in mid-job, and `r` releases its job.
    Crash,
    /// One type fails, somebody fixes the cause, and `a` retries.
    Failure,
    /// The workers lose their connections, and come back.
    Cut,
    /// Workers leave, and others with new names start.
    Deploy,
}

impl Episode {
    pub const ALL: [Self; 6] =
        [Self::Backlog, Self::Drain, Self::Crash, Self::Failure, Self::Cut, Self::Deploy];

    pub async fn play(self, shift: &mut Shift) {
        match self {
            Self::Backlog => backlog(shift).await,
            Self::Drain => drain(shift).await,
            Self::Crash => crash(shift).await,
            Self::Failure => failure(shift).await,
            Self::Cut => cut(shift).await,
            Self::Deploy => deploy(shift).await,
        }
    }
}

/// Returns the workers' names.
async fn stop_with_backlog(shift: &mut Shift, jobs: usize) -> Vec<String> {
    let names = shift.application.stop_workers().await;
    shift.application.add_backlog(jobs, LATE).await;
    // These jobs are late at once. But workers count as gone only after some seconds, in which they could reconnect.
    tokio::time::sleep(std::time::Duration::from_secs(8)).await;
    let is_about_workers = |headline: &Headline| {
        headline.title.contains("no job starts") || headline.title.contains("no worker")
    };
    let headline = shift.steady_fault("the workers are gone", is_about_workers).await;
    assert!(!headline.keys.starts_with('['), "a place is no step: {}", headline.keys);
    if headline.keys.contains('[') {
        look_where_the_key_leads(shift, &headline).await;
    }
    names
}

async fn backlog(shift: &mut Shift) {
    let names = stop_with_backlog(shift, 200).await;
    shift.until("no claims", |frame, _| Figures::of(frame).shows_no_claims()).await;
    shift.application.bring_back(names).await;
    let back_at = Utc::now();
    shift
        .until("the backlog's sentence says that it shrinks", |frame, _| {
            frame.verdict().contains("catching up")
        })
        .await;
    let are_claims_compared = |frame: &Frame| frame.read_in().is_some_and(|span| span.from > back_at);
    shift
        .until("all figures in the backlog", |frame, _| {
            are_claims_compared(frame) && Figures::of(frame).are_complete(&shift.unknown)
        })
        .await;
    shift.application.set_run_ms(0);
    let last = shift.application.ledger().last_id();
    shift.until("the backlog is gone", |_, ledger| ledger.is_done_up_to(last)).await;
    shift.application.set_run_ms(USUAL_RUN_MS);
}

async fn drain(shift: &mut Shift) {
    let names = stop_with_backlog(shift, 20).await;
    let began = Utc::now();
    std::fs::write(&shift.drained, "").unwrap();
    shift.compares_figures = false;
    shift.screen.press("w");
    let frame = shift
        .until("the first step, or a question", |frame, _| frame.has("run one job") || frame.has("DELETE"))
        .await;
    if frame.has("DELETE") {
        shift.screen.press("2");
        shift.until_shown("run one job").await;
    }
    shift.screen.press("\r");
    shift.until_shown("Enter go on with all jobs").await;
    shift.screen.press("\r");

    let file = shift.drained.clone();
    let drained = || -> Vec<i64> {
        std::fs::read_to_string(&file).unwrap().lines().map(|id| id.parse().unwrap()).collect()
    };
    shift.until("the drain has caught up", |frame, _| frame.is_plain() && frame.is_healthy()).await;
    shift
        .keeps("no warning about the drain's own polling", |frame| !frame.verdict().contains("wake-up"))
        .await;
    let last = shift.application.ledger().last_id();
    shift.until("the drain takes new jobs", |_, _| drained().contains(&last)).await;
    shift.screen.press("w");
    shift
        .until("the drain has stopped", |frame, _| {
            frame.text.lines().next().unwrap().contains("worker stopped")
        })
        .await;

    {
        let _settled = shift.application.settle().await;
        let mut ledger = shift.application.ledger();
        for id in drained() {
            ledger.change(id, State::Held("pgwake".to_owned()), Span::since(began), None);
            ledger.change(id, State::Done, Span::since(began), None);
            let job = ledger.jobs.get_mut(&id).unwrap();
            job.runs += 1;
            job.successes += 1;
        }
    }
    shift.application.bring_back(names).await;
    let back_at = Utc::now();
    shift
        .until("figures from after the drain", |frame, _| {
            frame.read_in().is_some_and(|span| span.from > back_at)
        })
        .await;
    shift.compares_figures = true;
}

async fn crash(shift: &mut Shift) {
    let (name, ids) = shift.application.kill_a_worker().await;
    let headline = shift.steady_fault("the dead worker's jobs", |_| true).await;
    if !shift.unknown.contains(&Unknown::Holders) {
        shift.until("the holder is named", |frame, _| Figures::of(frame).names_holder(&name)).await;
    }
    // A release that needs a look isn't offered in the headline, but works all the same.
    let key = ["r", "K"].into_iter().find(|key| headline.keys.starts_with(key)).unwrap_or("r");
    shift.screen.press(key);
    let before = Span::from_now();
    for id in &ids {
        shift.application.ledger().change(*id, State::Ready, before, None);
    }
    confirm(shift).await;
    read_result(shift).await;
    shift
        .until("the jobs have run again", |_, ledger| {
            ids.iter().all(|id| *ledger.jobs[id].state() == State::Done)
        })
        .await;
    shift.application.start_new_worker().await;
}

async fn failure(shift: &mut Shift) {
    shift.application.let_type_fail(true);
    shift.steady_fault("the failing type", |headline| headline.title.contains(FAILING_TYPE)).await;
    shift.screen.press("f");
    shift
        .until("its cause", |frame, _| frame.panel("Why jobs failed").concat().contains("card declined"))
        .await;
    shift.screen.press("1");
    shift.application.let_type_fail(false);
    if shift.table.reset_attempts.is_none() {
        shift.until("the retry is offered", |frame, _| frame.verdict().contains("a retry")).await;
    }
    let failed = shift.application.ledger().ids_in(|state| *state == State::Failed);
    let before = Span::from_now();
    for id in &failed {
        shift.application.ledger().change(*id, State::Ready, before, None);
    }
    if let Some(sql) = shift.table.reset_attempts {
        shift.application.run_for(sql, &failed).await;
    } else {
        shift.screen.press("a");
        confirm(shift).await;
        read_result(shift).await;
    }
    shift
        .until("the failed jobs are done", |_, ledger| {
            failed.iter().all(|id| *ledger.jobs[id].state() == State::Done)
        })
        .await;
}

async fn cut(shift: &mut Shift) {
    let frame = shift.until("the reconnects so far", |frame, _| frame.read_in().is_some()).await;
    let expected = Figures::of(&frame).reconnects.unwrap() + shift.application.worker_names().len() as u64;
    shift.application.cut_connections();
    shift
        .until(&format!("{expected} reconnects"), |frame, _| {
            Figures::of(frame).reconnects >= Some(expected)
        })
        .await;
}

async fn deploy(shift: &mut Shift) {
    for _ in shift.application.stop_workers().await {
        shift.application.start_new_worker().await;
    }
}

/// For a key such as `[4] workers`.
async fn look_where_the_key_leads(shift: &mut Shift, headline: &Headline) {
    let (key, screen) =
        headline.keys.split_once('[').and_then(|(_, keys)| keys.split_once("] ")).expect(&headline.keys);
    shift.screen.press(key);
    // The lists of the shared page have their key in the title.
    let title = match key {
        "3" => format!("╭ {key} {screen}"),
        "4" | "5" => format!("├ {key} {screen}"),
        _ => format!("╭ {screen}"),
    };
    shift
        .until(&title, |frame, _| !frame.has("│ Reconnects") && frame.text.to_lowercase().contains(&title))
        .await;
    shift.screen.press("1");
    shift.until_shown("│ Reconnects").await;
}

/// Confirms the open preview, and types what it asks for.
async fn confirm(shift: &mut Shift) {
    let frame =
        shift.until("a preview", |frame, _| frame.has("Enter confirm") || frame.has(" to confirm: ")).await;
    if let Some((before, _)) = frame.text.split_once(" to confirm: ") {
        shift.screen.press(before.rsplit_once("Type ").unwrap().1);
        shift.until_shown("Enter confirm").await;
    }
    shift.screen.press("\r");
}

async fn read_result(shift: &mut Shift) {
    let has_line = |frame: &Frame| frame.text.lines().last().is_some_and(|line| line.starts_with(" ✔ "));
    let result = shift.until("the result", |frame, _| has_line(frame) || frame.has("│ ✔ ")).await;
    // A dialog stays if other jobs were left alone. Any key ends the line.
    shift.screen.press(if has_line(&result) { "1" } else { ESC });
    shift.until("the dashboard", |frame, _| frame.is_plain()).await;
}
