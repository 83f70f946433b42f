//! The fields that the text of a payload seems to have. They only propose a search, whose own patterns decide what matches.

pub(super) struct Field<'a> {
    pub name: &'a str,
    /// `None` unless it's a number, or a text without an escape.
    pub value: Option<&'a str>,
}

/// The words that stand where JSON, PHP, YAML or a properties file has a name.
pub(super) fn fields_in(text: &str) -> Vec<Field<'_>> {
    let mut fields = Vec::new();
    let mut rest = text;
    while let Some(start) = rest.find(is_letter) {
        let starts_line = text[..text.len() - rest.len() + start]
            .trim_end_matches([' ', '-', ':'])
            .chars()
            .next_back()
            .is_none_or(|c| c == '\n');
        let (word, after) = first_word(&rest[start..]);
        rest = after;
        let after_quote = after.trim_start_matches('\\').strip_prefix('"').map(str::trim_start);
        let found = match after_quote.unwrap_or(after).split_at_checked(1) {
            Some((":", next)) if after_quote.is_some() => json_value(next.trim_start()),
            Some((";", next)) if after_quote.is_some() => php_value(next),
            Some((":" | "=", next)) if starts_line => rest_of_line(next),
            _ => continue,
        };
        rest = found.map_or(rest, |(_, after)| after);
        // A private property of PHP follows a zero byte.
        fields.push(Field { name: word.trim_start_matches("u0000"), value: found.map(|(value, _)| value) });
    }
    fields
}

/// A value, and the text behind it.
type Split<'a> = (&'a str, &'a str);

fn is_letter(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '-' | '.')
}

fn first_word(text: &str) -> Split<'_> {
    text.split_at(text.find(|c| !is_letter(c)).unwrap_or(text.len()))
}

fn json_value(text: &str) -> Option<Split<'_>> {
    let (word, after) = first_word(text);
    if word.is_empty() {
        quoted(text)
    } else {
        // In PHP, the name of a class is followed by the number of its fields.
        (word != "null" && !after.is_empty() && !after.starts_with(":{")).then_some((word, after))
    }
}

/// Inside another string, both quotes have the same backslashes.
fn quoted(text: &str) -> Option<Split<'_>> {
    let inner = text.trim_start_matches('\\').strip_prefix('"')?;
    let quote = &text[..text.len() - inner.len()];
    let (value, after) = inner.split_at(inner.find(['"', '\\'])?);
    Some((value, after.strip_prefix(quote)?))
}

fn php_value(text: &str) -> Option<Split<'_>> {
    match text.split_at_checked(2)? {
        ("i:" | "d:", number) => number.split_once(';'),
        ("s:", with_length) => quoted(with_length.split_once(':')?.1),
        _ => None,
    }
}

fn rest_of_line(text: &str) -> Option<Split<'_>> {
    let (line, after) = text.split_at(text.find('\n').unwrap_or(text.len()));
    let value = line.trim().trim_matches(['"', '\'']);
    (value.starts_with(char::is_alphanumeric) && !value.contains(['"', '\\'])).then_some((value, after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_gives_the_same_fields() {
        for text in [
            r#"{"tenant": 42, "order": {"why": "back fill", "none": null}}"#,
            r#"{"args":"{\"tenant\":\"42\",\"why\":\"back fill\"}"}"#,
            r#"O:4:"Sync":2:{s:6:"tenant";i:42;s:3:"why";s:9:"back fill";}"#,
            r#"{"command":"O:4:\"Sync\":2:{s:3:\"why\";s:9:\"back fill\";s:9:\"\u0000*\u0000tenant\";i:42;}"}"#,
            "--- !ruby/object:Sync\nargs:\n- :tenant: 42\n  why: 'back fill'\n",
        ] {
            let mut found =
                Vec::from_iter(fields_in(text).iter().filter_map(|it| Some((it.name, it.value?))));
            found.sort_unstable();
            assert_eq!(found, [("tenant", "42"), ("why", "back fill")], "{text}");
        }
    }
}
