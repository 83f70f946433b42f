//! Renders the metrics as a page.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use super::families::{FAMILIES, Value, family};
use super::named_queues;
use super::problems::ProblemInfo;
use crate::diagnosis::figures::TABLE;
use crate::diagnosis::views::found_tables::ALERT;
use crate::diagnosis::{Phase, Watch, WorkerTotals, is_of_all_databases, is_server_wide};
use crate::model::{Backlog, COMMIT, ListenState, Sample, ScanReason, VERSION};

/// The member of a fleet that metrics come from.
pub(super) struct Source {
    pub target: String,
    pub address: String,
    /// The name of its server, if the metrics of the server are taken from it.
    pub server: Option<String>,
}

/// The lines of each family, in the text format of Prometheus.
#[derive(Default)]
pub(super) struct Page {
    lines: BTreeMap<&'static str, String>,
    source: Option<Source>,
}

impl Page {
    pub(super) fn new() -> Self {
        let mut page = Self::default();
        page.put("pgwake_build_info", &[VERSION, COMMIT], 1.0);
        page
    }

    /// The metrics that follow are those of this member.
    pub(super) fn set_source(&mut self, source: Source) {
        self.source = Some(source);
    }

    /// Adds a metric if its value is known. `labels` are the label values, in the order of `Family::labels`.
    pub(super) fn put(&mut self, name: &str, labels: &[&str], value: impl Into<Option<f64>>) {
        let is_of_server = family(name).is_some_and(|family| family.is_of_server);
        self.put_of(is_of_server, name, labels, value.into());
    }

    /// In a fleet, a metric of the server has no label `target`, and comes from one of its members.
    fn put_of(&mut self, is_of_server: bool, name: &str, labels: &[&str], value: Option<f64>) {
        let Some(value) = value else { return };
        let Some(family) = family(name).filter(|f| f.labels.len() == labels.len()) else {
            assert_ne!(
                env!("BUILD_PROFILE"),
                "debug",
                "{name} is not in the table with {} labels",
                labels.len()
            );
            return;
        };
        let place = match &self.source {
            None => Vec::new(),
            Some(_) if !family.is_in_fleet => return,
            Some(Source { server: None, .. }) if is_of_server => return,
            Some(Source { server: Some(server), .. }) if is_of_server => vec![("server", server.as_str())],
            Some(source) => vec![("target", source.target.as_str()), ("server", source.address.as_str())],
        };
        let escaped = |v: &str| v.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
        let own = family.labels.iter().copied().zip(labels.iter().copied());
        let pairs = place.into_iter().chain(own).map(|(label, v)| format!("{label}=\"{}\"", escaped(v)));
        let pairs = pairs.collect::<Vec<_>>().join(",");
        let labels = if pairs.is_empty() { pairs } else { format!("{{{pairs}}}") };
        let _ = writeln!(self.lines.entry(family.name).or_default(), "{name}{labels} {value}");
    }

    pub(super) fn put_flag(&mut self, name: &str, labels: &[&str], on: bool) {
        self.put(name, labels, f64::from(on));
    }

    /// Adds the metrics of the table of figures: those of a queue, or without one those of the server.
    fn put_figures(&mut self, queue: Option<&str>, s: &Sample) {
        for row in TABLE.iter().filter(|row| row.is_of_server == queue.is_none()) {
            let Some((value, is_capped)) = row.for_metrics(s) else { continue };
            let labels: Vec<&str> = queue.into_iter().chain(row.state).collect();
            let (name, capped) = match row.state {
                Some(_) => (Some("pgwake_jobs"), Some("pgwake_jobs_capped")),
                None => (row.metric.map(|metric| metric.name), row.capped.map(|metric| metric.name)),
            };
            if let Some(name) = name {
                self.put(name, &labels, value);
            }
            if let Some(capped) = capped {
                self.put_flag(capped, &labels, is_capped);
            }
        }
    }

    /// Adds every metric that has `labels.len()` labels and can be computed from the sample or the backlog alone.
    fn put_known(&mut self, labels: &[&str], s: &Sample, backlog: Option<&Backlog>) {
        for family in FAMILIES.iter().filter(|f| f.labels.len() == labels.len()) {
            let value = match family.value {
                Value::Sample(read) => read(s),
                Value::Backlog(read) => backlog.and_then(read),
                Value::Other => None,
            };
            self.put(family.name, labels, value);
        }
    }

    pub(super) fn text(&self) -> String {
        let filled = FAMILIES.iter().filter_map(|f| {
            let lines = self.lines.get(f.name)?;
            Some(format!("# HELP {0} {1}\n# TYPE {0} {2}\n{lines}", f.name, f.help, f.kind()))
        });
        filled.collect()
    }
}

#[cfg(test)]
pub(crate) fn render(watch: &Watch, mono: Duration) -> String {
    render_database(watch, &Watch::default(), mono)
}

/// `found` watches the tables that pgwake has found by itself.
pub(crate) fn render_database(watch: &Watch, found: &Watch, mono: Duration) -> String {
    let mut page = Page::new();
    add_database(&mut page, watch, mono);
    if watch.is_up(mono) {
        add_found_tables(&mut page, found);
    }
    page.text()
}

/// These tables have no figures, because a rule might page on those.
fn add_found_tables(page: &mut Page, found: &Watch) {
    for queue in &found.queues {
        page.put("pgwake_queue_guessed", &[&queue.name], 1.0);
        let Some(sample) = queue.newest() else { continue };
        let fires = queue.alerts.fires(ALERT, found.assessment(sample).verdicts.of(ALERT));
        page.put(
            "pgwake_alert_firing",
            &[&queue.name, ALERT.name, ALERT.level.word()],
            fires.map(f64::from),
        );
    }
}

pub(super) fn add_database(page: &mut Page, watch: &Watch, mono: Duration) {
    let up = watch.is_up(mono);
    page.put_flag("pgwake_up", &[], up);
    page.put("pgwake_samples_total", &[], watch.samples_taken as f64);
    page.put("pgwake_connection_losses_total", &[], watch.connection_losses as f64);
    let newest = watch.newest().map(|sample| sample.taken_at).max();
    page.put(
        "pgwake_last_sample_timestamp_seconds",
        &[],
        newest.map(|at| at.timestamp_millis() as f64 / 1e3),
    );
    if !matches!(watch.listen, ListenState::Connecting | ListenState::Off) {
        page.put_flag("pgwake_listener_up", &[], matches!(watch.listen, ListenState::Up { .. }));
    }
    for (channel, n) in watch.wakeups_by_channel() {
        page.put("pgwake_wakeups_total", &[channel], n as f64);
    }
    for queue in &watch.queues {
        add_worker_totals(page, &queue.name, &queue.totals);
        if queue.sample.is_some() {
            page.put("pgwake_reconnects_total", &[&queue.name], queue.reconnects.total() as f64);
        }
    }
    if let Some(server) = watch.server.as_ref().filter(|_| up) {
        page.put("pgwake_server_info", &[&server.version, server.role.word()], 1.0);
        page.put("pgwake_queues_unlisted", &[], server.unlisted as f64);
        for queue in &server.denied {
            page.put("pgwake_queue_denied", &[queue], 1.0);
        }
        for queue in &server.unread {
            page.put("pgwake_queue_unread", &[&queue.name], 1.0);
            if watch.fresh(mono).all(|sample| sample.queue != queue.name) {
                page.put_flag("pgwake_health_unknown", &[&queue.name], true);
            }
        }
        // All samples of a pass have the same server-wide figures, so use the first.
        if let Some(sample) = watch.fresh(mono).next() {
            page.put_figures(None, sample);
            page.put_known(&[], sample, fresh_backlog(watch, sample));
        }
        for (at, sample) in watch.fresh(mono).enumerate() {
            page.put_figures(Some(&sample.queue), sample);
            page.put_known(&[&sample.queue], sample, fresh_backlog(watch, sample));
            add_derived(page, watch, sample);
            add_alerts(page, watch, sample, at == 0);
            add_problems(page, watch, sample, at == 0);
        }
    }
}

/// The newest backlog, unless it's more than 2.5 sampling intervals old.
fn fresh_backlog<'a>(watch: &'a Watch, sample: &Sample) -> Option<&'a Backlog> {
    let backlog = watch.queue(&sample.queue)?.backlog.as_deref()?;
    let age_s = (sample.taken_at
        - backlog.vacuum_blockers.at().max(backlog.table.at()).unwrap_or(backlog.taken_at))
    .as_seconds_f64();
    (age_s <= backlog.interval_ms as f64 / 1e3 * 2.5).then_some(backlog)
}

/// Adds the workers' totals, even while the server is down, because counters must not disappear.
fn add_worker_totals(page: &mut Page, name: &str, totals: &WorkerTotals) {
    if !totals.known {
        return;
    }
    let c = &totals.total;
    for (outcome, n) in [
        ("done", c.jobs_done),
        ("failed", c.jobs_failed),
        ("lost", c.jobs_lost),
        ("deferred", c.jobs_deferred),
    ] {
        page.put("pgwake_worker_jobs_total", &[name, outcome], n as f64);
    }
    for (outcome, n) in [
        ("got", c.claims_got),
        ("empty", c.claims_empty),
        ("contended", c.claims_contended),
        ("error", c.claims_error),
    ] {
        page.put("pgwake_worker_claims_total", &[name, outcome], n as f64);
    }
    for reason in ScanReason::ALL {
        page.put("pgwake_worker_found_total", &[name, reason.word()], c.found_by(reason) as f64);
    }
    let reconnects = totals.knows_reconnects.then_some(totals.reconnects as f64);
    page.put("pgwake_worker_reconnects_total", &[name], reconnects);
}

/// Adds the figures that the watch works out.
fn add_derived(page: &mut Page, watch: &Watch, s: &Sample) {
    let queue = [s.queue.as_str()];
    page.put("pgwake_claimed_jobs_per_second", &queue, watch.claimed_per_second(s).current().copied());
    if let Some(leases) = watch.assessment(s).stuck_leases.counts.current() {
        page.put("pgwake_abandoned_leases", &queue, leases.abandoned() as f64);
        page.put("pgwake_long_leases", &queue, leases.long as f64);
    }
    if let Some(at) = watch.queue(&s.queue).and_then(|queue| queue.reconnects.last_at()) {
        page.put("pgwake_last_reconnect_timestamp_seconds", &queue, at.timestamp_millis() as f64 / 1e3);
    }
}

/// Adds the alerts that were firing when a database could last be read. Nothing has shown that they ended.
pub(super) fn add_unresolved_alerts(page: &mut Page, watch: &Watch) {
    for (at, sample) in watch.newest().enumerate() {
        if let Some(queue) = watch.queue(&sample.queue) {
            for series in named_queues::unresolved(sample, &queue.alerts) {
                page.put(series.name, &series.labels, series.value);
            }
        }
        for (alert, state) in watch.alerts(&sample.queue) {
            if !state.phase.is_firing() || is_server_wide(alert) && at > 0 {
                continue;
            }
            let queue = if is_server_wide(alert) { "" } else { sample.queue.as_str() };
            let labels = [queue, alert.name, alert.level.word()];
            page.put_of(is_of_all_databases(alert), "pgwake_alert_firing", &labels, Some(1.0));
        }
    }
}

/// Like its alert, a problem of the server comes once, with an empty queue label. It also stands under each queue that it harms.
fn add_problems(page: &mut Page, watch: &Watch, s: &Sample, is_first: bool) {
    let assessment = watch.assessment(s);
    let mut added = Vec::new();
    for problem in assessment.problems.iter() {
        let Some(info) = ProblemInfo::of(problem, s).filter(|info| !added.contains(info)) else { continue };
        let labels = |queue| [queue, info.named_queue, info.alert, info.level, info.culprit.as_str()];
        let is_of_server = is_server_wide(problem.finding);
        if is_of_server && is_first {
            page.put_of(
                is_of_all_databases(problem.finding),
                "pgwake_problem_info",
                &labels(""),
                Some(1.0),
            );
        }
        if !is_of_server || !problem.consequences.is_empty() {
            page.put("pgwake_problem_info", &labels(s.queue.as_str()), 1.0);
        }
        added.push(info);
    }
}

/// Adds a queue's alerts. Server-wide alerts are added only once (`is_first`), with an empty queue label.
fn add_alerts(page: &mut Page, watch: &Watch, s: &Sample, is_first: bool) {
    let assessment = watch.assessment(s);
    page.put_flag("pgwake_waiting_unknown", &[&s.queue], assessment.health.is_waiting_unknown);
    page.put_flag("pgwake_health_unknown", &[&s.queue], assessment.health.is_unknown());
    page.put_flag("pgwake_starts_unknown", &[&s.queue], assessment.health.awaits_a_start);
    for (job_type, at) in s.last_successes() {
        page.put(
            "pgwake_last_success_timestamp_seconds",
            &[&s.queue, job_type],
            Some(at.timestamp() as f64),
        );
    }
    let Some(alerts) = watch.queue(&s.queue).map(|queue| &queue.alerts) else { return };
    for series in named_queues::series(s, alerts, &assessment.verdicts) {
        page.put(series.name, &series.labels, series.value);
    }
    for (alert, state) in watch.alerts(&s.queue) {
        let is_of_server = is_server_wide(alert);
        if is_of_server && !is_first {
            continue;
        }
        let fires = alerts.fires(alert, assessment.verdicts.of(alert));
        let is_pending = matches!(state.phase, Phase::Pending { .. });
        let queue = if is_of_server { "" } else { s.queue.as_str() };
        let labels = [queue, alert.name, alert.level.word()];
        let of_all = is_of_all_databases(alert);
        page.put_of(of_all, "pgwake_alert_firing", &labels, fires.map(f64::from));
        if fires.is_some() || is_pending {
            page.put_of(of_all, "pgwake_alert_pending", &labels, Some(f64::from(is_pending)));
        }
    }
}
