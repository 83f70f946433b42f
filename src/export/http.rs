//! A small HTTP/1 server that slow clients can't block.
//!
//! Request size, request time and the number of connections are limited. At the connection limit, the oldest connection
//! is closed. This rarely hits a real scrape, because each connection serves one request, which takes milliseconds.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::{ALLOW, CACHE_CONTROL, CONTENT_TYPE, HOST, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode, Version};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Maximum size of a request head in bytes, at least 8192. Larger requests get status 431.
    pub head: usize,
    /// Maximum number of request headers. Requests with more get status 431.
    pub headers: usize,
    pub head_timeout: Duration,
    /// Timeout for the whole connection. Clients that read too slowly are cut off.
    pub connection_timeout: Duration,
    pub connections: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            head: 16 * 1024,
            headers: 64,
            head_timeout: Duration::from_secs(3),
            connection_timeout: Duration::from_secs(10),
            connections: 64,
        }
    }
}

/// Pause if a connection can't be accepted, because the system is out of descriptors or memory.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    pub status: u16,
    pub content_type: &'static str,
    pub text: String,
}

impl Page {
    pub fn plain(status: u16, text: &str) -> Self {
        Self { status, content_type: "text/plain; charset=utf-8", text: format!("{text}\n") }
    }
}

/// Returns the page for a path, if any. The second argument is the requested host without the port. The host is `None`
/// if an HTTP/1.0 client sent none, and empty if it's otherwise missing, ambiguous or invalid.
pub type Pages = Arc<dyn Fn(&str, Option<&str>) -> Option<Page> + Send + Sync>;

/// Serves pages to GET and HEAD requests until `stop` turns true.
pub async fn serve(listener: TcpListener, pages: Pages, limits: Limits, mut stop: watch::Receiver<bool>) {
    let mut open: VecDeque<JoinHandle<()>> = VecDeque::new();
    loop {
        let accepted = tokio::select! {
            biased;
            _ = stop.wait_for(|stop| *stop) => break,
            accepted = listener.accept() => accepted,
        };
        let Ok((stream, _)) = accepted else {
            sleep(ACCEPT_RETRY).await;
            continue;
        };
        open.retain(|task| !task.is_finished());
        if open.len() >= limits.connections
            && let Some(oldest) = open.pop_front()
        {
            oldest.abort();
        }
        open.push_back(tokio::spawn(connection(stream, pages.clone(), limits)));
    }
    open.iter().for_each(JoinHandle::abort);
}

async fn connection(stream: TcpStream, pages: Pages, limits: Limits) {
    let answer = service_fn(move |request: Request<Incoming>| {
        let answer = answer(&request, &pages);
        async move { Ok::<_, Infallible>(answer) }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.head_timeout)
        .max_buf_size(limits.head)
        .max_headers(limits.headers)
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), answer);
    // Errors concern only this client.
    let _ = timeout(limits.connection_timeout, connection).await;
}

fn host(request: &Request<Incoming>) -> Option<&str> {
    let mut headers = request.headers().get_all(HOST).iter();
    let asked = match (request.uri().authority(), headers.next(), headers.next()) {
        // Proxy-style requests name the host in both the URI and the Host header.
        (Some(target), Some(one), None) if one == target.as_str() => target.as_str(),
        (None, None, _) if request.version() == Version::HTTP_10 => return None,
        (None, Some(one), None) => one.to_str().unwrap_or_default(),
        _ => "",
    };
    let name = match asked.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|b| b.is_ascii_digit()) => name,
        _ => asked,
    };
    Some(name.trim_matches(['[', ']']))
}

fn answer(request: &Request<Incoming>, pages: &Pages) -> Response<Full<Bytes>> {
    let allowed = matches!(*request.method(), Method::GET | Method::HEAD);
    let page = if allowed {
        pages(request.uri().path(), host(request)).unwrap_or_else(|| Page::plain(404, "no such page"))
    } else {
        Page::plain(405, "GET and HEAD only")
    };
    let mut response = Response::new(Full::new(Bytes::from(page.text)));
    *response.status_mut() = StatusCode::from_u16(page.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(page.content_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if !allowed {
        headers.insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
    }
    response
}
