//! The demo's lessons, and the on-screen guide that says what to expect from a lesson or a fault.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::text_enum::text_enum;
use crate::model::{Injection, LessonScript};

text_enum! {
    name:
    /// Shows one property of LISTEN and NOTIFY, or of leases.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Lesson {
        AtCommit = "at-commit",
        Folding = "folding",
        Broadcast = "broadcast",
        NobodyListens = "nobody-listens",
        ListenerInTransaction = "listener-in-transaction",
        WakeUpsLost = "wake-ups-lost",
        StartRace = "start-race",
        PooledConnection = "pooled-connection",
        LateWorker = "late-worker",
        CrashAfterSend = "crash-after-send",
    }
}

impl Lesson {
    /// The name of the listener that stays in a transaction.
    pub(crate) const SESSION: &str = "a session";
    pub(crate) const SCANS_FIRST: &str = "scans first";
    pub(crate) const LISTENS_FIRST: &str = "listens first";
    pub(crate) const POOL: [&str; 2] = ["session 1", "session 2"];
    /// The two workers of the lessons about leases.
    pub const RELAYS: [&str; 2] = ["worker A", "worker B"];

    /// Whether it plays on the outbox, and is about leases instead of wake-ups.
    pub fn is_about_leases(self) -> bool {
        matches!(self, Self::LateWorker | Self::CrashAfterSend)
    }

    /// The demo's queue in which it plays.
    pub(crate) fn queue(self) -> &'static str {
        if self.is_about_leases() { "outbox" } else { "jobs" }
    }

    /// The lesson's own sessions that have a timeline, apart from the producer.
    pub(crate) fn sessions(self) -> &'static [&'static str] {
        match self {
            Self::ListenerInTransaction => &[Self::SESSION],
            Self::StartRace => &[Self::SCANS_FIRST, Self::LISTENS_FIRST],
            Self::PooledConnection => &Self::POOL,
            Self::LateWorker | Self::CrashAfterSend => &Self::RELAYS,
            _ => &[],
        }
    }

    /// Whether the demo's workers take jobs. They can't show a mistake that pgwake's worker doesn't make.
    pub(crate) fn has_workers(self) -> bool {
        !matches!(self, Self::StartRace | Self::PooledConnection) && !self.is_about_leases()
    }

    /// Its place among the lessons, from 1.
    pub(crate) fn number(self) -> usize {
        Self::ALL.iter().take_while(|other| **other != self).count() + 1
    }

    /// The first follows the last.
    pub(crate) fn next(self) -> Self {
        Self::ALL[self.number() % Self::ALL.len()]
    }

    /// What the class should guess.
    pub(crate) fn question(self) -> &'static str {
        match self {
            Self::AtCommit => "When does a worker hear a NOTIFY?",
            Self::Folding => "How many of 1,000 equal wake-ups in one transaction arrive?",
            Self::Broadcast => "Three workers listen. Who gets the job?",
            Self::NobodyListens => "Is a wake-up kept for a worker that's away?",
            Self::ListenerInTransaction => "What does a listener hear inside a transaction?",
            Self::WakeUpsLost => "What if no wake-up arrives at all?",
            Self::StartRace => "A worker scans, and then listens. What can it miss?",
            Self::PooledConnection => "What does a worker hear if it listens through a pool?",
            Self::LateWorker => "A comes back after B took its row. Whose write counts?",
            Self::CrashAfterSend => "A worker sends, and dies. What happens next?",
        }
    }

    /// The whole question, for the class to guess before the lesson begins.
    pub(crate) fn riddle(self) -> &'static str {
        match self {
            Self::LateWorker => {
                "A's lease expires, and B takes the row. Then A comes back and writes \"sent\". \
                 Which write counts, and how often was the message sent?"
            }
            Self::CrashAfterSend => {
                "A worker sends, and dies before it records that. \
                 What does the table say, what happens next, and what saves the receiver?"
            }
            _ => self.question(),
        }
    }

    /// The conclusion of the lesson.
    pub fn title(self) -> &'static str {
        match self {
            Self::AtCommit => "a wake-up arrives at COMMIT, not before, and never after ROLLBACK",
            Self::Folding => "1,000 wake-ups with the same text in one transaction arrive as one",
            Self::Broadcast => "every worker wakes up, one gets the job, the others find nothing",
            Self::NobodyListens => "a wake-up that nobody hears is gone, but the job is found",
            Self::ListenerInTransaction => "a listener in a transaction hears nothing until it ends",
            Self::WakeUpsLost => "without wake-ups, the timer finds every job: late, not lost",
            Self::StartRace => "in the race at the start, a scan before LISTEN misses a job",
            Self::PooledConnection => "a pooled connection keeps the LISTEN, and the worker hears nothing",
            Self::LateWorker => "the token stops a late write, but not the message that was sent",
            Self::CrashAfterSend => {
                "after a crash, a message is sent again, and its key saves the receiver"
            }
        }
    }

    /// Advice for producers and workers.
    pub fn advice(self) -> &'static str {
        match self {
            Self::AtCommit => {
                "Add the job and send its wake-up in one transaction. Then nobody wakes up for a job that isn't there."
            }
            Self::Folding => "A wake-up only means: look at the table. Never count wake-ups to count jobs.",
            Self::Broadcast => {
                "With SKIP LOCKED, a worker skips jobs that another one is taking. It's normal to wake up and find nothing."
            }
            Self::NobodyListens => {
                "PostgreSQL keeps no wake-up for later. So a worker runs LISTEN, and then looks at the table for jobs it missed."
            }
            Self::ListenerInTransaction => {
                "A session that listens must not keep a transaction open: it hears nothing, and the server's queue fills."
            }
            Self::WakeUpsLost => {
                "The table is the truth, and wake-ups only make it fast. So workers also scan on a timer."
            }
            Self::StartRace => {
                "Run LISTEN, commit it, and only then scan. Do the same after every reconnect. Otherwise a job can wait for the timer."
            }
            Self::PooledConnection => {
                "LISTEN belongs to the server's session. Give it a connection of its own, \
                 and bypass your pool and PgBouncer."
            }
            Self::LateWorker => {
                "An expired lease doesn't stop its worker. Write each result with the lease's token, and renew the lease of a slow job."
            }
            Self::CrashAfterSend => {
                "Sending and recording can't share a transaction. So give each message a key, and let the receiver apply a key once."
            }
        }
    }
}

/// The on-screen guide for a lesson or a fault: its effect, the expected steps, and how to end it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Guide {
    pub title: String,
    pub expected: Vec<Expected>,
    /// The outcome, or how to undo the fault.
    pub advice: String,
    /// The lesson being shown, so that a key press can rerun it. `None` for a fault.
    pub lesson: Option<Lesson>,
    /// Beginning and end of the lesson, by the server's clock.
    pub since: Option<DateTime<Utc>>,
    pub until: Option<DateTime<Utc>>,
    /// `None` for a lesson.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub injection: Option<Injection>,
    #[serde(default, skip_serializing_if = "LessonScript::is_empty")]
    pub script: LessonScript,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Expected {
    pub text: String,
    /// Whether it came true, and after how many seconds. `None`: not yet known.
    pub outcome: Option<(bool, f64)>,
}

impl Guide {
    /// Builds the guide for a fault. The dashboard ticks off the expected steps as it sees them happen.
    pub(crate) fn of_injection(injection: Injection, what_happened: String) -> Self {
        let checks = injection.checks().into_iter();
        Self {
            title: injection.fault.title().to_owned(),
            expected: checks.map(|check| Expected { text: check.text, outcome: None }).collect(),
            advice: what_happened,
            injection: Some(injection),
            ..Self::default()
        }
    }

    /// Whether this guide shows a lesson that hasn't ended or failed yet.
    pub fn is_running(&self) -> bool {
        self.lesson.is_some() && self.until.is_none() && !self.expected.is_empty()
    }

    pub fn is_over(&self) -> bool {
        self.expected.iter().all(|e| e.outcome.is_some())
    }

    pub fn is_proven(&self) -> bool {
        self.expected.iter().all(|e| matches!(e.outcome, Some((true, _))))
    }
}
