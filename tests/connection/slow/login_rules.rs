//! Keywords that say which server is acceptable, and how it may ask who we are.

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
