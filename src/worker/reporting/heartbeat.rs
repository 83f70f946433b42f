//! When the worker writes its row in `pgwake.workers` and reads the paused job types.

use std::time::Instant;

use chrono::{DateTime, Utc};
use futures_util::future::join_all;

use crate::model::{TimedStep, WorkerRow};
use crate::postgres::{Error, Session};
use crate::queue::{self, HeartbeatAnswer, LocalReports, NumberedOutage, Queue, ServerClock};
use crate::worker::sessions::Outcome;

pub(crate) struct Heartbeat {
    pub at: Instant,
    /// Whether the worker writes a row about itself.
    pub reports: bool,
    /// The server's clock, while a dashboard shows the steps of workers.
    pub watched: Option<ServerClock>,
    pub is_in_flight: bool,
    /// Where it reports instead, and when it first did, by the server's clock.
    pub local: Option<LocalReports>,
    pub started_at: Option<DateTime<Utc>>,
    /// Whether there's a row to write or a table of pauses to read.
    is_needed: bool,
}

impl Heartbeat {
    pub(crate) async fn new(session: &Session, queues: &[Queue]) -> Self {
        // A schema may have no table of workers, or the role may not write it. The worker then runs without a row.
        let reports = queue::has_workers(session).await.unwrap_or(false);
        let is_needed = reports || queues.iter().any(|queue| queue.pauses_table().is_some());
        Self {
            at: Instant::now(),
            reports,
            watched: None,
            is_in_flight: false,
            local: None,
            started_at: None,
            is_needed,
        }
    }

    pub(crate) fn report_locally(&mut self, local: Option<&LocalReports>) {
        self.local = local.filter(|_| !self.reports).cloned();
        self.is_needed |= self.local.is_some();
    }

    /// When the next heartbeat is due. Only one runs at a time: it may wait for a lock, and results queue up behind it.
    pub(crate) fn next_at(&self) -> Option<Instant> {
        (self.is_needed && !self.is_in_flight).then_some(self.at)
    }
}

/// The paused types of each queue, if they can be read.
pub(crate) async fn read_paused(queues: &[Queue], session: &Session) -> Vec<Option<Vec<String>>> {
    join_all(queues.iter().map(|queue| async move { queue.paused_types(session).await.ok() })).await
}

/// One heartbeat. `rows` and `moments` have an entry for each queue.
pub(crate) struct Beat {
    pub queues: Vec<Queue>,
    pub rows: Vec<WorkerRow>,
    pub moments: Vec<Option<Vec<TimedStep>>>,
    pub reconnects: Option<Vec<NumberedOutage>>,
    /// Whether the worker may write its rows.
    pub reports: bool,
    /// It reports through memory, and needs only the server's clock.
    pub is_local: bool,
}

impl Beat {
    /// Usually sends one statement for each queue. If the table of workers or that of pauses fails, the other is still used.
    pub(super) async fn send(&self, session: &Session) -> Outcome {
        if self.is_local {
            let (clock, paused) =
                tokio::join!(ServerClock::read(session), read_paused(&self.queues, session));
            return Outcome::Reported(clock.map(Some), paused);
        }
        if !self.reports {
            let (watched, paused) =
                tokio::join!(queue::ask_for_watchers(session), read_paused(&self.queues, session));
            return Outcome::Reported(watched, paused);
        }
        let error = match self.write_all(session, true).await {
            Ok(answers) => {
                let watched = watched(&answers);
                return Outcome::Reported(
                    Ok(watched),
                    answers.into_iter().map(|answer| answer.paused).collect(),
                );
            }
            Err(error) if error.is_session_lost() => return Outcome::Reported(Err(error), Vec::new()),
            Err(error) => error,
        };
        let paused = read_paused(&self.queues, session).await;
        let have_pauses_failed = self
            .queues
            .iter()
            .zip(&paused)
            .any(|(queue, paused)| queue.pauses_table().is_some() && paused.is_none());
        if !have_pauses_failed {
            return Outcome::Reported(Err(error), paused);
        }
        let answers = self.write_all(session, false).await;
        Outcome::Reported(answers.map(|answers| watched(&answers)), paused)
    }

    /// Pipelines the writes, because this session records no results until they finish.
    async fn write_all(
        &self,
        session: &Session,
        reads_pauses: bool,
    ) -> Result<Vec<HeartbeatAnswer>, Error> {
        join_all((0..self.queues.len()).map(|at| self.write(session, at, reads_pauses)))
            .await
            .into_iter()
            .collect()
    }

    async fn write(
        &self,
        session: &Session,
        at: usize,
        reads_pauses: bool,
    ) -> Result<HeartbeatAnswer, Error> {
        let row = &self.rows[at];
        let select_pauses = if reads_pauses { self.queues[at].select_pauses().ok() } else { None };
        let answer = queue::write_heartbeat(session, row, select_pauses.as_deref()).await?;
        if let Some(reconnects) = &self.reconnects {
            queue::write_reconnects(session, row, reconnects).await?;
        }
        if let Some(moments) = &self.moments[at] {
            queue::write_steps(session, &row.name, &row.queue, moments).await?;
        }
        Ok(answer)
    }
}

fn watched(answers: &[HeartbeatAnswer]) -> Option<ServerClock> {
    answers.iter().find_map(|answer| answer.watched)
}
