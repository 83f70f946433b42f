//! Keywords that say which server is acceptable, and how it may ask who we are.

use std::io::{Read, Write};
use std::net::TcpListener;

use pgwake::demo::Options;

use crate::program::run;
use crate::support;

/// The error of a connection with these settings. `None` if it works.
fn refusal(conninfo: &str, settings: &str) -> Option<String> {
    let ran = run(&["profile", "suggest", "-w", "-d", &format!("{conninfo} {settings}")], &[], "");
    Some(ran.err).filter(|error| !error.contains("looks like a queue"))
}

#[tokio::test]
async fn require_auth_refuses_a_server_that_asks_in_another_way() {
    let server = support::on_tcp(Options::default());
    let conninfo = support::tcp_conninfo(&server, "postgres");
    for settings in ["require_auth=scram-sha-256", "require_auth=!md5,!none"] {
        assert_eq!(refusal(&conninfo, settings), None, "{settings}");
    }
    for settings in ["require_auth=md5,none", "require_auth=!scram-sha-256"] {
        let error = refusal(&conninfo, settings).unwrap();
        assert!(error.contains("asks for scram-sha-256, which require_auth"), "{error}");
    }
    let error = refusal(&conninfo, "sslmode=disable sslcertmode=require").unwrap();
    assert!(error.contains("didn't ask for a client certificate"), "{error}");
}

#[tokio::test]
async fn requirepeer_checks_who_runs_the_server() {
    let db = support::database().await;
    let is_root = rustix::process::geteuid().is_root();
    let owner = if is_root { "postgres".to_owned() } else { whoami::username().unwrap() };
    assert_eq!(refusal(db.conninfo(), &format!("requirepeer={owner}")), None);
    let error = refusal(db.conninfo(), "requirepeer=root").unwrap();
    assert!(error.contains("requirepeer is root, but uid"), "{error}");
}

#[tokio::test]
async fn prefer_standby_takes_a_primary_if_there_is_no_standby() {
    let db = support::database().await;
    assert_eq!(refusal(db.conninfo(), "target_session_attrs=prefer-standby"), None);
    assert!(refusal(db.conninfo(), "target_session_attrs=standby").is_some());
}

/// A server on loopback that offers these SASL mechanisms to each client. Returns its connection string.
fn server_that_offers(mechanisms: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            let mut length = [0; 4];
            let _ = socket.read_exact(&mut length);
            let _ = socket.read_exact(&mut vec![0; u32::from_be_bytes(length).saturating_sub(4) as usize]);
            let body = [&10_u32.to_be_bytes(), mechanisms.as_bytes(), b"\0\0"].concat();
            let length = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
            let _ = socket.write_all(&[&b"R"[..], &length, &body].concat());
            let _ = socket.read(&mut [0; 512]);
        }
    });
    format!("host=127.0.0.1 port={port} user=me dbname=shop sslmode=disable")
}

#[test]
fn a_server_that_wants_oauth_is_not_said_to_want_a_password() {
    let conninfo = server_that_offers("OAUTHBEARER");
    for settings in ["", "password=secret"] {
        let error = refusal(&conninfo, settings).unwrap();
        assert!(error.contains("asks for OAuth, which pgwake doesn't support"), "{error}");
        assert!(!error.contains("password"), "{error}");
    }
    let error = refusal(&server_that_offers("OAUTHBEARER\0SCRAM-SHA-256"), "").unwrap();
    assert!(error.contains("asks for a password"), "{error}");
}
