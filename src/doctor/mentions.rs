//! Finds the names in SQL that may be tables or functions, and what the SQL does to each. The catalog decides which exist.

use std::collections::BTreeSet;

/// A privilege on a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Verb {
    Select,
    Insert,
    Update,
    Delete,
}

impl Verb {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Select => "select",
            Self::Insert => "insert",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mention {
    pub schema: String,
    pub name: String,
    pub verb: Verb,
}

/// The qualified names in `sql`. With a `usual_schema`, as for the body of a function, also those without a schema.
pub(super) fn mentions(sql: &str, usual_schema: Option<&str>) -> BTreeSet<Mention> {
    let lower_case = sql.to_lowercase();
    let (upserts, locks) = (lower_case.contains("do update"), lower_case.contains("for update"));
    let mut found = BTreeSet::new();
    for (at, _) in sql.char_indices() {
        let (before, rest) = sql.split_at(at);
        if before.ends_with(|c| is_in_name(c) || c == '.' || c == '"') {
            continue;
        }
        let Some((first, after)) = name_at(rest) else { continue };
        // To draw from a sequence counts as an insert into it.
        let words =
            if before.ends_with("nextval('") { "insert into".to_owned() } else { last_words(before) };
        let (schema, name) = match (after.strip_prefix('.').and_then(name_at), usual_schema) {
            (Some((name, _)), _) => (first, name),
            (None, Some(schema)) if is_before_table(&words) || after.trim_start().starts_with('(') => {
                (schema.to_owned(), first)
            }
            _ => continue,
        };
        for verb in verbs(&words, upserts, locks) {
            found.insert(Mention { schema: schema.clone(), name: name.clone(), verb: *verb });
        }
    }
    found
}

fn verbs(words_before: &str, upserts: bool, locks: bool) -> &'static [Verb] {
    match words_before {
        "insert into" if upserts => &[Verb::Select, Verb::Insert, Verb::Update],
        "insert into" => &[Verb::Select, Verb::Insert],
        // A lock needs the right to update.
        "delete from" if locks => &[Verb::Select, Verb::Update, Verb::Delete],
        "delete from" => &[Verb::Select, Verb::Delete],
        words if words.rsplit(' ').next() == Some("update") => &[Verb::Select, Verb::Update],
        _ => &[Verb::Select],
    }
}

fn is_before_table(words: &str) -> bool {
    words.rsplit(' ').next().is_some_and(|word| ["from", "join", "into", "update", "using"].contains(&word))
}

/// The last two words, in lower case.
fn last_words(text: &str) -> String {
    let mut words: Vec<&str> =
        text.rsplit(|c| !is_in_name(c)).filter(|word| !word.is_empty()).take(2).collect();
    words.reverse();
    if text.ends_with(char::is_whitespace) { words.join(" ").to_lowercase() } else { String::new() }
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '$'
}

/// The name at the start of `text`, as the server reads it, and the text after it.
fn name_at(text: &str) -> Option<(String, &str)> {
    let Some(mut rest) = text.strip_prefix('"') else {
        let (name, after) = text.split_at(text.find(|c| !is_in_name(c)).unwrap_or(text.len()));
        return (!name.is_empty()).then(|| (name.to_ascii_lowercase(), after));
    };
    let mut name = String::new();
    loop {
        let (part, after) = rest.split_once('"')?;
        name += part;
        let Some(more) = after.strip_prefix('"') else { return Some((name, after)) };
        name.push('"');
        rest = more;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(sql: &str, usual_schema: Option<&str>, schema: &str, name: &str) -> Vec<&'static str> {
        let all = mentions(sql, usual_schema).into_iter();
        all.filter(|it| it.schema == schema && it.name == name).map(|it| it.verb.word()).collect()
    }

    #[test]
    fn a_name_is_read_as_the_server_reads_it() {
        let sql = "x ~ '\"' and to_regclass('\"My \"\"app\".Jobs') as (DELETE\n FROM s.\"a b\" returning 1), y from log";
        assert_eq!(on(sql, None, "My \"app", "jobs"), ["select"]);
        assert_eq!(on(sql, None, "s", "a b"), ["select", "delete"]);
        assert_eq!(on(sql, None, "s", "log"), [""; 0]);
    }

    #[test]
    fn the_body_of_a_function_needs_no_schema() {
        let body = "select id into job from jobs; INSERT INTO events(id) values (job); perform wake (job, nextval('seq'))";
        assert_eq!(on(body, Some("s"), "s", "events"), ["select", "insert"]);
        assert_eq!(on(body, Some("s"), "s", "job"), ["select"]);
        assert_eq!(on(body, Some("s"), "s", "wake"), ["select"]);
        assert_eq!(on(body, Some("s"), "s", "seq"), ["select", "insert"]);
    }
}
