//! Connection strings, services and variables, without a server.

use pgwake::model::{KEYWORDS, Treatment};
use pgwake::postgres::{Conninfo, ConninfoError, Endpoint, Host, Options, Secret, SslMode};
use proptest::prelude::*;

fn resolve(conninfo: &str, env: &[(&str, &str)]) -> Result<Conninfo, ConninfoError> {
    let env: Vec<(String, String)> = env.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect();
    let options = Options { conninfo: Some(conninfo.to_owned()), ..Options::default() };
    Conninfo::resolve(&options, &|k| env.iter().find(|(n, _)| n == k).map(|(_, v)| v.clone()))
}

fn endpoints(conninfo: &str) -> Vec<String> {
    let c = resolve(conninfo, &[]).unwrap_or_else(|e| panic!("{conninfo}: {e}"));
    c.hosts.iter().map(Endpoint::host_and_port).collect()
}

fn refused(conninfo: &str) -> String {
    let line = resolve(conninfo, &[]).map(drop).expect_err(conninfo).to_string();
    assert!(!line.contains('\n'), "{line}");
    line
}

fn password(conninfo: &Conninfo) -> Option<Secret> {
    conninfo.hosts[0].password.clone()
}

fn secret(text: &str) -> Option<Secret> {
    Some(Secret::from(text.to_owned()))
}

#[test]
fn a_uri_is_parsed_and_decoded() {
    let c = resolve("postgres://me:p%40ss%3Aw%2F@db-1:6000/shop?sslmode=require", &[]).unwrap();
    assert_eq!(c.address(), "me@db-1:6000/shop");
    assert_eq!(password(&c), secret("p@ss:w/"));
    assert_eq!(c.tls.mode, SslMode::Require);
    // As in libpq, a colon in a password needs no encoding, and JDBC's `ssl=true` is accepted.
    let c = resolve("postgresql://u:a:b@[::1]:6000,h/?ssl=true&application_name=x%26y", &[]).unwrap();
    assert_eq!(c.address(), "u@[::1]:6000,h:5432/u");
    assert_eq!((password(&c), c.application_name.as_str()), (secret("a:b"), "x&y"));
    assert_eq!(c.tls.mode, SslMode::Require);
}

#[test]
fn an_invalid_uri_is_refused() {
    for (uri, what) in [
        ("postgres://[::1/db", "bracket"),
        ("postgres://[]/db", "empty"),
        ("postgres://[::1]x/db", "colon"),
        ("postgres://h:x/db", "isn't a port"),
        ("postgres://h/db?a", "key=value"),
        ("postgres://h/db?user=a=b", "equals"),
        ("postgres://h/db?user=a&&port=1", "key=value"),
        ("postgres://h/db?usr=a", "did you mean user?"),
        ("postgres://h/%zz", "%25"),
        ("postgres://h/%00", "%25"),
    ] {
        let line = refused(uri);
        assert!(line.contains(what), "{uri}: {line}");
    }
}

#[test]
fn sockets_can_be_written_in_every_form() {
    for text in [
        "postgres:///lat?host=/tmp/s&port=54399&user=u",
        "postgres://u@%2Ftmp%2Fs:54399/lat",
        "host=/tmp/s port=54399 user=u dbname=lat",
    ] {
        let c = resolve(text, &[]).unwrap();
        assert_eq!(c.hosts[0].host, Host::Socket("/tmp/s".into()), "{text}");
        assert_eq!(c.address(), "u@[/tmp/s]:54399/lat");
    }
    let c = resolve("user=u", &[("PGHOST", "/tmp/s"), ("PGPORT", "54399")]).unwrap();
    assert_eq!(c.address(), "u@[/tmp/s]:54399/u");
    assert_eq!(endpoints("host=@abs port=1"), ["[@abs]:1"]);
}

#[test]
fn host_hostaddr_and_port_lists_are_paired_as_in_libpq() {
    assert_eq!(endpoints("host=a,b port=1,2"), ["a:1", "b:2"]);
    assert_eq!(endpoints("host=a,b port=7"), ["a:7", "b:7"]);
    assert_eq!(endpoints("host=a,b port=,7"), ["a:5432", "b:7"]);
    assert_eq!(endpoints("host=a,/s hostaddr=10.0.0.1,"), ["a:5432", "[/s]:5432"]);
    assert_eq!(endpoints("hostaddr=10.0.0.1,::1 port=3"), ["10.0.0.1:3", "[::1]:3"]);
    assert_eq!(endpoints("postgres://a:1,b,/db"), ["a:1", "b:5432", &endpoints("dbname=x")[0]]);
    assert!(refused("host=a,b port=1,2,3").contains("2 hosts but 3 ports"));
    assert!(refused("host=a,b hostaddr=10.0.0.1").contains("2 hosts but 1 hostaddrs"));
    assert!(refused("port=1,2").contains("1 host but 2 ports"));
    assert!(refused("hostaddr=db.example").contains("isn't an IP address"));
    for port in ["0", "65536", "x", "-1"] {
        assert!(refused(&format!("host=a port={port}")).contains("65535"), "{port}");
    }
}

#[test]
fn options_win_over_the_string_and_the_string_over_the_environment() {
    let options =
        Options { conninfo: Some("host=a user=b".into()), user: Some("c".into()), ..Options::default() };
    let env = |k: &str| (k == "PGUSER" || k == "PGDATABASE").then(|| "env".to_owned());
    let c = Conninfo::resolve(&options, &env).unwrap();
    assert_eq!((c.user.as_str(), c.dbname.as_str()), ("c", "env"));
}

#[test]
fn every_keyword_is_honoured_or_explains_why_it_is_not() {
    for keyword in KEYWORDS {
        let given = resolve(&format!("user=u {}=x", keyword.name), &[]);
        match keyword.treatment {
            Treatment::Only(_, why) => {
                let line = given.unwrap_err().to_string();
                assert!(line.contains(keyword.name) && line.contains(why), "{line}");
            }
            Treatment::Idle(why) => {
                let given = given.unwrap();
                let shown = given.settings().iter().find(|s| s.keyword == keyword.name).unwrap();
                assert_eq!(shown.note, Some(why));
            }
            Treatment::Honoured => {
                if let Err(e) = given {
                    assert!(!e.to_string().contains("no keyword"), "{e}");
                }
            }
        }
    }
}

#[test]
fn unsupported_values_are_refused_by_name() {
    for (text, what) in [
        ("replication=database", "replication"),
        ("gssencmode=require", "GSSAPI"),
        ("ssl_max_protocol_version=TLSv1.1", "TLSv1.2"),
        ("ssl_min_protocol_version=TLSv1.3 ssl_max_protocol_version=TLSv1.2", "above"),
        ("min_protocol_version=3.2", "3.0"),
        ("sslmode=on", "disable, allow, prefer"),
        ("sslmode=REQUIRE", "disable, allow, prefer"),
        ("target_session_attrs=best", "one of any, read-write"),
        ("channel_binding=1", "disable, prefer, require"),
        ("connect_timeout=soon", "whole number"),
        ("sslsni=no", "one of 1, 0"),
        ("sslnegotiation=direct", "needs sslmode=require"),
        ("sslrootcert=system sslmode=require", "verify-full"),
        ("require_auth=md5,!gss", "with and without !"),
        ("sslcertmode=always", "one of disable, allow, require"),
        ("oauth_issuer=x", "OAuth"),
        ("sslkeylogfile=x", "TLS keys"),
    ] {
        let line = refused(text);
        assert!(line.contains(what), "{text}: {line}");
    }
    for text in [
        "ssl_min_protocol_version=tlsv1.3",
        "replication=false",
        "gssencmode=prefer client_encoding=LATIN1",
    ] {
        resolve(text, &[]).unwrap_or_else(|e| panic!("{text}: {e}"));
    }
    assert_eq!(resolve("sslrootcert=system", &[]).unwrap().tls.mode, SslMode::VerifyFull);
}

#[test]
fn times_are_read_as_in_libpq() {
    let timeout = |text: &str| resolve(text, &[]).unwrap().connect_timeout.as_secs();
    assert_eq!(timeout("connect_timeout=1"), 2);
    assert_eq!(timeout("connect_timeout=' 7 '"), 7);
    assert!(timeout("connect_timeout=0") > 3600 && timeout("connect_timeout=-1") > 3600);
}

#[test]
fn an_unescaped_password_is_refused_and_never_echoed() {
    for text in [
        "postgres://u:p@ss:w@h/db",
        "postgres://u:pa%zz@h/db",
        "postgres://u:secretpart/rest@h/db",
        "postgres://u:x@se?cretpart=b@h/db",
        "POSTGRES://u:secretpart@h/db?sslmode=require",
        "jdbc-postgresql://u:secretpart@h/db",
        "url postgres://u:secretpart@h/db",
        "host=h password=my secretpart",
        "host=h password=my secretpart=x",
    ] {
        let e = refused(text);
        for piece in ["p@ss", "ss:w", "zz", "secretpart", "cretpart"] {
            assert!(!e.contains(piece), "{text} → {e}");
        }
    }
}

#[test]
fn an_unknown_keyword_is_named_with_the_nearest_one() {
    let e = refused("hots=h");
    assert!(e.contains("\"hots\"") && e.contains("did you mean host?"), "{e}");
    assert!(!refused("entirely_else=h").contains("did you mean"));
}

#[test]
fn an_unknown_parameter_is_named_if_it_is_plainly_no_part_of_a_password() {
    for name in ["statement_timeout", "max_idle_connection_lifetime", "work_mem", "lockTimeout"] {
        let e = refused(&format!("postgresql://me:pw@h/db?schema=public&{name}=5000"));
        assert!(e.contains(&format!("parameter 2, {name},")), "{e}");
    }
    for part in ["hunter", "x7_timeout", "correct_horse"] {
        let e = refused(&format!("postgresql://h/db?password=my&{part}=2"));
        assert!(e.contains("parameter 2") && !e.contains(part), "{e}");
    }
}

proptest! {
    #[test]
    fn a_percent_encoded_value_comes_back_as_it_was(value in "[^\u{0}:@]{1,12}") {
        let encoded: String = value.bytes().map(|b| format!("%{b:02X}")).collect();
        let c = resolve(&format!("postgres://{encoded}:{encoded}@h/{encoded}?options={encoded}"), &[]).unwrap();
        prop_assert_eq!(password(&c), secret(&value));
        prop_assert_eq!((c.user, c.dbname, c.options), (value.clone(), value.clone(), Some(value)));
    }
}

fn listening(conninfo: &str, listen: &str) -> Result<Conninfo, ConninfoError> {
    let options = Options {
        conninfo: Some(conninfo.to_owned()),
        listen: Some(listen.to_owned()),
        ..Options::default()
    };
    let env = |name: &str| (name == "PGPORT").then(|| "7777".to_owned());
    Conninfo::resolve(&options, &env)
}

#[test]
fn the_listen_session_inherits_missing_settings_but_not_the_port_of_another_host() {
    let pooled =
        "host=pool hostaddr=10.0.0.1 port=6432 user=me password=secret dbname=shop sslmode=verify-full";
    for (listen, address, keeps_password) in [
        ("port=5432", "me@pool:5432/shop", true),
        ("host=db-1", "me@db-1:5432/shop", true),
        ("host=db-1 port=5433", "me@db-1:5433/shop", true),
        ("postgres://db-1/shop2", "me@db-1:5432/shop2", true),
        ("shop3", "me@pool:6432/shop3", true),
        ("user=ear", "ear@pool:6432/shop", false),
    ] {
        let all = listening(pooled, listen).unwrap();
        let listen_session = all.for_listening();
        assert_eq!(
            (listen_session.address().as_str(), password(listen_session)),
            (address, secret("secret").filter(|_| keeps_password)),
            "{listen}"
        );
        assert_eq!(listen_session.tls.mode, SslMode::VerifyFull, "{listen}");
        let moved = listen.contains("host") || listen.contains("//");
        assert_eq!(listen_session.hosts[0].hostaddr.is_none(), moved, "{listen}");
        assert_eq!(all.address(), "me@pool:6432/shop");
    }
    let all = listening(pooled, "").unwrap();
    assert!(!all.listens_elsewhere());
    assert_eq!(all.for_listening().address(), all.address());
    let line = listening(pooled, "hots=db-1").unwrap_err().to_string();
    assert!(line.starts_with("--listen: ") && line.contains("host") && !line.contains('\n'), "{line}");
}

#[test]
fn the_listen_session_gets_a_typed_password_only_for_the_same_role() {
    let mut all = listening("host=pool user=me", "host=db-1").unwrap();
    all.set_password(Secret::from("typed".to_owned()));
    assert_eq!(password(all.for_listening()), secret("typed"));
    let mut all = listening("host=pool user=me", "host=db-1 user=ear").unwrap();
    all.set_password(Secret::from("typed".to_owned()));
    assert_eq!(password(all.for_listening()), None);
}

#[test]
fn strings_of_applications_name_the_same_server() {
    for text in [
        "postgresql+psycopg://me@db:6432/shop",
        "jdbc:postgresql://db:6432/shop?user=me&currentSchema=app&ApplicationName=billing",
        "ecto://me@db:6432/shop?pool_size=10",
        "postgresql://me@db:6432/shop?schema=public&pgbouncer=true&connection_limit=1&supa=base-pooler.x",
        "postgres://me@db:6432/shop?pool=5&serverVersion=16&charset=utf8&pool_max_conns=10",
        "Host=db;Port=6432;Username=me;Password='a;''b';Database=shop;Maximum Pool Size=5;",
        "Server=db:6432; User Id=me; Database=shop",
        "pgsql:host=db;port=6432;dbname=shop;user=me",
        "postgres://me@db:6432/shop\r",
        "\"postgres://me@db:6432/shop?sslmode=disable\"\r\n",
        " 'host=db port=6432 user=me dbname=shop'",
        "export DATABASE_URL='postgres://me@db:6432/shop'",
        "host=db user=me password=x dbname=shop port=6432 sslmode=disable TimeZone=Asia/Shanghai",
        "server=db;port=6432;user id=me;database=shop\r",
        "user=me;host=db;port=6432;database=shop",
    ] {
        let found = resolve(text, &[]).unwrap_or_else(|e| panic!("{text}: {e}"));
        assert_eq!(found.address(), "me@db:6432/shop", "{text}");
    }
}

#[test]
fn a_parameter_about_tls_is_honoured_or_refused_by_name() {
    for (text, mode) in [
        ("Host=db;SSL Mode=VerifyFull", SslMode::VerifyFull),
        ("jdbc:postgresql://db/shop?ssl=true", SslMode::VerifyFull),
        ("jdbc:postgresql://db/shop?sslmode=require&ssl=true", SslMode::Require),
        ("postgresql://db/shop?ssl=true", SslMode::Require),
        ("postgresql+asyncpg://db/shop?ssl=verify-ca", SslMode::VerifyCa),
        ("postgres://db/shop?sslmode=no-verify", SslMode::Require),
        ("host=db requiressl=1", SslMode::Require),
        // In JDBC, `sslmode` decides, in any case of letters, and `ssl=false` leaves the default.
        ("jdbc:postgresql://db/shop?sslmode=require&ssl=false", SslMode::Require),
        ("jdbc:postgresql://db/shop?ssl=false&sslmode=VERIFY-CA", SslMode::VerifyCa),
        ("jdbc:postgresql://db/shop?ssl=false", SslMode::Prefer),
        ("jdbc:postgresql://db/shop?ssl", SslMode::VerifyFull),
        ("jdbc:postgresql://db/shop?ssl=TRUE", SslMode::VerifyFull),
        ("jdbc:postgresql://db/shop?ssl=true&sslMode=disable", SslMode::VerifyFull),
        ("jdbc:postgresql://db/shop?sslMode=disable", SslMode::Prefer),
        ("postgres://db/shop?sslmode=verify-full&ssl=true", SslMode::VerifyFull),
        ("postgres://db/shop?sslmode=require&ssl=0", SslMode::Require),
        ("postgres://db/shop?ssl=1", SslMode::VerifyFull),
        ("postgres://db/shop?ssl=1&sslmode=prefer", SslMode::VerifyFull),
        ("postgres://db/shop?sslmode=require&ssl=1", SslMode::Require),
        ("postgres://db/shop?ssl=1&sslmode=disable", SslMode::Disable),
        ("ecto://db/shop?ssl=true", SslMode::VerifyFull),
        ("ecto://db/shop?ssl=false", SslMode::Prefer),
        ("ecto://db/shop?ssl=true&sslmode=require", SslMode::Require),
        ("postgres://db/shop?ssl=1&sslrootcert=root.crt", SslMode::VerifyFull),
        ("postgres://db/shop?sslmode=prefer&uselibpqcompat=true", SslMode::Require),
        ("ecto://db/shop?ssl=true&sslmode=disable", SslMode::VerifyFull),
        ("ecto://db/shop?ssl=true&sslmode=verify-ca", SslMode::VerifyFull),
        (
            "jdbc:postgresql://db/shop?loadBalanceHosts=true&autosave=always&readOnly=true&tcpNoDelay=true",
            SslMode::Prefer,
        ),
        (
            "Host=db;Client Encoding=UTF8;Load Balance Hosts=true;Read Buffer Size=8192;Replication Mode=Off",
            SslMode::Prefer,
        ),
        ("Host=db;SslMode=Require;SSL=false", SslMode::Require),
        ("host=db;sslmode=VerifyCA", SslMode::VerifyCa),
        ("pgsql:host=db sslmode=require;dbname=shop", SslMode::Require),
    ] {
        assert_eq!(resolve(text, &[]).unwrap().tls.mode, mode, "{text}");
    }
    assert!(refused("postgresql://db/shop?sslaccept=strict").contains("sslaccept"));
    assert!(refused("Host=db;Integrated Security=true").contains("Integrated Security"));
    let line = refused("Host=db;Password=hunter;second=half");
    assert!(line.contains("parameter 3") && !line.contains("second"), "{line}");
}

#[test]
fn each_host_of_a_list_may_have_its_own_port() {
    assert_eq!(endpoints("Host=a:1,b:2;Username=me"), ["a:1", "b:2"]);
    assert_eq!(endpoints("Host=a:1, b;Port=3"), ["a:1", "b:3"]);
    assert_eq!(endpoints("Port=3;Server=[::1]:1,fe80::2"), ["[::1]:1", "[fe80::2]:3"]);
    assert_eq!(endpoints("postgresql+psycopg://me@/shop?host=a:1&host=b:2"), ["a:1", "b:2"]);
    assert_eq!(endpoints("postgresql+psycopg://me@/shop?host=a,b&port=1,2"), ["a:1", "b:2"]);
    assert_eq!(
        endpoints("jdbc:postgresql://a:1,[::1]:2/shop?targetServerType=preferSlave"),
        ["a:1", "[::1]:2"]
    );
}

#[test]
fn a_plus_is_a_space_only_where_the_driver_says_so() {
    for (text, name) in [
        ("jdbc:postgresql://db/shop?ApplicationName=a+b%2Bc", "a b+c"),
        ("postgresql+psycopg://db/shop?application_name=a+b", "a b"),
        ("postgres://db/shop?application_name=a+b", "a+b"),
    ] {
        assert_eq!(resolve(text, &[]).unwrap().application_name, name, "{text}");
    }
    let found = resolve("jdbc:postgresql://db/shop?options=-c+work_mem=1MB", &[]).unwrap();
    assert_eq!(found.options.as_deref(), Some("-c work_mem=1MB"));
    assert!(refused("postgres://db/shop?options=-c+work_mem%3D1MB").contains("%20"));
    assert_eq!(password(&resolve("postgresql+psycopg://me:a+b@db/shop", &[]).unwrap()), secret("a+b"));
}

#[test]
fn a_semicolon_in_a_pair_stays_and_a_carriage_return_in_a_variable_goes() {
    let found = resolve("password=a;user=b dbname=c;d", &[("PGHOST", "db\r"), ("PGUSER", "me\r")]).unwrap();
    assert_eq!((found.address().as_str(), password(&found)), ("me@db:5432/c;d", secret("a;user=b")));
}
