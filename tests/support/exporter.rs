//! Runs `pgwake metrics` and sends it HTTP requests, as Prometheus and other clients do.

#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use pgwake::export::http::Limits;

use super::support::figures::sized;
use super::support::{DEADLINE, wait_until};

/// A running exporter. Dropping it kills the process.
pub struct Exporter {
    child: Child,
    pub address: String,
    pub errors: BufReader<std::process::ChildStderr>,
}

impl Exporter {
    /// Starts an exporter that samples ten times a second.
    pub fn start(conninfo: &str, more: &[&str]) -> Self {
        Self::every(sized("250ms", "100ms"), conninfo, more)
    }

    pub fn every(interval: &str, conninfo: &str, more: &[&str]) -> Self {
        Self::on("127.0.0.1:0", interval, conninfo, more)
    }

    /// Starts an exporter of the queue `jobs`. In its configuration file, `settings` continue the table `[sampling]`.
    pub fn configured(interval: &str, conninfo: &str, settings: &str) -> Self {
        let file = super::program::home().join(format!("exporter-{:016x}.toml", fastrand::u64(..)));
        let patience = sized("probe_timeout = '8s'", "");
        std::fs::create_dir_all(super::program::home()).unwrap();
        std::fs::write(&file, format!("[sampling]\n{patience}\n{settings}")).unwrap();
        Self::every(interval, conninfo, &["--profile", "jobs", "--config", file.to_str().unwrap()])
    }

    pub fn on(listen: &str, interval: &str, conninfo: &str, more: &[&str]) -> Self {
        let mut child = Command::new(env!("CARGO_BIN_EXE_pgwake"))
            .args(
                [&["metrics", "-d", conninfo, "--address", listen, "--interval", interval], more].concat(),
            )
            .env("XDG_CONFIG_HOME", super::program::home().join(".config"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut errors = BufReader::new(child.stderr.take().unwrap());
        let mut line = String::new();
        errors.read_line(&mut line).unwrap();
        let address = line.trim_end().split_once("http://").expect(&line).1.split_once('/').unwrap().0;
        // Reach an exporter that listens on all addresses through the loopback.
        let address = address.replace("0.0.0.0", "127.0.0.1").replace("[::]", "[::1]");
        Self { child, address, errors }
    }

    pub fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        stream
    }

    /// Sends a raw request. Returns the response's status code, head and body.
    pub fn ask(&self, request: &str) -> (u16, String, String) {
        self.try_ask(request).unwrap()
    }

    fn try_ask(&self, request: &str) -> std::io::Result<(u16, String, String)> {
        let mut stream = self.connect();
        stream.write_all(request.as_bytes())?;
        let mut all = String::new();
        stream.read_to_string(&mut all)?;
        let (head, body) = all.split_once("\r\n\r\n").unwrap_or((&all, ""));
        let status = head.split(' ').nth(1).and_then(|s| s.parse().ok()).unwrap_or(0);
        Ok((status, head.to_owned(), body.to_owned()))
    }

    fn request_for(&self, path: &str) -> String {
        format!("GET {path} HTTP/1.1\r\nHost: {}\r\n\r\n", self.address)
    }

    pub fn get(&self, path: &str) -> (u16, String) {
        let (status, _, body) = self.ask(&self.request_for(path));
        (status, body)
    }

    pub fn page(&self) -> String {
        let (status, body) = self.get("/metrics");
        assert_eq!(status, 200);
        body
    }

    /// Sends SIGTERM and returns how long the exporter took to exit. Panics unless it exits with 0 by the deadline.
    pub fn terminate(&mut self) -> Duration {
        let pid = rustix::process::Pid::from_raw(i32::try_from(self.child.id()).unwrap()).unwrap();
        let began = Instant::now();
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
        while self.child.try_wait().unwrap().is_none() {
            assert!(began.elapsed() < DEADLINE, "the exporter still runs after SIGTERM");
            std::thread::sleep(Duration::from_millis(5));
        }
        assert!(self.child.wait().unwrap().success());
        began.elapsed()
    }

    /// Reads the log up to a line with this text.
    pub async fn wait_for_line(&mut self, text: &str) {
        rustix::io::ioctl_fionbio(self.errors.get_ref(), true).unwrap();
        let mut log = String::new();
        wait_until(text, DEADLINE, async || {
            while !log.contains(text) && self.errors.read_line(&mut log).is_ok_and(|bytes| bytes > 0) {}
            log.contains(text).then_some(())
        })
        .await;
    }

    /// Waits until the metrics page satisfies `shows`, and returns the page.
    pub async fn until(&self, what: &str, shows: impl Fn(&str) -> bool) -> String {
        wait_until(what, DEADLINE, async || {
            let began = Instant::now();
            let answer = self.try_ask(&self.request_for("/metrics"));
            if let Ok((200, _, page)) = answer {
                return shows(&page).then_some(page);
            }
            // The exporter hangs up on a request that takes too long to arrive.
            assert!(began.elapsed() >= Limits::default().head_timeout, "{what}: {answer:?}");
            None
        })
        .await
    }
}

impl Drop for Exporter {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The value of a series. `series` is its name and labels, exactly as the page prints them.
pub fn value(page: &str, series: &str) -> Option<f64> {
    page.lines().find_map(|l| l.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
}
