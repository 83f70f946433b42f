//! A TCP relay in front of a server. It counts the bytes of both directions, and can keep some databases silent.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

/// A database whose name begins like this never answers.
pub const SILENT: &str = "silent_";
/// A database whose name begins like this answers until [`Relay::stop_answers`].
pub const STOPS: &str = "stops_";

#[derive(Default)]
struct Shared {
    bytes: AtomicU64,
    has_stopped: AtomicBool,
}

pub struct Relay {
    pub port: u16,
    shared: Arc<Shared>,
}

impl Relay {
    pub async fn to(server_port: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let shared = Arc::new(Shared::default());
        let counted = shared.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(relay(client, server_port, counted.clone()));
            }
        });
        Self { port, shared }
    }

    pub fn stop_answers(&self, has_stopped: bool) {
        self.shared.has_stopped.store(has_stopped, Ordering::Relaxed);
    }

    /// The bytes since the last call.
    pub fn take_bytes(&self) -> u64 {
        self.shared.bytes.swap(0, Ordering::Relaxed)
    }
}

/// The client must not ask for TLS: its first packet has to name the database.
async fn relay(mut client: TcpStream, port: u16, shared: Arc<Shared>) -> std::io::Result<()> {
    let mut first = vec![0; 4096];
    let length = client.read(&mut first).await?;
    let names =
        |prefix: &str| String::from_utf8_lossy(&first[..length]).contains(&format!("database\0{prefix}"));
    if names(SILENT) {
        return tokio::io::copy(&mut client, &mut tokio::io::sink()).await.map(drop);
    }
    let mut server = TcpStream::connect(("127.0.0.1", port)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    server.write_all(&first[..length]).await?;
    shared.bytes.fetch_add(length as u64, Ordering::Relaxed);
    let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
    tokio::select! {
        done = forward(from_client, to_server, &shared, false) => done,
        done = forward(from_server, to_client, &shared, names(STOPS)) => done,
    }
}

async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    shared: &Shared,
    may_stop: bool,
) -> std::io::Result<()> {
    let (send, mut under_way) = mpsc::unbounded_channel();
    let read = async move {
        let mut buffer = vec![0; 65_536];
        while let length @ 1.. = from.read(&mut buffer).await? {
            if !(may_stop && shared.has_stopped.load(Ordering::Relaxed)) {
                shared.bytes.fetch_add(length as u64, Ordering::Relaxed);
                let _ = send.send(buffer[..length].to_vec());
            }
        }
        Ok(())
    };
    let write = async {
        while let Some(bytes) = under_way.recv().await {
            to.write_all(&bytes).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}
