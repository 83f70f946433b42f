//! One member's looks at its server: the wait for a session, the deadlines, and the time between two looks.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::crowding::Seat;
use super::gate::{Deadlines, Gate, Standing};
use super::outage::{Missed, outage_of};
use crate::model::Outage;
use crate::postgres::{Checked, Conninfo, Error, Purpose, Session, Turn};
use crate::queue::QueueError;

/// A database that's full by its own limit makes the others wait for it only once in this time.
const FULL_DATABASE_REST: Duration = Duration::from_secs(60);

/// What a member does with its session.
pub(super) trait Reader {
    type Found;

    /// How many times the usual deadline the next read may take.
    fn effort(&self) -> u32;

    async fn read(&mut self, session: &Session) -> Result<Self::Found, QueueError>;
}

pub(super) struct Rounds<'a> {
    gate: &'a Gate,
    interval: Duration,
    changes: watch::Receiver<Conninfo>,
    standing: Standing,
    /// Open between two looks only if the server has room for all its members.
    session: Option<Session>,
    seat: Option<Seat<'a>>,
    /// When it last met a limit although the fleet had no other session.
    full_at: Option<Instant>,
    checked: Option<Checked>,
    /// When the next look is due. `None` before the first.
    due: Option<Instant>,
}

impl<'a> Rounds<'a> {
    pub(super) fn new(gate: &'a Gate, interval: Duration, mut changes: watch::Receiver<Conninfo>) -> Self {
        changes.mark_unchanged();
        Self {
            gate,
            interval,
            changes,
            standing: Standing::Quick,
            session: None,
            seat: None,
            full_at: None,
            checked: None,
            due: None,
        }
    }

    /// The target's connection settings, if they may have changed since the last call.
    pub(super) fn new_conninfo(&mut self) -> Option<Conninfo> {
        let conninfo = self.changes.borrow_and_update();
        conninfo.has_changed().then(|| conninfo.clone())
    }

    /// The next session is another role's, or trusts other owners.
    pub(super) async fn start_afresh(&mut self) {
        self.close().await;
        self.checked = None;
    }

    /// Reads once. A missed short deadline, or a kept session that has ended meanwhile, gets a second
    /// attempt.
    pub(super) async fn look<R: Reader>(
        &mut self,
        conninfo: &Conninfo,
        reader: &mut R,
    ) -> Result<R::Found, Missed> {
        loop {
            let was_open = self.session.is_some();
            let _ticket = self.gate.enter(self.standing).await;
            let found = Box::pin(self.attempt_in_turn(conninfo, reader)).await;
            let error = found.as_ref().err().and_then(|error| match error {
                Missed::Failed(QueueError::Pg(error)) => Some(error),
                _ => None,
            });
            let is_lost = error.is_some_and(Error::is_session_lost);
            if is_lost || !self.may_keep_session() {
                self.close().await;
            }
            let was_short = self.gate.deadlines(self.standing) != self.gate.deadlines(Standing::Slow);
            match (error, self.standing) {
                (Some(Error::Deadline(_)), Standing::Quick) if was_short => self.standing = Standing::Slow,
                (Some(Error::Deadline(_)), _) => {
                    self.standing = Standing::Silent;
                    return found;
                }
                _ if is_lost && was_open => {}
                (Some(_), _) => {
                    self.standing = Standing::Quick;
                    return found;
                }
                (None, _) => return found,
            }
        }
    }

    fn is_alone(&self) -> bool {
        matches!(self.seat, Some(Seat::Alone { .. }))
    }

    /// A pooler at its limit lets other clients wait without a word, so no session is kept there.
    fn may_keep_session(&self) -> bool {
        self.gate.has_room
            && !self.is_alone()
            && self.session.as_ref().is_some_and(|it| !it.is_behind_pooler())
    }

    /// A limit on connections counts only when the fleet's own sessions can't be the reason.
    async fn attempt_in_turn<R: Reader>(
        &mut self,
        conninfo: &Conninfo,
        reader: &mut R,
    ) -> Result<R::Found, Missed> {
        let crowding = &self.gate.crowding;
        if self.seat.is_none() {
            self.seat = Some(crowding.seat().await);
        }
        loop {
            if self.session.is_none()
                && let Some(error) = crowding.expected_refusal(conninfo)
            {
                return Err(error.into());
            }
            // Asked before the login, because a slow server may refuse it much later.
            let lingering = crowding.pause_for_lingering();
            let error = match self.attempt(conninfo, reader).await {
                Err(Missed::Failed(QueueError::Pg(error))) if error.is_connection_limit() => error,
                found => return found,
            };
            let is_of_database = error.details().message.contains("for database");
            if is_of_database && self.full_at.is_some_and(|at| at.elapsed() < FULL_DATABASE_REST) {
                return Err(error.into());
            }
            if !self.is_alone() {
                if !is_of_database {
                    crowding.narrow();
                }
                self.close().await;
                self.seat = Some(crowding.seat_alone().await);
            } else if let Some(pause) = lingering {
                sleep(pause).await;
            } else {
                crowding.note_full(conninfo, &error);
                self.full_at = Some(Instant::now());
                return Err(error.into());
            }
        }
    }

    async fn attempt<R: Reader>(
        &mut self,
        conninfo: &Conninfo,
        reader: &mut R,
    ) -> Result<R::Found, Missed> {
        let (allowed, effort) = (self.gate.deadlines(self.standing), reader.effort());
        let (session, login) = match self.session.take() {
            Some(session) => (session, Duration::ZERO),
            None => self.log_in(conninfo, allowed).await?,
        };
        let (began, deadline) = (Instant::now(), allowed.read * effort);
        let read = timeout(deadline, reader.read(self.session.insert(session))).await;
        let found = read.map_err(|_| Error::Deadline(deadline))??;
        let quick = self.gate.deadlines(Standing::Quick);
        let is_quick = login <= quick.login && began.elapsed() <= quick.read * effort;
        self.standing = if is_quick { Standing::Quick } else { Standing::Slow };
        Ok(found)
    }

    /// Returns a new session and the time that its login took, unless a login could do harm.
    async fn log_in(
        &mut self,
        conninfo: &Conninfo,
        allowed: Deadlines,
    ) -> Result<(Session, Duration), Missed> {
        let gate = self.gate;
        let turn = Turn::wait(conninfo).await?;
        let admission = match &gate.reserve {
            Some(reserve) => Some(reserve.admit(conninfo).map_err(Missed::Crowded)?),
            None => None,
        };
        let began = Instant::now();
        let login = timeout(allowed.login, self.connect(turn, conninfo)).await;
        let login = login.unwrap_or(Err(Error::Deadline(allowed.login)));
        let took = began.elapsed();
        match (admission, &login) {
            (Some(admission), Ok(session)) => admission.logged_in(session, allowed.read).await,
            (Some(admission), Err(Error::Deadline(_))) => admission.timed_out(),
            _ => {}
        }
        let session = login?;
        gate.note_login(took);
        Ok((session, took))
    }

    async fn connect(&mut self, turn: Turn, conninfo: &Conninfo) -> Result<Session, Error> {
        let mut session = Session::connect_in_turn(turn, conninfo, Purpose::Fleet).await?;
        self.checked.take().into_iter().for_each(|checked| session.remember(checked));
        if self.gate.has_room && !self.is_alone() {
            session.plan_once();
        }
        Ok(session)
    }

    async fn close(&mut self) {
        if let Some(session) = self.session.take() {
            self.checked = Some(session.close_and_remember().await);
            self.gate.crowding.note_closed();
        }
        self.seat = None;
    }

    /// Waits for `pause`. Meanwhile, a kept session gives way to a member that finds no free connection.
    async fn idle<T>(&mut self, pause: impl Future<Output = T>) -> T {
        tokio::pin!(pause);
        if self.seat.is_some() {
            tokio::select! {
                done = &mut pause => return done,
                () = self.gate.crowding.room_wanted() => Box::pin(self.close()).await,
            }
        }
        pause.await
    }

    /// Waits for the next look, at most `at_most`. The first pause is shortened at random, which spreads
    /// the members over the interval.
    pub(super) async fn pause(&mut self, at_most: Option<Duration>) {
        let now = Instant::now();
        let due = match self.due {
            None => now + self.interval.mul_f64(0.25 + 0.75 * fastrand::f64()),
            Some(due) if due > now => due,
            Some(due) => (due + self.interval).max(now + self.interval / 2),
        };
        self.due = Some(due);
        self.idle(sleep_until(at_most.map_or(due, |pause| due.min(now + pause)))).await;
    }

    pub(super) fn outage(&self, missed: &Missed) -> Outage {
        outage_of(missed, self.interval)
    }

    /// Waits for the next attempt, or until a person has asked for one.
    pub(super) async fn pause_after(&mut self, outage: &Outage) {
        self.due = None;
        let mut changes = self.changes.clone();
        let asked = async {
            if changes.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        let _ = self.idle(timeout(outage.retry_in.unwrap_or(self.interval), asked)).await;
    }
}
