//! Reads what the server shows of the workers' connections and claims.

mod backends;
mod limits;
mod losses;
mod statements;

use std::sync::Arc;

use chrono::{DateTime, Utc};
use tokio::join;

use super::answers::only_if;
use crate::estimate::{Calls, ClientsRead, ClientsWanted, LossCounts, ServerSessions, SessionsRead, Sign};
use crate::model::{ConnectionLimit, Reading, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{self, LocalReports, Queue, WorkerPast};
pub(in crate::sampler) use limits::{IS_CLIENT, SERVER_LIMIT};
use losses::LossReader;
use statements::Statements;

/// The server compares each busy session with the signs of so many queues, and with more only while their jobs wait or run.
const USUAL_SIGNS: usize = 8;
const MAX_SIGNS: usize = 200;

#[derive(Debug, Default)]
pub(in crate::sampler) struct ClientWatch {
    sessions: Arc<ServerSessions>,
    statements: Statements,
    losses: LossReader,
    pub(in crate::sampler) local: LocalReports,
}

pub(in crate::sampler) struct Answers {
    sessions: Option<Result<SessionsRead, Trouble>>,
    losses: Option<Result<LossCounts, Trouble>>,
    pasts: Vec<WorkerPast>,
    /// One entry for each queue.
    limits: Option<Result<Vec<Vec<ConnectionLimit>>, Error>>,
}

impl ClientWatch {
    /// The server may have restarted, or be another.
    pub(in crate::sampler) fn forget_server(&mut self) {
        self.losses = LossReader::default();
        Arc::make_mut(&mut self.sessions).forget_server();
    }

    /// `wanted` has an entry for each queue. `follows_sessions`: whether passes come often enough to see listeners and claims of
    /// other programs.
    pub(in crate::sampler) async fn ask(
        &mut self,
        session: &Session,
        queues: &[Queue],
        wanted: &[ClientsWanted],
        follows_sessions: bool,
    ) -> Answers {
        let known = Arc::make_mut(&mut self.sessions);
        known.is_behind_pooler = session.is_behind_pooler();
        known.is_in_fleet = !follows_sessions;
        let mut with_pasts = Vec::new();
        let mut signs: Vec<Sign<'_>> = Vec::new();
        for (queue, wanted) in queues.iter().zip(wanted) {
            known.follow(&wanted.sql_backends);
            if wanted.pasts {
                with_pasts.push(queue);
            }
            if follows_sessions && wanted.sessions {
                add_sign(&mut signs, Sign::of(queue), USUAL_SIGNS);
            }
        }
        for (queue, _) in queues.iter().zip(wanted).filter(|(_, wanted)| wanted.census) {
            add_sign(&mut signs, Sign::of(queue), MAX_SIGNS);
        }
        let pasts = async {
            if with_pasts.is_empty() {
                return Vec::new();
            }
            // If this fails, the next pass asks again.
            queue::read_pasts(session, &with_pasts).await.unwrap_or_default()
        };
        let relations: Vec<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
        let sessions = async {
            backends::read(session, known, &signs, follows_sessions).await.map_err(|e| e.trouble())
        };
        let reads_statements = follows_sessions && wanted.iter().any(|wanted| wanted.statements);
        let (sessions, mut pasts, limits, _, losses) = join!(
            only_if(follows_sessions || !signs.is_empty(), sessions),
            pasts,
            only_if(wanted.iter().any(|wanted| wanted.limits), limits::read(session, &relations)),
            only_if(reads_statements, self.statements.refresh(session, queues)),
            only_if(follows_sessions, self.losses.read(session)),
        );
        pasts.extend(self.local.pasts());
        Answers { sessions, losses: losses.flatten(), pasts, limits }
    }

    /// Divides the answers among the queues for which they were read.
    pub(in crate::sampler) fn divide(
        &mut self,
        queues: &[Queue],
        answers: Answers,
        now: DateTime<Utc>,
    ) -> Vec<ClientsRead> {
        let sessions = Arc::make_mut(&mut self.sessions);
        sessions.add_read(answers.sessions, now);
        if let Some(losses) = answers.losses {
            sessions.add_losses(losses);
        }
        let mut all = Vec::new();
        for (at, queue) in queues.iter().enumerate() {
            all.push(ClientsRead {
                queue: queue.clone(),
                sessions: self.sessions.clone(),
                pasts: answers.pasts.iter().filter(|past| past.queue == queue.name()).cloned().collect(),
                limits: match &answers.limits {
                    None => Reading::default(),
                    Some(Ok(all)) => Reading::exact(all[at].clone(), now),
                    Some(Err(e)) => Reading::unknown(e.trouble()),
                },
                claims: self.statements.rates_of(queue),
                steps_to_claims: self.statements.missing_steps.clone(),
            });
        }
        all
    }

    /// The claims from which the estimator makes claim success.
    pub(in crate::sampler) fn recent_claims(&self, queue: &Queue) -> Result<Vec<Calls>, Trouble> {
        self.statements.recent_calls(queue)
    }
}

fn add_sign<'a>(signs: &mut Vec<Sign<'a>>, sign: Sign<'a>, most: usize) {
    if let Some(known) = signs.iter_mut().find(|known| known.text == sign.text) {
        known.merge(sign);
    } else if signs.len() < most {
        signs.push(sign);
    }
}
