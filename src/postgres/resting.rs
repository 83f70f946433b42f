//! A socket that rests, so that many wake-ups, or the answers to many statements, are read together.
//!
//! Waking a thread for each of them costs a dashboard more than its samples do. It isn't enough to put off the read, because a
//! socket that's registered with the runtime wakes the thread anyway.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use futures_util::task::AtomicWaker;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// The next pass usually ends this rest.
const FOR_WAKE_UPS: Duration = Duration::from_millis(1_200);
/// The server answers most passes within this time.
const FOR_ANSWERS: Duration = Duration::from_millis(5);
/// After more than this at once, the server might have to wait for room in the socket, within its time limit.
const MOST_BYTES: usize = 16 << 10;
/// After this many at once, the socket doesn't rest. If it filled up, the server would have to keep them.
const MOST_AT_ONCE: u32 = 200;

static PASS_BEGINS: Notify = Notify::const_new();

/// Has the wake-ups read that wait in sockets. A pass calls it first, so that its sample gets them all.
pub(crate) fn read_waiting_wake_ups() {
    PASS_BEGINS.notify_waiters();
}

/// Tells a socket when to rest.
#[derive(Default)]
pub(super) struct Rests {
    pub are_allowed: AtomicBool,
    /// Since the socket last had nothing to read.
    pub wake_ups: AtomicU32,
    /// The number of [`Gathering`]s.
    gatherings: AtomicU32,
    reader: AtomicWaker,
}

impl Rests {
    pub(super) fn gather_answers(&self) -> Gathering<'_> {
        self.gatherings.fetch_add(1, Ordering::Relaxed);
        Gathering(self)
    }

    fn is_gathering(&self) -> bool {
        self.gatherings.load(Ordering::Relaxed) > 0
    }

    fn reason(&self, traffic: Traffic) -> Option<Reason> {
        let wake_ups = self.wake_ups.swap(0, Ordering::Relaxed);
        if (1..MOST_AT_ONCE).contains(&wake_ups) && self.are_allowed.load(Ordering::Relaxed) {
            Some(Reason::WakeUps)
        } else if self.is_gathering() && traffic.is_new && traffic.bytes_read < MOST_BYTES {
            Some(Reason::Answers)
        } else {
            None
        }
    }
}

/// While it lives, answers may wait in the socket for a moment.
pub(crate) struct Gathering<'a>(&'a Rests);

impl Drop for Gathering<'_> {
    fn drop(&mut self) {
        self.0.gatherings.fetch_sub(1, Ordering::Relaxed);
        self.0.reader.wake();
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reason {
    WakeUps,
    Answers,
}

#[derive(Clone, Copy, Default)]
struct Traffic {
    /// Whether there was any since the socket last had nothing to read. A silent server is waited for in the usual way.
    is_new: bool,
    /// Since the last write.
    bytes_read: usize,
}

/// A socket that can leave the runtime for a while.
pub(super) trait Socket: AsyncRead + AsyncWrite + Unpin + Send + Sized + 'static {
    type Unregistered: Unpin + Send;

    fn unregister(self) -> io::Result<Self::Unregistered>;
    fn register(socket: Self::Unregistered) -> io::Result<Self>;
}

impl Socket for TcpStream {
    type Unregistered = std::net::TcpStream;

    fn unregister(self) -> io::Result<Self::Unregistered> {
        self.into_std()
    }

    fn register(socket: Self::Unregistered) -> io::Result<Self> {
        Self::from_std(socket)
    }
}

impl Socket for UnixStream {
    type Unregistered = std::os::unix::net::UnixStream;

    fn unregister(self) -> io::Result<Self::Unregistered> {
        self.into_std()
    }

    fn register(socket: Self::Unregistered) -> io::Result<Self> {
        Self::from_std(socket)
    }
}

/// It has at most one of its two sockets. A write ends a rest.
pub(super) struct Resting<S: Socket> {
    awake: Option<S>,
    asleep: Option<Asleep<S>>,
    rests: Arc<Rests>,
    traffic: Traffic,
}

struct Asleep<S: Socket> {
    socket: S::Unregistered,
    reason: Reason,
    until: BoxFuture<'static, ()>,
}

impl<S: Socket> Resting<S> {
    pub(super) fn new(socket: S, rests: Arc<Rests>) -> Self {
        Self { awake: Some(socket), asleep: None, rests, traffic: Traffic::default() }
    }

    fn wake(&mut self) -> io::Result<Pin<&mut S>> {
        if let Some(asleep) = self.asleep.take() {
            self.awake = Some(S::register(asleep.socket)?);
        }
        self.awake.as_mut().map(Pin::new).ok_or_else(|| io::ErrorKind::NotConnected.into())
    }
}

impl<S: Socket> AsyncRead for Resting<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            self.rests.reader.register(cx.waker());
            let is_gathering = self.rests.is_gathering();
            if let Some(asleep) = &mut self.asleep
                && (asleep.reason == Reason::WakeUps || is_gathering)
            {
                ready!(asleep.until.as_mut().poll(cx));
            }
            let before = buf.filled().len();
            let read = self.wake()?.poll_read(cx, buf);
            if read.is_ready() {
                self.traffic.is_new = true;
                self.traffic.bytes_read =
                    self.traffic.bytes_read.saturating_add(buf.filled().len() - before);
                return read;
            }
            let reason = self.rests.reason(self.traffic);
            self.traffic.is_new = false;
            let Some(reason) = reason else { return read };
            let until = match reason {
                Reason::WakeUps => timeout(FOR_WAKE_UPS, PASS_BEGINS.notified()).map(drop).boxed(),
                Reason::Answers => sleep(FOR_ANSWERS).boxed(),
            };
            if let Some(socket) = self.awake.take() {
                self.asleep = Some(Asleep { socket: socket.unregister()?, reason, until });
            }
        }
    }
}

impl<S: Socket> AsyncWrite for Resting<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        if self.asleep.is_some() {
            // The same task reads, and has waited for the end of the rest.
            cx.waker().wake_by_ref();
        }
        let written = self.wake()?.poll_write(cx, buf);
        self.traffic = Traffic { is_new: written.is_ready(), bytes_read: 0 };
        if written.is_ready() && self.rests.is_gathering() {
            // The next read begins the rest.
            cx.waker().wake_by_ref();
        }
        written
    }

    /// A socket has no buffer of its own.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.wake()?.poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Whether the socket rests once it has read this many wake-ups. It must read on either way.
    async fn rests_after(wake_ups: u32, are_allowed: bool) -> bool {
        let (ours, mut server) = UnixStream::pair().unwrap();
        let rests =
            Rests { are_allowed: are_allowed.into(), wake_ups: wake_ups.into(), ..Rests::default() };
        let mut socket = Resting::new(ours, Arc::new(rests));
        assert!(socket.read_u8().now_or_never().is_none());
        let is_asleep = socket.asleep.is_some();
        server.write_u8(7).await.unwrap();
        assert_eq!(socket.read_u8().await.unwrap(), 7);
        is_asleep
    }

    #[tokio::test]
    async fn it_rests_only_after_a_few_wake_ups_that_nobody_waits_for() {
        assert!(rests_after(1, true).await);
        assert!(!rests_after(1, false).await);
        assert!(!rests_after(0, true).await);
        assert!(!rests_after(10_000, true).await);
    }

    #[tokio::test]
    async fn answers_wait_only_while_they_are_gathered_and_few() {
        let (ours, mut server) = UnixStream::pair().unwrap();
        let rests = Arc::<Rests>::default();
        let mut socket = Resting::new(ours, rests.clone());
        tokio::time::pause();
        let is_resting = |socket: &mut Resting<UnixStream>| {
            assert!(socket.read_u8().now_or_never().is_none());
            socket.asleep.is_some()
        };
        let gathering = rests.gather_answers();
        socket.write_u8(1).await.unwrap();
        assert!(is_resting(&mut socket));
        drop(gathering);
        assert!(!is_resting(&mut socket));

        let _gathering = rests.gather_answers();
        let mut answer = vec![0; MOST_BYTES];
        let sent = answer.clone();
        tokio::try_join!(server.write_all(&sent), socket.read_exact(&mut answer)).unwrap();
        assert!(!is_resting(&mut socket));
    }

    #[tokio::test]
    async fn a_statement_ends_the_rest() {
        let (ours, mut server) = UnixStream::pair().unwrap();
        let mut socket = Resting::new(
            ours,
            Arc::new(Rests { are_allowed: true.into(), wake_ups: 1.into(), ..Rests::default() }),
        );
        assert!(socket.read_u8().now_or_never().is_none());
        socket.write_u8(3).await.unwrap();
        assert!(socket.asleep.is_none());
        assert_eq!(server.read_u8().await.unwrap(), 3);
    }
}
