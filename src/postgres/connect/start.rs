//! Starts a session on an open socket: TLS if sslmode asks for it, then the login.

use std::error::Error as _;
use std::io;
use std::sync::Arc;

use futures_util::stream::poll_fn;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_postgres::config::SslMode;
use tokio_postgres::tls::TlsConnect;
use tokio_postgres::{Client, Config, NoTls};

use super::auth_guard::{Forbidden, Guarded, Rules, unsupported};
use super::{Failure, FailureKind};
use crate::postgres::connection::{Connection, Messages, connection_closed};
use crate::postgres::conninfo::{self, Conninfo, Endpoint, Host};
use crate::postgres::error::error_details;
use crate::postgres::resting::{Resting, Rests, Socket};
use crate::postgres::tls;

/// First message of a connection that wants TLS. Manual: "SSL Session Encryption".
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encryption {
    Plain,
    Preferred,
    Encrypted,
    /// Only a handshake, to find a [`tls::Mismatch`].
    Probe,
}

pub(in crate::postgres) struct Started {
    pub client: Client,
    pub connection: Connection,
}

impl Started {
    pub(in crate::postgres) async fn close(self) {
        self.connection.close(self.client).await;
    }
}

pub(super) async fn start_over_tcp(
    mut socket: TcpStream,
    encryption: Encryption,
    endpoint: &Endpoint,
    conninfo: &Conninfo,
    config: &Config,
) -> Result<Started, Failure> {
    let rules = Rules::of(conninfo);
    if encryption == Encryption::Plain {
        return log_in(socket, NoTls, config, rules).await;
    }
    // after an error in our own TLS files, the connection must not continue without TLS
    let handshake = tls::Handshake {
        is_probe: encryption == Encryption::Probe,
        was_certificate_sent: rules.was_certificate_sent.clone(),
        ..tls::Handshake::default()
    };
    let connector = tls::connector(conninfo, endpoint, handshake.clone())
        .map_err(|e| Failure::new(FailureKind::Refused, e.to_string()))?;
    let answer = async {
        if conninfo.tls.is_direct {
            return Ok(b'S');
        }
        socket.write_all(&SSL_REQUEST).await?;
        // read exactly one byte, because an attacker could inject more data before encryption starts
        socket.read_u8().await
    };
    match answer.await.map_err(Failure::io)? {
        b'S' => {}
        b'N' if encryption == Encryption::Preferred => return log_in(socket, NoTls, config, rules).await,
        b'N' => return Err(Failure::tls("the server doesn't support TLS")),
        _ => return Err(Failure::tls("this isn't a PostgreSQL server; check the host and port")),
    }
    let mut config = config.clone();
    config.ssl_mode(SslMode::Require);
    let mut started = log_in(socket, connector, &config, rules).await?;
    started.connection.privacy.tls = Some(handshake.version.get().copied().unwrap_or("TLS"));
    Ok(started)
}

/// Logs in, after the TLS handshake if `config` asks for TLS.
pub(super) async fn log_in<S, T>(
    socket: S,
    tls: T,
    config: &Config,
    rules: Rules,
) -> Result<Started, Failure>
where
    S: Socket,
    T: TlsConnect<Guarded<Resting<S>>, Stream: Send + 'static, Future: Send> + Send + 'static,
{
    let is_encrypted = config.get_ssl_mode() != SslMode::Disable;
    let rests = Arc::<Rests>::default();
    let socket = Guarded::new(Resting::new(socket, rests.clone()), (!is_encrypted).then(|| rules.clone()));
    let config = config.clone();
    let (connection, logged_in) = Connection::start(rests, async move {
        let started = config.connect_raw(socket, Guarded::new(tls, Some(rules))).await;
        let (client, mut driver) = started.map_err(|e| login_failure(&e, is_encrypted))?;
        let messages: Messages = Box::pin(poll_fn(move |cx| driver.poll_message(cx)));
        Ok::<_, Failure>((client, messages))
    });
    let client =
        logged_in.await.map_err(|_| Failure::new(FailureKind::Lost, connection_closed().message))??;
    Ok(Started { client, connection })
}

fn login_failure(e: &tokio_postgres::Error, encrypted: bool) -> Failure {
    let loss = error_details(e);
    if loss.message.starts_with("error performing TLS handshake")
        && let Some(why) = e.source().and_then(|inner| inner.downcast_ref::<io::Error>())
    {
        let of_rustls = why.get_ref().and_then(|inner| inner.downcast_ref());
        if let Some(mismatch) = of_rustls.and_then(tls::Mismatch::of) {
            return Failure::of_mismatch(mismatch);
        }
        return match of_rustls {
            // our own verifier's message, without the prefix that rustls adds
            Some(rustls::Error::General(why)) => Failure::of_handshake(why),
            Some(_) => Failure::of_handshake(why.to_string()),
            // The server may have gone down just then, so the next host gets its turn.
            None => Failure {
                kind: FailureKind::Lost,
                ..Failure::of_handshake(format!("the TLS handshake was cut off: {why}"))
            },
        };
    }
    let failed = |kind: FailureKind, message: &str| Failure {
        kind,
        message: message.to_owned(),
        sqlstate: None,
        encrypted,
        is_of_handshake: false,
        mismatch: None,
    };
    let of_stream = e.source().and_then(|inner| inner.downcast_ref::<io::Error>()?.get_ref());
    if let Some(Forbidden(why)) = of_stream.and_then(|inner| inner.downcast_ref()) {
        return failed(FailureKind::Refused, why);
    }
    if loss.message.contains("password missing") {
        return failed(FailureKind::NeedsPassword, "the server asks for a password, but none was given");
    }
    let texts = ["unsupported authentication method", "unsupported SASL mechanism"];
    if texts.iter().any(|text| loss.message.contains(text)) {
        return failed(FailureKind::Refused, &unsupported("GSSAPI, SSPI or another method"));
    }
    if loss.message.contains("server did not use channel binding") {
        let why = if encrypted {
            "the server didn't bind the password to the TLS session, but channel_binding=require; \
             change the method in pg_hba.conf to scram-sha-256"
        } else {
            "channel_binding=require needs TLS, but the session is not encrypted; set sslmode=require"
        };
        return failed(FailureKind::Refused, why);
    }
    let kind = if loss.sqlstate.is_some() { FailureKind::Refused } else { FailureKind::Lost };
    Failure { sqlstate: loss.sqlstate, ..failed(kind, &loss.message) }
}

/// Attempts that sslmode allows, in order.
pub(super) fn allowed_encryption(endpoint: &Endpoint, mode: conninfo::SslMode) -> &'static [Encryption] {
    use conninfo::SslMode;
    match (&endpoint.host, mode) {
        // as in libpq, Unix sockets ignore sslmode
        (Host::Socket(_), _) | (_, SslMode::Disable) => &[Encryption::Plain],
        (_, SslMode::Allow) => &[Encryption::Plain, Encryption::Encrypted],
        (_, SslMode::Prefer) => &[Encryption::Preferred, Encryption::Plain],
        _ => &[Encryption::Encrypted],
    }
}
