//! Splits SQL into tokens, to hide the data in statements of other sessions and to find the columns that our own SQL names.

const HIDDEN: &str = "'…'";

/// Hides string literals and removes comments, because both can contain secrets. If the end of a literal is ambiguous,
/// this hides too much rather than too little. Idempotent.
pub fn without_literals(sql: &str) -> String {
    let mut out = String::with_capacity(sql.len());
    let (mut shown, mut rest) = ("", sql);
    while !rest.is_empty() {
        (shown, rest) = next_token(rest, matches!(shown, "e" | "E"));
        if shown != HIDDEN || !out.ends_with(HIDDEN) {
            out.push_str(shown);
        }
    }
    out
}

/// Replaces whole tokens by an expression, but not inside a name, a literal or a comment.
pub(crate) fn replace_code(sql: &str, tokens: &str, expression: &str) -> String {
    let mut out = String::with_capacity(sql.len());
    let (mut token, mut rest) = ("", sql);
    while !rest.is_empty() {
        if let Some(after) = rest.strip_prefix(tokens)
            && !after.starts_with(|c: char| c.is_ascii_digit())
        {
            out += expression;
            (token, rest) = ("", after);
            continue;
        }
        (token, rest) = next_own_token(rest, token);
        out += token;
    }
    out
}

/// Our own SQL without its literals, quoted names and comments.
pub(crate) fn bare_code(sql: &str) -> String {
    let mut out = String::with_capacity(sql.len());
    let (mut token, mut rest) = ("", sql);
    while !rest.is_empty() {
        (token, rest) = next_own_token(rest, token);
        let is_quoted = token.starts_with(['\'', '"']) || dollar_tag(token).is_some();
        let is_comment = token.starts_with("--") || token.starts_with("/*");
        out += if is_quoted || is_comment { " " } else { token };
    }
    out
}

/// The columns of the row `t` that an expression reads, as it spells them.
pub(crate) fn columns_of_row(expression: &str) -> Vec<&str> {
    let mut columns = Vec::new();
    let (mut alias, mut dot, mut rest) = ("", "", expression);
    while !rest.is_empty() {
        let (token, after) = next_own_token(rest, dot);
        let is_column = (alias, dot) == ("t", ".") && token.starts_with(|c| c == '"' || is_name(c));
        if is_column && !columns.contains(&token) {
            columns.push(token);
        }
        (alias, dot, rest) = (dot, token, after);
    }
    columns
}

/// The names of the columns that the SET list of an UPDATE assigns to.
pub(crate) fn assigned_columns(set: &str) -> Vec<String> {
    let mut columns = Vec::new();
    let mut depth = 0;
    let mut is_target = true;
    let mut expects_name = true;
    let (mut token, mut rest) = ("", set);
    while !rest.is_empty() {
        (token, rest) = next_own_token(rest, token);
        match token {
            "(" | "[" => depth += 1,
            ")" | "]" => depth -= 1,
            "=" if depth == 0 => is_target = false,
            // A target may be a list of columns in parentheses.
            "," if depth == 0 || is_target => {
                is_target = true;
                expects_name = true;
            }
            _ if expects_name && token.starts_with(|c| c == '"' || is_name(c)) => {
                columns.push(match token.strip_prefix('"').and_then(|name| name.strip_suffix('"')) {
                    Some(quoted) => quoted.replace("\"\"", "\""),
                    None => token.to_ascii_lowercase(),
                });
                expects_name = false;
            }
            _ => {}
        }
    }
    columns
}

/// Splits off the first token of SQL for our own sessions, where a backslash escapes only after E.
fn next_own_token<'a>(sql: &'a str, previous: &str) -> (&'a str, &'a str) {
    let after = match sql.strip_prefix('\'') {
        Some(inside) => after_quote(inside, '\'', matches!(previous, "e" | "E")).unwrap_or_default(),
        None => next_token(sql, false).1,
    };
    sql.split_at(sql.len() - after.len())
}

/// Returns the first token, redacted if necessary, and the rest of `sql`. Manual: "Lexical Structure".
fn next_token(sql: &str, after_e: bool) -> (&str, &str) {
    if let Some(inside) = sql.strip_prefix('\'') {
        let after = after_quote(inside, '\'', true).unwrap_or_default();
        // Without E, the server's standard_conforming_strings decides whether a backslash escapes a quote.
        let plain = if after_e { after } else { after_quote(inside, '\'', false).unwrap_or_default() };
        (HIDDEN, if plain.len() == after.len() { after } else { "" })
    } else if let Some(inside) = sql.strip_prefix('"') {
        match after_quote(inside, '"', false) {
            Some(after) => sql.split_at(sql.len() - after.len()),
            // Either a name that was cut off, or a stray quote before literals.
            None => (sql.split(['\'', '$']).next().unwrap_or_default(), ""),
        }
    } else if let Some(tag) = dollar_tag(sql) {
        let inside = &sql[tag.len()..];
        (HIDDEN, inside.split_once(tag).map_or("", |(_, after)| after))
    } else if sql.starts_with("--") {
        (" ", sql.find(['\n', '\r']).map_or("", |end| &sql[end..]))
    } else if sql.starts_with("/*") {
        (" ", after_comment(sql))
    } else {
        let is_name_here = sql.starts_with(|c| is_name(c) && !c.is_ascii_digit() && c != '$');
        let end = sql.char_indices().skip(1).find(|(_, c)| !is_name_here || !is_name(*c));
        sql.split_at(end.map_or(sql.len(), |(at, _)| at))
    }
}

fn is_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '$') || !c.is_ascii()
}

/// Returns the text after the closing quote, if there is one. A doubled quote counts as an escaped quote.
fn after_quote(inside: &str, quote: char, escapes: bool) -> Option<&str> {
    let mut chars = inside.char_indices().peekable();
    while let Some((i, c)) = chars.next() {
        if escapes && c == '\\' || c == quote && chars.peek().is_some_and(|(_, next)| *next == quote) {
            chars.next();
        } else if c == quote {
            return Some(&inside[i + 1..]);
        }
    }
    None
}

/// Returns the text after the comment at the start of `sql`. Comments can be nested.
fn after_comment(sql: &str) -> &str {
    let (mut at, mut depth) = (0, 0);
    while at < sql.len() {
        match &sql.as_bytes()[at..] {
            [b'*', b'/', ..] if depth == 1 => return &sql[at + 2..],
            [b'*', b'/', ..] => (at, depth) = (at + 2, depth - 1),
            [b'/', b'*', ..] => (at, depth) = (at + 2, depth + 1),
            _ => at += 1,
        }
    }
    ""
}

/// Finds `$$` or `$tag$` at the start of `text`. `$1` is a parameter.
fn dollar_tag(text: &str) -> Option<&str> {
    let (tag, _) = text.strip_prefix('$')?.split_once('$')?;
    let is_tag = tag.chars().all(is_name) && !tag.starts_with(|c: char| c.is_ascii_digit());
    is_tag.then(|| &text[..tag.len() + 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_list_names_its_columns_whatever_its_values_contain() {
        let set = r#"State = 'a, b = c', "Run ""At""" = f(1, x = 2), -- y = 3, z
            (tries, tags[1]) = (0, E'\', q = 1'), meta.note = array[1, 2], n = $$, m = 1$$"#;
        assert_eq!(assigned_columns(set), ["state", "Run \"At\"", "tries", "tags", "meta", "n"]);
    }

    #[test]
    fn the_columns_of_an_expression_are_not_found_in_literals_or_other_rows() {
        let expression = r#"coalesce(t.payload::json ->> ' t.x', t."job data", jt.kind, to_jsonb(t.*)::text, t.payload)"#;
        assert_eq!(columns_of_row(expression), ["payload", "\"job data\""]);
    }
}
