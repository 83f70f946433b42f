//! Quotes SQL identifiers and literals, and checks channel names. Manual: "SQL Syntax, Lexical Structure".

use super::clean::{clean, clean_block};

/// Longest channel name, in bytes (NAMEDATALEN - 1). Longer names are rejected, because LISTEN would silently truncate
/// them and never get a wake-up.
const CHANNEL_MAX_BYTES: usize = 63;

pub fn quote_ident(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

pub fn qualified(schema: &str, table: &str) -> String {
    format!("{}.{}", quote_ident(schema), quote_ident(table))
}

/// Quotes a string so that it works with any setting of `standard_conforming_strings`.
pub fn quote_literal(value: &str) -> String {
    if value.contains('\\') {
        format!("E'{}'", value.replace('\\', "\\\\").replace('\'', "''"))
    } else {
        format!("'{}'", value.replace('\'', "''"))
    }
}

/// Explains why LISTEN wouldn't work with this channel name. `None` if the name is valid.
pub fn channel_problem(name: &str) -> Option<String> {
    if name.is_empty() {
        Some("the channel name is empty; it must have 1 to 63 bytes".to_owned())
    } else if name.len() > CHANNEL_MAX_BYTES {
        Some(format!(
            "the channel name has {} bytes, but PostgreSQL allows {CHANNEL_MAX_BYTES}; choose a shorter one",
            name.len()
        ))
    } else if name.contains('\0') {
        Some("the channel name contains a NUL byte".to_owned())
    } else {
        None
    }
}

/// Drops the comments that begin with `--`. They may contain a semicolon, or words of SQL.
pub(crate) fn without_line_comments(sql: &str) -> String {
    let code = |line: &str| {
        let is_unquoted = |at: &usize| line[..*at].matches(['\'', '"']).count().is_multiple_of(2);
        let end = line.match_indices("--").map(|(at, _)| at).find(is_unquoted);
        line[..end.unwrap_or(line.len())].to_owned()
    };
    sql.lines().map(code).collect::<Vec<_>>().join("\n")
}

/// The channel of a statement that begins with `keyword`. Manual: "Identifiers and Key Words".
pub(crate) fn channel_after(keyword: &str, statement: &str) -> Option<String> {
    let mut statement = statement.trim_start();
    if statement.starts_with("/*") {
        statement = statement.split_once("*/")?.1.trim_start();
    }
    let (first, rest) = statement.split_at_checked(keyword.len())?;
    if !first.eq_ignore_ascii_case(keyword) || !rest.starts_with(|c: char| c.is_whitespace() || c == '"') {
        return None;
    }
    match rest.trim_start().strip_prefix('"') {
        Some(quoted) => Some(quoted.split_once('"')?.0.to_owned()),
        None => Some(
            rest.split(|c: char| c.is_whitespace() || c == '/')
                .find(|w| !w.is_empty())?
                .to_ascii_lowercase(),
        ),
    }
}

/// A name as a person would type it in SQL: in quotes only if it isn't plain lower case.
pub(crate) fn sql_name(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    let needs_quotes = !name.chars().all(is_plain) || !name.starts_with(|c: char| !c.is_ascii_digit());
    if needs_quotes { quote_ident(name) } else { name.to_owned() }
}

pub fn quote_conninfo(value: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/_-.".contains(c);
    if !value.is_empty() && value.chars().all(is_plain) {
        return value.to_owned();
    }
    format!("'{}'", value.replace('\\', "\\\\").replace('\'', "\\'"))
}

pub fn quote_shell(value: &str) -> String {
    // A NUL would be the only error.
    shlex::Quoter::new().allow_nul(true).quote(value).unwrap_or_default().into_owned()
}

/// A command for a shell. Each of the `options` begins with a space. If an argument would pass for an option, the
/// arguments come last, after `--`.
pub(crate) fn shell_command(start: &str, arguments: &[&str], options: &str) -> String {
    let words = Vec::from_iter(arguments.iter().map(|word| quote_shell(&super::clean(word)))).join(" ");
    if arguments.iter().any(|word| word.starts_with('-')) {
        format!("{start}{options} -- {words}")
    } else {
        format!("{start} {words}{options}")
    }
}

/// Makes a statement safe to print without changing what it does. A quoted name that a terminal would obey or hide is
/// written with escapes, as `U&"a\+00001B"`.
pub fn printable_sql(mut sql: &str) -> String {
    let mut out = String::new();
    while let Some(start) = sql.find(['"', '\'']) {
        let (quote, mut end) = (&sql[start..=start], start);
        // A doubled quote continues the name.
        while sql[end..].starts_with(quote) {
            end = sql[end + 1..].find(quote).map_or(sql.len(), |at| end + at + 2);
        }
        out += &sql[..start];
        let quoted = &sql[start..end];
        if quote == "\"" && clean(quoted) != quoted {
            let escape = |c: char| match c {
                '!'..='[' | ']'..='~' => c.to_string(),
                _ => format!("\\+{:06X}", c as u32),
            };
            out += &format!("U&{}", quoted.chars().map(escape).collect::<String>());
        } else {
            out += quoted;
        }
        sql = &sql[end..];
    }
    clean_block(&(out + sql))
}
