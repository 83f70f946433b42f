//! Fetches payloads that were too large to return with their claim. They're fetched one at a time on a separate
//! session, so that they neither exhaust memory nor hold up small jobs.

use std::time::Instant;

use tokio::time::sleep;

use crate::model::Trouble;
use crate::postgres::{Backoff, Error, Session};
use crate::queue::Queue;
use crate::worker::Setup;
use crate::worker::finishing::inflight::Key;
use crate::worker::run::Run;
use crate::worker::running::handler::HandlerError;
use crate::worker::sessions::{Fetched, Outcome, SessionId};

/// Fetching pauses while payloads in memory use this many bytes, so memory use exceeds it by at most one payload.
const MOST_BYTES: usize = 64 << 20;
/// A job fails if the session is lost this many times while its payload is being fetched.
const TRIES: u32 = 3;
/// Server-side limit for one payload. The client gives up much earlier if no data arrives.
const TIMEOUT: &[(&str, &str)] = &[("statement_timeout", "'6h'")];

impl Run {
    pub(crate) fn fetch_payload(&mut self) {
        if !self.inflight.has_large() {
            return;
        }
        let Self { inflight, sessions, setup, served, .. } = self;
        inflight.fetch_next(MOST_BYTES, |key, token| {
            let (setup, queue, session) =
                (setup.clone(), served[key.0].queue.clone(), sessions.for_payloads.take());
            sessions.answers.add(SessionId::default(), async move {
                let (payload, session) = fetch(&setup, &queue, session, &key.1, &token).await;
                Outcome::PayloadFetched(key, token, payload, session)
            })
        });
    }

    pub(crate) fn payload_fetched(
        &mut self,
        key: Key,
        token: &str,
        payload: Result<Option<Fetched>, HandlerError>,
    ) {
        match payload {
            // The id was claimed again since.
            _ if !self.inflight.is_fetching(&key, token) => {}
            Ok(Some(Fetched { payload, row })) => {
                if let Some(row) = row {
                    self.inflight.set_row(&key, row);
                }
                self.inflight.set_payload(key, token, payload);
            }
            Ok(None) => self.stop_lost(key.0, &key.1, "payload"),
            Err(error) => {
                self.warn(key.0, &error);
                self.inflight.set_failed(key, error, Instant::now());
            }
        }
        if !self.inflight.has_large() {
            // Claims take large jobs again, and some may be due.
            self.served.iter_mut().for_each(|served| served.scan_by(Instant::now()));
        }
    }
}

/// Fetches a payload, or `None` if the lease is lost. Also returns the session for reuse. Keeps reconnecting while
/// PostgreSQL is unreachable.
async fn fetch(
    setup: &Setup,
    queue: &Queue,
    mut session: Option<Session>,
    id: &str,
    token: &str,
) -> (Result<Option<Fetched>, HandlerError>, Option<Session>) {
    let mut backoff = Backoff::default();
    let mut tries = 0;
    loop {
        let live = match session.take() {
            Some(live) => live,
            None => match connect(setup).await {
                Ok(live) => live,
                Err(_) => {
                    sleep(backoff.next_pause()).await;
                    continue;
                }
            },
        };
        let error = match fetch_once(queue, &live, id, token).await {
            Ok(payload) => return (Ok(payload), Some(live)),
            Err(error) => error,
        };
        tries += 1;
        if !error.is_session_lost() {
            session = Some(live);
        } else if tries < TRIES {
            continue;
        }
        let id = crate::text::clean(id);
        let text = format!("the payload of job {id} could not be fetched: {}", error.details());
        // Transient errors, such as a lock on the table, defer the job instead of failing it.
        let is_temporary = !error.is_session_lost()
            && (error.is_retryable() || matches!(error.trouble(), Trouble::Locked | Trouble::TimedOut));
        let failure = if is_temporary { HandlerError::later } else { HandlerError::new };
        return (Err(failure(text)), session);
    }
}

async fn fetch_once(
    queue: &Queue,
    session: &Session,
    id: &str,
    token: &str,
) -> Result<Option<Fetched>, Error> {
    if !queue.sends_rows() {
        return Ok(queue.payload(session, id, token).await?.map(|payload| Fetched { payload, row: None }));
    }
    let Some(payload) = queue.payload(session, id, token).await? else { return Ok(None) };
    Ok(queue.whole_row(session, id, token).await?.map(|row| Fetched { payload, row: Some(row) }))
}

async fn connect(setup: &Setup) -> Result<Session, Error> {
    let session = crate::worker::connect(setup, &[]).await?;
    session.set(TIMEOUT).await?;
    Ok(session)
}
