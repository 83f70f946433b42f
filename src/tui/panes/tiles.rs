//! The details of a figure: its parts in full, what they mean, and why one is unknown.

use super::page::Page;
use crate::config::keys::Action;
use crate::diagnosis::{Facts, Reconnects};
use crate::export::reconnect_text;
use crate::model::{CountedClaims, Reading, RowLocks, Sample, Screen};
use crate::text::{age, ago, count, counted, millis, percent, rate};
use crate::tui::Role;
use crate::tui::state::Tile;
use crate::tui::widgets::figures::{claimed, named_holders, paused_jobs};
use crate::tui::widgets::reading::{format_count, format_reading, percent_limit, whole_seconds};
use crate::tui::widgets::rows::push_field;

const MOST_LISTED: usize = 20;

pub(super) fn tile(page: &mut Page<'_>, tile: Tile) -> String {
    let app = page.ui.app;
    if let Some((facts, watched)) = app.finding_facts(page.ui.now).zip(app.queue()) {
        match tile {
            Tile::Done => done(page, facts),
            Tile::Queue => queue(page, facts),
            Tile::Oldest => oldest(page, facts),
            Tile::Leases => leases(page, facts),
            Tile::Claims => claims(page, facts),
            Tile::Reconnects => reconnects(page, facts.sample, &watched.reconnects),
        }
    } else {
        page.text("No sample has arrived yet.", Role::Unknown);
    }
    tile.name().to_owned()
}

fn figure<T>(page: &mut Page<'_>, name: &str, reading: &Reading<T>, show: impl Fn(&T) -> String) {
    let shown = format_reading(page.ui, reading, show);
    let text = match shown.note {
        Some(note) if reading.value().is_some() => format!("{} ({note})", shown.value),
        Some(note) => format!("— {note}"),
        None => shown.value,
    };
    push_field(page.ui, &mut page.rows, name, &text, shown.role, page.cells);
}

fn explain(page: &mut Page<'_>, text: &str) {
    page.gap();
    page.text(text, Role::Dim);
}

fn point_to(page: &mut Page<'_>, screen: Screen, what: &str) {
    let ui = page.ui;
    let key = ui.app.keys().key_text(Action::Show(screen));
    if !key.is_empty() {
        page.gap();
        page.rows.push(vec![ui.piece(key, Role::Key), ui.piece(format!(" {what}"), Role::Dim)]);
    }
}

fn done(page: &mut Page<'_>, facts: Facts<'_>) {
    let Sample { flow, activity, .. } = facts.sample;
    let shown = facts.trend.now;
    for (name, reading, mean) in [
        ("done", &flow.done, shown.done),
        ("failed", &flow.failed, shown.failed),
        ("in", &flow.arrived, shown.arrived),
    ] {
        figure(page, name, reading, |last| rate(mean.unwrap_or(*last)));
    }
    if let Some(seconds) = facts.sample.old_done_s().filter(|_| flow.done.is_current()) {
        page.fields([("read", format!("{}, to keep within sampling.budget", ago(seconds)))]);
    }
    if let Some(source) = activity.done_source {
        explain(page, source.describe());
    }
    point_to(page, Screen::Jobs, "the rates of each type");
}

fn queue(page: &mut Page<'_>, facts: Facts<'_>) {
    let Sample { counts, vitals, .. } = facts.sample;
    let usual = [
        ("ready", &counts.ready),
        ("scheduled", &counts.scheduled),
        ("running", &counts.running),
        ("failed", &counts.failed),
    ];
    for (name, jobs) in usual.into_iter().chain(counts.optional().map(|(state, jobs)| (state.word(), jobs)))
    {
        figure(page, name, jobs, format_count(jobs));
    }
    if let paused @ 1.. = paused_jobs(page.ui) {
        page.fields([("paused", count(paused))]);
    }
    let limit = percent_limit(facts.limits.queue_usage_warn);
    figure(page, "NOTIFY", &vitals.queue_usage, |share| format!("{} full ({limit})", percent(*share)));
    explain(
        page,
        "All databases share the server's NOTIFY queue. When it's full, commits that notify fail.",
    );
    point_to(page, Screen::Jobs, "jobs by type");
}

fn oldest(page: &mut Page<'_>, facts: Facts<'_>) {
    let sample = facts.sample;
    figure(page, "has waited", &sample.vitals.oldest_ready, |s| s.map_or("no job waits".to_owned(), age));
    page.fields([("limit", whole_seconds(facts.limits.oldest_ready_s))]);
    figure(page, "next due in", &sample.next_scheduled, |s| {
        s.map_or("nothing is scheduled".to_owned(), age)
    });
    explain(page, "The age of the backlog: how long the oldest due job has been waiting for a worker.");
    point_to(page, Screen::Jobs, "the oldest job of each type");
}

fn leases(page: &mut Page<'_>, facts: Facts<'_>) {
    let sample = facts.sample;
    figure(page, "held", sample.shown_running(), format_count(sample.shown_running()));
    figure(page, "holders", sample.shown_holders(), |all| match named_holders(sample) {
        0 if !all.is_empty() => "the table names no worker".to_owned(),
        holders => count(holders),
    });
    if sample.row_locks.is_some() {
        explain(page, RowLocks::LOWER_BOUND);
        return point_to(page, Screen::Leases, "each lease");
    }
    let reading = page.ui.app.lease_counts(page.ui.now);
    if let Some(leases) = reading.value() {
        page.fields([
            ("abandoned", format!("{}: the worker is silent or gone", count(leases.orphaned))),
            ("expired", format!("{}: the lease has ended, but its worker may live", count(leases.expired))),
            ("long", format!("{}: held far longer than usual, or than allowed", count(leases.long))),
        ]);
        if leases.undated > 0 {
            page.fields([(
                "age unknown",
                format!("{}: the table records no start", count(leases.undated)),
            )]);
        }
    }
    if reading.is_bound() {
        explain(page, "Not all leases were read, so more may be stuck.");
    }
    point_to(page, Screen::Leases, "each lease");
}

fn claims(page: &mut Page<'_>, facts: Facts<'_>) {
    let Sample { vitals, clients, .. } = facts.sample;
    let claimed = claimed(page.ui);
    figure(page, "claimed", &claimed, |jobs| format!("{}: jobs that workers took", rate(*jobs)));
    page.fields(clients.counted_claims.into_iter().flat_map(describe_counted));
    let needs = facts.limits.claim_success * 100.0;
    if vitals.claim_success.value().is_some() {
        figure(page, "success", &vitals.claim_success, |share| match share {
            Some(share) => {
                format!(
                    "{} of the last minute's claims got jobs, while jobs were waiting (needs {needs:.0}%)",
                    percent(*share)
                )
            }
            None => "no claims in the last minute".to_owned(),
        });
        if facts.sample.ways.is_foreign {
            page.fields([("counted", "only pgwake's own worker; the others don't report".to_owned())]);
        }
        figure(page, "refused", &vitals.claim_errors, |share| share.map_or("none".to_owned(), percent));
        figure(page, "99% within", &vitals.claim_p99_ms, |ms| millis(*ms));
    } else {
        let success =
            if clients.claim_success.is_unread() { &vitals.claim_success } else { &clients.claim_success };
        figure(page, "success", success, |share| match share {
            Some(share) => format!("{:.0}% got jobs, or found that none was due", share * 100.0),
            None => "no claims; the server doesn't count those that it refuses".to_owned(),
        });
        figure(page, "statements", &clients.claims, |claims| match claims.jobs_per_claim {
            Some(jobs) => format!("{}, with {jobs:.1} jobs per claim", rate(claims.per_second)),
            None => rate(claims.per_second),
        });
        if clients.claim_success.value().is_some() {
            explain(
                page,
                "These workers don't report. Success is estimated from the calls in pg_stat_statements, \
                           the jobs that started, and those that stayed due. It raises no alert.",
            );
        } else if !clients.claim_success.is_unread()
            && clients.claims.value().is_none()
            && !clients.lacks_claims
            && let Some(steps) = &clients.steps_to_estimate
        {
            explain(page, &format!("For an estimate of success, {steps}."));
        }
    }
    explain(
        page,
        "A claim is a worker's request for due jobs. An empty one doesn't count against success while no job is due.",
    );
    point_to(page, Screen::Workers, "each worker");
}

fn describe_counted(all: CountedClaims) -> [(&'static str, String); 2] {
    let empty = match all.empty {
        _ if all.claims == 0 => String::new(),
        Some(empty) => {
            let at_least = if all.are_more_empty { "at least " } else { "" };
            format!("{at_least}{} of them got no job", percent(empty as f64 / all.claims as f64))
        }
        None => "— the server doesn't count the jobs that a function returns".to_owned(),
    };
    [("claims", format!("{} in {}", count(all.claims), whole_seconds(all.seconds))), ("empty", empty)]
}

fn reconnects(page: &mut Page<'_>, sample: &Sample, all: &Reconnects) {
    let app = page.ui.app;
    let since = page.ui.clock(all.since.unwrap_or(sample.taken_at));
    let mut of_workers =
        format!("{} since pgwake started at {since}", counted(all.of_workers, "reconnect"));
    if all.uncertain > 0 {
        of_workers += &format!(", of which {} may be another program's", count(all.uncertain));
    } else if all.of_workers == 0 && !sample.watches_reconnects() {
        of_workers = "— no session was seen to listen or to keep claiming".to_owned();
    }
    page.fields([("workers", of_workers)]);
    if let Some(Some(seconds)) = sample.vitals.recovery_p95.current() {
        page.fields([(
            "recovery",
            format!("workers claimed again within {}, 95% of the time", age(*seconds)),
        )]);
    }
    if sample.vitals.reconnects.exact_value().is_none() {
        figure(page, "watching", &sample.clients.followed, |sessions| match sessions {
            0 => "no open session is known to listen or to keep claiming".to_owned(),
            _ => format!("{} seen to listen or to claim", counted(*sessions, "session")),
        });
        page.fields([(
            "not counted",
            "a session that its pool may have closed, and any that pgwake didn't see".to_owned(),
        )]);
    }
    page.heading("Lost connections of the whole database");
    page.fields(all.lost.map(|lost| ("lately", format!("{} since pgwake started", count(lost)))));
    figure(page, "on record", &sample.clients.lost, |lost| {
        let [abandoned, killed, fatal] = [lost.abandoned, lost.killed, lost.fatal].map(count);
        format!("{abandoned} abandoned by the client, {killed} killed, {fatal} by fatal errors")
    });
    if all.recent_of_workers().next().is_some() {
        page.heading("The newest reconnects");
    }
    for (one, event) in all.recent_of_workers().rev().take(MOST_LISTED) {
        let text = reconnect_text(event);
        let day = app.day_prefix(one.at, page.ui.now.wall);
        let time = app.clock(one.at);
        let (label, text) = if day.is_empty() { (time, text) } else { (day, format!("{time} {text}")) };
        push_field(page.ui, &mut page.rows, &label, &text, Role::Text, page.cells);
    }
    point_to(page, Screen::Events, "all events, with restarts of the server and pgwake's own reconnects");
}
