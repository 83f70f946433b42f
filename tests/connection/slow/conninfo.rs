//! Connection strings against real servers: files, sockets, multiple hosts, and the password prompt.

use crate::program;
use crate::support;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::certs::{Files, chmod};
use crate::program::Screen;
use crate::support::figures::report_time;
use crate::support::queue::conninfo;
use pgwake::demo::{Options, Server};
use pgwake::postgres::{self, Conninfo, Error, Purpose, Session};
use pgwake::text::quote_conninfo;

/// A password with characters that are special in URIs, password files and shells.
const PASSWORD: &str = r"p@ss:w/ #%?\'";

fn start(settings: &[(&str, &str)]) -> Server {
    let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    Server::start(Options { password: Some(PASSWORD.to_owned()), settings, ..Options::default() }).unwrap()
}

/// A shared server that accepts writes.
fn writable() -> &'static Server {
    static SERVER: OnceLock<Server> = OnceLock::new();
    SERVER.get_or_init(|| start(&[]))
}

/// A shared server with `default_transaction_read_only` on.
fn read_only() -> &'static Server {
    static SERVER: OnceLock<Server> = OnceLock::new();
    SERVER.get_or_init(|| start(&[("default_transaction_read_only", "on")]))
}

fn resolve(text: &str, env: &[(&str, &str)]) -> Result<Conninfo, postgres::ConninfoError> {
    let given = (!text.is_empty()).then(|| text.to_owned());
    let options = postgres::Options { conninfo: given, ..postgres::Options::default() };
    Conninfo::resolve(&options, &|name| env.iter().find(|(k, _)| *k == name).map(|(_, v)| (*v).to_owned()))
}

async fn open(conninfo: &Conninfo) -> Result<Session, Error> {
    Session::connect(conninfo, Purpose::Command).await
}

async fn one(session: &Session, sql: &str) -> String {
    session.query_one(sql, &[]).await.unwrap().get(0)
}

fn encoded(text: &str) -> String {
    text.bytes().map(|b| format!("%{b:02x}")).collect()
}

#[tokio::test]
async fn a_password_with_special_characters_works_from_every_source() {
    let port = writable().port().to_string();
    let files = Files::new();
    let escaped = PASSWORD.replace('\\', r"\\").replace(':', r"\:");
    let passfile = files.write("pgpass", &format!("# mine\n127.0.0.1:{port}:*:postgres:{escaped}\n"));
    let service = files.write(
        "service",
        &format!("[prod]\nhost=127.0.0.1\nport={port}\nuser=postgres\npassword={PASSWORD}\n"),
    );
    let uri = format!("postgres://postgres:{}@127.0.0.1:{port}/postgres", encoded(PASSWORD));
    let pairs = format!("host=127.0.0.1 port={port} user=postgres password={}", quote_conninfo(PASSWORD));
    let bare = [("PGHOST", "127.0.0.1"), ("PGPORT", &port), ("PGUSER", "postgres")];
    let with = |name: &'static str, value: &'static str| [&bare[..], &[(name, value)]].concat();
    for (text, env) in [
        (uri.as_str(), vec![]),
        (&pairs, vec![]),
        ("", with("PGPASSWORD", PASSWORD)),
        ("", with("PGPASSFILE", passfile.clone().leak())),
        (&format!("passfile={passfile}"), bare.to_vec()),
        ("service=prod", vec![("PGSERVICEFILE", service.as_str())]),
        ("", vec![("PGSERVICEFILE", &service), ("PGSERVICE", "prod")]),
    ] {
        let conninfo = resolve(text, &env).unwrap();
        assert!(!format!("{conninfo:?}").contains("p@ss"));
        let session = open(&conninfo).await.unwrap_or_else(|e| panic!("{text} {env:?}: {e}"));
        assert_eq!(one(&session, "select current_user::text").await, "postgres");
    }
}

#[tokio::test]
async fn a_password_file_that_others_can_read_is_ignored_with_a_warning() {
    let port = writable().port();
    let files = Files::new();
    files.write(
        "home/.pgpass",
        &format!(
            "localhost:{port}:*:*:wr0ng\n*:*:*:*:{}:a comment\n",
            PASSWORD.replace('\\', r"\\").replace(':', r"\:")
        ),
    );
    let home = files.path("home").display().to_string();
    let text = format!("host=127.0.0.1 port={port} user=postgres");
    let env = [("HOME", home.as_str())];
    let conninfo = resolve(&text, &env).unwrap();
    assert!(conninfo.warnings.is_empty() && open(&conninfo).await.is_ok());
    let source = conninfo.settings().iter().find(|s| s.keyword == "password").unwrap().source.to_string();
    assert!(source.ends_with(".pgpass"), "{source}");

    chmod(&files.path("home/.pgpass"), 0o640);
    let conninfo = resolve(&text, &env).unwrap();
    assert!(conninfo.warnings[0].contains("chmod 600"), "{:?}", conninfo.warnings);
    let error = open(&conninfo).await.err().unwrap();
    assert!(matches!(error, Error::Connect { needs_password: true, .. }), "{error}");
    assert!(error.to_string().contains("PGPASSWORD"), "{error}");
    // pgwake prints the warning on its own line, and still tries to connect.
    let ran = program::run(&["status", &text], &[("PGPASSFILE", &format!("{home}/.pgpass"))], "");
    let lines: Vec<&str> = ran.err.lines().collect();
    assert!(
        lines[0].starts_with("pgwake: warning: ignored password file ")
            && lines[1].contains("cannot connect"),
        "{lines:?}"
    );
    assert_eq!((lines.len(), ran.code), (2, 1));

    // The error for a wrong password says where the password came from.
    chmod(&files.path("home/.pgpass"), 0o600);
    let error = open(&resolve(&text.replace("127.0.0.1", "localhost"), &env).unwrap()).await.err().unwrap();
    let line = error.to_string();
    assert!(line.contains("28P01") && line.contains(".pgpass") && !line.contains("wr0ng"), "{line}");
}

#[tokio::test]
async fn a_service_overrides_the_environment_but_not_explicit_settings() {
    let files = Files::new();
    files.write("home/.pg_service.conf", "[other]\nuser=o\n\n  [prod]\n# a word\nhost=a\nhost=late\nport=1\ndbname=lat\napplication_name=x y\n[next]\nhost=n\n");
    files.write("etc/pg_service.conf", "[prod]\nhost=wrong\n[only-here]\nhost=e\n");
    let (home, etc) = (files.path("home").display().to_string(), files.path("etc").display().to_string());
    let base = [("HOME", home.as_str()), ("PGSYSCONFDIR", &etc), ("PGUSER", "u")];
    let env = [&base[..], &[("PGSERVICE", "prod"), ("PGPORT", "9")]].concat();
    let conninfo = resolve("port=7", &env).unwrap();
    assert_eq!((conninfo.address().as_str(), conninfo.application_name.as_str()), ("u@a:7/lat", "x y"));
    let source = conninfo.settings().iter().find(|s| s.keyword == "dbname").unwrap().source.to_string();
    assert!(source.contains("service prod in") && source.contains(".pg_service.conf"), "{source}");
    assert_eq!(resolve("", &env).unwrap().address(), "u@a:1/lat");
    assert_eq!(resolve("postgres:///?service=only-here", &base).unwrap().address(), "u@e:5432/u");
    let refused = |text: &str, env: &[(&str, &str)]| resolve(text, env).map(drop).unwrap_err().to_string();
    let line = refused("service=nowhere", &base);
    assert!(
        line.contains("\"nowhere\"") && line.contains(".pg_service.conf") && line.contains("etc"),
        "{line}"
    );
    let line = refused("service=a", &[("PGSERVICEFILE", "/nowhere/f")]);
    assert!(line.contains("/nowhere/f"), "{line}");
    assert!(refused("service=a", &[("PGSYSCONFDIR", "/nowhere")]).contains("PGSERVICEFILE"));
    for (line, why) in [
        ("host", "keyword=value"),
        ("hots=x", "did you mean host?"),
        ("service=b", "another service"),
        ("ldap://x", "LDAP"),
        ("oauth_scope=x", "OAuth"),
        ("host =x", "remove the space"),
    ] {
        let file = files.write("bad", &format!("[a]\nuser=u\n{line}\n"));
        let told = refused("service=a", &[("PGSERVICEFILE", &file)]);
        assert!(told.contains("line 3") && told.contains(why), "{line}: {told}");
    }
}

fn list(ports: &[u16], more: &str) -> String {
    let hosts = vec!["127.0.0.1"; ports.len()].join(",");
    let ports = ports.iter().map(u16::to_string).collect::<Vec<_>>().join(",");
    let password = quote_conninfo(PASSWORD);
    format!(
        "host={hosts} port={ports} user=postgres dbname=postgres password={password} connect_timeout=60 {more}"
    )
}

async fn port_of(text: &str) -> u16 {
    let session = open(&conninfo(text)).await.unwrap_or_else(|e| panic!("{text}: {e}"));
    let port: u16 = one(&session, "select current_setting('port')").await.parse().unwrap();
    assert_eq!(session.place(), format!("127.0.0.1:{port}"));
    port
}

async fn fails(text: &str) -> String {
    let line = open(&conninfo(text)).await.map(drop).expect_err(text).to_string();
    assert!(!line.contains('\n') && !line.contains("p@ss"), "{line}");
    line
}

#[tokio::test]
async fn the_first_host_that_matches_target_session_attrs_is_used() {
    let (rw, ro) = (writable().port(), read_only().port());
    let closed = crate::ports::reserve();
    for (attrs, expected) in [("any", ro), ("read-write", rw), ("read-only", ro), ("primary", ro)] {
        let text = list(&[closed.number, ro, rw], &format!("target_session_attrs={attrs}"));
        assert_eq!(port_of(&text).await, expected, "{attrs}");
    }
    let line = fails(&list(&[ro, closed.number], "target_session_attrs=read-write")).await;
    assert!(line.contains("is read-only") && line.contains("refused"), "each says why: {line}");
    let line = fails(&list(&[rw], "target_session_attrs=standby")).await;
    assert!(line.contains("isn't a standby") && line.contains("add the other hosts"), "{line}");
    // As in libpq, the session's startup options count too.
    let line = fails(&list(
        &[rw],
        "target_session_attrs=read-write options='-c default_transaction_read_only=on'",
    ))
    .await;
    assert!(line.contains("is read-only"), "{line}");
}

#[tokio::test]
async fn target_session_attrs_distinguishes_standby_and_primary() {
    let pair = support::standby::pair(&[]).await;
    let (primary, standby) = (pair.primary.port(), pair.standby.port());
    let password = support::PASSWORD.as_str();
    for (attrs, expected) in
        [("standby", standby), ("read-only", standby), ("primary", primary), ("read-write", primary)]
    {
        for ports in [[primary, standby], [standby, primary]] {
            let text =
                format!("{} password={password}", list(&ports, &format!("target_session_attrs={attrs}")));
            assert_eq!(port_of(&text).await, expected, "{attrs} of {ports:?}");
        }
    }
}

#[tokio::test]
async fn a_silent_host_is_skipped_after_connect_timeout() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let hole = silent.local_addr().unwrap().port();
    // The timeout also applies to the host that answers, so it must outlast a stall.
    let (timeout, text) = (Duration::from_secs(6), list(&[hole, writable().port()], "connect_timeout=6"));
    let begin = Instant::now();
    assert_eq!(port_of(&text).await, writable().port());
    let took = begin.elapsed();
    assert!(took >= timeout, "{took:?}");
    report_time("connected after the timeout", took - timeout);
    let line = fails(&list(&[hole, hole], "connect_timeout=2")).await;
    assert!(line.contains("no answer within 2 s"), "{line}");
}

#[tokio::test]
async fn after_a_rejected_password_no_other_host_is_tried() {
    let text =
        list(&[writable().port(), read_only().port()], "").replace(&quote_conninfo(PASSWORD), "wr0ng");
    let line = fails(&text).await;
    assert_eq!(line.matches("password authentication failed").count(), 1, "{line}");
}

#[tokio::test]
async fn options_and_names_reach_the_server() {
    let text = list(&[writable().port()], "options='-c work_mem=1234kB' application_name='my queue'");
    let session = open(&conninfo(&text)).await.unwrap();
    assert_eq!(one(&session, "select current_setting('work_mem')").await, "1234kB");
    assert_eq!(one(&session, "select current_setting('application_name')").await, "my queue/command");
    let fallback = list(&[writable().port()], "fallback_application_name=other");
    let session = open(&conninfo(&fallback)).await.unwrap();
    assert_eq!(one(&session, "select current_setting('application_name')").await, "other/command");
}

#[test]
fn doctor_shows_the_source_of_each_setting_and_hides_passwords() {
    let env = [("PGAPPNAME", "mine"), ("PGPASSWORD", PASSWORD)];
    for text in [bare(), bare().replace("127.0.0.1", "localhost hostaddr=127.0.0.2")] {
        let ran = program::run(&["doctor", "--json", &format!("{text} sslpassword=hunter3")], &env, "");
        let all = format!("{}{}", ran.out, ran.err);
        assert!(!all.contains("p@ss") && !all.contains("hunter3"), "{all}");
        let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
        let said =
            json["findings"].as_array().unwrap().iter().find(|f| f["check"] == "connection settings");
        let said = said.unwrap()["found"].as_str().unwrap();
        for part in [
            "port=",
            "user=postgres (connection string)",
            "application_name=mine (PGAPPNAME)",
            "password=(not shown) (PGPASSWORD)",
            "sslpassword=(not shown) (connection string)",
            "sslmode=prefer (default)",
        ] {
            assert!(said.contains(part), "{part}: {said}");
        }
    }
}

/// A connection string for the writable server, without the password.
fn bare() -> String {
    list(&[writable().port()], "").replace(&format!("password={}", quote_conninfo(PASSWORD)), "")
}

#[test]
fn a_missing_password_is_asked_for_once_and_not_shown() {
    let mut screen = Screen::start(&["migrate", &bare()], &[], (120, 10));
    screen.wait_for_password_prompt("Password for postgres@127.0.0.1:");
    screen.press(&format!("{PASSWORD}\r"));
    let (code, _) = screen.end();
    let text = screen.text();
    assert_eq!(code, 0, "{text}");
    assert_eq!(text.matches("Password for").count(), 1, "{text}");
    assert!(!String::from_utf8_lossy(&screen.raw()).contains("p@ss"), "{text}");

    let mut screen = Screen::start(&["migrate", &bare()], &[], (120, 10));
    screen.wait_for_password_prompt("Password for");
    screen.press("wr0ng\r");
    assert_eq!(screen.end().0, 1);
    screen.wait_for("28P01");
    assert!(!String::from_utf8_lossy(&screen.raw()).contains("wr0ng"));

    let mut screen = Screen::start(&["migrate", &bare()], &[], (120, 10));
    screen.wait_for_password_prompt("Password for");
    screen.press(&format!("wr0ng\u{15}{PASSWORD}!\u{7f}\r"));
    assert_eq!(screen.end().0, 0, "{}", screen.text());

    let script = r#""$PGWAKE" migrate "$CONN"; echo "code $?""#;
    let mut screen = Screen::shell(script, &[("CONN", &bare())], (120, 10));
    screen.wait_for_password_prompt("Password for");
    screen.press("wr0ng\u{3}");
    screen.wait_for("code 130");
}

#[test]
fn the_password_prompt_is_skipped_if_disabled_impossible_or_needless() {
    let mut screen = Screen::start(&["-w", "migrate", &bare()], &[], (120, 10));
    assert_eq!(screen.end().0, 1);
    let text = screen.wait_for("none was given");
    assert!(!text.contains("Password for"), "{text}");
    let ran = program::run(&["migrate", &bare()], &[], PASSWORD);
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains("none was given") && ran.err.lines().count() == 1, "{}", ran.err);
    let ran = program::run(&["--password", "migrate", &bare()], &[], PASSWORD);
    assert_eq!(ran.code, 2);
    assert!(ran.err.contains("--password") && ran.err.contains("PGPASSWORD"), "{}", ran.err);
    // There is no prompt if the server doesn't need a password.
    let socket = writable().conninfo("postgres");
    let mut screen = Screen::start(&["migrate", &socket], &[], (120, 10));
    assert_eq!(screen.end().0, 0);
    assert!(!screen.text().contains("Password for"));
}

#[test]
fn an_invalid_connection_string_prints_one_line_and_exits_with_2() {
    let uri = format!("postgres://postgres:{PASSWORD}@127.0.0.1:{}/postgres", writable().port());
    for text in [uri.as_str(), "sslmode=on", "hots=h", "host=a,b port=1,2,3", "service=nowhere"] {
        let ran = program::run(&["status", text], &[], "");
        assert_eq!(ran.code, 2, "{text}: {}", ran.err);
        assert!(ran.err.lines().count() == 1 && ran.err.starts_with("pgwake: "), "{text}: {}", ran.err);
        assert!(!ran.err.contains("ss:w") && !ran.err.contains("p@ss"), "{}", ran.err);
    }
}
