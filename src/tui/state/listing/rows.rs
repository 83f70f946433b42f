//! The columns of each list, and the text that its filter searches.

use chrono::{DateTime, Utc};

use super::column_names::{ColumnName, columns};
use super::selection::RowKey;
use super::sessions::{Held, SessionLine};
use super::table::{Column, QUEUE, Row, Value, fixed, growing};
use super::type_list::TypeLine;
use super::worker_list::WorkerLine;
use crate::diagnosis::{Problem, Schedule};
use crate::model::{Cause, JobRow, JobState, Lease};
use crate::tui::state::log::events;

/// Width of the column that says when a lease expires.
pub const EXPIRY: usize = 14;

fn number(n: f64) -> Option<Value> {
    Some(Value::Number(n))
}

fn text(text: &str) -> Option<Value> {
    Some(Value::Text(text.to_owned()))
}

fn time(at: DateTime<Utc>) -> Option<Value> {
    number(at.timestamp_millis() as f64)
}

columns!(TypeColumn of TypeLine {
    Name => growing("type", 14, 24, 0).fitting(|t: &TypeLine| &t.job_type).by(|t| text(&t.job_type)),
    Queue => growing(QUEUE, 8, 16, 3).on_demand()
        .fitting(|t: &TypeLine| t.named_queue.as_deref().unwrap_or(""))
        .by(|t| text(t.named_queue.as_ref()?)),
    Ready => fixed("ready", 6, true, 0).by(|t| number(t.jobs[0]? as f64)),
    Oldest => fixed("oldest", 6, true, 0).by(|t| number(t.oldest?)),
    Running => fixed("running", 7, true, 1).by(|t| number(t.jobs[2]? as f64)),
    DoneRate => fixed("done/s", 6, true, 2).by(|t| number(t.least_done.or(t.rates?.done)?)),
    FailRate => fixed("fail/s", 6, true, 1).by(|t| number(t.rates?.failed)),
    Failed => fixed("failed", 6, true, 1).by(|t| number(t.jobs[3]? as f64)),
    GivenUp => fixed("given up", 8, true, 2).on_demand().by(|t| number(t.given_up? as f64)),
    Scheduled => fixed("scheduled", 9, true, 3).by(|t| number(t.jobs[1]? as f64)),
    Blocked => fixed("blocked", 7, true, 2).on_demand().by(|t| number(t.blocked? as f64)),
    Cancelled => fixed("cancelled", 9, true, 3).on_demand().by(|t| number(t.cancelled? as f64)),
    WaitP50 => fixed("wait p50", 8, true, 5).by(|t| number(t.times.wait.p50?)),
    WaitP95 => fixed("wait p95", 8, true, 3).by(|t| number(t.times.wait.p95?)),
    RunP50 => fixed("run time", 8, true, 5).by(|t| number(t.run_ms().or(t.longest_usual_run_s.map(|s| s * 1e3))?)),
    RunP95 => fixed("run p95", 8, true, 3).by(|t| number(t.times.run.p95?)),
    LastDone => fixed("last done", 10, true, 6).on_demand().by(|t| time(t.last_success?)),
    DoneInDay => fixed("done 24h", 8, true, 6).on_demand().by(|t| number(t.record.as_ref()?.last_day.successes? as f64)),
    FailedInDay => fixed("failed 24h", 10, true, 6).on_demand().by(|t| number(t.record.as_ref()?.last_day.deaths? as f64)),
});

impl Row for TypeLine {
    const COLUMNS: &'static [Column<Self>] = TypeColumn::COLUMNS;

    fn key(&self) -> RowKey {
        RowKey::new(&self.key)
    }

    fn cells(&self) -> Vec<&str> {
        vec![&self.job_type]
    }
}

columns!(ScheduleColumn of Schedule {
    Name => growing("name", 14, 40, 0).fitting(|of: &Schedule| &of.job.name).by(|of| text(&of.job.name)),
    Rule => growing("schedule", 14, 32, 1),
    LastRun => fixed("last run", 8, true, 0).by(|of| time(of.job.last_run?)),
    Result => fixed("result", 9, false, 1).by(|of| text(of.job.result?.word())),
    NextRun => fixed("next run", 13, true, 0).by(|of| time(of.job.next_run?)),
});

impl Row for Schedule {
    const COLUMNS: &'static [Column<Self>] = ScheduleColumn::COLUMNS;

    fn cells(&self) -> Vec<&str> {
        vec![&self.job.name, self.job.job_type.as_deref().unwrap_or("")]
    }
}

columns!(CauseColumn of Cause {
    Jobs => fixed("jobs", 6, true, 0).by(|c| number(c.all_jobs() as f64)),
    Cause => growing("cause", 30, 200, 0).fitting(|c: &Cause| &c.cause).by(|c| text(&c.cause)),
    Type => growing("type", 10, 24, 2).fitting(|c: &Cause| &c.job_type).by(|c| text(&c.job_type)),
    Since => fixed("since", 8, false, 3).by(|c| time(c.first?)),
    Last => fixed("last", 13, false, 1).by(|c| time(c.newest()?)),
});

impl Row for Cause {
    const COLUMNS: &'static [Column<Self>] = CauseColumn::COLUMNS;

    fn cells(&self) -> Vec<&str> {
        vec![&self.cause, &self.job_type]
    }
}

columns!(JobColumn of JobRow {
    Id => growing("job", 10, 36, 0).fitting(|j: &JobRow| &j.id).by(|j| text(&j.id)),
    Type => growing("type", 10, 40, 1).fitting(|j: &JobRow| &j.job_type).by(|j| text(&j.job_type)),
    State => fixed("state", 11, false, 0).by(|j| number(f64::from(j.state? as u8))),
    Due => fixed("due", 11, true, 0).by(|j| time(j.due?)),
    Ended => fixed("ended", 8, true, 2).by(|j| time(j.ended?)),
    Ran => fixed("ran", 6, true, 3).by(|j| number(j.ran_s?)),
    Attempts => fixed("attempts", 9, true, 3).by(|j| number(j.attempts? as f64)),
    Worker => growing("worker", 13, 32, 4)
        .fitting(|j: &JobRow| j.holder.as_deref().unwrap_or(""))
        .by(|j| text(j.holder.as_ref()?)),
    Error => growing("error", 16, 400, 1)
        .fitting(|j: &JobRow| j.error.as_deref().unwrap_or(""))
        .by(|j| text(j.error.as_ref()?)),
    Payload => growing("payload", 24, 400, 0),
});

impl Row for JobRow {
    const COLUMNS: &'static [Column<Self>] = JobColumn::COLUMNS;

    fn cells(&self) -> Vec<&str> {
        let state = self.state.map_or("", JobState::word);
        let (holder, error) = (self.holder.as_deref(), self.error.as_deref());
        vec![&self.id, &self.job_type, state, holder.unwrap_or(""), error.unwrap_or("")]
    }
}

columns!(LeaseColumn of Lease {
    Job => growing("job", 7, 36, 0).fitting(|l: &Lease| &l.id).by(|l| text(&l.id)),
    Type => growing("type", 10, 40, 1).fitting(|l: &Lease| &l.job_type).by(|l| text(&l.job_type)),
    Queue => growing(QUEUE, 8, 24, 4).on_demand()
        .fitting(|l: &Lease| l.named_queue.as_deref().unwrap_or(""))
        .by(|l| text(l.named_queue.as_ref()?)),
    Worker => growing("worker", 12, 48, 0).fitting(|l: &Lease| &l.holder).by(|l| text(&l.holder)),
    Held => fixed("held", 7, true, 0).by(|l| time(l.since?)),
    Expiry => fixed("expires in", EXPIRY, false, 0).by(|l| time(l.expires?)),
    Attempts => fixed("attempts", 9, true, 2).by(|l| number(l.attempts? as f64)),
    Backend => fixed("backend", 8, true, 5),
    Payload => growing("payload", 24, 400, 0),
});

impl Row for Lease {
    const COLUMNS: &'static [Column<Self>] = LeaseColumn::COLUMNS;

    fn key(&self) -> RowKey {
        RowKey { id: self.id.clone(), token: self.token.clone() }
    }

    fn cells(&self) -> Vec<&str> {
        vec![&self.id, &self.job_type, &self.holder]
    }
}

columns!(WorkerColumn of WorkerLine {
    Name => growing("worker", 11, 24, 0).fitting(|w: &WorkerLine| &w.title).by(|w| text(&w.name)),
    Origin => growing("connects from", 13, 24, 1).fitting(|w: &WorkerLine| w.origin().unwrap_or("")),
    State => growing("state", 12, 12, 0).by(|w| time(w.status.since?)),
    Held => Column { most: 6, ..fixed("holds", 5, true, 0) }
        .by(|w| number(w.holder.as_ref().map_or(0.0, |h| h.held as f64))),
    Longest => fixed("longest", 7, true, 0).by(|w| number(-w.holds_since?.timestamp_millis() as f64)),
    LastClaim => fixed("last claim", 10, true, 2).by(|w| time(w.last_claim?)),
    Expiry => fixed("expires in", EXPIRY, false, 4).by(|w| time(w.holder.as_ref()?.next_expiry?)),
    ClaimsOk => fixed("claims ok", 9, true, 1).by(|w| number(w.row.as_ref()?.counters.claim_success()?)),
    Done => fixed("done", 8, true, 2).by(|w| number(w.row.as_ref()?.counters.jobs_done as f64)),
    WakeP95 => fixed("wake p95", 9, true, 2).by(|w| number(w.row.as_ref()?.wake_latency.p95?)),
    ClaimP95 => fixed("claim p95", 10, true, 4).by(|w| number(w.row.as_ref()?.claim.p95?)),
    ByTimer => fixed("by timer", 8, true, 5).by(|w| number(w.row.as_ref()?.counters.fallback_share()?)),
    Throttled => fixed("throttled", 9, false, 6),
    Reconnects => fixed("reconnects", 11, true, 3).by(|w| number(w.row.as_ref()?.reconnects as f64)),
    Host => growing("host", 10, 24, 7).fitting(|w: &WorkerLine| w.host().unwrap_or("")),
});

impl Row for WorkerLine {
    const COLUMNS: &'static [Column<Self>] = WorkerColumn::COLUMNS;

    fn cells(&self) -> Vec<&str> {
        vec![&self.name, &self.title, self.host().unwrap_or("")]
    }
}

columns!(SessionColumn of SessionLine {
    Pid => fixed("pid", 7, true, 0).by(|line| match &line.held {
        Held::Session(s) => number(f64::from(s.pid)),
        Held::VacuumBlocker(p) => number(f64::from(p.pid?)),
    }),
    Why => fixed("why", 21, false, 0),
    Transaction => fixed("transaction", 11, true, 1).by(|line| match &line.held {
        Held::Session(s) => number(s.transaction_age?),
        Held::VacuumBlocker(p) => number(p.seconds?),
    }),
    Application => growing("application", 12, 30, 0)
        .fitting(|line: &SessionLine| match &line.held {
            Held::Session(s) => &s.application,
            Held::VacuumBlocker(p) => &p.name,
        })
        .by(|line| match &line.held {
            Held::Session(s) => text(&s.application),
            Held::VacuumBlocker(p) => text(&p.name),
        }),
    State => growing("state", 5, 19, 5)
        .fitting(|line: &SessionLine| match &line.held {
            Held::Session(s) => s.state.as_deref().unwrap_or(""),
            Held::VacuumBlocker(p) => &p.about,
        })
        .by(|line| match &line.held {
            Held::Session(s) => text(s.state.as_ref()?),
            Held::VacuumBlocker(p) => text(&p.about),
        }),
    User => growing("user", 4, 16, 4)
        .fitting(|line: &SessionLine| line.session().map_or("", |s| &s.user))
        .by(|line| text(&line.session()?.user)),
    Wait => growing("wait", 28, 40, 6),
    Query => growing("query", 16, 400, 2),
});

impl Row for SessionLine {
    const COLUMNS: &'static [Column<Self>] = SessionColumn::COLUMNS;

    fn key(&self) -> RowKey {
        SessionLine::key(self)
    }

    fn cells(&self) -> Vec<&str> {
        match &self.held {
            Held::Session(s) => {
                let (state, query) = (s.state.as_deref(), s.query.as_deref());
                vec![&s.user, &s.application, state.unwrap_or(""), query.unwrap_or("")]
            }
            Held::VacuumBlocker(p) => vec![&p.name, &p.about],
        }
    }
}

columns!(EventColumn of events::Line {
    Time => fixed("time", 8, false, 0).by(|line| number(line.wall.timestamp_millis() as f64)),
    Event => growing("event", 20, 400, 0).by(|line| text(line.on_screen())),
});

impl Row for events::Line {
    const COLUMNS: &'static [Column<Self>] = EventColumn::COLUMNS;

    fn key(&self) -> RowKey {
        RowKey::new(self.seq)
    }

    fn cells(&self) -> Vec<&str> {
        vec![&self.text]
    }
}

impl Row for Problem {
    const COLUMNS: &'static [Column<Self>] = &[];

    fn key(&self) -> RowKey {
        // One type may have left failed jobs with several causes.
        let cause = self.until.and(self.summary.cause()).cloned();
        RowKey {
            id: self.finding.name.to_owned(),
            token: cause.unwrap_or_else(|| self.summary.subject.clone()),
        }
    }

    fn cells(&self) -> Vec<&str> {
        Vec::new()
    }
}
