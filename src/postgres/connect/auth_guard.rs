//! Enforces `require_auth` and `sslcertmode=require`, and refuses OAuth, for which the driver would want a password.
//!
//! The driver answers whatever the server asks. So the stream between the two is read along, and fails before a password
//! goes out that must not. Manual: "Message Formats", Authentication….

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use futures_util::future::{MapOk, TryFutureExt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

use crate::postgres::conninfo::{CertMode, Conninfo, Method};

/// More than a server sends before its first request for authentication.
const MAX_EARLY: usize = 64 * 1024;

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Forbidden(pub String);

pub(super) fn unsupported(method: &str) -> String {
    format!(
        "the server asks for {method}, which pgwake doesn't support; change the method in pg_hba.conf to \
         scram-sha-256 or cert"
    )
}

/// What a server must ask for.
#[derive(Clone)]
pub(super) struct Rules {
    methods: Vec<Method>,
    needs_certificate: bool,
    /// Set by the TLS handshake.
    pub was_certificate_sent: Arc<AtomicBool>,
}

impl Rules {
    pub(super) fn of(conninfo: &Conninfo) -> Self {
        let needs_certificate = conninfo.tls.cert_mode == CertMode::Require;
        Self { methods: conninfo.methods.clone(), needs_certificate, was_certificate_sent: Arc::default() }
    }

    fn forbid_anything(&self) -> bool {
        self.needs_certificate || self.methods.len() < Method::ALL.len()
    }

    fn objection(&self, asked: Method) -> Option<String> {
        if self.needs_certificate && !self.was_certificate_sent.load(Ordering::Relaxed) {
            return Some(
                "the server didn't ask for a client certificate, but sslcertmode=require".to_owned(),
            );
        }
        let asked_for = if asked == Method::None { "no password" } else { asked.word() };
        if !self.methods.contains(&asked) {
            return Some(format!("the server asks for {asked_for}, which require_auth doesn't allow"));
        }
        (asked == Method::Oauth).then(|| unsupported("OAuth"))
    }
}

/// A stream, or the connector that makes one, whose first messages are checked.
pub(super) struct Guarded<S> {
    inner: S,
    /// `None` once the server's request has passed.
    rules: Option<Rules>,
    early: Vec<u8>,
}

impl<S> Guarded<S> {
    pub(super) fn new(inner: S, rules: Option<Rules>) -> Self {
        Self { inner, rules, early: Vec::new() }
    }

    fn check(&mut self, new: &[u8]) -> io::Result<()> {
        let Some(rules) = &self.rules else { return Ok(()) };
        self.early.extend_from_slice(new);
        let objection = match first_request(&self.early) {
            Seen::TooLittle if self.early.len() <= MAX_EARLY => return Ok(()),
            Seen::TooLittle | Seen::Unknown => {
                rules.forbid_anything().then(|| "the server's way of logging in is unknown".to_owned())
            }
            Seen::Error => None,
            Seen::Request(method) => rules.objection(method),
        };
        objection.map_or(Ok(()), |why| Err(io::Error::other(Forbidden(why))))?;
        (self.rules, self.early) = (None, Vec::new());
        Ok(())
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Seen {
    TooLittle,
    /// The driver reports it, and ends the login.
    Error,
    Unknown,
    Request(Method),
}

fn first_request(bytes: &[u8]) -> Seen {
    let number = |at: usize| Some(u32::from_be_bytes(*bytes.get(at..)?.first_chunk()?) as usize);
    let mut start = 0;
    loop {
        let Some(length) = number(start + 1) else { return Seen::TooLittle };
        let end = (start + 1).saturating_add(length);
        let Some(message) = bytes.get(start..end) else { return Seen::TooLittle };
        return match (bytes[start], number(start + 5).filter(|_| length >= 8)) {
            // A notice, or a word about the version of the protocol.
            (b'N' | b'v', _) => {
                start = end;
                continue;
            }
            (b'E', _) => Seen::Error,
            (b'R', Some(0)) => Seen::Request(Method::None),
            (b'R', Some(3)) => Seen::Request(Method::Password),
            (b'R', Some(5)) => Seen::Request(Method::Md5),
            (b'R', Some(2 | 7)) => Seen::Request(Method::Gss),
            (b'R', Some(9)) => Seen::Request(Method::Sspi),
            (b'R', Some(10)) if message.windows(5).any(|name| name == b"SCRAM") => {
                Seen::Request(Method::Scram)
            }
            (b'R', Some(10)) => Seen::Request(Method::Oauth),
            _ => Seen::Unknown,
        };
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Guarded<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buf))?;
        Poll::Ready(self.check(&buf.filled()[before..]).inspect_err(|_| buf.set_filled(before)))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Guarded<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

impl<S: TlsStream + Unpin> TlsStream for Guarded<S> {
    fn channel_binding(&self) -> ChannelBinding {
        self.inner.channel_binding()
    }
}

type Wrap<S> = Box<dyn FnOnce(S) -> Guarded<S> + Send>;

impl<S, T: TlsConnect<S, Stream: 'static>> TlsConnect<S> for Guarded<T> {
    type Stream = Guarded<T::Stream>;
    type Error = T::Error;
    type Future = MapOk<T::Future, Wrap<T::Stream>>;

    fn connect(self, stream: S) -> Self::Future {
        let rules = self.rules;
        self.inner.connect(stream).map_ok(Box::new(|stream| Guarded::new(stream, rules)) as Wrap<T::Stream>)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(tag: u8, body: &[u8]) -> Vec<u8> {
        [&[tag], &u32::try_from(body.len() + 4).unwrap().to_be_bytes()[..], body].concat()
    }

    #[test]
    fn a_request_is_seen_behind_notices_and_only_when_it_is_whole() {
        let all = [message(b'N', b"Shello\0\0"), message(b'R', b"\0\0\0\x0aSCRAM-SHA-256\0\0")].concat();
        for cut in 0..all.len() {
            assert_eq!(first_request(&all[..cut]), Seen::TooLittle, "{cut}");
        }
        assert_eq!(first_request(&all), Seen::Request(Method::Scram));
        assert_eq!(first_request(&message(b'R', b"\0\0\0\x05salt")), Seen::Request(Method::Md5));
        assert_eq!(first_request(&message(b'R', b"")), Seen::Unknown);
    }
}
