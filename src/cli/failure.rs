//! The failure of a command: its message, its exit code and what to try.

use std::error::Error;
use std::io::IsTerminal;

use crate::postgres::{Conninfo, UntrustedOwner, sqlstate};
use crate::queue::QueueError;
use crate::sampler::Setup;

/// Why a command failed, in one line.
#[derive(Debug)]
pub struct Failure {
    pub(super) code: u8,
    pub(super) line: String,
    /// Set if the command refused to read a table because its owner isn't trusted. The user may then trust the owner.
    pub(super) untrusted: Option<Box<UntrustedOwner>>,
    /// Set if the command found no queue in this database, so that pgwake can say what it has instead.
    pub(super) no_queue_in: Option<Box<Conninfo>>,
    /// Whether no profile fits a table of the database, so that a command that only watches may guess one.
    pub(super) may_guess: bool,
    /// Whether it's worth a warning even if the table is then guessed.
    pub(super) warns_beside_guess: bool,
    /// Whether the database can't be reached or has no queue.
    pub(super) is_wrong_place: bool,
    /// Whether the server has said that it has no database of this name.
    pub(super) is_no_such_database: bool,
    /// Whether the server wants a password, or another one.
    pub(super) wants_password: bool,
    /// Whether the server is full or starting up.
    pub(super) is_server_busy: bool,
    /// What to try.
    pub(super) notes: Vec<String>,
}

impl Failure {
    /// Exit code 1.
    pub fn failed(why: impl Into<Box<dyn Error>>) -> Self {
        let why = why.into();
        let causes =
            || std::iter::successors(Some(why.as_ref() as &(dyn Error + 'static)), |e| (**e).source());
        let untrusted =
            causes().find_map(|error| error.downcast_ref::<UntrustedOwner>().cloned().map(Box::new));
        let is_wrong_place = causes().any(is_about_the_place);
        Self { code: 1, untrusted, is_wrong_place, ..Self::usage(why) }
    }

    /// Ends the program with this code and prints nothing more.
    pub(super) fn already_reported(code: u8) -> Self {
        Self { code, ..Self::usage("") }
    }

    /// Wrong usage, or no terminal: exit code 2.
    pub fn usage(why: impl ToString) -> Self {
        Self {
            code: 2,
            line: why.to_string(),
            untrusted: None,
            no_queue_in: None,
            may_guess: false,
            warns_beside_guess: false,
            is_wrong_place: false,
            is_no_such_database: false,
            wants_password: false,
            is_server_busy: false,
            notes: Vec::new(),
        }
    }

    /// The failure to open the queues of a database.
    pub(super) fn of_opening(error: QueueError, conninfo: &Conninfo) -> Self {
        let no_queue_in = matches!(error, QueueError::NoQueue(_)).then(|| Box::new(conninfo.clone()));
        let wants_password = matches!(&error, QueueError::Pg(error) if error.is_about_the_password());
        let is_server_busy = matches!(&error, QueueError::Pg(error) if error.is_server_busy());
        let is_no_such_database =
            matches!(&error, QueueError::Pg(error) if error.sqlstate() == Some(sqlstate::INVALID_CATALOG));
        Self {
            is_no_such_database,
            may_guess: no_queue_in.is_some(),
            no_queue_in,
            wants_password,
            is_server_busy,
            ..Self::failed(error)
        }
    }

    /// The same for a command that only watches.
    pub(super) fn of_watching(error: QueueError, setup: &Setup) -> Self {
        let is_misfit = error.is_misfit_among(&setup.profiles);
        let is_users_profile = !matches!(error, QueueError::Resembles { .. });
        let is_plain_table = matches!(error, QueueError::Resembles { difference: None, .. });
        let mut failure = Self::of_opening(error, &setup.conninfo);
        failure.may_guess |= is_misfit;
        failure.warns_beside_guess = is_misfit && !is_plain_table;
        if is_misfit && is_users_profile {
            failure.notes.push(
                "correct its profile, or write a new one with `pgwake profile suggest TABLE`".to_owned(),
            );
        }
        failure
    }

    /// The reason and its notes on one line.
    pub(super) fn in_one_line(&self) -> String {
        [std::slice::from_ref(&self.line), &self.notes].concat().join("; ")
    }

    /// For a person, each note has its own line.
    pub(super) fn for_standard_error(&self) -> String {
        if !std::io::stderr().is_terminal() {
            return self.in_one_line();
        }
        [std::slice::from_ref(&self.line), &self.notes].concat().join("\n  ").replace('`', "")
    }
}

fn is_about_the_place(error: &(dyn Error + 'static)) -> bool {
    use crate::postgres::Error::Connect;
    use crate::worker::WorkerError;
    let of_queue =
        |error: &QueueError| matches!(error, QueueError::NoQueue(_) | QueueError::Pg(Connect { .. }));
    match error.downcast_ref() {
        Some(WorkerError::Queue(error)) => of_queue(error),
        Some(WorkerError::Pg(Connect { .. })) => true,
        _ => {
            error.downcast_ref().is_some_and(of_queue)
                || matches!(error.downcast_ref(), Some(Connect { .. }))
        }
    }
}

impl<E: Error + 'static> From<E> for Failure {
    fn from(why: E) -> Self {
        Self::failed(why)
    }
}

pub type Outcome = Result<(), Failure>;
