//! Keeps a text about several findings from giving one fact twice.

use std::collections::HashSet;

use crate::model::constants::SENTENCE_CELLS;
use crate::text::width;

/// A finding's detail is a list of facts, with this between them.
const BETWEEN: &str = " · ";

/// The sentence of a verdict: the first fact of its detail, and the second if both fit into a line.
pub(crate) fn first_facts(detail: &str) -> String {
    let mut facts = detail.split(BETWEEN);
    let first = facts.next().unwrap_or_default();
    match facts.next().map(|second| format!("{first}{BETWEEN}{second}")) {
        Some(both) if width(&both) <= SENTENCE_CELLS => both,
        _ => first.to_owned(),
    }
}

#[derive(Debug, Default)]
pub(crate) struct ShownFacts(HashSet<String>);

impl ShownFacts {
    pub(crate) fn of(detail: &str) -> Self {
        Self(detail.split(BETWEEN).map(str::to_owned).collect())
    }

    /// The facts of `detail` that are new. From now on, they count as shown.
    pub(crate) fn new_in<'a>(&mut self, detail: &'a str) -> Vec<&'a str> {
        detail.split(BETWEEN).filter(|fact| !fact.is_empty() && self.0.insert((*fact).to_owned())).collect()
    }

    /// The same as one text.
    pub(crate) fn rest_of(&mut self, detail: &str) -> String {
        self.new_in(detail).join(BETWEEN)
    }

    /// `title`, and after `separator` what's new in `detail`.
    pub(crate) fn line(&mut self, title: &str, separator: &str, detail: &str) -> String {
        match self.rest_of(detail) {
            rest if rest.is_empty() => title.to_owned(),
            rest => format!("{title}{separator}{rest}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentence_has_whole_facts_only() {
        assert_eq!(first_facts("w1 is dead · 12 ready · 3/s in"), "w1 is dead · 12 ready");
        assert_eq!(first_facts(&format!("w1 is dead · {}", "x".repeat(70))), "w1 is dead");
    }

    #[test]
    fn a_later_line_has_only_its_new_facts() {
        let mut shown = ShownFacts::of("12 ready · 3/s in");
        assert_eq!(shown.line("late", ": ", "12 ready · limit 60s"), "late: limit 60s");
        assert_eq!(shown.line("very late", ": ", "limit 60s · 3/s in"), "very late");
    }
}
