//! Reads for a dashboard what happened before it opened, and what other people do meanwhile.

use std::collections::HashMap;

use tokio::join;

use crate::estimate::last_hour;
use crate::model::{Audited, FEW_QUEUES, LastHour, Message, MessageSink, Reading, Rebuilt, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{self, AuditTrail, Queue, Span};
use crate::sampler::catalog::opened::Opened;
use crate::sampler::pacer::{Periodic, SmallRead};
use crate::sampler::reads::answers::reading;
use crate::sampler::reads::readings::Surveys;

/// Rows that are read from each source. The second limit is used only if the first doesn't cover the hour.
const ROWS: [i64; 2] = [2_000, 30_000];

pub(super) struct LookingBack {
    /// By queue, whether its last hour was rebuilt. The event says why not.
    last_hours: HashMap<String, Periodic<bool>>,
    audit: AuditWatch,
}

#[derive(Default)]
pub(super) struct AuditWatch {
    trail: Periodic<AuditTrail>,
    entries: Periodic<()>,
}

impl LookingBack {
    pub(super) fn new() -> Self {
        Self { last_hours: HashMap::new(), audit: AuditWatch::default() }
    }

    /// Reads whatever is due. `shown` is the queue on the screen.
    pub(super) async fn read(
        &mut self,
        open: &Opened,
        surveys: &Surveys,
        shown: Option<&str>,
        sink: &dyn MessageSink,
    ) {
        for queue in &open.known().queues {
            let is_wanted = open.known().queues.len() <= FEW_QUEUES || shown == Some(queue.name());
            let is_rebuilt = self.last_hours.entry(queue.name().to_owned()).or_default();
            if is_wanted && is_rebuilt.is_due() && is_rebuilt.value() != Some(&true) {
                let hour = read_last_hour(&open.session, &surveys.queue(queue)).await;
                _ = is_rebuilt.keep_small(SmallRead::LastHour, Ok(hour.rebuilt.is_current()));
                sink.emit(Message::LastHour(Box::new(hour)));
            }
        }
        if let Some(entries) = self.audit.read_new(&open.session).await {
            sink.emit(Message::Audited(entries));
        }
    }
}

impl AuditWatch {
    /// The first answer may be empty. `None` if there's no news, or no audit table that this role may read.
    pub(super) async fn read_new(&mut self, session: &Session) -> Option<Vec<Audited>> {
        if self.trail.value().is_none_or(AuditTrail::is_empty) && self.trail.is_due() {
            _ = self.trail.run_small(SmallRead::AuditTables, AuditTrail::find(session)).await;
        }
        let trail = self.trail.value_mut().filter(|trail| !trail.is_empty() && self.entries.is_due())?;
        let is_first = !self.entries.has_run();
        let entries = trail.read_new(session).await;
        _ = self.entries.keep_small(SmallRead::AuditEntries, Ok(()));
        (is_first || !entries.is_empty()).then_some(entries)
    }
}

pub(super) async fn read_last_hour(session: &Session, queue: &Queue) -> LastHour {
    let read = Box::pin(rebuild(session, queue)).await;
    let rebuilt = match queue::server_now(session).await {
        Ok(now) => reading(read, now),
        Err(e) => Reading::unknown(e.trouble()),
    };
    LastHour { queue: queue.name().to_owned(), rebuilt, reported: None }
}

async fn rebuild(session: &Session, queue: &Queue) -> Result<Rebuilt, Error> {
    let plan = Box::pin(queue.plan_activity(session)).await?;
    let read = async |rows: i64| {
        let (ends, open) =
            join!(queue.ends(session, &plan, Span::all_of(rows), &[]), queue.open_jobs(session, rows));
        let open = open?;
        let rebuilt = match ends {
            Err(why) if why.trouble().is_unasked() => {
                Rebuilt { gap: Some(why.trouble().to_string()), ..last_hour(None, &open) }
            }
            ends => last_hour(ends?, &open),
        };
        Ok::<_, Error>((rebuilt, open.is_cut))
    };
    let [few, many] = ROWS;
    let (rebuilt, are_ready_cut) = read(few).await?;
    if !are_ready_cut && rebuilt.cut_at_s.is_none() {
        return Ok(rebuilt);
    }
    match read(many).await {
        Ok((further, _)) => Ok(further),
        Err(e) if e.trouble() == Trouble::TimedOut => Ok(rebuilt),
        Err(e) => Err(e),
    }
}
