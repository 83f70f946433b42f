//! Details of a worker and of a job.

use chrono::{DateTime, Utc};

use super::lease::{expiry_bar, worker_state};
use super::rows::{
    Rows, field, field_text, fields, key_hints, no_longer_listed, plain_text, push_field, push_wrapped,
    scroll,
};
use crate::config::keys::Action;
use crate::diagnosis::why_job_waits::{explain, history};
use crate::model::{
    JobAction, JobDetail, JobFacts, JobState, LibraryWorker, Percentiles, ScanReason, WorkerRow,
};
use crate::text::{age, bytes_count, count, millis, percent};
use crate::tui::paint::Piece;
use crate::tui::screens::jobs;
use crate::tui::state::dialog::JobView;
use crate::tui::state::lists::WorkerLine;
use crate::tui::{Role, Ui};

/// The newest state of a worker, or its last known state if it has left the list.
pub(super) fn worker(ui: Ui<'_>, kept: &WorkerLine, cells: usize) -> Rows {
    let current = ui.app.worker_named(&kept.name);
    let line = current.unwrap_or(kept);
    let now = ui.app.server_now(ui.now);
    let mut rows = Rows::new();
    rows.push(field(ui, "worker", field_text(ui, &line.name, cells)));
    if current.is_none() {
        rows.push(no_longer_listed(ui));
    }
    rows.push(field(ui, "state", vec![worker_state(ui, line)]));
    if let Some(h) = &line.holder {
        let mut held = plain_text(ui, format!("{} held", count(h.held)));
        if h.expired > 0 {
            held.push(ui.piece(format!(", {} expired", count(h.expired)), Role::Critical));
        }
        held.push(ui.piece("   next expiry ", Role::Dim));
        held.extend(expiry_bar(ui, &line.name, h.next_expiry, now));
        rows.push(field(ui, "leases", held));
        if let Some(pid) = h.backend {
            rows.push(field(ui, "backend", plain_text(ui, format!("pid {pid}"))));
        }
    }
    if let Some(report) = &line.row {
        rows.extend(report_rows(ui, report, now, cells));
    } else if let Some(worker) = &line.of_library {
        rows.extend(library_rows(ui, worker, now, cells));
    } else {
        rows.push(Vec::new());
        let text = "It runs jobs but doesn't report to pgwake.workers: it's another program, or the table is \
                    missing. Only its leases are known.";
        push_wrapped(ui, &mut rows, text, Role::Dim, cells);
    }
    rows.extend([Vec::new(), key_hints(ui, &[("Enter", "show its leases"), ("Esc", "back")])]);
    rows
}

fn library_rows(ui: Ui<'_>, w: &LibraryWorker, now: DateTime<Utc>, cells: usize) -> Rows {
    let heartbeat = format!("{} ago, dead after {}", age(w.silent_s(now)), age(w.dead_after_s));
    let known = [
        ("role", w.role.clone()),
        ("host", w.host.clone()),
        ("pid", w.pid.map(|pid| pid.to_string())),
        ("up", w.started_at.map(|at| age((now - at).as_seconds_f64()))),
        ("heartbeat", Some(heartbeat)),
        ("queues", w.queues.as_ref().map(|queues| queues.join(", "))),
    ];
    known
        .into_iter()
        .filter_map(|(name, value)| Some(field(ui, name, field_text(ui, &value?, cells))))
        .collect()
}

fn report_rows(ui: Ui<'_>, r: &WorkerRow, now: DateTime<Utc>, cells: usize) -> Rows {
    let c = &r.counters;
    let n = |n: i64| count(n.max(0).unsigned_abs());
    let percentiles =
        |p: &Percentiles| format!("p50 {}  p95 {}  p99 {}", millis(p.p50), millis(p.p95), millis(p.p99));
    let up = age((now - r.started_at).as_seconds_f64());
    let found: Vec<String> =
        ScanReason::ALL.iter().map(|s| format!("{} {}", s.word(), n(c.found_by(*s)))).collect();
    let mut jobs = format!("done {}  failed {}  lost {}", n(c.jobs_done), n(c.jobs_failed), n(c.jobs_lost));
    if c.jobs_deferred > 0 {
        jobs += &format!("  deferred {}", n(c.jobs_deferred));
    }
    let claims = format!(
        "got {}  empty {}  contended {}  error {}  success {}",
        n(c.claims_got),
        n(c.claims_empty),
        n(c.claims_contended),
        n(c.claims_error),
        c.claim_success().map_or("—".to_owned(), percent)
    );
    let all = [
        ("process", format!("{} pid {}, version {}, up {up}", r.host, r.pid, r.version)),
        ("types", r.types.join(", ")),
        ("found by", found.join("  ")),
        ("jobs", jobs),
        ("claims", claims),
        ("claim", percentiles(&r.claim)),
        ("wake-ups", format!("{}  {}", n(c.wakeups), percentiles(&r.wake_latency))),
        ("reconnects", format!("{}  {}", n(r.reconnects), percentiles(&r.recovery))),
        ("budget", r.budget.word().to_owned()),
    ];
    fields(ui, all, cells)
}

pub(super) fn job(ui: Ui<'_>, view: &JobView, cells: usize, room: usize) -> Rows {
    let hint = if view.payload { "hide the payload" } else { "show the payload" };
    let last = job_keys(ui, view, hint);
    let mut rows = Rows::new();
    let found = view.detail.as_ref().map(|d| (d, d.found.value(), d.found.trouble()));
    if let Some((_, _, Some(why))) = found {
        rows.push(vec![ui.piece(format!("— can't read the job: {why}"), Role::Unknown)]);
    }
    match found {
        None => rows.push(vec![ui.piece("loading …", Role::Dim)]),
        Some((detail, Some(Some(facts)), _)) => push_job(ui, &mut rows, view, detail, facts, cells),
        Some((_, Some(None), _)) => {
            let text = format!(
                "Job {} isn't in queue {}. It may have been deleted, or not added yet.",
                view.id, view.queue
            );
            push_wrapped(ui, &mut rows, &text, Role::Warn, cells);
        }
        Some((_, None, _)) => {}
    }
    scroll(ui, rows, view.top, room, last)
}

/// Adds rows that explain why the job isn't running, followed by its history.
fn push_job(ui: Ui<'_>, rows: &mut Rows, view: &JobView, detail: &JobDetail, f: &JobFacts, cells: usize) {
    // Job details are always live, so use live data from the job's own queue, even if the screen is frozen.
    let queue = ui.app.live().queue(&view.queue);
    let facts = queue.and_then(|queue| queue.facts(ui.app.setup(), ui.now.mono));
    let why = facts.map(|facts| explain(f, facts).text).unwrap_or_default();
    push_wrapped(ui, rows, &why, Role::Title, cells);
    rows.push(Vec::new());
    let expired = f.expires.is_some_and(|e| e <= detail.taken_at) && f.row.state == Some(JobState::Running);
    let is_same = f.row.state.is_some_and(|state| state.word().eq_ignore_ascii_case(&f.status));
    let stored = if is_same { String::new() } else { format!("   status = {}", f.status) };
    let stored = ui.piece(stored, Role::Dim);
    rows.push(field(ui, "type", field_text(ui, &f.row.job_type, cells)));
    rows.push(field(ui, "state", vec![jobs::state_cell(ui, &f.row, expired), stored]));
    for (name, value) in history(f, detail, |at| ui.app.clock(at)) {
        push_field(ui, rows, name, &value, Role::Text, cells);
    }
    if let Some(error) = f.error.as_ref().filter(|error| !why.ends_with(*error)) {
        let name = if f.row.state == Some(JobState::Failed) { "error" } else { "last error" };
        push_field(ui, rows, name, error, Role::Warn, cells);
    }
    let p = &f.payload;
    let size = p.stored.map_or_else(|| "unknown size".to_owned(), bytes_count);
    let text = match (&p.text, view.payload) {
        (_, false) => format!("hidden, {size}"),
        (Some(text), true) => {
            let length = p.length.filter(|n| *n > 4096).map(bytes_count);
            format!("{text}{}", length.map_or_else(String::new, |n| format!("\n… the first 4 kB of {n}")))
        }
        (None, true) if p.length.is_none() && p.stored.is_some() => "loading …".to_owned(),
        (None, true) => "none".to_owned(),
    };
    push_field(ui, rows, "payload", &text, if view.payload { Role::Text } else { Role::Dim }, cells);
}

/// Keys for the details of a job: the payload, and the actions that fit its state.
fn job_keys(ui: Ui<'_>, view: &JobView, payload: &str) -> Vec<Piece> {
    let facts = view.detail.as_ref().and_then(|d| d.found.value()).and_then(Option::as_ref);
    let state = facts.and_then(|f| f.row.state);
    let key = |action| ui.app.keys().key_text(action);
    let mut list: Vec<(String, &str)> = Vec::new();
    if facts.is_some() {
        list.push((key(Action::Payload), payload));
    }
    if ui.app.read_only().is_none() {
        let fit = JobAction::ALL.into_iter().filter(|action| action.applies_to(state));
        list.extend(fit.map(|action| (key(Action::Job(action)), action.word())));
    }
    list.extend([("j k".to_owned(), "scroll"), ("Esc".to_owned(), "back")]);
    let list: Vec<(&str, &str)> = list.iter().map(|(key, word)| (key.as_str(), *word)).collect();
    key_hints(ui, &list)
}
