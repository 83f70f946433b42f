//! TLS follows sslmode. These tests use real servers and generated certificates.

use crate::program;
use crate::support;
use std::process::Command;
use std::sync::{LazyLock, OnceLock};

use crate::certs::{Authority, Files, Issued, Wanted, chmod, openssl, self_signed};
use crate::support::queue::{conninfo, run};
use pgwake::demo::{Options, Server};
use pgwake::postgres::{Conninfo, Error, Purpose, Session};

const PASSWORD: &str = "s3cr3t-pa55";

/// The server's `pg_hba.conf`. Roles without a rule of their own log in with a password, with or without TLS.
const HBA: &str = "local all all trust
hostssl all only_tls all scram-sha-256
hostnossl all only_plain all scram-sha-256
hostssl all certified all cert
hostssl all with_cert all scram-sha-256 clientcert=verify-full
host all old all md5
host all clear all password
host all trusted all trust
hostnossl all only_tls,certified,with_cert all reject
hostssl all only_plain all reject
host all all all scram-sha-256
";

const ROLES: &str = "create role only_tls login password 's3cr3t-pa55'; create role only_plain login password 's3cr3t-pa55';
create role certified login; create role with_cert login password 's3cr3t-pa55'; create role clear login password 's3cr3t-pa55';
create role trusted login; set password_encryption = md5; create role old login password 's3cr3t-pa55'";

fn serve(shown: &Issued, client_authority: Option<&Authority>) -> Server {
    serve_with(shown, client_authority, &[])
}

fn serve_with(shown: &Issued, client_authority: Option<&Authority>, more: &[(&str, &str)]) -> Server {
    let mut settings = vec![("ssl".to_owned(), "on".to_owned())];
    settings.extend(more.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    let mut files = vec![
        ("server.crt".to_owned(), shown.cert.clone().into_bytes()),
        ("server.key".to_owned(), shown.key.clone().into_bytes()),
        ("pg_hba.conf".to_owned(), HBA.as_bytes().to_vec()),
    ];
    if let Some(authority) = client_authority {
        settings.push(("ssl_ca_file".to_owned(), "clients.crt".to_owned()));
        files.push(("clients.crt".to_owned(), authority.pem().into_bytes()));
    }
    let password = Some(PASSWORD.to_owned());
    static CLUSTER: LazyLock<Server> = LazyLock::new(|| support::stopped_cluster(PASSWORD));
    let copy_of = Some(CLUSTER.folder().to_owned());
    Server::start(Options { password, settings, files, copy_of, ..support::in_memory() }).unwrap()
}

/// A server with a certificate for localhost and 127.0.0.1, which also takes client certificates.
struct Secure {
    _server: Server,
    clients: Authority,
    files: Files,
    root: String,
    other: String,
    port: u16,
}

fn secure() -> &'static Secure {
    static SECURE: OnceLock<Secure> = OnceLock::new();
    SECURE.get_or_init(|| {
        let (authority, other, clients) =
            (Authority::new("ca"), Authority::new("other"), Authority::new("clients"));
        let names = Wanted {
            common_name: "wrong.example",
            dns: &["localhost"],
            ip: &["127.0.0.1"],
            ..Wanted::default()
        };
        let server = serve(&authority.issue(&names), Some(&clients));
        let admin = server.conninfo("postgres");
        std::thread::spawn(move || {
            let rt = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            rt.block_on(async {
                let client = support::connect(&admin).await;
                run(&client, ROLES).await;
                // A migration would wait for the other tests' reads.
                run(&client, "create database to_migrate").await;
            });
        })
        .join()
        .unwrap();
        let files = Files::new();
        let root = files.write("root.crt", &authority.pem());
        let other = files.write("other.crt", &other.pem());
        let port = server.port();
        Secure { _server: server, clients, files, root, other, port }
    })
}

fn to(port: u16, user: &str, more: &str) -> String {
    let host = if more.contains("host") { "" } else { "host=127.0.0.1" };
    format!("{host} port={port} user={user} password={PASSWORD} dbname=postgres {more}")
}

async fn open(text: &str) -> Result<Session, Error> {
    Session::connect(&conninfo(text), Purpose::Command).await
}

/// Expects the connection to succeed. Returns its TLS version, or `None` if it isn't encrypted.
async fn let_in(text: &str) -> Option<String> {
    let session = open(text).await.unwrap_or_else(|e| panic!("{text}: {e}"));
    let sql = "select version from pg_stat_ssl where pid = pg_backend_pid()";
    session.query_one(sql, &[]).await.unwrap().get(0)
}

async fn refused(text: &str) -> String {
    let Err(error) = open(text).await else { panic!("connected: {text}") };
    let line = error.to_string();
    assert!(!line.contains('\n') && !line.contains(PASSWORD), "{line}");
    line
}

#[tokio::test]
async fn allow_encrypts_only_if_required_and_prefer_whenever_possible() {
    let port = secure().port;
    for (mode, user, encrypted) in [
        ("allow", "postgres", false),
        ("allow", "only_tls", true),
        ("allow", "only_plain", false),
        ("prefer", "postgres", true),
        ("prefer", "only_tls", true),
        ("prefer", "only_plain", false),
    ] {
        let version = let_in(&to(port, user, &format!("sslmode={mode}"))).await;
        assert_eq!(version.is_some(), encrypted, "{mode} {user}");
    }
    for (mode, user) in [("disable", "only_tls"), ("require", "only_plain")] {
        let line = refused(&to(port, user, &format!("sslmode={mode}"))).await;
        assert!(line.contains("28000") && line.contains("pg_hba.conf"), "{line}");
    }
    // If both attempts fail, the error gives both reasons.
    let line = refused(&to(port, "only_tls", "sslmode=prefer password=wr0ng")).await;
    assert!(line.contains("with TLS: ") && line.contains("without TLS: "), "{line}");
}

#[tokio::test]
async fn verify_full_matches_host_against_dns_names_and_ip_addresses() {
    let s = secure();
    let full = format!("sslmode=verify-full sslrootcert={}", s.root);
    for hosts in ["host=127.0.0.1", "host=localhost", "host=localhost hostaddr=127.0.0.1"] {
        assert!(let_in(&to(s.port, "postgres", &format!("{hosts} {full}"))).await.is_some(), "{hosts}");
    }
    let line =
        refused(&to(s.port, "postgres", &format!("host=db.example hostaddr=127.0.0.1 {full}"))).await;
    assert!(line.contains("db.example") && line.contains("not valid for name"), "{line}");
    // The common name is ignored if the certificate has subject alternative names.
    let line =
        refused(&to(s.port, "postgres", &format!("host=wrong.example hostaddr=127.0.0.1 {full}"))).await;
    assert!(line.contains("not valid for name"), "{line}");
    let line = refused(&to(s.port, "postgres", &format!("hostaddr=127.0.0.1 {full}"))).await;
    assert!(line.contains("name of the host"), "{line}");
    let ca = full.replace("verify-full", "verify-ca");
    assert!(let_in(&to(s.port, "postgres", &format!("hostaddr=127.0.0.1 {ca}"))).await.is_some());
}

#[tokio::test]
async fn require_verifies_the_chain_if_the_default_root_certificate_exists() {
    let s = secure();
    let home = |root: &str| {
        let files = Files::new();
        files.write(".postgresql/root.crt", &std::fs::read_to_string(root).unwrap());
        files
    };
    let resolve = |home: &Files, mode: &str| {
        let text = to(s.port, "postgres", &format!("sslmode={mode}"));
        let options =
            pgwake::postgres::Options { conninfo: Some(text), ..pgwake::postgres::Options::default() };
        let home = home.0.path().display().to_string();
        Conninfo::resolve(&options, &|name| (name == "HOME").then(|| home.clone())).unwrap()
    };
    let (right, wrong) = (home(&s.root), home(&s.other));
    for mode in ["prefer", "require", "verify-ca", "verify-full"] {
        let conninfo = resolve(&right, mode);
        assert!(Session::connect(&conninfo, Purpose::Command).await.is_ok(), "{mode}");
        assert!(
            conninfo.settings().iter().any(|s| s.keyword == "sslrootcert" && s.value.ends_with("root.crt"))
        );
    }
    for mode in ["require", "verify-ca", "verify-full"] {
        let refused = Session::connect(&resolve(&wrong, mode), Purpose::Command).await.err().unwrap();
        let refused = refused.to_string();
        assert!(
            refused.contains("signed") && refused.contains("/.postgresql/root.crt"),
            "{mode}: {refused}"
        );
    }
}

#[tokio::test]
async fn expired_and_revoked_certificates_are_refused() {
    let authority = Authority::new("ca");
    let names = Wanted { common_name: "localhost", dns: &["localhost"], ..Wanted::default() };
    let files = Files::new();
    let root = files.write("root.crt", &authority.pem());

    let server = serve(&authority.issue(&Wanted { expired: true, ..names }), None);
    let line =
        refused(&to(server.port(), "postgres", &format!("sslmode=verify-ca sslrootcert={root}"))).await;
    assert!(line.contains("expired"), "{line}");
    assert!(let_in(&to(server.port(), "postgres", "sslmode=require")).await.is_some());

    let names = Wanted { common_name: "localhost", dns: &["localhost"], ..Wanted::default() };
    let shown = authority.issue(&names);
    let server = serve(&shown, None);
    let with =
        |more: &str| to(server.port(), "postgres", &format!("sslmode=verify-ca sslrootcert={root} {more}"));
    let none = files.write("none.crl", &authority.revoked(&[]));
    let list = files.write("lists/this.crl", &authority.revoked(&[&shown]));
    let others = files.write("others.crl", &Authority::new("other").revoked(&[]));
    assert!(let_in(&with("")).await.is_some());
    assert!(let_in(&with(&format!("sslcrl={none}"))).await.is_some());
    for more in [format!("sslcrl={list}"), format!("sslcrldir={}", files.path("lists").display())] {
        let line = refused(&with(&more)).await;
        assert!(line.contains("Revoked") || line.contains("revoked"), "{line}");
    }
    let line = refused(&with(&format!("sslcrl={others}"))).await;
    assert!(line.contains("sslcrl"), "nothing is known of it: {line}");
    let line = refused(&with("sslcrl=/nowhere/list.crl")).await;
    assert!(line.contains("/nowhere/list.crl"), "{line}");
}

/// Follows "Creating Certificates" in PostgreSQL's manual. Until OpenSSL 3.4, that creates version 1 certificates.
#[tokio::test]
async fn a_v1_certificate_encrypts_but_fails_verification_with_a_working_fix() {
    let files = Files::new();
    openssl(&files, "req -new -x509 -days 2 -nodes -subj /CN=root -keyout root.key -out root.crt");
    openssl(&files, "req -new -nodes -text -out server.csr -keyout server.key -subj /CN=localhost");
    openssl(
        &files,
        "x509 -req -in server.csr -text -days 2 -CA root.crt -CAkey root.key -CAcreateserial -out server.crt",
    );
    let shown = || {
        let read = |name: &str| std::fs::read_to_string(files.path(name)).unwrap();
        Issued { cert: read("server.crt"), key: read("server.key"), ..self_signed(&Wanted::default()) }
    };
    let server = serve(&shown(), None);
    for version in ["TLSv1.2", "TLSv1.3"] {
        let more = format!("ssl_min_protocol_version={version} ssl_max_protocol_version={version}");
        let more = format!("sslmode=require channel_binding=require {more}");
        assert_eq!(let_in(&to(server.port(), "postgres", &more)).await.as_deref(), Some(version));
    }
    for host in ["localhost", "127.0.0.1"] {
        let root = files.path("root.crt").display().to_string();
        let full = format!("host={host} hostaddr=127.0.0.1 sslmode=verify-full sslrootcert={root}");
        let line = refused(&to(server.port(), "postgres", &full)).await;
        let (why, command) = line.split_once("reissue it: ").expect(&line);
        assert!(why.contains("version 1") && why.contains(&root), "{line}");
        let status = Command::new("bash").args(["-c", command]).current_dir(files.0.path()).status();
        assert!(status.unwrap().success(), "{command}");
        let server = serve(&shown(), None);
        assert!(let_in(&to(server.port(), "postgres", &full)).await.is_some(), "{command}");
    }
}

#[tokio::test]
async fn the_min_and_max_tls_versions_are_respected() {
    let port = secure().port;
    for version in ["TLSv1.2", "TLSv1.3"] {
        let range = format!("ssl_min_protocol_version={version} ssl_max_protocol_version={version}");
        let version_used = let_in(&to(port, "postgres", &format!("sslmode=require {range}"))).await;
        assert_eq!(version_used.as_deref(), Some(version));
    }
}

#[tokio::test]
async fn a_client_certificate_is_shown_to_a_server_that_asks() {
    let s = secure();
    let issue = |name: &str| s.clients.issue(&Wanted { common_name: name, ..Wanted::default() });
    let mine = issue("certified");
    let (cert, key) = (s.files.write("mine.crt", &mine.cert), s.files.write("mine.key", &mine.key));
    let pair = format!("sslmode=verify-full sslrootcert={} sslcert={cert} sslkey={key}", s.root);
    assert!(let_in(&to(s.port, "certified", &pair)).await.is_some());

    let line = refused(&to(s.port, "certified", "sslmode=require")).await;
    assert!(line.contains("certificate"), "{line}");
    // somebody else's certificate, with the right password
    let line = refused(&to(s.port, "with_cert", &pair)).await;
    assert!(line.contains("28000") || line.contains("28P01"), "{line}");
    let theirs = issue("with_cert");
    let (cert, key) = (s.files.write("theirs.crt", &theirs.cert), s.files.write("theirs.key", &theirs.key));
    assert!(
        let_in(&to(s.port, "with_cert", &format!("sslmode=require sslcert={cert} sslkey={key}")))
            .await
            .is_some()
    );

    // A version 1 certificate, made as PostgreSQL's manual describes.
    let ca = s.files.write("clients.crt", &s.clients.pem());
    let ca_key = s.files.write("clients.key", &s.clients.key());
    openssl(&s.files, "req -new -nodes -out byhand.csr -keyout byhand.key -subj /CN=certified");
    let sign = format!(
        "x509 -req -in byhand.csr -days 2 -CA {ca} -CAkey {ca_key} -CAcreateserial -out byhand.crt"
    );
    openssl(&s.files, &sign);
    let [cert_1, key_1] = ["byhand.crt", "byhand.key"].map(|name| s.files.path(name).display().to_string());
    let by_hand = format!("sslmode=require sslcert={cert_1} sslkey={key_1}");
    assert!(let_in(&to(s.port, "certified", &by_hand)).await.is_some());
    let line = refused(&to(s.port, "certified", &by_hand.replace("byhand.key", "mine.key"))).await;
    assert!(line.contains("doesn't belong to the certificate"), "{line}");

    // This server doesn't ask for a client certificate.
    let authority = Authority::new("ca");
    let mute = serve(&authority.issue(&Wanted { common_name: "localhost", ..Wanted::default() }), None);
    let with = format!("sslmode=require sslcert={cert} sslkey={key}");
    assert!(let_in(&to(mute.port(), "postgres", &with)).await.is_some());
}

#[tokio::test]
async fn the_client_certificate_is_read_for_each_connection() {
    let s = secure();
    let [cert, key] = ["rotated.crt", "rotated.key"].map(|name| s.files.path(name).display().to_string());
    let settings =
        conninfo(&to(s.port, "certified", &format!("sslmode=require sslcert={cert} sslkey={key}")));
    for (name, is_accepted) in [("certified", true), ("with_cert", false), ("certified", true)] {
        let issued = s.clients.issue(&Wanted { common_name: name, ..Wanted::default() });
        s.files.write("rotated.crt", &issued.cert);
        s.files.write("rotated.key", &issued.key);
        assert_eq!(Session::connect(&settings, Purpose::Command).await.is_ok(), is_accepted, "{name}");
    }
}

#[tokio::test]
async fn an_exposed_mismatched_missing_or_encrypted_client_key_is_refused() {
    let s = secure();
    let files = Files::new();
    let mine = s.clients.issue(&Wanted { common_name: "certified", ..Wanted::default() });
    let (cert, key) = (files.write("mine.crt", &mine.cert), files.write("mine.key", &mine.key));
    let with = |key: &str, mode: &str| {
        to(s.port, "certified", &format!("sslmode={mode} sslcert={cert} sslkey={key}"))
    };
    chmod(&files.path("mine.key"), 0o644);
    for mode in ["require", "prefer"] {
        let line = refused(&with(&key, mode)).await;
        assert!(line.contains("mine.key") && line.contains("chmod 600"), "{mode}: {line}");
    }
    // The key is refused even if the server would accept a session without TLS.
    let line = refused(&with(&key, "prefer").replace("certified", "postgres")).await;
    assert!(line.contains("chmod 600"), "{line}");
    let stranger = self_signed(&Wanted::default());
    let line = refused(&with(&files.write("stranger.key", &stranger.key), "require")).await;
    assert!(line.contains("stranger.key") && line.contains("doesn't belong to the certificate"), "{line}");
    let line = refused(&with("/nowhere/client.key", "require")).await;
    assert!(line.contains("/nowhere/client.key"), "{line}");
    let line = refused(&to(s.port, "certified", &format!("sslmode=require sslcert={cert}"))).await;
    assert!(line.contains("sslkey"), "{line}");
    openssl(&files, "genpkey -algorithm RSA -aes256 -pass pass:hunter2 -out locked.key");
    chmod(&files.path("locked.key"), 0o600);
    let locked = with(&files.path("locked.key").display().to_string(), "require");
    let line = refused(&format!("{locked} sslpassword=hunter2")).await;
    assert!(
        line.contains("encrypted") && line.contains("openssl pkey") && !line.contains("hunter2"),
        "{line}"
    );
    // As in libpq, a missing certificate file is ignored.
    assert!(let_in(&to(s.port, "only_tls", "sslmode=require sslcert=/nowhere/c.crt")).await.is_some());
}

#[tokio::test]
async fn requiring_channel_binding_needs_tls_and_scram() {
    let port = secure().port;
    for (mode, binding) in [("require", "require"), ("require", "disable"), ("disable", "prefer")] {
        let text = to(port, "postgres", &format!("sslmode={mode} channel_binding={binding}"));
        assert_eq!(let_in(&text).await.is_some(), mode == "require", "{mode} {binding}");
    }
    let line = refused(&to(port, "postgres", "sslmode=disable channel_binding=require")).await;
    assert!(line.contains("channel_binding=require") && line.contains("not encrypted"), "{line}");
    for user in ["old", "clear", "trusted"] {
        let line = refused(&to(port, user, "sslmode=require channel_binding=require")).await;
        assert!(line.contains("channel_binding=require"), "{user}: {line}");
    }
}

#[test]
fn sslrootcert_system_uses_the_system_trust_store() {
    let s = secure();
    let conninfo = to(s.port, "postgres", "host=localhost hostaddr=127.0.0.1 sslrootcert=system");
    let migrate = |roots: &str| program::run(&["status", &conninfo], &[("SSL_CERT_FILE", roots)], "");
    let trusted = migrate(&s.root);
    assert!(!trusted.err.contains("cannot connect"), "{}", trusted.err);
    let stranger = migrate(&s.other);
    assert_eq!(stranger.code, 1);
    assert!(stranger.err.contains("sslrootcert=system"), "{}", stranger.err);
}

#[test]
fn an_applications_ssl_switch_checks_the_server_against_the_systems_roots() {
    let s = secure();
    let at = format!("postgres:{PASSWORD}@127.0.0.1:{}/to_migrate", s.port);
    for string in [format!("ecto://{at}?ssl=true"), format!("postgres://{at}?ssl=1")] {
        let migrate = |more: &str, system: &str| {
            program::run(&["migrate", &format!("{string}{more}")], &[("SSL_CERT_FILE", system)], "")
        };
        let stranger = migrate("", &s.other);
        assert_eq!((stranger.code, stranger.err.lines().count()), (1, 1), "{stranger:?}");
        for part in ["certificate was refused", "sslrootcert=FILE", "sslmode=require"] {
            assert!(stranger.err.contains(part), "{stranger:?}");
        }
        let own_root = format!("&sslrootcert={}", s.root);
        for ran in
            [migrate("", &s.root), migrate(&own_root, &s.other), migrate("&sslmode=require", &s.other)]
        {
            assert_eq!((ran.code, ran.err.as_str()), (0, ""), "{ran:?}");
        }
        // A root that was named replaces the system's.
        assert_eq!(migrate(&format!("&sslrootcert={}", s.other), &s.root).code, 1);
    }
}

#[tokio::test]
async fn require_auth_and_sslcertmode_hold_inside_tls() {
    let s = secure();
    for (role, method) in
        [("old", "md5"), ("clear", "password"), ("trusted", "none"), ("only_tls", "scram-sha-256")]
    {
        let with = |not| to(s.port, role, &format!("sslmode=require sslsni=0 require_auth={not}{method}"));
        assert!(let_in(&with("")).await.is_some(), "{method}");
        let line = refused(&with("!")).await;
        assert!(line.contains("which require_auth doesn't allow"), "{line}");
    }
    let own = s.clients.issue(&Wanted { common_name: "certified", ..Wanted::default() });
    let (cert, key) = (s.files.write("own.crt", &own.cert), s.files.write("own.key", &own.key));
    let with = |mode| {
        to(s.port, "certified", &format!("sslmode=require sslcert={cert} sslkey={key} sslcertmode={mode}"))
    };
    assert!(let_in(&with("require")).await.is_some());
    assert!(refused(&with("disable")).await.contains("certificate"));
}

#[tokio::test]
async fn a_failed_handshake_never_ends_in_plain_text() {
    let usual = Authority::new("ca").issue(&Wanted { common_name: "db", ..Wanted::default() });
    let files = Files::new();
    openssl(
        &files,
        "req -x509 -nodes -days 2 -subj /CN=db -newkey rsa-pss -pkeyopt rsa_keygen_bits:2048 -keyout key -out cert",
    );
    let read = |name: &str| std::fs::read_to_string(files.path(name)).unwrap();
    let unusual = Issued { cert: read("cert"), key: read("key"), ..self_signed(&Wanted::default()) };
    let old_cipher =
        [("ssl_max_protocol_version", "TLSv1.2"), ("ssl_ciphers", "ECDHE-ECDSA-AES128-SHA256")];
    for (shown, settings, reason) in [
        (&unusual, &[][..], "no common kind of key"),
        (&usual, &[("ssl_ecdh_curve", "secp521r1")][..], "no common curve"),
        (&usual, &old_cipher[..], "no common cipher or kind of key"),
    ] {
        let server = serve_with(shown, None, settings);
        let line = refused(&to(server.port(), "postgres", "sslmode=require")).await;
        assert!(line.contains(reason) && !line.contains("sslmode=disable"), "{line}");
        let line = refused(&to(server.port(), "postgres", "")).await;
        assert!(line.contains(reason) && line.contains("sslmode=disable"), "{line}");
        assert_eq!(let_in(&to(server.port(), "postgres", "sslmode=disable")).await, None);
    }
}

#[tokio::test]
async fn the_next_host_is_tried_if_one_goes_down_during_the_handshake() {
    use std::io::{Read, Write};
    let dying = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let ports = format!("port={},{}", dying.local_addr().unwrap().port(), secure().port);
    std::thread::spawn(move || {
        let (mut socket, _) = dying.accept().unwrap();
        socket.read_exact(&mut [0; 8]).unwrap();
        socket.write_all(b"S").unwrap();
    });
    assert!(let_in(&to(0, "postgres", &format!("host=127.0.0.1,127.0.0.1 {ports}"))).await.is_some());
}

#[test]
fn plain_text_for_a_role_that_may_not_use_tls_comes_with_the_reason() {
    let text = to(secure().port, "only_plain", "");
    crate::checkup::doctor(&text, &[]).trouble("encryption", "refused the login with TLS");
    let ran = program::run(&["status", &text], &[], "");
    assert_eq!(ran.err.matches("isn't encrypted").count(), 1, "{ran:?}");
}
