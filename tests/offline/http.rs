//! The HTTP server, with limits small enough for a test to reach each of them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::figures::report_time;
use pgwake::export::http::{Limits, Page, Pages, serve};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// Long enough for a busy machine with two cores. A passing test never waits this long.
const DEADLINE: Duration = Duration::from_secs(120);
/// A time limit that no test reaches.
const NEVER: Duration = Duration::from_secs(3600);
/// More bytes than the buffers between two sockets can hold.
const LARGE: usize = 64 << 20;
const GET: &[u8] = b"GET /small HTTP/1.1\r\nHost: x\r\n\r\n";

struct Served {
    at: SocketAddr,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

/// Limits under which the server closes no connection for being slow.
fn patient() -> Limits {
    Limits { head_timeout: NEVER, connection_timeout: NEVER, ..Limits::default() }
}

async fn served(limits: Limits) -> Served {
    let page = |text: String| Some(Page { status: 200, content_type: "text/plain", text });
    let pages: Pages = Arc::new(move |path: &str, _: Option<&str>| match path {
        "/small" => page("small".to_owned()),
        "/large" => page("x".repeat(LARGE)),
        _ => None,
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let (stop, stopped) = watch::channel(false);
    Served { at, stop, task: tokio::spawn(serve(listener, pages, limits, stopped)) }
}

impl Served {
    async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.at).await.unwrap()
    }

    /// Sends `request` on a new connection and returns everything the server sends before it closes.
    async fn ask(&self, request: &[u8]) -> String {
        let mut stream = self.connect().await;
        // The server may close the connection before it has read all of a request that it refuses.
        let _ = stream.write_all(request).await;
        rest(&mut stream).await
    }
}

/// Reads until the server closes or resets the connection.
async fn rest(stream: &mut TcpStream) -> String {
    let mut all = Vec::new();
    let _ = timeout(DEADLINE, stream.read_to_end(&mut all)).await.expect("it is closed");
    String::from_utf8_lossy(&all).into_owned()
}

#[tokio::test]
async fn a_connection_gets_one_response_and_head_gets_no_body() {
    let served = served(patient()).await;
    let twice = served.ask(&[GET, GET].concat()).await;
    assert_eq!(twice.matches("HTTP/1.1 200 OK").count(), 1, "{twice}");
    assert!(twice.ends_with("\r\n\r\nsmall"), "{twice}");
    let head = served.ask(b"HEAD /small HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert!(head.contains("content-length: 5\r\n") && head.ends_with("\r\n\r\n"), "{head}");
    // An HTTP/1.0 client, and a path with a query string.
    assert!(served.ask(b"GET /small HTTP/1.0\r\n\r\n").await.ends_with("small"));
    assert!(served.ask(b"GET /small?a=b HTTP/1.1\r\nHost: x\r\n\r\n").await.ends_with("small"));
}

#[tokio::test]
async fn other_methods_get_405_and_unknown_paths_get_404() {
    let served = served(patient()).await;
    for method in ["POST", "PUT", "DELETE", "OPTIONS", "TRACE", "BREW"] {
        let request = format!("{method} /small HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
        let answer = served.ask(request.as_bytes()).await;
        assert!(answer.starts_with("HTTP/1.1 405 ") && answer.contains("allow: GET, HEAD\r\n"), "{answer}");
    }
    for path in ["/", "/smal", "/small/", "//small", "/../small", "/%73mall"] {
        let answer = served.ask(format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes()).await;
        assert!(answer.starts_with("HTTP/1.1 404 "), "{path}: {answer}");
    }
    // The server doesn't wait for a body that is announced but never sent.
    let answer = served.ask(b"POST /small HTTP/1.1\r\nHost: x\r\nContent-Length: 999999999\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 405 "), "{answer}");
}

#[tokio::test]
async fn oversized_headers_get_431_and_garbage_gets_no_page() {
    let limits = Limits { head: 8192, headers: 10, ..patient() };
    let served = served(limits).await;
    // Send only enough to hit the limit. Unread bytes would reset the connection, and the response would be lost.
    let long = format!("GET /small HTTP/1.1\r\nHost: x\r\nX: {}", "x".repeat(limits.head));
    let answer = served.ask(&long.as_bytes()[..limits.head]).await;
    assert!(answer.starts_with("HTTP/1.1 431 "), "{answer}");
    let many = format!("GET /small HTTP/1.1\r\n{}\r\n", "X: y\r\n".repeat(limits.headers + 1));
    let answer = served.ask(many.as_bytes()).await;
    assert!(answer.starts_with("HTTP/1.1 431 "), "{answer}");
    for nonsense in [&b"\x16\x03\x01\x02\x00\x01\x00"[..], b"hello\r\n\r\n", b"\0\0\0\r\n\r\n"] {
        let answer = served.ask(nonsense).await;
        assert!(!answer.contains("200 OK") && !answer.contains("small"), "{answer}");
    }
    assert!(served.ask(GET).await.ends_with("small"));
}

#[tokio::test]
async fn unfinished_headers_time_out_even_if_bytes_keep_trickling() {
    let within = Duration::from_millis(400);
    let served = served(Limits { head_timeout: within, ..patient() }).await;
    let began = Instant::now();
    let mut silent = served.connect().await;
    let mut trickles = served.connect().await;
    let trickle = async {
        let _ = trickles.write_all(b"GET /small HTTP/1.1\r\nX: ").await;
        while timeout(DEADLINE, trickles.write_all(b"x")).await.is_ok_and(|sent| sent.is_ok()) {
            tokio::time::sleep(Duration::from_millis(20)).await;
            assert!(began.elapsed() < DEADLINE / 2, "it goes on for ever");
        }
    };
    let (said, ()) = tokio::join!(rest(&mut silent), trickle);
    assert!(!said.contains("200 OK"), "{said}");
    assert!(began.elapsed() >= within);
}

#[tokio::test]
async fn a_client_that_stops_reading_blocks_nobody_and_is_disconnected() {
    let stops_reading = async |served: &Served| {
        let mut deaf = served.connect().await;
        deaf.write_all(b"GET /large HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
        deaf
    };
    let waits = served(patient()).await;
    let mut deaf = stops_reading(&waits).await;
    let mut first = [0; 12];
    deaf.read_exact(&mut first).await.unwrap();
    assert_eq!(&first, b"HTTP/1.1 200", "its answer has begun");
    let began = Instant::now();
    assert!(waits.ask(GET).await.ends_with("small"));
    report_time("another client", began.elapsed());

    let lasts = Duration::from_millis(600);
    let cuts = served(Limits { connection_timeout: lasts, ..patient() }).await;
    let mut deaf = stops_reading(&cuts).await;
    // The server's clock for this connection has started once it answers or closes it.
    let _ = deaf.read(&mut first).await;
    // Resume reading only after the timeout. All that is left then is what was already buffered.
    tokio::time::sleep(lasts * 2).await;
    let left = rest(&mut deaf).await.len();
    assert!(left < LARGE - first.len(), "{left} bytes of {LARGE} came");
    // A client that does read gets the whole response.
    assert!(waits.ask(b"GET /large HTTP/1.1\r\nHost: x\r\n\r\n").await.len() > LARGE);
}

#[tokio::test]
async fn at_the_connection_limit_the_oldest_is_closed_for_the_newest() {
    let served = served(Limits { connections: 4, ..patient() }).await;
    let mut idle = Vec::new();
    for _ in 0..4 {
        idle.push(served.connect().await);
    }
    assert!(served.ask(GET).await.ends_with("small"));
    assert_eq!(rest(&mut idle[0]).await, "");
    // The newer connections are still open.
    idle[3].write_all(GET).await.unwrap();
    assert!(rest(&mut idle[3]).await.ends_with("small"));
}

#[tokio::test]
async fn stopping_the_server_closes_its_open_connections() {
    let served = served(patient()).await;
    let mut idle = served.connect().await;
    assert!(served.ask(GET).await.ends_with("small"));
    served.stop.send(true).unwrap();
    timeout(DEADLINE, served.task).await.expect("it ends").unwrap();
    assert_eq!(rest(&mut idle).await, "");
    // A process that another test is starting holds a copy of the listener until its program runs.
    let refused = async {
        while TcpStream::connect(served.at).await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(DEADLINE, refused).await.expect("the port is closed");
}
