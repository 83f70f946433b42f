//! The columns of each list, and the text that its filter searches.

use chrono::{DateTime, Utc};

use super::lists::{EXPIRY, TypeLine, WorkerLine};
use super::selection::RowKey;
use super::sessions::{Held, SessionLine};
use super::table::{Column, DAY, LAST_SUCCESS, QUEUE, Row, TREND, Value, fixed, growing};
use crate::diagnosis::{Problem, Schedule};
use crate::model::{Cause, JobRow, JobState, Lease};
use crate::tui::state::log::events;

fn number(n: f64) -> Option<Value> {
    Some(Value::Number(n))
}

fn text(text: &str) -> Option<Value> {
    Some(Value::Text(text.to_owned()))
}

fn time(at: DateTime<Utc>) -> Option<Value> {
    number(at.timestamp_millis() as f64)
}

impl Row for TypeLine {
    const COLUMNS: &'static [Column<Self>] = &[
        growing("type", 14, 24, 0).fitting(|t: &Self| &t.job_type).by(|t| text(&t.job_type)),
        growing(QUEUE, 8, 16, 3)
            .fitting(|t: &Self| t.named_queue.as_deref().unwrap_or(""))
            .by(|t| text(t.named_queue.as_ref()?)),
        fixed("ready", 6, true, 0).by(|t| number(t.jobs[0]? as f64)),
        fixed("oldest", 6, true, 0).by(|t| number(t.oldest?)),
        fixed("running", 7, true, 1).by(|t| number(t.jobs[2]? as f64)),
        fixed("done/s", 6, true, 2).by(|t| number(t.rates?.done?)),
        fixed("fail/s", 6, true, 1).by(|t| number(t.rates?.failed)),
        fixed("failed", 6, true, 1).by(|t| number(t.jobs[3]? as f64)),
        fixed("given up", 8, true, 2).by(|t| number(t.given_up? as f64)),
        fixed("scheduled", 9, true, 3).by(|t| number(t.jobs[1]? as f64)),
        fixed("blocked", 7, true, 2).by(|t| number(t.blocked? as f64)),
        fixed("cancelled", 9, true, 3).by(|t| number(t.cancelled? as f64)),
        fixed("wait p50", 8, true, 5).by(|t| number(t.times.wait.p50?)),
        fixed("wait p95", 8, true, 3).by(|t| number(t.times.wait.p95?)),
        fixed("run p50", 7, true, 5).by(|t| number(t.run_ms()?)),
        fixed("run p95", 8, true, 3).by(|t| number(t.times.run.p95?)),
        fixed(LAST_SUCCESS, 9, true, 6).by(|t| time(t.last_success?)),
        fixed(DAY[0], 8, true, 6).by(|t| number(t.record.as_ref()?.last_day.successes? as f64)),
        fixed(DAY[1], 8, true, 6).by(|t| number(t.record.as_ref()?.last_day.deaths? as f64)),
        // Any text that is cut comes before a longer trend.
        growing(TREND, 10, 60, 2).fitting(|_| ""),
    ];

    fn key(&self) -> RowKey {
        RowKey::new(&self.key)
    }

    fn cells(&self) -> Vec<&str> {
        vec![&self.job_type]
    }
}

impl Row for Schedule {
    const COLUMNS: &'static [Column<Self>] = &[
        growing("name", 14, 40, 0).fitting(|of: &Self| &of.job.name).by(|of| text(&of.job.name)),
        growing("schedule", 14, 32, 1),
        fixed("last run", 8, true, 0).by(|of| time(of.job.last_run?)),
        fixed("result", 9, false, 1).by(|of| text(of.job.result?.word())),
        fixed("next run", 13, true, 0).by(|of| time(of.job.next_run?)),
    ];

    fn cells(&self) -> Vec<&str> {
        vec![&self.job.name, self.job.job_type.as_deref().unwrap_or("")]
    }
}

impl Row for Cause {
    const COLUMNS: &'static [Column<Self>] = &[
        fixed("jobs", 6, true, 0).by(|c| number(c.all_jobs() as f64)),
        growing("cause", 30, 200, 0).fitting(|c: &Self| &c.cause).by(|c| text(&c.cause)),
        growing("type", 10, 24, 2).fitting(|c: &Self| &c.job_type).by(|c| text(&c.job_type)),
        fixed("since", 8, false, 3).by(|c| time(c.first?)),
        fixed("last", 13, false, 1).by(|c| time(c.newest()?)),
    ];

    fn cells(&self) -> Vec<&str> {
        vec![&self.cause, &self.job_type]
    }
}

impl Row for JobRow {
    const COLUMNS: &'static [Column<Self>] = &[
        growing("job", 10, 36, 0).fitting(|j: &Self| &j.id).by(|j| text(&j.id)),
        growing("type", 10, 40, 1).fitting(|j: &Self| &j.job_type).by(|j| text(&j.job_type)),
        fixed("state", 11, false, 0).by(|j| number(f64::from(j.state? as u8))),
        fixed("due", 10, true, 0).by(|j| time(j.due?)),
        fixed("ended", 8, true, 2).by(|j| time(j.ended?)),
        fixed("ran", 6, true, 3).by(|j| number(j.ran_s?)),
        fixed("attempts", 9, true, 3).by(|j| number(j.attempts? as f64)),
        growing("worker", 13, 32, 4)
            .fitting(|j: &Self| j.holder.as_deref().unwrap_or(""))
            .by(|j| text(j.holder.as_ref()?)),
        growing("error", 16, 400, 1)
            .fitting(|j: &Self| j.error.as_deref().unwrap_or(""))
            .by(|j| text(j.error.as_ref()?)),
    ];

    fn cells(&self) -> Vec<&str> {
        let state = self.state.map_or("", JobState::word);
        let (holder, error) = (self.holder.as_deref(), self.error.as_deref());
        vec![&self.id, &self.job_type, state, holder.unwrap_or(""), error.unwrap_or("")]
    }
}

impl Row for Lease {
    const COLUMNS: &'static [Column<Self>] = &[
        growing("job", 7, 36, 0).fitting(|l: &Self| &l.id).by(|l| text(&l.id)),
        growing("type", 10, 40, 1).fitting(|l: &Self| &l.job_type).by(|l| text(&l.job_type)),
        growing(QUEUE, 8, 24, 4)
            .fitting(|l: &Self| l.named_queue.as_deref().unwrap_or(""))
            .by(|l| text(l.named_queue.as_ref()?)),
        growing("worker", 12, 48, 0).fitting(|l: &Self| &l.holder).by(|l| text(&l.holder)),
        fixed("expiry", EXPIRY, false, 0).by(|l| time(l.expires?)),
        fixed("held", 7, true, 1).by(|l| time(l.since?)),
        fixed("attempts", 9, true, 3).by(|l| number(l.attempts? as f64)),
        fixed("heartbeat", 12, false, 2),
        fixed("backend", 8, true, 5),
    ];

    fn key(&self) -> RowKey {
        RowKey { id: self.id.clone(), token: self.token.clone() }
    }

    fn cells(&self) -> Vec<&str> {
        vec![&self.id, &self.job_type, &self.holder]
    }
}

impl Row for WorkerLine {
    const COLUMNS: &'static [Column<Self>] = &[
        growing("worker", 11, 24, 0).fitting(|w: &Self| &w.title).by(|w| text(&w.name)),
        growing("state", 9, 12, 0).by(|w| time(w.row.as_ref()?.seen_at)),
        Column { most: 6, ..fixed("held", 4, true, 0) }
            .by(|w| number(w.holder.as_ref().map_or(0.0, |h| h.held as f64))),
        fixed("longest", 7, true, 0).by(|w| number(-w.holds_since?.timestamp_millis() as f64)),
        fixed("last claim", 10, true, 0).by(|w| time(w.last_claim?)),
        fixed("expiry", EXPIRY, false, 2).by(|w| time(w.holder.as_ref()?.next_expiry?)),
        fixed("claims ok", 9, true, 1).by(|w| number(w.row.as_ref()?.counters.claim_success()?)),
        fixed("done", 8, true, 2).by(|w| number(w.row.as_ref()?.counters.jobs_done as f64)),
        fixed("wake p95", 9, true, 2).by(|w| number(w.row.as_ref()?.wake_latency.p95?)),
        fixed("claim p95", 10, true, 4).by(|w| number(w.row.as_ref()?.claim.p95?)),
        fixed("by timer", 8, true, 5).by(|w| number(w.row.as_ref()?.counters.fallback_share()?)),
        fixed("throttled", 9, false, 6),
        fixed("reconnects", 11, true, 3).by(|w| number(w.row.as_ref()?.reconnects as f64)),
        growing("host", 10, 24, 7).fitting(|w: &Self| w.host().unwrap_or("")),
    ];

    fn cells(&self) -> Vec<&str> {
        vec![&self.name, &self.title, self.host().unwrap_or("")]
    }
}

impl Row for SessionLine {
    const COLUMNS: &'static [Column<Self>] = &[
        fixed("pid", 7, true, 0).by(|line| match &line.held {
            Held::Session(s) => number(f64::from(s.pid)),
            Held::VacuumBlocker(p) => number(f64::from(p.pid?)),
        }),
        fixed("why", 21, false, 0),
        fixed("transaction", 11, true, 1).by(|line| match &line.held {
            Held::Session(s) => number(s.transaction_age?),
            Held::VacuumBlocker(p) => number(p.seconds?),
        }),
        growing("application", 12, 30, 0)
            .fitting(|line: &Self| match &line.held {
                Held::Session(s) => &s.application,
                Held::VacuumBlocker(p) => &p.name,
            })
            .by(|line| match &line.held {
                Held::Session(s) => text(&s.application),
                Held::VacuumBlocker(p) => text(&p.name),
            }),
        growing("state", 12, 19, 2)
            .fitting(|line: &Self| match &line.held {
                Held::Session(s) => s.state.as_deref().unwrap_or(""),
                Held::VacuumBlocker(p) => &p.about,
            })
            .by(|line| match &line.held {
                Held::Session(s) => text(s.state.as_ref()?),
                Held::VacuumBlocker(p) => text(&p.about),
            }),
        growing("user", 8, 16, 4)
            .fitting(|line: &Self| line.session().map_or("", |s| &s.user))
            .by(|line| text(&line.session()?.user)),
        growing("wait", 12, 24, 5),
        growing("query", 16, 400, 6),
    ];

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

impl Row for events::Line {
    const COLUMNS: &'static [Column<Self>] = &[
        fixed("time", 8, false, 0).by(|line| number(line.wall.timestamp_millis() as f64)),
        growing("event", 20, 400, 0).by(|line| text(&line.text)),
    ];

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
