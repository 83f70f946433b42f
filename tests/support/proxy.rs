//! Proxies between pgwake and the server that hold back, change or delay the traffic.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, UnixListener, UnixStream};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::time::{Instant, sleep_until};

/// Simulates a distant server. Returns a folder with a socket that adds `round_trip` to each round trip.
/// Drop the folder to remove the socket.
pub fn far_away(socket: PathBuf, round_trip: Duration) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let listener = UnixListener::bind(folder.path().join(".s.PGSQL.5432")).expect("a socket");
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let Ok(server) = UnixStream::connect(&socket).await else { continue };
            let (from_client, to_client) = client.into_split();
            let (from_server, to_server) = server.into_split();
            tokio::spawn(delayed(from_client, to_server, round_trip / 2));
            tokio::spawn(delayed(from_server, to_client, round_trip / 2));
        }
    });
    folder
}

/// Forwards all data with a fixed delay, no matter how much is in flight.
async fn delayed(
    mut from: impl AsyncRead + Unpin + Send + 'static,
    mut to: impl AsyncWrite + Unpin,
    by: Duration,
) {
    let (send, mut on_its_way) = mpsc::unbounded_channel::<(Instant, Vec<u8>)>();
    tokio::spawn(async move {
        let mut buffer = vec![0; 65_536];
        while let Ok(n @ 1..) = from.read(&mut buffer).await {
            if send.send((Instant::now() + by, buffer[..n].to_vec())).is_err() {
                return;
            }
        }
    });
    while let Some((at, bytes)) = on_its_way.recv().await {
        sleep_until(at).await;
        if to.write_all(&bytes).await.is_err() {
            return;
        }
    }
}

/// Reads up to the end of a message, so that no word is cut in two. `None` once the client has gone.
async fn whole_messages(client: &mut (impl AsyncRead + Unpin)) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(65_536);
    let mut end = 0;
    loop {
        if client.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
        while let Some(&[a, b, c, d, e]) = bytes.get(end..end + 5) {
            // A connection's first message has no type before its length.
            let length = if a == 0 {
                u32::from_be_bytes([a, b, c, d])
            } else {
                u32::from_be_bytes([b, c, d, e]) + 1
            };
            end += length as usize;
        }
        if end == bytes.len() {
            return Some(bytes);
        }
    }
}

/// A proxy that can hold back or edit the requests that contain a given word.
pub struct Proxy {
    folder: tempfile::TempDir,
    hold: watch::Sender<bool>,
    mute: Arc<AtomicBool>,
    open: Arc<AtomicUsize>,
    caught: watch::Receiver<usize>,
}

impl Proxy {
    /// Starts a proxy in front of the server at `socket`. Requests that contain `word` wait while [`Proxy::hold`] is
    /// on, and then go through `edit`.
    pub fn before(socket: PathBuf, word: &'static [u8], edit: fn(&mut [u8])) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let listener = UnixListener::bind(folder.path().join(".s.PGSQL.5432")).expect("a socket");
        let open = Arc::new(AtomicUsize::new(0));
        let (hold, held) = watch::channel(false);
        let mute = Arc::new(AtomicBool::new(false));
        let is_mute = mute.clone();
        let (catch, caught) = watch::channel(0);
        let catch = Arc::new(catch);
        let count = open.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let Ok(server) = UnixStream::connect(&socket).await else { continue };
                let (mut from_client, mut to_client) = client.into_split();
                let (mut from_server, mut to_server) = server.into_split();
                let (answers, no_answers) = watch::channel(true);
                tokio::spawn(async move {
                    let mut answered = no_answers.clone();
                    tokio::select! {
                        biased;
                        _ = answered.wait_for(|answers| !answers) => {}
                        _ = tokio::io::copy(&mut from_server, &mut to_client) => return,
                    }
                    let mut buffer = vec![0; 65_536];
                    while let Ok(n @ 1..) = from_server.read(&mut buffer).await {
                        if buffer[..n].windows(7).any(|w| w == b"COMMIT\0") {
                            break;
                        }
                    }
                });
                let is_mute = is_mute.clone();
                let (mut held, count, catch) = (held.clone(), count.clone(), catch.clone());
                count.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(async move {
                    while let Some(mut request) = whole_messages(&mut from_client).await {
                        let bytes = request.as_mut_slice();
                        if bytes.windows(word.len()).any(|w| w == word) {
                            catch.send_modify(|n| *n += 1);
                            if held.wait_for(|held| !held).await.is_err() {
                                break;
                            }
                            edit(bytes);
                            if is_mute.swap(false, Ordering::SeqCst) {
                                answers.send_replace(false);
                            }
                        }
                        if to_server.write_all(bytes).await.is_err() {
                            break;
                        }
                    }
                    count.fetch_sub(1, Ordering::SeqCst);
                });
            }
        });
        Self { folder, hold, mute, open, caught }
    }

    /// Forwards the next request with the word, but drops the answer and closes the connection after the commit.
    pub fn lose_next_answer(&self) {
        self.mute.store(true, Ordering::SeqCst);
    }

    /// A key=value connection string that goes through the proxy.
    pub fn conninfo(&self, dbname: &str) -> String {
        format!("host={} port=5432 user=postgres dbname={dbname}", self.folder.path().display())
    }

    /// Starts or stops holding back the requests that contain the word.
    pub fn hold(&self, on: bool) {
        self.hold.send_replace(on);
    }

    /// Waits until `n` requests with the word have arrived.
    pub async fn caught(&self, n: usize) {
        self.caught.clone().wait_for(|caught| *caught >= n).await.expect("the proxy lives");
    }

    /// How many connections pgwake has open through the proxy.
    pub fn open(&self) -> usize {
        self.open.load(Ordering::SeqCst)
    }
}

/// A TCP link to the server with a limited bandwidth, which all its connections share. It can lose answers.
pub struct Link {
    port: u16,
    lose: watch::Sender<(&'static str, usize)>,
}

impl Link {
    /// Starts a link to the server at `socket`. Only the server's answers are throttled.
    pub async fn to(socket: PathBuf, bytes_per_second: f64) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let (lose, _) = watch::channel(("", 0));
        let losing = lose.clone();
        let line = Arc::new(Mutex::new(()));
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let Ok(server) = UnixStream::connect(&socket).await else { continue };
                let (mut from_client, mut to_client) = client.into_split();
                let (mut from_server, mut to_server) = server.into_split();
                let (losing, line) = (losing.clone(), line.clone());
                let is_lost = Arc::new(AtomicBool::new(false));
                let lost = is_lost.clone();
                tokio::spawn(async move {
                    let mut buffer = vec![0; 65_536];
                    while let Ok(n @ 1..) = from_client.read(&mut buffer).await {
                        let text = String::from_utf8_lossy(&buffer[..n]);
                        let is_hit = losing.send_if_modified(|(word, times)| {
                            let is_hit = *times > 0 && text.contains(*word);
                            *times -= usize::from(is_hit);
                            is_hit
                        });
                        lost.fetch_or(is_hit, Ordering::SeqCst);
                        if to_server.write_all(&buffer[..n]).await.is_err() {
                            break;
                        }
                    }
                });
                tokio::spawn(async move {
                    let mut buffer = vec![0; 16_384];
                    while let Ok(n @ 1..) = from_server.read(&mut buffer).await {
                        if is_lost.load(Ordering::SeqCst) {
                            break;
                        }
                        let _line = line.lock().await;
                        tokio::time::sleep(Duration::from_secs_f64(n as f64 / bytes_per_second)).await;
                        if to_client.write_all(&buffer[..n]).await.is_err() {
                            break;
                        }
                    }
                });
            }
        });
        Self { port, lose }
    }

    /// A key=value connection string that goes through the link.
    pub fn conninfo(&self, dbname: &str) -> String {
        format!("host=127.0.0.1 port={} user=postgres dbname={dbname} sslmode=disable", self.port)
    }

    /// For the next `times` requests that contain `word`, closes the connection instead of answering.
    pub fn lose_answers_to(&self, word: &'static str, times: usize) {
        self.lose.send_replace((word, times));
    }
}
