//! Quotes SQL identifiers and literals, and checks channel names. Manual: "SQL Syntax, Lexical Structure".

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

/// Quotes a value for a connection string, if needed.
pub fn quote_conninfo(value: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/_-.".contains(c);
    if !value.is_empty() && value.chars().all(is_plain) {
        return value.to_owned();
    }
    format!("'{}'", value.replace('\\', "\\\\").replace('\'', "\\'"))
}

/// Quotes a value for a shell, if needed.
pub fn quote_shell(value: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/_-.,:=@%+".contains(c);
    if !value.is_empty() && value.chars().all(is_plain) {
        return value.to_owned();
    }
    format!("'{}'", value.replace('\'', "'\\''"))
}
