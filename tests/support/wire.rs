//! A TCP proxy that simulates a slow network, or one that drops everything.

use std::path::PathBuf;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, UnixStream};
use tokio::sync::watch;

/// How the network treats traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// Data arrives immediately.
    Open,
    /// Data arrives after this delay.
    Slow(Duration),
    /// Data is silently dropped in both directions. New connections are accepted but never answered.
    Hole,
}

/// A local TCP port that forwards to the server.
pub struct Wire {
    port: u16,
    way: watch::Sender<Way>,
    // Dropping the wire shuts this runtime down, which closes all connections.
    runtime: Option<tokio::runtime::Runtime>,
}

impl Wire {
    /// Starts an open wire in front of the server at `socket`.
    pub fn before(socket: PathBuf) -> Self {
        // Use a separate runtime, because a test blocks its own thread while it waits for a screen.
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let (way, ear) = watch::channel(Way::Open);
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().unwrap().port();
        listener.set_nonblocking(true).unwrap();
        runtime.spawn(async move {
            let listener = TcpListener::from_std(listener).unwrap();
            while let Ok((client, _)) = listener.accept().await {
                let (socket, ear) = (socket.clone(), ear.clone());
                tokio::spawn(async move {
                    let Ok(server) = UnixStream::connect(&socket).await else { return };
                    let (from_client, to_client) = client.into_split();
                    let (from_server, to_server) = server.into_split();
                    // When either direction ends, close both. During a black hole, `pass` delays that.
                    tokio::select! {
                        () = pass(from_client, to_server, ear.clone()) => {}
                        () = pass(from_server, to_client, ear) => {}
                    }
                });
            }
        });
        Self { port, way, runtime: Some(runtime) }
    }

    /// A key=value connection string that goes through the wire.
    pub fn conninfo(&self, dbname: &str) -> String {
        format!("host=127.0.0.1 port={} user=postgres dbname={dbname} sslmode=disable", self.port)
    }

    /// Changes how traffic is treated from now on. When a black hole ends, the connections that lost data in it are
    /// closed, as if the server's machine had rebooted.
    pub fn set(&self, way: Way) {
        self.way.send_replace(way);
    }
}

impl Drop for Wire {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

async fn pass(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    mut way: watch::Receiver<Way>,
) {
    let mut buffer = vec![0; 65_536];
    loop {
        let read = from.read(&mut buffer).await;
        let now = *way.borrow();
        match now {
            // A black hole also hides that the connection was closed. The peer finds out when the hole ends.
            Way::Hole => {
                let _ = way.wait_for(|way| *way != Way::Hole).await;
                return;
            }
            Way::Slow(pause) => tokio::time::sleep(pause).await,
            Way::Open => {}
        }
        match read {
            Ok(n @ 1..) if to.write_all(&buffer[..n]).await.is_ok() => {}
            _ => return,
        }
    }
}
