//! The queue that gets the jobs, and the session with it.

use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use tokio::time::Instant;

use crate::cli::{Connect, Failure, open_queues_to_change, print_err};
use crate::postgres::{Conninfo, Error, Purpose, Session, sqlstate};
use crate::queue::profile::Profile;
use crate::queue::{self, NewJob, Queue};
use crate::text::quote_shell;

/// After this long, the server is asked for its time again. That also shows a connection that has died in silence.
const TRUSTED_FOR: Duration = Duration::from_secs(5);

pub(super) struct Destination<'a> {
    connect: &'a Connect,
    conninfo: &'a Conninfo,
    profiles: &'a [Profile],
    pub session: Session,
    pub queue: Queue,
    last_answer: Instant,
    clock: Option<ServerClock>,
}

/// The server's time at a moment of this machine.
#[derive(Clone, Copy)]
pub(super) struct ServerClock {
    asked: Instant,
    time: DateTime<Utc>,
}

impl ServerClock {
    pub(super) fn time_after(self, moment: Instant, delay: TimeDelta) -> DateTime<Utc> {
        let apart = |later: Instant, earlier| {
            TimeDelta::from_std(later.duration_since(earlier)).unwrap_or_default()
        };
        self.time + apart(moment, self.asked) - apart(self.asked, moment) + delay
    }
}

impl<'a> Destination<'a> {
    pub(super) async fn open(
        connect: &'a Connect,
        conninfo: &'a Conninfo,
        profiles: &'a [Profile],
    ) -> Result<Self, Failure> {
        let session = Session::connect(conninfo, Purpose::Command).await?;
        let queue = choose_queue(connect, open_queues_to_change(conninfo, &session, profiles).await?)?;
        Ok(Self { connect, conninfo, profiles, session, queue, last_answer: Instant::now(), clock: None })
    }

    /// Opens the same queue on a new session.
    pub(super) async fn reopen(&mut self) -> Result<(), Failure> {
        let new = Self::open(self.connect, self.conninfo, self.profiles).await?;
        if new.queue.name() != self.queue.name() {
            return Err(Failure::failed(format!("the jobs would now go to queue {}", new.queue.name())));
        }
        *self = new;
        Ok(())
    }

    /// Fails if the session is lost. Unlike after a failed insert, it's then certain that nothing was added.
    pub(super) async fn ensure_alive(&mut self) -> Result<(), Error> {
        if let Some(loss) = self.session.ended().borrow().clone() {
            return Err(Error::Statement(loss));
        }
        if self.last_answer.elapsed() > TRUSTED_FOR {
            self.clock().await?;
        }
        Ok(())
    }

    /// The server's clock decides when a job is due.
    pub(super) async fn clock(&mut self) -> Result<ServerClock, Error> {
        if let Some(clock) = self.clock.filter(|clock| clock.asked.elapsed() <= TRUSTED_FOR) {
            return Ok(clock);
        }
        let clock = ServerClock { asked: Instant::now(), time: queue::server_now(&self.session).await? };
        (self.clock, self.last_answer) = (Some(clock), Instant::now());
        Ok(clock)
    }

    /// Adds all jobs or none. If the notification queue is full, no NOTIFY can commit, so this retries without a wake-up.
    pub(super) async fn add(&mut self, jobs: &[NewJob]) -> Result<Vec<String>, Error> {
        let ids = match self.queue.enqueue(&self.session, jobs).await {
            Err(e) if e.sqlstate() == Some(sqlstate::PROGRAM_LIMIT_EXCEEDED) => {
                let ids = self.queue.enqueue_quiet(&self.session, jobs).await?;
                print_err(format_args!(
                    "pgwake: no wake-up was sent, because the notification queue is full"
                ));
                ids
            }
            added => added?,
        };
        self.last_answer = Instant::now();
        Ok(ids)
    }
}

/// Nothing asks before a job is added, so an application's table has to be named.
fn choose_queue(connect: &Connect, mut queues: Vec<Queue>) -> Result<Queue, Failure> {
    if let Some(library) = queues[0].library_name()
        && queues.iter().all(|queue| queue.library_name().is_some())
    {
        return Err(Failure::failed(format!(
            "can't add jobs to queue {}: use the client of {library} for that",
            queues[0].name()
        )));
    }
    queues.retain(|queue| queue.library_name().is_none());
    let is_own = |queue: &Queue| queue.profile().schema == "pgwake";
    if let Some(at) = queues.iter().position(|queue| is_own(queue) && queue.profile().table == "jobs") {
        return Ok(queues.swap_remove(at));
    }
    match queues.as_slice() {
        [only] if is_own(only) || connect.queue.is_some() || !only.profile().optional => Ok(only.clone()),
        all => Err(Failure::usage(format!(
            "enqueue: name the queue that gets the job, as in --queue {}",
            quote_shell(all[0].name())
        ))),
    }
}
