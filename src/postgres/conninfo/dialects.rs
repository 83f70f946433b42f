//! Connection strings as applications have them: other schemes, `Key=Value;` lists, and the parameters of drivers.

use super::settings::{ConninfoError, Settings, Source, err};
use crate::model::jobs::search_terms::unquoted;
use crate::model::{KEYWORDS, keyword};
use crate::text::did_you_mean;

const SCHEMES: [&str; 7] = ["postgres", "postgresql", "postgis", "ecto", "pgsql", "pdo-pgsql", "pdo_pgsql"];

/// libpq's keywords, and their names elsewhere. Names are compared in lower case, without `_`, `-` and spaces.
const OTHER_NAMES: [(&str, &str); 12] = [
    ("host", "host server pghost"),
    ("port", "port pgport"),
    ("dbname", "dbname database db pgdbname"),
    ("user", "user username userid uid"),
    ("password", "password pwd psw"),
    ("passfile", "passfile"),
    ("options", "options"),
    ("application_name", "applicationname"),
    ("connect_timeout", "connecttimeout logintimeout"),
    ("sslrootcert", "rootcertificate"),
    ("sslkey", "sslkey"),
    ("sslcert", "sslcertificate"),
];

/// libpq's keywords whose values are spelled differently, too.
const CHOICES: [(&str, &str); 5] = [
    ("sslmode", "sslmode"),
    ("channel_binding", "channelbinding"),
    ("target_session_attrs", "targetservertype targetsessionattributes"),
    ("sslnegotiation", "sslnegotiation"),
    ("gssencmode", "gssencmode gssencryptionmode"),
];

/// Parameters about an application's own pool, statements and types.
const WITHOUT_EFFECT: &str = "\
    schema currentschema searchpath schemasearchpath pgbouncer supa connectionlimit pooltimeout sockettimeout \
    statementcachesize pool poolsize maxconnections minconnections checkouttimeout idletimeout reapingfrequency \
    preparedstatements advisorylocks encoding charset serverversion timezone timeout queuetarget queueinterval \
    poolmaxconns poolminconns poolminidleconns poolmaxconnlifetime poolmaxconnlifetimejitter poolmaxconnidletime \
    poolhealthcheckperiod defaultqueryexecmode statementcachecapacity descriptioncachecapacity \
    preparedstatementcachesize preparethreshold rewritebatchedinserts stringtype tcpkeepalive keepalive pooling \
    minpoolsize minimumpoolsize maxpoolsize maximumpoolsize commandtimeout connectionidlelifetime connectionlifetime \
    includeerrordetail multiplexing maxautoprepare noresetonclose enlist persistsecurityinfo uselibpqcompat";

/// The same for the rest of pgJDBC's `PGProperty`. Its `replication` and `socketFactory` would lead somewhere else.
const OF_JDBC: &str = "\
    adaptivefetch adaptivefetchmaximum adaptivefetchminimum allowencodingchanges assumeminserverversion autosave \
    binarytransfer binarytransferdisable binarytransferenable cancelsignaltimeout classloaderstrategy cleanupsavepoints \
    connectexecutor connectexecutorarg convertbooleantonumeric databasemetadatacachefields \
    databasemetadatacachefieldsmib defaultrowfetchsize disablecolumnsanitiser escapesyntaxcallmode flushcacheonddl \
    groupstartupparameters gssresponsetimeout gssusedefaultcreds hideunprivilegedobjects hostrecheckseconds \
    jaasapplicationname jaaslogin loadbalancehosts localsocketaddress loggerfile loggerlevel loglevel \
    logservererrordetail logunclosedconnections maxresultbuffer maxsendbuffersize pemkeyalgorithm preferquerymode \
    preparedstatementcachequeries preparedstatementcachesizemib protocolversion querytimeout quotereturningidentifiers \
    readonly readonlymode receivebuffersize rewritebatchedinsertssize scrammaxiterations sendbuffersize \
    sslresponsetimeout sspiserviceclass tcpnodelay unknownlength usespnego xmlfactoryfactory \
    useunicode characterencoding servertimezone";

/// The same for the rest of Npgsql's `NpgsqlConnectionStringBuilder`, also in older releases.
const OF_NPGSQL: &str = "\
    clientencoding includerealm logparameters includefailedbatchedcommand connectionpruninginterval loadbalancetimeout \
    cancellationtimeout internalcommandtimeout tcpkeepalivetime tcpkeepaliveinterval readbuffersize writebuffersize \
    socketreceivebuffersize socketsendbuffersize autoprepareminusages arraynullabilitymode loadtablecomposites \
    servercompatibilitymode writecoalescingbufferthresholdbytes convertinfinitydatetime entitytemplatedatabase \
    entityadmindatabase useperfcounters includeerrordetails";

/// Parameters about TLS and authentication, with the one value that asks for nothing, if they have one.
const ABOUT_SECURITY: [(&str, &str); 13] = [
    ("sslpasswordcallback", ""),
    ("sslaccept", "acceptinvalidcerts"),
    ("trustservercertificate", "true"),
    ("integratedsecurity", "false"),
    ("checkcertificaterevocation", "false"),
    ("sslfactory", "org.postgresql.ssl.nonvalidatingfactory"),
    ("sslfactoryarg", ""),
    ("sslhostnameverifier", ""),
    ("sslidentity", ""),
    ("requireauth", ""),
    ("authenticationpluginclassname", ""),
    ("kerberosservicename", "postgres"),
    ("kerberosservername", "postgres"),
];

pub(super) fn squash(name: &str) -> String {
    name.to_ascii_lowercase().replace(['_', '-', ' '], "")
}

fn is_among(name: &str, names: &str) -> bool {
    names.split_whitespace().any(|known| known == name)
}

fn libpq_name(table: &[(&'static str, &str)], name: &str) -> Option<&'static str> {
    table.iter().find(|(_, names)| is_among(name, names)).map(|(keyword, _)| *keyword)
}

/// Whose rules the parameters of a string follow.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scheme {
    Libpq,
    Jdbc,
    SqlAlchemy,
    Ecto,
    Node,
    /// `Key=Value;` of .NET and PHP.
    List,
}

impl Scheme {
    pub(super) fn of(uri: &str) -> Self {
        let scheme = uri.split_once("://").map_or("", |(scheme, _)| scheme);
        if scheme.starts_with("jdbc:") {
            Self::Jdbc
        } else if scheme.contains('+') {
            Self::SqlAlchemy
        } else if scheme == "ecto" {
            Self::Ecto
        } else {
            Self::Libpq
        }
    }
}

/// A file with the line ends of Windows leaves a carriage return in each value.
pub(super) fn without_line_end(value: &str) -> &str {
    value.trim_end_matches(['\r', '\n'])
}

/// A connection string without what a line of `.env` has around it: the variable, the quotes and the end of the line.
pub(super) fn without_wrapping(text: &str) -> &str {
    let text = without_line_end(text);
    let line = text.trim();
    if let Some((variable, value)) = line.strip_prefix("export ").unwrap_or(line).split_once('=')
        && variable.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
        && is_uri(unquoted(value))
    {
        return unquoted(value);
    }
    let inner = unquoted(line);
    // Spaces and quotes may belong to a database's name, and a space to the last value of a pair.
    if is_uri(inner) || inner != line && inner.contains('=') { inner } else { text }
}

pub(super) fn is_without_effect(key: &str) -> bool {
    // Npgsql's `Client Encoding` is a keyword of libpq, too, which `doctor` lists with a note.
    if key == "client_encoding" {
        return false;
    }
    let name = squash(key);
    [WITHOUT_EFFECT, OF_JDBC, OF_NPGSQL].iter().any(|names| is_among(&name, names))
}

/// Whether this is a URI for PostgreSQL, also with a driver (`postgresql+psycopg://`) or for JDBC.
pub(super) fn is_uri(text: &str) -> bool {
    let scheme = text.strip_prefix("jdbc:").unwrap_or(text).split_once("://").map(|(scheme, _)| scheme);
    let is_plain = |scheme: &&str| !scheme.contains([':', '=', '@']);
    scheme
        .filter(is_plain)
        .and_then(|s| s.split('+').next())
        .is_some_and(|scheme| SCHEMES.contains(&scheme))
}

/// Sets a parameter of any driver. `place` names it in errors, because its own name may be a part of a password.
pub(super) fn set_parameter(
    s: &mut Settings,
    key: &str,
    value: String,
    place: &str,
) -> Result<(), ConninfoError> {
    let name = squash(key);
    if keyword(key).is_some() {
        return s.set(key, value, Source::Conninfo);
    }
    if let Some(keyword) = libpq_name(&OTHER_NAMES, &name) {
        return s.set(keyword, value, Source::Conninfo);
    }
    if let Some(keyword) = libpq_name(&CHOICES, &name) {
        return s.set(keyword, libpq_value(&value), Source::Conninfo);
    }
    match ABOUT_SECURITY.iter().find(|(known, _)| *known == name) {
        Some((_, harmless)) if squash(&value) == *harmless => Ok(()),
        Some(_) => err(format!(
            "{place}, {key}, isn't supported; say the same with sslmode, sslrootcert or require_auth"
        )),
        None if is_without_effect(key) => Ok(()),
        None if name == "replicationmode" && squash(&value) == "off" => Ok(()),
        None if is_plainly_a_setting(key) => {
            err(format!("{place}, {key}, is unknown to pgwake; leave it out"))
        }
        None => s.set(key, value, Source::Conninfo).map_err(|e| match e.0.contains("did you mean") {
            true => e,
            false => ConninfoError(format!(
                "{place} is unknown; leave it out, if it isn't a part of the password"
            )),
        }),
    }
}

/// Whether an unknown name reads like that of a setting, and so is no part of a password. A slip in a keyword doesn't count.
fn is_plainly_a_setting(key: &str) -> bool {
    const ENDINGS: &str = "timeout lifetime interval delay size limit count mem cache mode level path zone \
        name style isolation commit only type types conns connections statements retries";
    let name = squash(key);
    let has_ending = ENDINGS.split(' ').any(|ending| name.len() > ending.len() && name.ends_with(ending));
    has_ending
        && name.len() <= 63
        && name.chars().all(|c| c.is_ascii_lowercase())
        && did_you_mean(key, KEYWORDS.iter().map(|keyword| keyword.name)).is_empty()
}

pub(super) fn libpq_value(value: &str) -> String {
    let word = match squash(value).as_str() {
        "true" | "1" | "noverify" => "require",
        "false" | "0" => "disable",
        "verifyca" => "verify-ca",
        "verifyfull" => "verify-full",
        "readwrite" => "read-write",
        "readonly" => "read-only",
        "master" => "primary",
        "secondary" | "slave" => "standby",
        "prefersecondary" | "preferslave" | "preferstandby" => "prefer-standby",
        _ => return value.to_ascii_lowercase(),
    };
    word.to_owned()
}

/// The text of a list such as `Host=db;Username=me`, as .NET writes it.
pub(super) fn as_list(text: &str) -> Option<&str> {
    let (key, rest) = text.split_once('=')?;
    libpq_name(&OTHER_NAMES, &squash(key))?;
    let (value, after) = rest.split_once(';')?;
    if keyword(key).is_none() {
        return Some(text);
    }
    // It may be libpq's pairs, with a semicolon in a value.
    let next = after.split_once('=').map_or("", |(next, _)| next);
    let is_next_known =
        [OTHER_NAMES.as_slice(), &CHOICES].iter().any(|names| libpq_name(names, &squash(next)).is_some());
    let is_list = key == "host" || is_next_known && key != "password";
    (is_list && !value.contains('=')).then_some(text)
}
