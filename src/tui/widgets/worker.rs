//! Details of a worker.

use chrono::{DateTime, Utc};

use super::grid::marked_role;
use super::lease::{expiry, held_text, last_claim_text, sampled_at, worker_state};
use super::rows::{Rows, field, field_text, fields, key_hints, no_longer_listed, plain_text, push_wrapped};
use crate::model::{BudgetState, Holder, LibraryWorker, Percentiles, ScanReason, WorkerRow};
use crate::text::{age, ago, count, millis, percent};
use crate::tui::state::lists::WorkerLine;
use crate::tui::{Role, Ui};

/// The newest state of a worker, or its last known state if it has left the list.
pub(super) fn dialog(ui: Ui<'_>, kept: &WorkerLine, cells: usize) -> Rows {
    let current = ui.app.worker_named(&kept.name);
    let mut rows = facts(ui, current.unwrap_or(kept), cells);
    if current.is_none() {
        rows.insert(0, no_longer_listed(ui));
    }
    let keys = [("Enter", "show its leases"), ("Esc", "back")];
    rows.extend([Vec::new(), key_hints(ui, &keys[usize::from(kept.is_only_client)..])]);
    rows
}

pub(in crate::tui) fn facts(ui: Ui<'_>, line: &WorkerLine, cells: usize) -> Rows {
    let mut rows = fields(ui, [("worker", line.title.clone())], cells);
    rows.push(field(ui, "state", vec![worker_state(ui, line, cells)]));
    if let Some(h) = &line.holder {
        let mut held = plain_text(ui, format!("{} held", count(h.held)));
        if h.expired > 0 {
            held.push(ui.piece(format!(", {} expired", count(h.expired)), Role::Critical));
        }
        if line.holds_since.is_some() {
            let longest = held_text(line.holds_since, line.is_start_known, sampled_at(ui));
            let role = marked_role(ui, ui.app.holder_mark(&line.name), Role::Text);
            held.push(ui.piece(format!(", longest {longest}"), role));
        }
        rows.push(field(ui, "leases", held));
        rows.push(field(ui, "next expiry", expiry(ui, h.next_expiry, ui.app.holder_mark(&line.name))));
        if let Some(pid) = h.backend {
            rows.push(field(ui, "backend", plain_text(ui, format!("pid {pid}"))));
        }
    }
    if line.last_claim.is_some() {
        rows.push(field(ui, "last claim", plain_text(ui, last_claim_text(ui, line))));
    }
    rows.extend(further_facts(ui, line, cells));
    rows
}

/// What a worker's row in the list doesn't have.
pub(in crate::tui) fn further_facts(ui: Ui<'_>, line: &WorkerLine, cells: usize) -> Rows {
    let now = ui.app.server_now(ui.now);
    let mut rows = Rows::new();
    rows.extend(fields(
        ui,
        [("operator", Holder::operator_of_drain(&line.name).unwrap_or_default().to_owned())],
        cells,
    ));
    if let Some(client) = &line.client {
        let pids = Vec::from_iter(client.seen.pids.iter().map(|pid| format!("pid {pid}")));
        let last = client.seen.last_statement.map(|at| ago((now - at).as_seconds_f64()));
        let listed = ui.app.sample().and_then(|sample| sample.sessions.value()).into_iter().flatten();
        let statement =
            listed.filter(|it| client.seen.pids.contains(&it.pid)).find_map(|it| it.query.clone());
        let known = [
            ("client", client.name().to_owned()),
            ("sessions", pids.join(", ")),
            ("last active", last.unwrap_or_default()),
            ("statement", statement.unwrap_or_default()),
        ];
        rows.extend(fields(ui, known, cells));
    }
    if let Some(report) = &line.row {
        rows.extend(report_rows(ui, report, now, cells));
    } else if let Some(worker) = &line.of_library {
        rows.extend(library_rows(ui, worker, now, cells));
    } else {
        let text = if line.is_only_client {
            "Only its sessions are known. Nothing says which leases it holds, and it may be several processes."
        } else if Holder::is_name(&line.name) {
            "It sends no heartbeats. Only its leases and sessions are known, and short jobs go unseen."
        } else {
            "The table doesn't say who holds these leases. They may belong to several workers."
        };
        push_wrapped(ui, &mut rows, text, Role::Dim, cells);
    }
    rows
}

fn library_rows(ui: Ui<'_>, w: &LibraryWorker, now: DateTime<Utc>, cells: usize) -> Rows {
    let heartbeat = format!("{}, dead after {}", ago(w.silent_s(now)), age(w.dead_after_s));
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
    let all_found: i64 = ScanReason::ALL.iter().map(|reason| c.found_by(*reason)).sum();
    let found = match all_found {
        0 => String::new(),
        all => format!("{:.0}% found by NOTIFY", c.found_notify as f64 / all as f64 * 100.0),
    };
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
    let throttled = match r.budget {
        BudgetState::Open | BudgetState::Renewed => "no",
        BudgetState::Waiting => "yes: the server is busy, so it waits before it claims more",
    };
    let all = [
        ("process", format!("{} pid {}, version {}, up {up}", r.host, r.pid, r.version)),
        ("types", r.types.join(", ")),
        ("jobs", found),
        ("attempts", jobs),
        ("claims", claims),
        ("claim", percentiles(&r.claim)),
        ("wake-ups", format!("{}  {}", n(c.wakeups), percentiles(&r.wake_latency))),
        ("reconnects", format!("{}  {}", n(r.reconnects), percentiles(&r.recovery))),
        ("throttled", throttled.to_owned()),
    ];
    fields(ui, all, cells)
}
