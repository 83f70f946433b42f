//! Events as lines of text, for the log of `pgwake work` and the dashboard.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::model::{
    BudgetState, ClaimOutcome, Link, Listen, Message, Reconnected, Wake, WorkerEvent, lease_lost,
};
use crate::text::{age, count, counted};

/// A persistent problem is logged again after this time.
const REPEAT: Duration = Duration::from_secs(60);
/// Claims within this period are summed up in one line, because a busy queue is scanned several times a second.
const SUM_UP: Duration = Duration::from_secs(10);

/// Logs what an operator needs, without repeating itself.
#[derive(Debug, Default)]
pub struct Log {
    /// Lines about problems, and when they were logged.
    problems: HashMap<String, Instant>,
    claimed: HashMap<String, Claimed>,
}

/// Jobs that were claimed since the last line about them.
#[derive(Debug, Default)]
struct Claimed {
    jobs: u64,
    since: Option<Instant>,
    logged: Option<Instant>,
}

impl Log {
    /// The line for an event, if it's worth one.
    pub fn line(&mut self, event: &Message) -> Option<String> {
        self.line_at(event, Instant::now())
    }

    fn line_at(&mut self, event: &Message, now: Instant) -> Option<String> {
        match event {
            Message::Worker(WorkerEvent::Drained { queue, .. }) => {
                return self.claimed(queue, 0, true, now);
            }
            Message::Worker(WorkerEvent::Claim {
                queue,
                outcome: ClaimOutcome::Got | ClaimOutcome::Empty,
                jobs,
                ..
            }) => return self.claimed(queue, *jobs, false, now),
            _ => {}
        }
        let line = event_text(event)?;
        let is_problem = match event {
            Message::Listen(Listen::Retry { .. }) | Message::Link(Link::Retry { .. }) => true,
            Message::Worker(WorkerEvent::Claim { .. } | WorkerEvent::ClaimFailed { .. }) => true,
            Message::Note(note) => note.warn,
            _ => false,
        };
        if is_problem {
            // Compare without the retry delay, which differs every time.
            let problem = line.split("; next attempt").next().unwrap_or_default();
            self.problems.retain(|_, at| now < *at + REPEAT);
            if self.problems.contains_key(problem) {
                return None;
            }
            self.problems.insert(problem.to_owned(), now);
        }
        Some(line)
    }

    /// Counts claimed jobs. Returns a log line at the end of a scan or during a long scan, at most once per `SUM_UP`.
    fn claimed(&mut self, queue: &str, jobs: u64, is_drained: bool, now: Instant) -> Option<String> {
        let claimed = self.claimed.entry(queue.to_owned()).or_default();
        claimed.jobs += jobs;
        if claimed.jobs == 0 {
            return None;
        }
        let since = *claimed.since.get_or_insert(now);
        let is_new = claimed.logged.is_none_or(|at| now >= at + SUM_UP);
        if !is_new || !is_drained && now < since + SUM_UP {
            return None;
        }
        let text = format!("{queue}: {} claimed", counted(claimed.jobs, "job"));
        *claimed = Claimed { logged: Some(now), ..Claimed::default() };
        Some(text)
    }
}

/// The log text for an event. `None` for high-frequency events and user actions.
pub fn event_text(event: &Message) -> Option<String> {
    let seconds = |ms: &u64| if *ms < 100 { format!("{ms}ms") } else { age(*ms as f64 / 1e3) };
    Some(match event {
        Message::Link(Link::Up(s)) => format!("connected to {} (PostgreSQL {})", s.address, s.version),
        Message::Link(Link::Down(loss)) => format!("connection lost: {loss}"),
        Message::Link(Link::Retry { after_ms, loss, .. }) => {
            format!("can't connect: {loss}; next attempt in {}", seconds(after_ms))
        }
        Message::Listen(Listen::Up { channels, phases, again, .. }) => {
            let (on, took) = (name_channels(channels), seconds(&phases.listening_ms));
            match again {
                true => format!("listening again on {on}, {took} after the loss"),
                false => format!("listening on {on}, confirmed after {took}"),
            }
        }
        Message::Listen(Listen::Down { loss, up_ms }) => {
            format!("listener lost after {}: {loss}", seconds(up_ms))
        }
        Message::Listen(Listen::Retry { after_ms, loss, .. }) => {
            format!("can't listen: {loss}; next attempt in {}", seconds(after_ms))
        }
        Message::Listen(Listen::Deaf { why }) => format!("wake-ups can't arrive here, polling only: {why}"),
        Message::Listen(Listen::Off) => "no wake-up channel is configured, polling only".to_owned(),
        Message::Wake(Wake { channel, too_long: Some(bytes), .. }) => format!(
            "a notification on {channel} carries {} bytes; in your own code, send 128 at most, and no personal data",
            count(*bytes as u64)
        ),
        Message::Worker(event) => return worker_text(event),
        Message::Note(note) => note.text.clone(),
        _ => return None,
    })
}

fn worker_text(event: &WorkerEvent) -> Option<String> {
    Some(match event {
        WorkerEvent::Started { name } => format!("{} started", crate::text::worker_name(name)),
        WorkerEvent::Stopped { given_back, trouble } => {
            let back = match given_back {
                0 => String::new(),
                n => format!(", gave back {}", counted(*n, "job")),
            };
            let why = trouble.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            format!("worker stopped{back}{why}")
        }
        WorkerEvent::Claim { outcome: ClaimOutcome::Contended, queue, .. } => {
            format!("{queue}: claim found only rows locked by others")
        }
        WorkerEvent::Claim { .. } | WorkerEvent::Drained { .. } => return None,
        WorkerEvent::ClaimFailed { queue, loss } => format!("{queue}: claim failed: {loss}"),
        WorkerEvent::Lost { queue, id, what, unanswered } => {
            format!("{queue}: job {id}: {}", lease_lost(what, *unanswered))
        }
        WorkerEvent::Exhausted { queue, jobs } => {
            format!("{queue}: {} marked failed: leases expired too often", counted(*jobs, "job"))
        }
        WorkerEvent::Pruned { queue, jobs } => {
            format!("{queue}: deleted {}", counted(*jobs, "old finished job"))
        }
        WorkerEvent::PruneFailed { queue, loss } => {
            format!("{queue}: can't delete old finished jobs: {loss}")
        }
        WorkerEvent::Budget { state: BudgetState::Renewed, .. } => return None,
        WorkerEvent::Budget { state: BudgetState::Waiting, why } => {
            format!("job budget used up, worker waits: {why}")
        }
        WorkerEvent::Budget { state: BudgetState::Open, why } => {
            format!("job budget available again: {why}")
        }
        WorkerEvent::Recovered(r) => {
            let seconds = |ms: u64| age(ms as f64 / 1e3);
            let (took, jobs) = (seconds(r.scanned_ms), counted(r.jobs, "job"));
            let after = seconds(r.scanned_ms.saturating_sub(r.phases.listening_ms));
            format!("recovered in {took}, {after} after the reconnect, with {jobs}")
        }
    })
}

/// Formats a line such as `mail-1 reconnected after 0.8s: 57P01 terminating connection`.
pub(crate) fn reconnect_text(event: &Reconnected) -> String {
    let bound = if event.away_at_most { "within" } else { "after" };
    let away = event.away_seconds.map(|s| if s < 0.1 { format!("{:.0}ms", s * 1e3) } else { age(s) });
    let away = away.map(|time| format!(" {bound} {time}")).unwrap_or_default();
    let reason = match &event.reason {
        Some(reason) => format!(": {reason}"),
        None if event.seen => ": its listening session ended, and another began".to_owned(),
        None => String::new(),
    };
    let worker =
        event.nameless_on.as_ref().map_or_else(|| event.worker.clone(), |it| format!("a worker on {it}"));
    format!("{worker} reconnected{away}{reason}")
}

/// Names a few channels, or counts many.
fn name_channels(channels: &[String]) -> String {
    match channels.len() {
        1..=10 => channels.join(", "),
        n => crate::text::counted(n as u64, "channel"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{ErrorDetails, Note, ScanReason};

    fn claim(jobs: u64) -> Message {
        let outcome = if jobs > 0 { ClaimOutcome::Got } else { ClaimOutcome::Empty };
        Message::Worker(WorkerEvent::Claim { queue: "jobs".into(), outcome, jobs, ms: 1.0 })
    }

    #[test]
    fn a_busy_queue_gets_a_line_every_ten_seconds_and_no_job_is_left_out() {
        let (mut log, began) = (Log::default(), Instant::now());
        let mut lines = Vec::new();
        for tenths in 0..600 {
            let now = began + Duration::from_millis(100 * tenths);
            let jobs = if tenths < 300 { 2 } else { 0 };
            lines.extend(log.line_at(&claim(jobs), now));
            let (queue, reason) = ("jobs".into(), ScanReason::Notify);
            lines.extend(log.line_at(&Message::Worker(WorkerEvent::Drained { queue, reason, jobs }), now));
        }
        let sums = ["jobs: 2 jobs claimed", "jobs: 200 jobs claimed", "jobs: 200 jobs claimed"];
        assert_eq!(lines[..3], sums);
        assert_eq!(lines[3..], ["jobs: 198 jobs claimed"]);
    }

    #[test]
    fn a_problem_that_lasts_is_logged_once_a_minute() {
        let (mut log, began) = (Log::default(), Instant::now());
        let lines = [0, 1, 59, 60, 61].map(|s| {
            let loss = ErrorDetails { sqlstate: None, message: "Connection refused".into() };
            let retry = Message::Listen(Listen::Retry { attempt: 1, after_ms: 500 + s, loss });
            let note = Message::Note(Note { warn: true, text: "jobs: no".into() });
            let now = began + Duration::from_secs(s);
            (log.line_at(&retry, now).is_some(), log.line_at(&note, now).is_some())
        });
        let (logged, left_out) = ((true, true), (false, false));
        assert_eq!(lines, [logged, left_out, left_out, logged, left_out]);
    }
}
