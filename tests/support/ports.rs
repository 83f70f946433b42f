//! TCP ports that nothing listens on.

use std::net::{Ipv4Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

/// A port that refuses connections, and that the system gives to nobody else while this value lives. A server that is
/// told the number can still listen on it.
///
/// Closing a listener gives no such port: a process that another test starts at that moment keeps it open for a while.
pub struct ReservedPort {
    pub number: u16,
    _socket: Socket,
}

pub fn reserve() -> ReservedPort {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into()).unwrap();
    socket.set_reuse_address(true).unwrap();
    let number = socket.local_addr().unwrap().as_socket().unwrap().port();
    ReservedPort { number, _socket: socket }
}
