//! A proxy between pgwake and the server that counts the bytes the server sends.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};

/// Forwards all traffic unchanged, and counts the bytes from the server.
pub struct Meter {
    folder: tempfile::TempDir,
    bytes: Arc<AtomicU64>,
}

impl Meter {
    /// Starts a meter in front of the server at `socket`.
    pub fn before(socket: PathBuf) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let listener = UnixListener::bind(folder.path().join(".s.PGSQL.5432")).expect("a socket");
        let bytes = Arc::new(AtomicU64::new(0));
        let count = bytes.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let Ok(server) = UnixStream::connect(&socket).await else { continue };
                let (mut from_client, mut to_client) = client.into_split();
                let (mut from_server, mut to_server) = server.into_split();
                tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_server).await });
                let count = count.clone();
                tokio::spawn(async move {
                    let mut buffer = vec![0; 65_536];
                    while let Ok(n @ 1..) = from_server.read(&mut buffer).await {
                        count.fetch_add(n as u64, Ordering::SeqCst);
                        if to_client.write_all(&buffer[..n]).await.is_err() {
                            break;
                        }
                    }
                });
            }
        });
        Self { folder, bytes }
    }

    /// A key=value connection string that goes through the meter.
    pub fn conninfo(&self, dbname: &str) -> String {
        format!("host={} port=5432 user=postgres dbname={dbname}", self.folder.path().display())
    }

    /// The bytes that the server has sent since the last call.
    pub fn taken(&self) -> u64 {
        self.bytes.swap(0, Ordering::SeqCst)
    }
}
