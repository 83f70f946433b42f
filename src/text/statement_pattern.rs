//! Recognizes a statement by its words, whatever its quotes, comments, constants and line breaks.
//!
//! So one pattern fits the text that a client sent, and what `pg_stat_statements` keeps of it.

const GAP: &str = "...";

/// A keyword, a name or a comparison, in lower case.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Word {
    /// The name before the last dot.
    qualifier: Option<String>,
    name: String,
    /// Whether a `*` follows.
    is_prefix: bool,
}

impl Word {
    /// Qualifiers are compared if both words have one.
    fn fits(&self, seen: &Self) -> bool {
        let has_name =
            if self.is_prefix { seen.name.starts_with(&self.name) } else { seen.name == self.name };
        has_name
            && (self.qualifier.is_none() || seen.qualifier.is_none() || self.qualifier == seen.qualifier)
    }
}

/// The words of a statement, which may be cut anywhere.
#[derive(Clone, Debug, Default)]
pub(crate) struct StatementWords(Vec<Word>);

impl StatementWords {
    pub(crate) fn of(sql: &str) -> Self {
        let mut words = split_words(sql);
        let preamble = match words.first().map(|word| word.name.as_str()) {
            Some("begin") => 1,
            Some("prepare") => words.iter().position(|word| word.name == "as").map_or(0, |at| at + 1),
            // These contain a statement or name a function without running it.
            Some("create" | "alter" | "drop" | "comment" | "grant" | "revoke" | "explain") => words.len(),
            _ => 0,
        };
        words.drain(..preamble);
        Self(words)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|word| word.name.as_str())
    }

    /// Whether it names this table, with this schema or with none.
    pub(crate) fn has_table(&self, schema: &str, table: &str) -> bool {
        let table =
            Word { qualifier: Some(schema.to_lowercase()), name: table.to_lowercase(), is_prefix: false };
        self.0.iter().any(|word| table.fits(word))
    }
}

/// How a statement begins, such as `select ... from jobs ... for update`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StatementPattern {
    start: Vec<Word>,
    /// Each follows a gap, and has a word.
    phrases: Vec<Vec<Word>>,
}

impl StatementPattern {
    pub(crate) fn new(pattern: &str) -> Self {
        let mut phrases = pattern.split(GAP).map(split_words);
        let start = phrases.next().unwrap_or_default();
        Self { start, phrases: phrases.filter(|phrase| !phrase.is_empty()).collect() }
    }

    pub(crate) fn fits_anything(&self) -> bool {
        self.start.is_empty() && self.phrases.is_empty()
    }

    pub(crate) fn fits(&self, statement: &StatementWords) -> bool {
        let are_same = |phrase: &[Word], seen: &[Word]| phrase.iter().zip(seen).all(|(a, b)| a.fits(b));
        let Some((first, mut rest)) = statement.0.split_at_checked(self.start.len()) else { return false };
        if !are_same(&self.start, first) {
            return false;
        }
        for phrase in &self.phrases {
            let Some(at) = rest.windows(phrase.len()).position(|seen| are_same(phrase, seen)) else {
                return false;
            };
            rest = &rest[at + phrase.len()..];
        }
        true
    }

    /// A LIKE pattern with which the server can rule out most statements in lower case. It leaves out `table`, so that
    /// many tables share one.
    pub(crate) fn rough_like(&self, table: &str) -> String {
        let mut like = String::from("%");
        for word in self.start.iter().chain(self.phrases.iter().flatten()) {
            let is_plain = word.name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            if is_plain && !word.name.eq_ignore_ascii_case(table) {
                like.push_str(&word.name);
                like.push('%');
            }
        }
        like
    }
}

fn split_words(sql: &str) -> Vec<Word> {
    let is_in_name = |c: char| c.is_alphanumeric() || c == '_';
    let is_comparison = |c: char| matches!(c, '<' | '=' | '>' | '!');
    let sql = sql.to_lowercase();
    let mut rest = sql.as_str();
    let mut words = Vec::new();
    let mut qualifier = None;
    while let Some(first) = rest.chars().next() {
        let (name, after) = match first {
            '-' if rest.starts_with("--") => ("", up_to(rest, "\n").1),
            '/' if rest.starts_with("/*") => ("", up_to(rest, "*/").1),
            '\'' => ("", up_to(&rest[1..], "'").1),
            '"' => up_to(&rest[1..], "\""),
            '0'..='9' => ("", rest.trim_start_matches(is_in_name)),
            _ if is_in_name(first) => rest.split_at(rest.find(|c| !is_in_name(c)).unwrap_or(rest.len())),
            _ if is_comparison(first) => {
                rest.split_at(rest.find(|c| !is_comparison(c)).unwrap_or(rest.len()))
            }
            _ => ("", &rest[first.len_utf8()..]),
        };
        rest = after;
        if name.is_empty() {
            qualifier = None;
        } else if let Some(after_dot) = rest.strip_prefix('.') {
            qualifier = Some(name.to_owned());
            rest = after_dot;
        } else {
            words.push(Word {
                qualifier: qualifier.take(),
                name: name.to_owned(),
                is_prefix: rest.starts_with('*'),
            });
        }
    }
    words
}

fn up_to<'a>(text: &'a str, end: &str) -> (&'a str, &'a str) {
    text.split_once(end).unwrap_or((text, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_words_of_a_statement_count() {
        let pattern = StatementPattern::new(r#"select * from "Shop-1"."jobs" ... run_* <= ... for update"#);
        for (sql, fits) in [
            ("select * from jobs where run_at<=$1 for update skip locked", true),
            (
                "/* it's */ SELECT j.*\nFROM \"Shop-1\".\"jobs\" j -- ü\nWHERE j.run_at <= 1.5 FOR UPDATE",
                true,
            ),
            ("prepare next (int) as select * from jobs where run_at <= $1 for update", true),
            ("begin; select * from jobs where run_at <= 1 for update /* cut", true),
            ("select * from other.jobs where run_at <= $1 for update", false),
            ("select * from jobs_old where run_at <= $1 for update", false),
            ("select * from jobs where run_at < $1 for update", false),
            ("select * from jobs where run_at <= 'for update' -- for update", false),
            ("delete from jobs using (select * from jobs where run_at <= $1 for update) old", false),
            ("select * from \"", false),
        ] {
            assert_eq!(pattern.fits(&StatementWords::of(sql)), fits, "{sql}");
        }
    }
}
