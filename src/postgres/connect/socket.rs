//! Opens sockets: TCP with keepalive, and Unix sockets with a check of who runs the server.

use std::io;
use std::path::{Path, PathBuf};

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, UnixStream};

use super::{Failure, FailureKind};
use crate::postgres::conninfo::Network;

pub(super) async fn connect_tcp(address: std::net::SocketAddr, network: &Network) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let socket = SockRef::from(&stream);
    if network.has_keepalive {
        let mut keepalive = TcpKeepalive::new();
        if !network.idle.is_zero() {
            keepalive = keepalive.with_time(network.idle);
        }
        if !network.interval.is_zero() {
            keepalive = keepalive.with_interval(network.interval);
        }
        if network.probes > 0 {
            keepalive = keepalive.with_retries(network.probes);
        }
        socket.set_tcp_keepalive(&keepalive)?;
    }
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(network.user_timeout))?;
    Ok(stream)
}

pub(super) async fn connect_unix(
    folder: &Path,
    port: u16,
    network: &Network,
) -> Result<UnixStream, Failure> {
    // In Linux's abstract namespace, a zero byte takes the place of the @.
    let in_namespace = folder.to_str().and_then(|name| name.strip_prefix('@'));
    let folder = in_namespace.map_or_else(|| folder.to_owned(), |name| PathBuf::from(format!("\0{name}")));
    let socket =
        UnixStream::connect(folder.join(format!(".s.PGSQL.{port}"))).await.map_err(|e| match e.kind() {
            std::io::ErrorKind::NotFound => Failure::new(FailureKind::Lost, crate::postgres::NO_SOCKET),
            _ => Failure::io(e),
        })?;
    let Some(peer) = &network.peer else { return Ok(socket) };
    let found = socket.peer_cred().map_err(Failure::io)?.uid();
    let why = match uid_of(peer).await {
        Some(wanted) if wanted == found => return Ok(socket),
        Some(_) => format!("requirepeer is {peer}, but uid {found} runs the server"),
        None => format!("requirepeer: there is no user {peer} on this machine"),
    };
    Err(Failure::new(FailureKind::Refused, why))
}

/// `id` asks the name service, which may know more than /etc/passwd.
async fn uid_of(name: &str) -> Option<u32> {
    let id = tokio::process::Command::new("id").args(["-u", "--", name]).kill_on_drop(true).output();
    String::from_utf8_lossy(&id.await.ok()?.stdout).trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::postgres::{Conninfo, Options};

    async fn connected(settings: &str) -> TcpStream {
        let options = Options { conninfo: Some(format!("user=u {settings}")), ..Options::default() };
        let network = Conninfo::resolve(&options, &|_| None).unwrap().network;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        connect_tcp(listener.local_addr().unwrap(), &network).await.unwrap()
    }

    #[tokio::test]
    async fn a_dead_connection_is_found_within_a_minute() {
        let stream = connected("").await;
        let socket = SockRef::from(&stream);
        assert!(socket.keepalive().unwrap());
        let (idle, interval) =
            (socket.tcp_keepalive_time().unwrap(), socket.tcp_keepalive_interval().unwrap());
        let minute = Duration::from_secs(60);
        assert!(idle + interval * socket.tcp_keepalive_retries().unwrap() <= minute);
        #[cfg(target_os = "linux")]
        assert!(socket.tcp_user_timeout().unwrap().is_some_and(|limit| limit <= minute));
    }

    #[tokio::test]
    async fn the_keywords_reach_the_socket() {
        let stream = connected("keepalives_idle=7 keepalives_count=9 tcp_user_timeout=1500").await;
        let socket = SockRef::from(&stream);
        assert_eq!(socket.tcp_keepalive_time().unwrap(), Duration::from_secs(7));
        assert_eq!(socket.tcp_keepalive_retries().unwrap(), 9);
        #[cfg(target_os = "linux")]
        assert_eq!(socket.tcp_user_timeout().unwrap(), Some(Duration::from_millis(1500)));
        assert!(!SockRef::from(&connected("keepalives=0").await).keepalive().unwrap());
    }
}
