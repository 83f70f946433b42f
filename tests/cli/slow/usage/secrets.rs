//! Passwords typed in the wrong place are never printed, or sent to a server as some other parameter.

use crate::effort::effort;
use crate::program;
use crate::support;
use std::ffi::OsString;

use crate::program::run;
use pgwake::cli::{Cli, Command, one_line};
use pgwake::demo::{Options, Server};
use pgwake::postgres;
use pgwake::text::{holds_secret, without_secrets};
use proptest::prelude::*;

/// Part of every password in these tests.
const SECRET: &str = "hunter2";

#[test]
fn a_password_in_the_wrong_place_reaches_neither_output_nor_log_nor_server() {
    let settings = ["log_connections", "log_disconnections"].map(|name| (name.to_owned(), "on".to_owned()));
    let statements = ("log_statement".to_owned(), "all".to_owned());
    let settings = settings.into_iter().chain([statements]).collect();
    let server = Server::start(Options { settings, ..support::copied() }).unwrap();
    let (folder, port) = (server.socket_dir().display().to_string(), server.port().to_string());
    let (address, uri) = (format!("me:{SECRET}@db-1/shop"), format!("postgres://me:{SECRET}@h/db"));
    let files = tempfile::tempdir().unwrap();
    let file = files.path().join("config.toml");
    std::fs::write(
        &file,
        format!("[targets.a]\nuser = \"me:{SECRET}\"\n[targets.b]\nconninfo = \"{address}\"\n"),
    )
    .unwrap();
    let file = file.to_str().unwrap();
    let wrong: &[&[&str]] = &[
        &["status", &address],
        &["check", &address],
        &["doctor", "-d", &address],
        &["work", "--queue", "jobs", "--handler", "noop", "--listen", &address],
        &["status", &format!("{address}?sslmode=disable")],
        &["status", &format!("postgres:/{address}")],
        &["status", &format!("@{address}")],
        &["status", &format!("me/{SECRET}@db-1")],
        &["status", &format!("user=me:{SECRET}")],
        &["status", &format!("application_name={uri}")],
        &["status", "-U", &format!("me:{SECRET}")],
        &["status", &format!("-p{SECRET}")],
        &["status", "-p", SECRET],
        &["status", "-h", &uri],
        &["status", &format!("--password={SECRET}")],
        &["status", "--password", SECRET],
        &["status", "shop", "--password", SECRET],
        &["stauts", &uri],
        &["stauts", &format!("host=h password={SECRET}")],
        &["status", "--queue", &uri],
        &["status", "--profile", &uri],
        &["status", "--config", &uri],
        &["status", "--interval", &uri],
        &["job", "release", &uri, "--yes"],
        &["job", "retry", &address, "--yes"],
        &["enqueue", &uri, "mail"],
        &["work", "--handler", "noop", "--name", &uri],
        &["replay", &uri],
        &["runbook", &uri],
        &["profile", "suggest", &uri],
        &["status", "@a", "--config", file],
        &["status", "@b", "--config", file],
    ];
    let here =
        [("PGHOST", folder.as_str()), ("PGPORT", &port), ("PGUSER", "postgres"), ("PGWAKE_LOG", "trace")];
    let check = |args: &[&str], more: &[(&str, &str)]| {
        let ran = run(args, &[&here, more].concat(), "");
        assert_ne!(ran.code, 0, "{args:?} {more:?}: {ran:?}");
        assert!(!format!("{ran:?}").contains(SECRET), "{args:?} {more:?}: {ran:?}");
        assert_eq!((ran.out + &ran.err).trim_end().lines().count(), 1, "{args:?}");
    };
    wrong.iter().for_each(|args| check(args, &[]));
    for name in
        ["PGDATABASE", "PGUSER", "PGHOST", "PGAPPNAME", "PGSERVICE", "PGPORT", "PGSSLMODE", "PGWAKE_CONFIG"]
    {
        check(&["status"], &[(name, &address)]);
        check(&["status"], &[(name, &uri)]);
    }
    let command = files.path().join("command.toml");
    std::fs::write(&command, format!("[worker]\ncommand = [\"./job\", \"{uri}\"]\n")).unwrap();
    let shown = run(&["config", "--config", command.to_str().unwrap()], &[], "");
    assert!(shown.out.contains("./job") && !shown.out.contains(SECRET), "{shown:?}");
    let own = std::fs::read_to_string(program::state_dir().join("pgwake.log")).unwrap();
    let servers = std::fs::read_to_string(server.folder().join("log")).unwrap();
    assert!(!own.contains(SECRET) && !servers.contains(SECRET), "{own}\n{servers}");
}

/// `me/secret` is how other databases write a login, but it can also be the name of a role. So the server sees it.
#[tokio::test]
async fn a_password_after_a_slash_is_not_printed() {
    let db = support::database().await;
    let login = format!("me/{SECRET}");
    // The server truncates names to 63 bytes.
    let long = format!("me/{SECRET}{}", "x".repeat(80));
    let files = tempfile::tempdir().unwrap();
    let service = files.path().join("service");
    std::fs::write(&service, format!("[shop]\nuser={login}\n")).unwrap();
    let service = [("PGSERVICEFILE", service.to_str().unwrap()), ("PGSERVICE", "shop")];
    let (user, named) =
        (format!("{} user={login}", db.conninfo()), format!("{} dbname={login}", db.conninfo()));
    let here = db.conninfo().replace("user=postgres", "");
    type Case<'a> = (&'a [&'a str], &'a [(&'a str, &'a str)]);
    let cases: [Case<'_>; 9] = [
        (&["status", db.conninfo(), "-U", &login], &[]),
        (&["status", db.conninfo(), "-U", &long], &[]),
        (&["doctor", db.conninfo(), "-U", &login], &[]),
        (&["doctor", "--json", db.conninfo(), "-U", &login], &[]),
        (&["migrate", db.conninfo(), "-U", &login], &[]),
        (&["status", &user], &[]),
        (&["status", &named], &[]),
        (&["status", &here], &[("PGUSER", &login)]),
        (&["status", &here], &service),
    ];
    for (args, env) in cases {
        let ran = run(args, &[env, &[("PGWAKE_LOG", "trace")]].concat(), "");
        let shown = format!("{}{}", ran.out, ran.err);
        assert!(ran.code == 1 && shown.contains("me/…") && !shown.contains(SECRET), "{args:?}: {shown}");
    }
    let log = std::fs::read_to_string(program::state_dir().join("pgwake.log")).unwrap();
    assert!(!log.contains(SECRET), "{log}");
}

#[tokio::test]
async fn a_password_in_a_notice_of_the_server_is_not_logged() {
    let db = support::database().await;
    assert_eq!(run(&["migrate", db.conninfo()], &[], "").code, 0);
    let notice = format!(
        "create function f() returns trigger language plpgsql as
         $$ begin raise notice 'sent to me:{SECRET}@db-1'; return new; end $$;
         create trigger t before insert on pgwake.jobs for each row execute function f()"
    );
    db.connect().await.batch_execute(&notice).await.unwrap();
    let ran = run(&["enqueue", "mail", "-d", db.conninfo()], &[("PGWAKE_LOG", "debug")], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    let log = std::fs::read_to_string(program::state_dir().join("pgwake.log")).unwrap();
    assert!(log.contains("sent to me:…@db-1") && !log.contains(SECRET), "{log}");
}

#[test]
fn passwords_are_found_and_hidden_in_every_form() {
    for text in [
        "me:hunter2@db-1/shop",
        "postgres://me:hunter2@db-1/shop",
        "postgres:/me:hunter2@db-1",
        "'postgres://me:a@b/c hunter2@db-1/shop'",
        "postgres%3A%2F%2Fme%3Ahunter2%40db-1",
        "postgres://db-1/shop?password=hunter2&sslmode=require",
        "host=db-1 password = 'a b hunter2' port=1",
        "PGPASSWORD=hunter2",
        "sslpassword%3Dhunter2",
        "\"Pwd\"=hunter2",
    ] {
        assert!(holds_secret(text), "{text}");
        let line = without_secrets(&format!("cannot open {text}\nme@db-1"));
        assert!(!line.contains(SECRET) && line.starts_with("cannot open "), "{line}");
        assert!(line.contains('…') && line.ends_with("\nme@db-1"), "{line}");
        assert_eq!(without_secrets(&line), line);
    }
    for text in [
        "",
        "shop",
        "postgres://me@db-1:5432,db-2:5433/shop",
        "/cloudsql/a:b:c",
        "cannot connect to me@[::1]:5432/shop: refused; set PGPASSWORD",
        "http://127.0.0.1:9188/metrics",
    ] {
        assert!(!holds_secret(text), "{text}");
        assert_eq!(without_secrets(text), text);
    }
}

#[test]
fn ordinary_words_with_colons_and_addresses_are_accepted() {
    for args in [
        "pgwake|job|release|7|--reason|incident 7: asked by ops@corp.example",
        "pgwake|enqueue|mail|{\"to\": \"me:you@x\"}|--key|user:7@eu",
        "pgwake|status|-h|/cloudsql/a:b:c|-U|me@corp.example|--queue|mail:high",
        "pgwake|work|postgres://me:hunter2@db-1/shop|--name|db-1:77:abcd|--|sh|-c|x --password=y",
    ] {
        Cli::read(args.split('|').map(OsString::from)).unwrap_or_else(|e| panic!("{args}: {e}"));
    }
}

/// Parses a command line without connecting. Returns the error, or all connection settings.
fn outcome(args: &[String]) -> String {
    let cli = match Cli::read(
        std::iter::once("pgwake").chain(args.iter().map(String::as_str)).map(OsString::from),
    ) {
        Ok(cli) => cli,
        Err(e) => return one_line(&e),
    };
    let conninfo = match cli.command {
        Some(Command::Status(status)) => status.conninfo,
        _ => cli.conninfo,
    };
    let connect = cli.connect;
    let options = postgres::Options {
        conninfo: conninfo.or(connect.dbname),
        host: connect.host,
        port: connect.port,
        user: connect.user,
        ..postgres::Options::default()
    };
    postgres::Conninfo::resolve(&options, &|_| None).map_or_else(|e| e.to_string(), |c| format!("{c:?}"))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(1000, 4000), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_mistyped_command_line_shows_its_password(
        before in prop::sample::select(vec!["", "x", "@", "/", ":", "%40", "%", "a b", "1/", "1?", "a=", "'", "\"", "&", "a "]),
        after in prop::sample::select(vec!["", "x", "@", "/", ":", "%3A", " b", " b=c", "?a=b", "#", "'", "\\", "=%z", "='b"]),
        scheme in prop::sample::select(vec![
            "", "postgres://", "postgresql://", "Postgres://", " postgres://", "postgres:/", "postgres:", "postgres//",
            "//", "jdbc:postgresql://", "user=", "host=", "host=h user=", "dbname=", "password=", "application_name=", "service=",
        ]),
        login in prop::sample::select(vec!["me:{}@h/db", "me:{}@h:5432", ":{}@h", "me:{}@h/db?sslmode=require", "me%3A{}%40h"]),
        place in prop::sample::select(vec![
            "{}", "status {}", "stauts {}", "status shop {}", "stauts shop {}", "-d {}", "-d{}", "-U {}", "-U{}", "-h {}",
            "--host={}", "-p {}", "-p{}", "--queue {}", "--profile {}", "--config {}", "release {}", "job release {}", "work --name {}",
            "--pasword={}", "--password={}", "status --interval {}", "--url={}", "--url {}", "-W{}", "status -- {}", "man {}",
        ]),
    ) {
        let mut password = format!("{before}{SECRET}{after}");
        if login.contains("%40") {
            // In this form the whole text is percent-encoded, so encode the password too.
            password = password.replace('%', "%25").replace('/', "%2F").replace('?', "%3F");
        }
        let text = format!("{scheme}{}", login.replace("{}", &password));
        let args: Vec<String> = place.split(' ').map(|word| word.replace("{}", &text)).collect();
        let shown = outcome(&args);
        prop_assert!(!shown.contains(SECRET), "{:?}: {}", args, shown);
    }
}
