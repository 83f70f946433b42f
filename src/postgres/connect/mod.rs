//! Tries each host and address, with or without TLS, until a server accepts the connection.
//!
//! Manual: "Specifying Multiple Hosts", "target_session_attrs".

mod auth_guard;
mod socket;
mod start;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::time::timeout;
use tokio_postgres::config::{SslMode, SslNegotiation};
use tokio_postgres::{Config, NoTls, SimpleQueryMessage};

use super::conninfo::{ChannelBinding, Conninfo, Endpoint, Host, TargetSessionAttrs};
use super::error::{Error, connect_hint, error_details};
use super::privacy::warn_of_plain_text;
use super::session_settings;
use super::tls::Mismatch;
use crate::model::ErrorDetails;
use crate::text::clean;
use auth_guard::Rules;
pub(super) use start::Started;
use start::{Encryption, allowed_encryption, log_in, start_over_tcp};

const PROBE_AGAIN_AFTER: Duration = Duration::from_secs(600);

/// Why a connection attempt failed. As in libpq, this decides what is tried next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FailureKind {
    /// No response, or the connection was lost. The next address is tried.
    Lost,
    /// The server doesn't match target_session_attrs. The next host is tried.
    Unwanted,
    /// The server refused the login. No other host is tried, because a wrong password is wrong there, too.
    Refused,
    /// TLS failed. No other host is tried.
    Tls,
    /// The server asks for a password, but none was given.
    NeedsPassword,
}

#[derive(Debug)]
struct Failure {
    kind: FailureKind,
    message: String,
    sqlstate: Option<String>,
    encrypted: bool,
    /// Whether the server offered TLS, and the handshake failed.
    is_of_handshake: bool,
    mismatch: Option<Mismatch>,
}

impl Failure {
    fn new(kind: FailureKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: clean(&message.into()),
            sqlstate: None,
            encrypted: false,
            is_of_handshake: false,
            mismatch: None,
        }
    }

    fn io(e: io::Error) -> Self {
        Self::new(FailureKind::Lost, e.to_string())
    }

    fn tls(message: impl Into<String>) -> Self {
        Self { encrypted: true, ..Self::new(FailureKind::Tls, message) }
    }

    fn of_handshake(message: impl Into<String>) -> Self {
        Self { is_of_handshake: true, ..Self::tls(message) }
    }

    fn of_mismatch(mismatch: Mismatch) -> Self {
        Self { mismatch: Some(mismatch), ..Self::of_handshake(mismatch.to_string()) }
    }

    /// Whether to retry with TLS after a plaintext attempt, or vice versa. Manual: `sslmode`.
    ///
    /// Unlike in libpq, a failed handshake allows no plain text, because pgwake's TLS lacks keys and ciphers that psql has.
    fn allows_other_encryption(&self, encryption: Encryption) -> bool {
        let definite = matches!(self.sqlstate.as_deref(), Some("53300" | "57P03" | "3D000"));
        self.kind == FailureKind::Refused
            && !definite
            && (encryption != Encryption::Preferred || self.encrypted)
    }

    /// Whether to give up without trying the remaining hosts.
    fn is_final(&self) -> bool {
        match self.kind {
            FailureKind::Lost | FailureKind::Unwanted => false,
            // 57P03: the server is starting up or shutting down
            FailureKind::Refused => self.sqlstate.as_deref() != Some("57P03"),
            FailureKind::Tls | FailureKind::NeedsPassword => true,
        }
    }
}

/// The host that last accepted a connection, by host list and target_session_attrs. It's tried first, because after a
/// failover each dead host may cost a whole `connect_timeout`. With `any`, hosts are always tried in list order.
static LAST: Mutex<BTreeMap<Vec<String>, String>> = Mutex::new(BTreeMap::new());

/// The settings for one connection, with what the service file and the password file say by now.
pub(super) fn current_settings(conninfo: &Conninfo) -> Result<Conninfo, Error> {
    match conninfo.with_current_service() {
        Ok(current) => Ok(current.with_current_credentials()),
        Err(unusable) => {
            let loss = ErrorDetails { sqlstate: None, message: unusable.to_string() };
            Err(Error::Connect {
                address: conninfo.address(),
                hint: String::new(),
                loss,
                needs_password: false,
            })
        }
    }
}

/// Connects to the first host that accepts, and also returns its `host:port`. The error lists each host's failure.
pub(super) async fn open(conninfo: &Conninfo, application_name: &str) -> Result<(Started, String), Error> {
    if conninfo.target != TargetSessionAttrs::PreferStandby {
        return try_hosts(conninfo, application_name).await.map_err(|all| connect_error(conninfo, all));
    }
    let mut round = Conninfo::clone(conninfo);
    round.target = TargetSessionAttrs::Standby;
    let mut opened = try_hosts(&round, application_name).await;
    if opened.as_ref().is_err_and(|all| !all.last().is_some_and(|(_, failed)| failed.is_final())) {
        round.target = TargetSessionAttrs::Any;
        opened = try_hosts(&round, application_name).await;
    }
    opened.map_err(|all| connect_error(conninfo, all))
}

async fn try_hosts(
    conninfo: &Conninfo,
    application_name: &str,
) -> Result<(Started, String), Vec<(String, Failure)>> {
    let mut failures = Vec::new();
    let mut names: Vec<String> = conninfo.hosts.iter().map(Endpoint::host_and_port).collect();
    names.push(format!("{:?}", conninfo.target));
    let last = LAST.lock().get(&names).filter(|_| conninfo.target != TargetSessionAttrs::Any).cloned();
    let mut hosts: Vec<&Endpoint> = conninfo.hosts.iter().collect();
    match conninfo.network.is_shuffled {
        true => fastrand::shuffle(&mut hosts),
        false => hosts.sort_by_key(|endpoint| Some(endpoint.host_and_port()) != last),
    }
    for endpoint in hosts {
        let config = driver_config(conninfo, endpoint, application_name);
        match Box::pin(try_endpoint(conninfo, endpoint, &config, &mut failures)).await {
            Some(opened) => {
                LAST.lock().insert(names, endpoint.host_and_port());
                return Ok(opened);
            }
            None if failures.last().is_some_and(|(_, failed): &(_, Failure)| failed.is_final()) => break,
            None => {}
        }
    }
    Err(failures)
}

/// Tries every address of a host. Adds the reason of each failed attempt to `failures`.
async fn try_endpoint(
    conninfo: &Conninfo,
    endpoint: &Endpoint,
    config: &Config,
    failures: &mut Vec<(String, Failure)>,
) -> Option<(Started, String)> {
    let limit = conninfo.connect_timeout;
    let shown = endpoint.host_and_port();
    let mut targets = match &endpoint.host {
        Host::Socket(_) => vec![None],
        Host::Tcp(name) => match with_time_limit(limit, look_up_addresses(name, endpoint)).await {
            Ok(found) => found.into_iter().map(Some).collect(),
            Err(failed) => {
                failures.push((shown, failed));
                return None;
            }
        },
    };
    if conninfo.network.is_shuffled {
        fastrand::shuffle(&mut targets);
    }
    for target in targets {
        let label = match target {
            Some(address) if endpoint.host != Host::Tcp(address.ip().to_string()) => {
                format!("{shown} ({})", address.ip())
            }
            _ => shown.clone(),
        };
        let direct = with_direct_option(config);
        let attempt = async {
            match connect_address(conninfo, endpoint, target, &direct).await {
                // A pooler refused `DIRECT_OPTION`. Retry without it: its absence marks the session as pooled.
                Err(e) if session_settings::is_option_refused(e.sqlstate.as_deref(), &e.message) => {
                    connect_address(conninfo, endpoint, target, config).await
                }
                done => done,
            }
        };
        let failed = match with_time_limit(limit, attempt).await {
            Ok(started) => return Some((started, label)),
            Err(failed) => failed,
        };
        let stop = failed.is_final() || failed.kind == FailureKind::Unwanted;
        failures.push((label, failed));
        if stop {
            break;
        }
    }
    None
}

async fn with_time_limit<T>(
    limit: Duration,
    attempt: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let late = || Failure::new(FailureKind::Lost, format!("no answer within {:.0} s", limit.as_secs_f64()));
    timeout(limit, attempt).await.unwrap_or_else(|_| Err(late()))
}

async fn look_up_addresses(name: &str, endpoint: &Endpoint) -> Result<Vec<SocketAddr>, Failure> {
    if let Some(address) = endpoint.hostaddr {
        return Ok(vec![SocketAddr::new(address, endpoint.port)]);
    }
    let found = tokio::net::lookup_host((name, endpoint.port)).await;
    let found: Vec<SocketAddr> = found.map_err(Failure::io)?.collect();
    if found.is_empty() {
        return Err(Failure::new(FailureKind::Lost, "the lookup found no address for this name"));
    }
    Ok(found)
}

/// Connects to one address, with or without TLS as sslmode allows.
async fn connect_address(
    conninfo: &Conninfo,
    endpoint: &Endpoint,
    address: Option<SocketAddr>,
    config: &Config,
) -> Result<Started, Failure> {
    let mut before: Option<Failure> = None;
    for encryption in allowed_encryption(endpoint, conninfo.tls.mode) {
        let started = match (&endpoint.host, address) {
            (Host::Tcp(_), Some(address)) => {
                let socket = socket::connect_tcp(address, &conninfo.network).await.map_err(Failure::io)?;
                match start_over_tcp(socket, *encryption, endpoint, conninfo, config).await {
                    Err(failed) if failed.mismatch == Some(Mismatch::Unknown) => Err(Failure::of_mismatch(
                        Box::pin(find_mismatch(address, endpoint, conninfo, config)).await,
                    )),
                    started => started,
                }
            }
            (Host::Socket(folder), _) => {
                let socket = socket::connect_unix(folder, endpoint.port, &conninfo.network).await?;
                log_in(socket, NoTls, config, Rules::of(conninfo)).await
            }
            (Host::Tcp(_), None) => return Err(Failure::new(FailureKind::Lost, "no address")),
        };
        match started {
            Ok(mut started) => {
                let privacy = &mut started.connection.privacy;
                privacy.is_local = address.is_none_or(|address| address.ip().is_loopback());
                if let Some(failed) = before.filter(|failed| failed.encrypted && privacy.tls.is_none()) {
                    let why = conninfo.hide_logins(failed.message);
                    warn_of_plain_text(&endpoint.host_and_port(), &why);
                    privacy.why_fell_back = Some(why);
                }
                return ensure_wanted(started, conninfo.target).await;
            }
            Err(failed) if before.is_none() && failed.allows_other_encryption(*encryption) => {
                before = Some(failed)
            }
            Err(mut failed) => {
                if failed.is_of_handshake && *encryption == Encryption::Preferred {
                    failed.message += "; to connect without encryption, set sslmode=disable";
                }
                return Err(combine(before, failed));
            }
        }
    }
    Err(before.unwrap_or_else(|| Failure::new(FailureKind::Lost, "no address")))
}

/// The server logs each probe as a failed handshake, so it isn't repeated at each connection.
async fn find_mismatch(
    address: SocketAddr,
    endpoint: &Endpoint,
    conninfo: &Conninfo,
    config: &Config,
) -> Mismatch {
    static FOUND: Mutex<BTreeMap<SocketAddr, (Instant, Mismatch)>> = Mutex::new(BTreeMap::new());
    if let Some((at, found)) = FOUND.lock().get(&address)
        && at.elapsed() < PROBE_AGAIN_AFTER
    {
        return *found;
    }
    let Ok(socket) = socket::connect_tcp(address, &conninfo.network).await else {
        return Mismatch::Unknown;
    };
    let probed = start_over_tcp(socket, Encryption::Probe, endpoint, conninfo, config).await;
    let found = match probed.err().and_then(|failed| failed.mismatch) {
        // All that's left.
        Some(Mismatch::Unknown) => Mismatch::Cipher,
        found => found.unwrap_or(Mismatch::Unknown),
    };
    FOUND.lock().insert(address, (Instant::now(), found));
    found
}

/// Combines the failures with and without TLS. If their messages differ, the result has both.
fn combine(before: Option<Failure>, mut failed: Failure) -> Failure {
    if let Some(before) = before {
        let describe = |failed: &Failure| {
            format!("{} TLS: {}", if failed.encrypted { "with" } else { "without" }, failed.message)
        };
        if before.message != failed.message {
            failed.message = format!("{}; {}", describe(&before), describe(&failed));
        }
        failed.sqlstate = failed.sqlstate.or(before.sqlstate);
    }
    failed
}

const SERVER_STATE: &str =
    "select pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('transaction_read_only')";

async fn ensure_wanted(started: Started, wanted: TargetSessionAttrs) -> Result<Started, Failure> {
    if wanted == TargetSessionAttrs::Any {
        return Ok(started);
    }
    let rows = started.client.simple_query(SERVER_STATE).await.map_err(|e| {
        let loss = match &*started.connection.ended.borrow() {
            Some(loss) if e.is_closed() => loss.clone(),
            _ => error_details(&e),
        };
        Failure { sqlstate: loss.sqlstate, ..Failure::new(FailureKind::Lost, loss.message) }
    })?;
    let row = rows.iter().find_map(|m| match m {
        SimpleQueryMessage::Row(row) => Some(row),
        _ => None,
    });
    let is = |at: usize, word: &str| row.and_then(|r| r.get(at)) == Some(word);
    let (standby, read_only) = (is(0, "t"), is(1, "on"));
    let objection = match wanted {
        TargetSessionAttrs::ReadWrite if read_only => "the server is read-only",
        TargetSessionAttrs::ReadOnly if !read_only => "the server accepts writes",
        TargetSessionAttrs::Primary if standby => "the server is a standby",
        TargetSessionAttrs::Standby if !standby => "the server isn't a standby",
        _ => return Ok(started),
    };
    started.close().await;
    Err(Failure::new(
        FailureKind::Unwanted,
        format!("{objection}, but target_session_attrs={}", wanted.word()),
    ))
}

fn connect_error(conninfo: &Conninfo, mut failures: Vec<(String, Failure)>) -> Error {
    // if a host responded on one address, don't report that its other addresses were unreachable
    let host = |label: &str| label.split(' ').next().unwrap_or_default().to_owned();
    let answered = failures.iter().filter(|(_, failed)| failed.kind != FailureKind::Lost);
    let answered: Vec<String> = answered.map(|(label, _)| label.clone()).collect();
    failures.retain(|(label, failed)| {
        failed.kind != FailureKind::Lost || !answered.iter().any(|other| other.starts_with(&host(label)))
    });
    let last = failures.last().map(|(_, failed)| failed);
    let needs_password = last.is_some_and(|failed| failed.kind == FailureKind::NeedsPassword);
    let sqlstate = failures.iter().rev().find_map(|(_, failed)| failed.sqlstate.clone());
    failures.dedup_by(|a, b| a.1.message == b.1.message && host(&a.0) == host(&b.0));
    let message = match failures.as_slice() {
        [] => "no host".to_owned(),
        [(_, failed)] => failed.message.clone(),
        many => {
            let each = many.iter().map(|(label, failed)| format!("{label}: {}", failed.message));
            each.collect::<Vec<_>>().join("; ")
        }
    };
    let loss = ErrorDetails { sqlstate, message: conninfo.hide_logins(message) };
    let hint = match &conninfo.password_file_problem {
        // A problem that was there at the start has had its own line.
        Some(problem) if needs_password && !conninfo.warnings.contains(problem) => format!("; {problem}"),
        _ => connect_hint(&loss, conninfo),
    };
    Error::Connect { address: conninfo.address(), hint, loss, needs_password }
}

/// Adds the start-up option that shows whether there is a pooler.
fn with_direct_option(config: &Config) -> Config {
    let options = [config.get_options(), Some(session_settings::DIRECT_OPTION)];
    let options: Vec<&str> = options.into_iter().flatten().collect();
    config.clone().options(options.join(" ")).clone()
}

fn driver_config(conninfo: &Conninfo, endpoint: &Endpoint, application_name: &str) -> Config {
    let mut config = Config::new();
    config
        .user(&conninfo.user)
        .dbname(&conninfo.dbname)
        .application_name(application_name)
        // pgwake sends the SSLRequest itself, so the driver must start directly with the TLS handshake
        .ssl_mode(SslMode::Disable)
        .ssl_negotiation(SslNegotiation::Direct)
        .channel_binding(match conninfo.tls.channel_binding {
            ChannelBinding::Disable => tokio_postgres::config::ChannelBinding::Disable,
            ChannelBinding::Prefer => tokio_postgres::config::ChannelBinding::Prefer,
            ChannelBinding::Require => tokio_postgres::config::ChannelBinding::Require,
        });
    if let Some(options) = &conninfo.options {
        config.options(options);
    }
    if let Some(password) = &endpoint.password {
        config.password(password.reveal());
    }
    config
}
