//! What may help after a search that has found nothing. Another search is only suggested once it has found a job.

use crate::model::jobs::search_terms::{
    Bound, SearchTerms, Term, is_filler, is_one_of, looks_like_value, split_field, split_words, unquoted,
};
use crate::model::{JobMatch, JobState};

pub(in crate::queue::observe) enum Hint {
    /// How to write something. It names no search.
    Rule(&'static str),
    /// Other words, with the same time and options.
    Words { why: String, text: String },
    /// A search with other times.
    Other { advice: &'static str, only: Box<JobMatch> },
}

impl Hint {
    pub(super) fn words(why: impl Into<String>, text: impl Into<String>) -> Self {
        Self::Words { why: why.into(), text: text.into() }
    }

    /// The jobs that it would look for, in place of `asked`.
    pub(in crate::queue::observe) fn search(&self, asked: &JobMatch) -> Option<JobMatch> {
        match self {
            Self::Rule(_) => None,
            Self::Other { only, .. } => Some((**only).clone()),
            Self::Words { text, .. } => {
                let typed = SearchTerms::parse(asked.find.as_deref().unwrap_or_default()).states;
                let state = asked.state.filter(|state| !typed.contains(state));
                Some(JobMatch { find: Some(text.clone()), state, ..asked.clone() })
            }
        }
    }

    pub(in crate::queue::observe) fn text(&self) -> String {
        match self {
            Self::Rule(advice) | Self::Other { advice, .. } => (*advice).to_owned(),
            Self::Words { why, text } => format!("{why} try: {text}"),
        }
    }
}

/// The likeliest come first.
pub(in crate::queue::observe) fn candidates(asked: &JobMatch) -> Vec<Hint> {
    let text = asked.find.as_deref().unwrap_or_default();
    let SearchTerms { states, terms, .. } = SearchTerms::parse(text);
    let says_long = text.split(' ').any(|word| is_one_of(word, "stuck expired slow hung long longer"));
    let goes_by_time = asked.goes_by_time_ended();
    if (states.is_empty() && says_long)
        || (states == [JobState::Running] && (says_long || goes_by_time || text.contains('>')))
    {
        let running = JobMatch {
            find: Some("running".to_owned()),
            ended_since: None,
            ended_before: None,
            ..asked.clone()
        };
        return vec![Hint::Other {
            advice: "to see how long jobs have run, try: running",
            only: Box::new(running),
        }];
    }
    if let Some(Dialect { rule, better }) = about_dialect(text) {
        let better = better.map(|text| Hint::words(format!("{rule};"), text));
        return better.into_iter().chain([Hint::Rule(rule)]).collect();
    }
    let mut hints = Vec::new();
    if goes_by_time {
        let any_time = JobMatch { ended_since: None, ended_before: None, ..asked.clone() };
        let added = JobMatch {
            added_since: asked.ended_since,
            added_before: asked.ended_before,
            ..any_time.clone()
        };
        let advice = "put \"added\" before the time, which also finds jobs that haven't ended";
        hints.push(Hint::Other { advice, only: Box::new(added) });
        if !text.is_empty() {
            hints.push(Hint::Other { advice: "try it without the time", only: Box::new(any_time) });
        }
    }
    if !states.is_empty() && !terms.is_empty() {
        let mut words = split_words(text);
        words.retain(|word| SearchTerms::parse(word).states.is_empty());
        hints.push(Hint::words("for jobs in other states,", words.join(" ")));
    }
    hints.extend(about_terms(text, &terms));
    hints
}

fn about_terms(text: &str, terms: &[Term]) -> Vec<Hint> {
    const ALL_MUST_MATCH: &str = "every word must match;";
    match terms {
        [] => Vec::new(),
        _ if text.split(' ').any(looks_like_time) => {
            vec![Hint::Rule("write a time as 3:00-3:15, yesterday, 2026-03-01 or last 7 days")]
        }
        [Term::Field { name, .. }] if is_one_of(name, "state status is") => {
            vec![Hint::Rule(
                "the states are ready, scheduled, blocked, running, failed, cancelled and done",
            )]
        }
        [Term::Word(value) | Term::Field { value, .. }] if value.contains(['*', '<', '>']) => Vec::new(),
        [Term::Word(value) | Term::Field { value, .. }] => {
            vec![Hint::words("for a part of any value,", as_one_word(&format!("*{value}*")))]
        }
        [.., Term::Word(value)] if looks_like_value(value) => {
            vec![Hint::words(ALL_MUST_MATCH, as_one_word(value))]
        }
        [Term::Word(first) | Term::Field { value: first, .. }, Term::Word(second)] => vec![
            Hint::words("for a value with a space,", as_one_word(&format!("*{first} {second}*"))),
            Hint::words(ALL_MUST_MATCH, as_one_word(first)),
            Hint::words(ALL_MUST_MATCH, as_one_word(second)),
        ],
        _ => vec![Hint::Rule("every word must match, and a value with spaces needs quotes")],
    }
}

pub(super) fn as_one_word(value: &str) -> String {
    if value.contains(' ') { format!("\"{value}\"") } else { value.to_owned() }
}

/// A time in a form that isn't read, such as `monday` or `12/30/2026`.
fn looks_like_time(word: &str) -> bool {
    const WORDS: &str = "monday tuesday wednesday thursday friday saturday sunday tonight tomorrow week month ago recent older \
                         jan feb mar apr may jun jul aug sep oct nov dec";
    is_one_of(word, WORDS) || word.replace(|c: char| c.is_ascii_digit(), "") == "//"
}

struct Dialect {
    rule: &'static str,
    better: Option<String>,
}

/// If the search asks for something that no search can do.
fn about_dialect(text: &str) -> Option<Dialect> {
    let words: Vec<&str> =
        split_words(text).into_iter().map(|word| word.trim_matches(['(', ')', ','])).collect();
    for (at, word) in words.iter().enumerate().filter(|(_, word)| unquoted(word) == **word) {
        let before = &words[..at];
        let next = words.get(at + 1).copied().unwrap_or_default();
        let is_compared = is_one_of(word, "between over under above below than")
            && next.starts_with(|c: char| c.is_ascii_digit());
        let is_negated =
            word.strip_prefix(['-', '!']).is_some_and(|rest| rest.starts_with(char::is_alphabetic));
        if is_one_of(word, "or |") && at > 0 {
            return Some(instead("search for one of them at a time", before));
        }
        if is_one_of(word, "in") && at > 0 && text.contains('(') {
            return Some(instead(
                "search for one of them at a time",
                &[&before[..at - 1], &[next]].concat(),
            ));
        }
        if is_one_of(word, "not without except") || is_negated || word.contains("!=") {
            let kept = if word.starts_with("!=") { &before[..at.saturating_sub(1)] } else { before };
            return Some(instead("a search can't leave jobs out, so name those that you want", kept));
        }
        let is_bound = split_field(word)
            .is_some_and(|(name, value)| !name.contains('.') && Bound::parse(value).is_some());
        if is_compared || (word.contains(['<', '>']) && !is_bound) {
            return Some(Dialect {
                rule: "compare a field without its path to a number, as in amount>90, \
                       and write a time as last 2 hours or since 3:00",
                better: None,
            });
        }
    }
    None
}

fn instead(rule: &'static str, words: &[&str]) -> Dialect {
    let words: Vec<&str> = words.iter().copied().filter(|word| !is_filler(word)).collect();
    let text = if words.is_empty() { "failed waiting running".to_owned() } else { words.join(" ") };
    Dialect { rule, better: Some(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_no_search_can_do_gets_a_text_that_works() {
        for (typed, better) in [
            ("failed AND (timeout OR declined)", "failed timeout"),
            ("order_id IN (1, 2)", "1"),
            ("failed -declined", "failed"),
        ] {
            assert_eq!(about_dialect(typed).unwrap().better.unwrap(), better);
        }
        assert!(about_dialect("\"a > b\" -5 in mail").is_none());
    }
}
