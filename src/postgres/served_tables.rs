//! The comment with which a worker's statements begin. It names the worker's tables, so that a watcher of another table
//! doesn't count the session as one of its workers.

use std::borrow::Cow;

use super::Session;

const START: &str = "/* pgwake works on: ";
/// The server shows only the first 1,024 bytes of a statement, and the rest says what the session does.
const LONGEST: usize = 400;

/// A table's word in the comment. Other characters could end the comment, or be stored in another encoding.
pub(crate) fn word_for_table(schema: &str, table: &str) -> String {
    let mut word = String::new();
    for c in format!("{schema}.{table}").chars() {
        if c.is_ascii_lowercase() || c.is_ascii_digit() || "._".contains(c) {
            word.push(c);
        } else {
            word += &format!("~{:x}", u32::from(c));
        }
    }
    word
}

/// The words in the comment with which this statement begins.
pub(crate) fn served_tables(statement: &str) -> Vec<String> {
    let words = statement.strip_prefix(START).unwrap_or_default().split_whitespace();
    words.take_while(|word| *word != "*/").map(str::to_owned).collect()
}

impl Session {
    /// Takes a [`word_for_table`] for each. With too many for a comment, the session counts for every table.
    pub(crate) fn name_served_tables(&self, words: &[String]) {
        let comment = format!("{START}{} */ ", words.join(" "));
        *self.comment.lock() = if comment.len() <= LONGEST { comment } else { String::new() };
    }

    pub(super) fn with_comment<'a>(&self, sql: &'a str) -> Cow<'a, str> {
        let comment = self.comment.lock();
        if comment.is_empty() { Cow::Borrowed(sql) } else { Cow::Owned(format!("{comment}{sql}")) }
    }
}
