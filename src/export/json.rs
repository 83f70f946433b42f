//! Samples as JSON. Every figure says how far it can be trusted.

use serde::Serialize;
use serde_json::{Value, json};

use crate::diagnosis::Diagnosis;
use crate::diagnosis::figures::{Source, TABLE};
use crate::diagnosis::leases::counts::LeaseCounts;
use crate::diagnosis::views::remembered::cut_of_schedules;
use crate::diagnosis::views::work::work_as_json;
use crate::diagnosis::{Facts, Finding, Phase, Problem, Reconnects, Stage, State, Verdicts, Watch};
use crate::model::{
    Backlog, Lease, LibraryWorker, NotifyLock, OtherStates, Pause, Quality, Reading, Sample, ScanReason,
    Server, WorkerRow,
};

/// One object with the server and its queues. Figures from the slow sampler are null until first read. `tracker` must
/// have observed all samples so far, because an alert fires only after its condition has lasted long enough.
pub fn status(server: &Server, samples: &[Sample], tracker: &Watch) -> Value {
    json!({
        "server": {
            "address": server.address,
            "version": server.version,
            "role": server.role.word(),
            "read_only": server.read_only,
        },
        "queues_unlisted": server.unlisted,
        "queues_denied": server.denied,
        "queues_unread": server.unread.iter().map(|queue| json!({ "queue": queue.name, "reason": queue.reason })).collect::<Vec<_>>(),
        "queues": samples.iter().map(|s| queue(server, s, tracker)).collect::<Vec<_>>(),
    })
}

fn queue(server: &Server, s: &Sample, tracker: &Watch) -> Value {
    let facts = tracker.facts(s);
    let assessment = tracker.assessment(s);
    let found = tracker.diagnose(s);
    let rows = tracker.problem_rows(s);
    let full_in = s.vitals.queue_usage.current().and_then(|u| s.evidence.full_in(*u));
    let properties = server.queues.iter().find(|q| q.name == s.queue);
    let mut out = json!({
        "queue": s.queue,
        "relation": properties.map(|f| &f.relation),
        "guessed": properties.is_some_and(|f| f.is_guessed),
        "library_release": properties.and_then(|f| f.release.as_ref()),
        "channel": properties.and_then(|f| f.channel.as_ref()),
        "channels": properties.map(|f| f.all_channels().collect::<Vec<_>>()),
        "taken_at": s.taken_at,
        "diagnosis": diagnosis(&found),
        "problems": rows.iter().filter(|row| !matches!(row.stage, Stage::Pending | Stage::Ignored)).map(|row| problem(row, facts)).collect::<Vec<_>>(),
        "pending": rows.iter().filter(|row| row.stage == Stage::Pending).map(|row| problem(row, facts)).collect::<Vec<_>>(),
        "ignored": rows.iter().filter(|row| row.stage == Stage::Ignored).map(|row| problem(row, facts)).collect::<Vec<_>>(),
        "work": work_as_json(&assessment),
        "last_successes": s.last_successes().map(|(name, at)| json!({ "type": name, "at": at })).collect::<Vec<_>>(),
        "recurring": super::types::recurring(&assessment.schedules),
        "recurring_is_cut": cut_of_schedules(s).is_some(),
        "pauses": s.pauses.value(),
        "pauses_are_cut": s.pauses.value().is_some_and(|all| Pause::is_list_cut(all.len())),
        "queue_growth_per_second": reading(&s.evidence.queue_growth),
        "queue_full_in_seconds": full_in,
        "workers": s.workers.value().map(|rows| rows.iter().map(|w| worker(w, s)).collect::<Vec<_>>()),
        "roster": tracker.queue(&s.queue).map(|queue| super::roster::as_json(queue.roster(), s)),
        "holders": s.shown_holders().value(),
        "alerts": tracker.alerts(&s.queue).map(|(alert, state)| alert_json(alert, state, &assessment.verdicts, facts)).collect::<Vec<_>>(),
        "cost": { "pass_ms": s.cost.pass_ms, "interval_ms": s.cost.interval_ms, "effective_ms": s.cost.effective_ms },
    });
    for row in TABLE.iter().filter(|row| row.source.applies(s)) {
        let Some(key) = row.key else { continue };
        out[key] = match row.source {
            Source::Jobs(read) => read(s).map(reading).unwrap_or_default(),
            Source::Count(read) | Source::Reconnects(read) => reading(&read(s)),
            Source::Seconds(read) | Source::Milliseconds(read) | Source::Share(read) => reading(&read(s)),
            Source::Rate(read) => reading(&read(s)),
        };
    }
    let leases = &assessment.stuck_leases.counts;
    out["abandoned_leases"] = reading(&leases.map(LeaseCounts::abandoned));
    out["long_leases"] = reading(&leases.map(|leases| leases.long));
    out["claimed_per_second"] = reading(&tracker.claimed_per_second(s));
    out["lost_connections"] = reading(&s.clients.lost);
    out["reconnects_since_start"] =
        json!(tracker.queue(&s.queue).map(|queue| reconnects(&queue.reconnects, s)));
    if !s.library_workers.is_unread() {
        let workers =
            s.library_workers.map(|all| all.iter().map(|w| library_worker(w, s)).collect::<Vec<_>>());
        out["library_workers"] = reading(&workers);
    }
    if !s.activity.other_states.is_unread() {
        let rows = |others: &OtherStates| {
            let rows = others.words.iter().map(|other| (other.word.clone(), json!(other.jobs)));
            rows.collect::<serde_json::Map<_, _>>()
        };
        out["other_states"] = reading(&s.activity.other_states.map(rows));
        if s.activity.other_states.value().is_some_and(|others| others.more) {
            out["other_states"]["quality"] = json!(Quality::AtLeast);
        }
    }
    let unread = Backlog::default();
    let backlog = tracker.queue(&s.queue).and_then(|queue| queue.backlog.as_deref()).unwrap_or(&unread);
    if let (Value::Object(out), Value::Object(more)) = (&mut out, evidence(s, backlog)) {
        out.extend(more);
    }
    out
}

fn reconnects(all: &Reconnects, s: &Sample) -> Value {
    json!({
        "total": all.total(),
        "server_restarts": all.restarts,
        "own": all.own,
        "of_workers": all.of_workers,
        "uncertain": all.uncertain,
        "workers_watched": s.watches_reconnects(),
        "since": all.since,
        "last_at": all.last_at(),
    })
}

pub(super) fn diagnosis(found: &Diagnosis) -> Value {
    json!({
        "name": found.name,
        "level": found.level.word(),
        "level_reason": found.level_reason,
        "pending": found.is_pending,
        "headline": found.headline,
        "detail": found.detail,
        "since": found.since.map(|since| since.at),
        "since_or_earlier": found.since.map(|since| since.or_earlier),
    })
}

fn problem(row: &Problem, facts: Facts<'_>) -> Value {
    let summary = &row.summary;
    json!({
        "name": row.finding.name,
        "level": row.level().word(),
        "state": row.stage.word(),
        "headline": summary.title,
        "detail": summary.evidence,
        "damage": (!summary.damage.is_empty()).then_some(&summary.damage),
        "error": summary.error,
        "workers": summary.workers(),
        "since": row.since.map(|since| since.at),
        "since_or_earlier": row.since.map(|since| since.or_earlier),
        "until": row.until,
        "advice": row.advice(),
        "if_normal": row.quieting(facts).map(|it| it.lines.join("\n")),
        "consequences": row.consequences.iter().map(|it| it.finding.name).collect::<Vec<_>>(),
    })
}

/// Possible causes of a stuck queue, and sessions that this role may not see.
fn evidence(s: &Sample, b: &Backlog) -> Value {
    let e = &s.evidence;
    json!({
        "notify_commit_lock": reading(&s.notify_lock.map(|lock| notify_lock(lock, s))),
        "connections": reading(&s.connections.map(|(used, max)| json!({ "used": used, "max": max }))),
        "connection_limits_reached": s.clients.limits.current(),
        "recent_reconnects": s.clients.reconnects,
        "claims_per_second": reading(&s.clients.claims.map(|claims| claims.per_second)),
        "jobs_per_claim": reading(&s.clients.claims.map(|claims| claims.jobs_per_claim)),
        "claim_success_estimate": reading(&s.clients.claim_success),
        "sessions": reading(&s.sessions.clone().bound_if(s.are_sessions_cut())),
        "longest_transaction_seconds": reading(&e.longest_transaction),
        "hidden_sessions": reading(&e.hidden),
        "ask_for": e.hidden.value().filter(|h| h.sessions > 0).map(|h| h.grant()),
        "row_security": reading(&e.row_security),
        "standby_behind_seconds": reading(&e.behind),
        "table_locks": reading(&e.table_locks),
        "locked_rows": reading(&e.locked_rows),
        "oldest_snapshots": reading(&b.vacuum_blockers),
        "inconsistent_rows": reading(&b.inconsistent),
        "notify_triggers": reading(&b.triggers),
        "table": reading(&b.table),
    })
}

fn notify_lock(lock: &NotifyLock, s: &Sample) -> Value {
    let holder = s.sessions.current().and_then(|all| all.iter().find(|one| Some(one.pid) == lock.holder));
    let mut value = json!(lock);
    value["transaction_age"] = json!(holder.and_then(|holder| holder.transaction_age));
    value
}

/// `{value, quality, at}`, with a `reason` if the newest attempt failed. An unknown value is null, never zero.
fn reading<T: Serialize>(r: &Reading<T>) -> Value {
    let quality = r.value().map_or_else(|| json!("unknown"), |_| json!(r.quality()));
    let mut out = json!({ "value": r.value(), "quality": quality });
    if let Some(at) = r.at() {
        out["at"] = json!(at);
    }
    if let Some(trouble) = r.trouble() {
        // Programs compare the reason with this word.
        let is_missing = *trouble == crate::model::Trouble::Missing;
        out["reason"] = if is_missing { json!("missing") } else { json!(trouble.to_string()) };
    }
    out
}

/// The state is `unknown` if the alert can't be judged now and wasn't pending or firing before.
fn alert_json(alert: &Finding, state: State, verdicts: &Verdicts, facts: Facts<'_>) -> Value {
    let judged = verdicts.with_age(alert, facts);
    let unknown = judged.verdict.why_unjudged();
    let since = match state.phase {
        Phase::Ok => None,
        Phase::Pending { since } | Phase::Firing { since } => Some(since),
    };
    let word = if state.phase == Phase::Ok && unknown.is_some() { "unknown" } else { state.phase.word() };
    let mut out = json!({
        "name": alert.name,
        "level": alert.level.word(),
        "state": word,
        "figure": judged.figure,
        "must_last_seconds": alert.fires_after_s(facts),
    });
    if let Some(since) = since {
        out["since"] = json!(since);
    }
    if let Some(why) = unknown {
        out["reason"] = json!(why);
    }
    out
}

fn worker(w: &WorkerRow, s: &Sample) -> Value {
    let found: serde_json::Map<String, Value> =
        ScanReason::ALL.iter().map(|r| (r.word().to_owned(), json!(w.counters.found_by(*r)))).collect();
    json!({
        "name": w.name,
        "host": w.host,
        "pid": w.pid,
        "alive": w.is_alive(s.taken_at),
        "seen_at": w.seen_at,
        "found_by": found,
        "claims": {
            "got": w.counters.claims_got, "empty": w.counters.claims_empty,
            "contended": w.counters.claims_contended, "error": w.counters.claims_error,
        },
        "done": w.counters.jobs_done,
        "failed": w.counters.jobs_failed,
        "lost": w.counters.jobs_lost,
        "deferred": w.counters.jobs_deferred,
        "wakeups": w.counters.wakeups,
        "reconnects": w.reconnects,
        "recovery_ms": w.recovery,
        "wake_latency_ms": w.wake_latency,
        "claim_ms": w.claim,
        "budget": w.budget.word(),
        "types": w.types,
        "types_are_cut": w.are_types_cut(),
    })
}

fn library_worker(w: &LibraryWorker, s: &Sample) -> Value {
    json!({
        "name": w.name,
        "host": w.host,
        "pid": w.pid,
        "role": w.role,
        "alive": w.is_alive(s.taken_at),
        "started_at": w.started_at,
        "seen_at": w.seen_at,
        "queues": w.queues,
    })
}

pub fn lease(queue: &str, l: &Lease, s: &Sample) -> Value {
    json!({
        "queue": queue,
        "id": l.id,
        "type": l.job_type,
        "named_queue": l.named_queue,
        "holder": l.holder,
        "token": l.token,
        "expires": l.expires,
        "expired": l.is_expired(s.taken_at),
        "held_s": l.known_run_s(s.leases_held_at()).filter(|_| l.is_start_known()),
        "end_is_assumed": s.ways.lease_assumption.is_some(),
        "attempts": l.attempts,
        "max_attempts": l.max_attempts,
        "expiries": l.expiries,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Trouble;
    use chrono::DateTime;

    #[test]
    fn an_unknown_figure_is_null_with_its_reason_and_never_zero() {
        let v = reading(&Reading::<u64>::unknown(Trouble::NoPrivilege));
        assert_eq!(v["value"], Value::Null);
        assert_eq!(v["quality"], "unknown");
        assert_eq!(v["reason"], "no privilege");
    }

    #[test]
    fn alerts_are_pending_firing_or_unknown_after_one_sample() {
        let at = DateTime::UNIX_EPOCH;
        let mut s = Sample::empty("jobs", at);
        s.vitals.queue_usage = Reading::exact(0.2, at);
        s.vitals.oldest_ready = Reading::exact(Some(75.0), at);
        let mut tracker = Watch::new(crate::config::Thresholds::default(), 30.0);
        tracker.observe(&s, None);
        let all: Vec<Value> = tracker
            .alerts("jobs")
            .map(|(a, state)| alert_json(a, state, &tracker.assessment(&s).verdicts, tracker.facts(&s)))
            .collect();
        let of = |name: &str| all.iter().find(|a| a["name"] == name).unwrap();
        for (name, state) in [
            ("notify-queue-grows", "pending"),
            ("notify-queue-fills", "ok"),
            ("oldest-ready", "firing"),
            ("claim-slow", "unknown"),
        ] {
            assert_eq!(of(name)["state"], state, "{name}");
        }
        assert_eq!(of("notify-queue-grows")["must_last_seconds"], 600.0);
        assert_eq!(of("oldest-ready")["figure"], "75.0s");
        assert_eq!(of("claim-slow")["reason"], "not read yet");
        assert_eq!(of("claim-slow")["figure"], "—");
    }

    #[test]
    fn a_kept_value_says_why_it_is_old() {
        let last = Reading::at_least(10_000u64, DateTime::UNIX_EPOCH);
        let v = reading(&Reading::unknown(Trouble::TimedOut).or_last(&last));
        assert_eq!(v["value"], 10_000);
        assert_eq!(v["quality"], "at_least");
        assert_eq!(v["reason"], "timed out");
    }
}
