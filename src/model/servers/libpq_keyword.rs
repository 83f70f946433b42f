//! Connection keywords of libpq. Manual: "Parameter Key Words" and "Environment Variables".

/// How pgwake handles a keyword.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Treatment {
    Honoured,
    /// Accepted but ignored. The string says why.
    Idle(&'static str),
    /// Only the listed values are accepted, since they match what pgwake does. The string is the hint for other values.
    Only(&'static [&'static str], &'static str),
}

use Treatment::{Honoured, Idle, Only};

#[derive(Debug)]
pub struct Keyword {
    pub name: &'static str,
    pub variable: Option<&'static str>,
    pub treatment: Treatment,
}

const fn k(name: &'static str, variable: Option<&'static str>, treatment: Treatment) -> Keyword {
    Keyword { name, variable, treatment }
}

const NO_GSS: &str = "no effect: pgwake does not speak GSSAPI";
const NO_OAUTH: Treatment =
    Only(&[], "pgwake does not speak OAuth; use a password or a client certificate");
const NO_KEYS: Treatment =
    Only(&[], "pgwake needs the plain password: use password, PGPASSWORD or a password file");
const PROTOCOL: &str = "pgwake speaks version 3.0 of the protocol; leave it out";

/// Every keyword of libpq up to version 18, in the manual's order.
pub const KEYWORDS: &[Keyword] = &[
    k("host", Some("PGHOST"), Honoured),
    k("hostaddr", Some("PGHOSTADDR"), Honoured),
    k("port", Some("PGPORT"), Honoured),
    k("dbname", Some("PGDATABASE"), Honoured),
    k("user", Some("PGUSER"), Honoured),
    k("password", Some("PGPASSWORD"), Honoured),
    k("passfile", Some("PGPASSFILE"), Honoured),
    k("require_auth", Some("PGREQUIREAUTH"), Honoured),
    k("channel_binding", Some("PGCHANNELBINDING"), Honoured),
    k("connect_timeout", Some("PGCONNECT_TIMEOUT"), Honoured),
    k(
        "client_encoding",
        Some("PGCLIENTENCODING"),
        Idle("no effect: pgwake always speaks UTF8 to the server"),
    ),
    k("options", Some("PGOPTIONS"), Honoured),
    k("application_name", Some("PGAPPNAME"), Honoured),
    k("fallback_application_name", None, Honoured),
    k("keepalives", None, Honoured),
    k("keepalives_idle", None, Honoured),
    k("keepalives_interval", None, Honoured),
    k("keepalives_count", None, Honoured),
    k("tcp_user_timeout", None, Honoured),
    k(
        "replication",
        None,
        Only(&["false", "off", "no", "0"], "pgwake needs an ordinary session; leave it out"),
    ),
    k(
        "gssencmode",
        Some("PGGSSENCMODE"),
        Only(&["disable", "prefer"], "pgwake does not speak GSSAPI; use prefer, and sslmode for TLS"),
    ),
    k("sslmode", Some("PGSSLMODE"), Honoured),
    k("requiressl", Some("PGREQUIRESSL"), Honoured),
    k("sslnegotiation", Some("PGSSLNEGOTIATION"), Honoured),
    k("sslcompression", Some("PGSSLCOMPRESSION"), Idle("no effect: TLS compression is unsafe and gone")),
    k("sslcert", Some("PGSSLCERT"), Honoured),
    k("sslkey", Some("PGSSLKEY"), Honoured),
    k("sslkeylogfile", None, Only(&[], "pgwake writes no TLS keys into a file; leave it out")),
    k("sslpassword", None, Honoured),
    k("sslcertmode", Some("PGSSLCERTMODE"), Honoured),
    k("sslrootcert", Some("PGSSLROOTCERT"), Honoured),
    k("sslcrl", Some("PGSSLCRL"), Honoured),
    k("sslcrldir", Some("PGSSLCRLDIR"), Honoured),
    k("sslsni", Some("PGSSLSNI"), Honoured),
    k("requirepeer", Some("PGREQUIREPEER"), Honoured),
    k("ssl_min_protocol_version", Some("PGSSLMINPROTOCOLVERSION"), Honoured),
    k("ssl_max_protocol_version", Some("PGSSLMAXPROTOCOLVERSION"), Honoured),
    k("min_protocol_version", Some("PGMINPROTOCOLVERSION"), Only(&["3.0"], PROTOCOL)),
    k("max_protocol_version", Some("PGMAXPROTOCOLVERSION"), Only(&["3.0", "3.2", "latest"], PROTOCOL)),
    k("krbsrvname", Some("PGKRBSRVNAME"), Idle(NO_GSS)),
    k("gsslib", Some("PGGSSLIB"), Idle(NO_GSS)),
    k("gssdelegation", Some("PGGSSDELEGATION"), Idle(NO_GSS)),
    k("scram_client_key", None, NO_KEYS),
    k("scram_server_key", None, NO_KEYS),
    k("service", Some("PGSERVICE"), Honoured),
    k("servicefile", Some("PGSERVICEFILE"), Honoured),
    k("target_session_attrs", Some("PGTARGETSESSIONATTRS"), Honoured),
    k("load_balance_hosts", Some("PGLOADBALANCEHOSTS"), Honoured),
    k("oauth_issuer", None, NO_OAUTH),
    k("oauth_client_id", None, NO_OAUTH),
    k("oauth_client_secret", None, NO_OAUTH),
    k("oauth_scope", None, NO_OAUTH),
];

pub fn keyword(name: &str) -> Option<&'static Keyword> {
    KEYWORDS.iter().find(|k| k.name == name)
}
