//! `ssl=true` and `ssl=1`, as applications write them in their connection strings.

use pgwake::demo::{Options, Server};

use crate::certs::{Authority, Files, Wanted};
use crate::program::run;
use crate::support;

#[test]
fn an_applications_ssl_switch_checks_the_certificate_only_if_there_is_a_root() {
    let shown = Authority::new("ca").issue(&Wanted { common_name: "db", ..Wanted::default() });
    let files = vec![
        ("server.crt".to_owned(), shown.cert.into_bytes()),
        ("server.key".to_owned(), shown.key.into_bytes()),
    ];
    let settings = vec![("ssl".to_owned(), "on".to_owned())];
    let server =
        Server::start(Options { password: Some("pw".to_owned()), settings, files, ..support::in_memory() })
            .unwrap();
    let roots = Files::new();
    let other = roots.write("other.crt", &Authority::new("other").pem());
    let at = format!("postgres:pw@127.0.0.1:{}/postgres", server.port());
    for string in [
        format!("ecto://{at}?ssl=true"),
        format!("postgres://{at}?ssl=1"),
        format!("ecto://{at}?ssl=true&sslmode=require"),
    ] {
        let ran = run(&["migrate", &string], &[], "");
        let warnings =
            ran.err.lines().filter(|line| line.contains("warning") && line.contains("sslrootcert"));
        assert_eq!((ran.code, warnings.count()), (0, 1), "{ran:?}");
        let checked = run(&["migrate", &string], &[("PGSSLROOTCERT", &other)], "");
        assert!(checked.code != 0 && checked.err.contains("certificate was refused"), "{checked:?}");
    }
}
