//! Keeps the sessions of a process from trying a wrong password again and again.
//!
//! Some poolers block the client's whole address after a few refused logins, and a directory may lock the role out. So
//! one session logs in first, and the others learn from its answer. A wrong password gets one login a minute. Any other
//! password, and any other failure, is tried at once.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;
use tokio::time::{Instant, timeout};

use super::connect::{self, Started};
use super::conninfo::{Conninfo, Secret};
use super::error::Error;

const AFTER_REFUSAL: Duration = Duration::from_secs(60);
/// For this long after the server has accepted a password, sessions log in side by side.
const TRUSTED_FOR: Duration = Duration::from_secs(2);
/// The longest wait for another session's login, which may hang at a pooler or at a database that doesn't answer.
const HEAD_START: Duration = Duration::from_secs(2);

static LOGINS: Logins = Logins(Mutex::new(Vec::new()));

struct Logins(Mutex<Vec<Arc<Login>>>);

/// One role with one password, at one server.
struct Login {
    server: String,
    user: String,
    credentials: Credentials,
    /// Held by the session that logs in first.
    first: Arc<tokio::sync::Mutex<()>>,
    last_answer: Mutex<Option<Answer>>,
}

#[derive(PartialEq)]
struct Credentials {
    /// One for each host.
    passwords: Vec<Option<Secret>>,
    /// PostgreSQL reports a client certificate of another role as a wrong password.
    certificate: Option<Vec<u8>>,
}

enum Answer {
    Accepted { at: Instant },
    Refused { at: Instant, error: Error },
}

/// The right to try one login.
pub(crate) struct Turn {
    /// With what the password file and the service file say by now.
    conninfo: Box<Conninfo>,
    login: Arc<Login>,
    /// Whether the password was refused the last time.
    is_retry: bool,
    _first: Option<OwnedMutexGuard<()>>,
}

/// Whether the connection fails only because the server wants a password. No statement is run.
pub async fn wants_password(conninfo: &Conninfo) -> bool {
    let Ok(turn) = Turn::wait(conninfo).await else { return false };
    match turn.log_in(&format!("{}/command", conninfo.application_name)).await {
        Ok((started, _)) => {
            started.close().await;
            false
        }
        Err(error) => matches!(error, Error::Connect { needs_password: true, .. }),
    }
}

/// Lets the next session of this role and server try at once, because a person has asked for it.
pub(crate) fn forget_wrong_password(conninfo: &Conninfo) {
    LOGINS.forget(conninfo);
}

impl Logins {
    async fn wait_for_turn(&self, conninfo: Box<Conninfo>) -> Result<Turn, Error> {
        let login = self.find(&conninfo);
        let mut first = None;
        if !conninfo.is_without_password() && !login.is_trusted() {
            first = timeout(HEAD_START, login.first.clone().lock_owned()).await.ok();
        }
        if login.is_trusted() {
            first = None;
        }
        let mut is_retry = false;
        if let Some(Answer::Refused { at, error }) = &mut *login.last_answer.lock() {
            if at.elapsed() < AFTER_REFUSAL {
                return Err(repeated(error.clone(), &conninfo));
            }
            // Counted from here, in case the attempt is dropped before its answer.
            *at = Instant::now();
            is_retry = true;
        }
        Ok(Turn { conninfo, login, is_retry, _first: first })
    }

    fn find(&self, conninfo: &Conninfo) -> Arc<Login> {
        let credentials = Credentials {
            passwords: conninfo.hosts.iter().map(|host| host.password.clone()).collect(),
            certificate: conninfo.tls.cert.as_ref().and_then(|path| std::fs::read(path).ok()),
        };
        let mut logins = self.0.lock();
        if let Some(login) = logins.iter().find(|it| it.is_of(conninfo) && it.credentials == credentials) {
            return login.clone();
        }
        // Short-lived tokens would pile up.
        logins.retain(|login| Arc::strong_count(login) > 1 || login.is_refused());
        let login = Arc::new(Login {
            server: conninfo.server(),
            user: conninfo.user.clone(),
            credentials,
            first: Arc::default(),
            last_answer: Mutex::default(),
        });
        logins.push(login.clone());
        login
    }

    fn forget(&self, conninfo: &Conninfo) {
        for login in self.0.lock().iter().filter(|login| login.is_of(conninfo)) {
            *login.last_answer.lock() = None;
        }
    }
}

impl Login {
    fn is_of(&self, conninfo: &Conninfo) -> bool {
        self.user == conninfo.user && self.server == conninfo.server()
    }

    fn is_trusted(&self) -> bool {
        matches!(*self.last_answer.lock(), Some(Answer::Accepted { at }) if at.elapsed() < TRUSTED_FOR)
    }

    fn is_refused(&self) -> bool {
        matches!(*self.last_answer.lock(), Some(Answer::Refused { at, .. }) if at.elapsed() < AFTER_REFUSAL)
    }
}

impl Turn {
    /// Fails with the server's last answer if that has refused this password less than a minute ago.
    pub(crate) async fn wait(conninfo: &Conninfo) -> Result<Self, Error> {
        let current = Box::new(connect::current_settings(conninfo)?);
        LOGINS.wait_for_turn(current).await
    }

    /// Also returns the `host:port` that accepted the login.
    pub(super) async fn log_in(self, application_name: &str) -> Result<(Started, String), Error> {
        let opened = connect::open(&self.conninfo, application_name).await;
        self.end(opened)
    }

    fn end<T>(self, outcome: Result<T, Error>) -> Result<T, Error> {
        let (mut last_answer, at) = (self.login.last_answer.lock(), Instant::now());
        match &outcome {
            Ok(_) => *last_answer = Some(Answer::Accepted { at }),
            Err(error) if error.is_wrong_password() => {
                let before = last_answer.replace(Answer::Refused { at, error: error.clone() });
                if matches!(before, Some(Answer::Refused { .. })) {
                    return Err(repeated(error.clone(), &self.conninfo));
                }
            }
            Err(_) if self.is_retry => *last_answer = None,
            Err(_) => {}
        }
        outcome
    }
}

/// A refusal after the first. It may have been another database's.
fn repeated(mut error: Error, conninfo: &Conninfo) -> Error {
    if let Error::Connect { address, loss, .. } = &mut error {
        *address = conninfo.address();
        loss.message.push_str(" (this password gets one login a minute)");
    }
    error
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::time::sleep;

    use super::*;
    use crate::model::ErrorDetails;
    use crate::postgres::Options;

    const OLD: &str = "host=db user=watch password=old";

    fn conninfo(text: &str) -> Box<Conninfo> {
        let options = Options { conninfo: Some(text.to_owned()), ..Options::default() };
        Box::new(Conninfo::resolve(&options, &|_| None).unwrap())
    }

    fn failure(sqlstate: Option<&str>, message: &str) -> Result<(), Error> {
        let loss = ErrorDetails::new(sqlstate, message);
        Err(Error::Connect { address: String::new(), loss, hint: String::new(), needs_password: false })
    }

    fn wrong_password() -> Result<(), Error> {
        failure(Some("28P01"), "password authentication failed for user \"watch\"")
    }

    /// How many of five sessions that start together reach a server with this answer.
    async fn attempts(logins: &Logins, text: &str, answer: Result<(), Error>) -> usize {
        let session = async || {
            let Ok(turn) = logins.wait_for_turn(conninfo(text)).await else { return 0 };
            sleep(Duration::from_millis(100)).await;
            let _ = turn.end(answer.clone());
            1
        };
        join_all([(); 5].map(|()| session())).await.into_iter().sum()
    }

    #[tokio::test(start_paused = true)]
    async fn a_password_that_has_become_wrong_gets_one_login_a_minute() {
        let logins = Logins(Mutex::default());
        assert_eq!(attempts(&logins, OLD, Ok(())).await, 5);
        let mut refused = 0;
        for _ in 0..30 {
            sleep(Duration::from_secs(5)).await;
            refused += attempts(&logins, OLD, wrong_password()).await;
        }
        assert_eq!(refused, 3);
        sleep(AFTER_REFUSAL).await;
        assert_eq!(attempts(&logins, OLD, Ok(())).await, 5);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_holds_for_every_database_but_for_no_other_password_role_or_server() {
        let logins = Logins(Mutex::default());
        assert_eq!(attempts(&logins, OLD, wrong_password()).await, 1);
        for other in ["password=new", "user=app", "port=6432"] {
            assert_eq!(attempts(&logins, &format!("{OLD} {other}"), Ok(())).await, 5, "{other}");
        }
        assert_eq!(attempts(&logins, &format!("{OLD} dbname=shop"), Ok(())).await, 0);
        logins.forget(&conninfo(OLD));
        assert_eq!(attempts(&logins, OLD, wrong_password()).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_wrong_password_holds_logins_back_however_a_server_words_it() {
        for (sqlstate, message, expected) in [
            (Some("28P01"), "Passwort-Authentifizierung für Benutzer »watch« fehlgeschlagen", 1),
            (Some("28000"), "LDAP authentication failed for user \"watch\"", 1),
            (Some("28000"), "PAM authentication failed for user \"watch\"", 1),
            (Some("08P01"), "SASL authentication failed", 1),
            (Some("XX000"), "Wrong password", 1),
            (None, "authentication error: SCRAM error: Wrong password", 1),
            (Some("28000"), "certificate authentication failed for user \"watch\"", 5),
            (Some("28000"), "role \"watch\" is not permitted to log in", 5),
            (Some("08P01"), "no more connections allowed (max_client_conn)", 5),
            (Some("57P03"), "the database system is starting up", 5),
            (None, "Connection refused", 5),
        ] {
            let made = attempts(&Logins(Mutex::default()), OLD, failure(sqlstate, message)).await;
            assert_eq!(made, expected, "{message}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_that_goes_away_after_a_refusal_is_tried_as_usual() {
        let logins = Logins(Mutex::default());
        attempts(&logins, OLD, wrong_password()).await;
        sleep(AFTER_REFUSAL).await;
        assert_eq!(attempts(&logins, OLD, failure(None, "Connection refused")).await, 5);
        assert_eq!(attempts(&logins, OLD, wrong_password()).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_login_that_hangs_doesnt_keep_the_others_out() {
        let logins = Logins(Mutex::default());
        let _hanging = logins.wait_for_turn(conninfo(OLD)).await.unwrap();
        assert_eq!(attempts(&logins, OLD, Ok(())).await, 5);
    }
}
