//! Parses connection strings. Manual: "Connection URIs", "Keyword/Value Connection Strings".

use super::dialects::{self, Scheme};
use super::parameters::Parameters;
use super::settings::{ConninfoError, Settings, Source, err};

const ENCODE: &str = "percent-encode special characters in it, or use PGPASSWORD";

/// Parses a connection URI, `keyword=value` pairs, or a plain database name.
pub(super) fn parse(text: &str, s: &mut Settings) -> Result<(), ConninfoError> {
    let text = dialects::without_wrapping(text);
    if dialects::is_uri(text) {
        parse_uri(text, s)
    } else if let Some(dsn) = text.strip_prefix("pgsql:") {
        parse_pdo(dsn, s)
    } else if let Some(list) = dialects::as_list(text) {
        parse_list(list, s)
    } else if text.contains('=') {
        parse_pairs(text, s)
    } else if text.contains([':', '@']) {
        // libpq would treat this as a database name and print it, including any password
        err("connection string: a URI must begin with postgresql:// or postgres://, in lower case; \
             for a database name that contains : or @, write dbname='…'")
    } else {
        s.set("dbname", text.to_owned(), Source::Conninfo)
    }
}

/// PHP's PDO hands its text to libpq, with spaces for semicolons. So either may separate the pairs.
fn parse_pdo(dsn: &str, s: &mut Settings) -> Result<(), ConninfoError> {
    let mut as_pairs = s.clone();
    if dsn.contains(' ') && parse_pairs(&without_semicolons(dsn), &mut as_pairs).is_ok() {
        *s = as_pairs;
        return Ok(());
    }
    parse_list(dsn, s)
}

/// Puts spaces for the semicolons outside single quotes.
fn without_semicolons(dsn: &str) -> String {
    let mut parts = Vec::new();
    for (at, part) in dsn.split('\'').enumerate() {
        parts.push(if at % 2 == 0 { part.replace(';', " ") } else { part.to_owned() });
    }
    parts.join("'")
}

/// Parses `postgresql://[user[:password]@][host[:port][,…]][/dbname][?key=value[&…]]`.
fn parse_uri(uri: &str, s: &mut Settings) -> Result<(), ConninfoError> {
    let rest = uri.split_once("://").map_or("", |(_, rest)| rest);
    let before_slash = rest.split('/').next().unwrap_or_default();
    let (login, rest) = match before_slash.split_once('@') {
        Some((login, _)) => (Some(login), &rest[login.len() + 1..]),
        None => (None, rest),
    };
    let (rest, query) = rest.split_once('?').map_or((rest, None), |(r, q)| (r, Some(q)));
    let (hosts, dbname) = rest.split_once('/').map_or((rest, None), |(h, d)| (h, Some(d)));
    // With an unencoded @ or / in a password, part of the password would be looked up as a host name. libpq guesses.
    let has_at = |text: &str| text.contains('@');
    if has_at(hosts) || !hosts.is_empty() && dbname.is_some_and(has_at) {
        return err(format!("connection URI: more than one @; if the password contains one, {ENCODE}"));
    }
    if let Some(login) = login {
        let (user, password) = login.split_once(':').map_or((login, None), |(u, p)| (u, Some(p)));
        set(s, "user", decode(user, "user")?)?;
        if let Some(password) = password {
            set(s, "password", decode(password, "password")?)?;
        }
    }
    parse_hosts(hosts, s)?;
    if let Some(dbname) = dbname.filter(|d| !d.is_empty()) {
        set(s, "dbname", decode(dbname, "dbname")?)?;
    }
    match query.filter(|q| !q.is_empty()) {
        Some(query) => parse_query(query, Scheme::of(uri), s),
        None => Ok(()),
    }
}

fn set(s: &mut Settings, key: &str, value: String) -> Result<(), ConninfoError> {
    // an empty part of a URI counts as missing
    if value.is_empty() { Ok(()) } else { s.set(key, value, Source::Conninfo) }
}

fn parse_hosts(hosts: &str, s: &mut Settings) -> Result<(), ConninfoError> {
    let (mut names, mut ports) = (Vec::new(), Vec::new());
    for item in hosts.split(',') {
        let (name, port) = if let Some(v6) = item.strip_prefix('[') {
            let Some((name, after)) = v6.split_once(']') else {
                return err("connection URI: an IPv6 address needs its closing bracket");
            };
            if name.is_empty() {
                return err("connection URI: the brackets of an IPv6 address are empty");
            }
            match after.strip_prefix(':') {
                Some(port) => (name, port),
                None if after.is_empty() => (name, ""),
                None => return err("connection URI: only a colon and the port can follow an IPv6 address"),
            }
        } else {
            item.split_once(':').unwrap_or((item, ""))
        };
        let port = decode(port, "port")?;
        if !port.is_empty() && port.trim().parse::<u16>().is_err() {
            // the error omits the text, which may be part of a password
            return err(format!(
                "connection URI: the text after the host's colon isn't a port; if it's part of a password, {ENCODE}"
            ));
        }
        names.push(decode(name, "host")?);
        ports.push(port);
    }
    let given = |list: &[String]| list.iter().any(|item| !item.is_empty()) || list.len() > 1;
    if given(&names) {
        s.set("host", names.join(","), Source::Conninfo)?;
    }
    if given(&ports) {
        s.set("port", ports.join(","), Source::Conninfo)?;
    }
    Ok(())
}

fn parse_query(query: &str, scheme: Scheme, s: &mut Settings) -> Result<(), ConninfoError> {
    let mut parameters = Parameters::new(scheme, s);
    let is_libpqs = matches!(scheme, Scheme::Libpq | Scheme::Ecto);
    // as in libpq, a trailing & is allowed
    for (number, pair) in (1..).zip(query.strip_suffix('&').unwrap_or(query).split('&')) {
        let alone = (scheme == Scheme::Jdbc && pair == "ssl").then_some((pair, ""));
        let Some((key, value)) = pair.split_once('=').or(alone) else {
            return err("connection URI: a parameter after ? needs the form key=value");
        };
        if is_libpqs && key == "options" && value.starts_with("-c+") {
            return err("connection URI: options has a + for a space; in this kind of URI, write %20");
        }
        if is_libpqs && value.contains('=') {
            return err("connection URI: a parameter has two equals signs; write %3D for one in its value");
        }
        let key = decode(key, "parameter")?;
        let value = if is_libpqs { value.to_owned() } else { value.replace('+', " ") };
        let value = decode(&value, "parameter's value")?;
        parameters.set(&key, value, &format!("connection URI: parameter {number}"))?;
    }
    parameters.finish()
}

/// Decodes percent-encoded characters (RFC 3986). The error never contains the text.
fn decode(text: &str, what: &str) -> Result<String, ConninfoError> {
    let bad = || {
        ConninfoError(format!(
            "connection URI: the {what} contains a % that doesn't encode a character; write %25 for a percent sign"
        ))
    };
    let mut out = Vec::with_capacity(text.len());
    let mut bytes = text.bytes();
    while let Some(b) = bytes.next() {
        if b != b'%' {
            out.push(b);
            continue;
        }
        let hex = |b: Option<u8>| b.and_then(|b| char::from(b).to_digit(16)).ok_or_else(bad);
        let (high, low) = (hex(bytes.next())?, hex(bytes.next())?);
        out.push((high * 16 + low) as u8);
    }
    match String::from_utf8(out) {
        Ok(text) if !text.contains('\0') => Ok(text),
        _ => Err(bad()),
    }
}

/// Parses `key = value` pairs. A value may be in single quotes; `\'` and `\\` are escapes.
fn parse_pairs(text: &str, s: &mut Settings) -> Result<(), ConninfoError> {
    let mut chars = text.chars().peekable();
    loop {
        while chars.next_if(|c| c.is_whitespace()).is_some() {}
        if chars.peek().is_none() {
            return Ok(());
        }
        let mut key = String::new();
        while let Some(c) = chars.next_if(|c| *c != '=' && !c.is_whitespace()) {
            key.push(c);
        }
        while chars.next_if(|c| c.is_whitespace()).is_some() {}
        let is_word = key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if chars.next() != Some('=') || !is_word {
            // the error omits the key, which may be part of a password
            return err(
                "connection string: expected keyword=value or postgresql://…; put single quotes around values with spaces",
            );
        }
        while chars.next_if(|c| c.is_whitespace()).is_some() {}
        let mut value = String::new();
        if chars.next_if_eq(&'\'').is_some() {
            loop {
                match chars.next() {
                    Some('\'') => break,
                    Some('\\') => value.extend(chars.next()),
                    Some(c) => value.push(c),
                    None => return err("connection string: a closing quote is missing"),
                }
            }
        } else {
            while let Some(c) = chars.next_if(|c| !c.is_whitespace()) {
                if c == '\\' { value.extend(chars.next()) } else { value.push(c) }
            }
        }
        if value.contains('\0') {
            return err("connection string: a value contains a zero byte");
        }
        // GORM adds TimeZone, and pgx the settings of its pool.
        if !dialects::is_without_effect(&key) {
            s.set(&key, value, Source::Conninfo)?;
        }
    }
}

/// Parses a list such as `Host=db;Username=me`. A value may be in quotes, in which a doubled quote stands for one.
fn parse_list(mut rest: &str, s: &mut Settings) -> Result<(), ConninfoError> {
    let mut parameters = Parameters::new(Scheme::List, s);
    for number in 1.. {
        rest = rest.trim_start_matches([';', ' ']);
        if rest.trim().is_empty() {
            break;
        }
        let place = format!("connection string: parameter {number}");
        let pair =
            rest.split_once('=').and_then(|(key, after)| Some((key, split_value(after.trim_start())?)));
        let Some((key, (value, after))) = pair.filter(|(_, (value, _))| !value.contains('\0')) else {
            return err(format!(
                "{place} needs the form Key=Value; put quotes around a value with a semicolon"
            ));
        };
        rest = after;
        parameters.set(key.trim(), value, &place)?;
    }
    parameters.finish()
}

/// A value, and the text after it.
fn split_value(text: &str) -> Option<(String, &str)> {
    let Some(quote) = text.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
        let (value, rest) = text.split_once(';').unwrap_or((text, ""));
        return Some((value.trim_end().to_owned(), rest));
    };
    let (mut value, mut rest) = (String::new(), &text[1..]);
    loop {
        let (part, after) = rest.split_once(quote)?;
        value += part;
        let Some(more) = after.strip_prefix(quote) else { return Some((value, after)) };
        value.push(quote);
        rest = more;
    }
}
