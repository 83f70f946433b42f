//! Reads for a dashboard what happened before it opened, and what other people do meanwhile.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::opened::Opened;
use super::reading::reading;
use super::readings::Surveys;
use crate::model::{Event, FEW_QUEUES, LastHour, Reading, Sink};
use crate::postgres::Session;
use crate::queue::{self, AuditTrail, Queue};

const AUDIT_EVERY: Duration = Duration::from_secs(4);
/// How often a failed read is repeated, and a database without audit tables is checked for them.
const AGAIN_AFTER: Duration = Duration::from_secs(60);

pub(super) struct LookingBack {
    /// The queues whose past was asked for, and when to try again if that failed.
    asked: HashMap<String, Option<Instant>>,
    trail: Option<AuditTrail>,
    audit_at: Instant,
}

impl LookingBack {
    pub(super) fn new() -> Self {
        Self { asked: HashMap::new(), trail: None, audit_at: Instant::now() }
    }

    /// Reads whatever is due. `shown` is the queue on the screen.
    pub(super) async fn read(
        &mut self,
        open: &Opened,
        surveys: &Surveys,
        shown: Option<&str>,
        sink: &dyn Sink,
    ) {
        let now = Instant::now();
        for queue in &open.known.queues {
            let is_wanted = open.known.queues.len() <= FEW_QUEUES || shown == Some(queue.name());
            let is_due = self.asked.get(queue.name()).is_none_or(|again| again.is_some_and(|at| at <= now));
            if is_wanted && is_due {
                let hour = read_last_hour(&open.session, &surveys.queue(queue)).await;
                self.asked
                    .insert(hour.queue.clone(), (!hour.rebuilt.is_current()).then(|| now + AGAIN_AFTER));
                sink.emit(Event::LastHour(Box::new(hour)));
            }
        }
        if now >= self.audit_at {
            self.read_audit(&open.session, sink).await;
        }
    }

    async fn read_audit(&mut self, session: &Session, sink: &dyn Sink) {
        let is_first = self.trail.is_none();
        if is_first {
            self.trail = AuditTrail::find(session).await.ok().filter(|trail| !trail.is_empty());
        }
        self.audit_at = Instant::now() + if self.trail.is_some() { AUDIT_EVERY } else { AGAIN_AFTER };
        let Some(trail) = &mut self.trail else { return };
        let entries = trail.read_new(session).await;
        if is_first || !entries.is_empty() {
            sink.emit(Event::Audited(entries));
        }
    }
}

pub(super) async fn read_last_hour(session: &Session, queue: &Queue) -> LastHour {
    let read = Box::pin(queue.last_hour(session)).await;
    let rebuilt = match queue::server_now(session).await {
        Ok(now) => reading(read, now),
        Err(e) => Reading::unknown(e.trouble()),
    };
    LastHour { queue: queue.name().to_owned(), rebuilt }
}
