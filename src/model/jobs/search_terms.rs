//! The words of a search, and what each asks for. Its times have been taken out by `search::parse_search`.

use crate::model::JobState::{self, Blocked, Cancelled, Done, Failed, Ready, Running, Scheduled};

const STATE_WORDS: [(&str, &[JobState]); 9] = [
    ("ready available", &[Ready]),
    ("scheduled delayed", &[Scheduled]),
    ("blocked", &[Blocked]),
    ("waiting pending queued", &[Ready, Scheduled, Blocked]),
    (RETRY_WORDS, &[Ready, Scheduled]),
    ("running active executing processing", &[Running]),
    ("failed failures errors errored dead died discarded", &[Failed]),
    ("cancelled canceled", &[Cancelled]),
    ("done completed succeeded successful finished", &[Done]),
];
const RETRY_WORDS: &str = "retrying retryable retries";
/// They're skipped, unless the search has nothing else.
const FILLERS: &str = "job jobs all the of for with in and or that show find";

pub(crate) fn is_one_of(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

/// A job must meet each term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Term {
    /// An id, a part of the type or error, or a whole value. `*` stands for any text.
    Word(String),
    /// A word that may also name the value after it, as in `order 4711`.
    Label(String),
    /// `as_word` is all of it, if it has a colon. Types and errors have those, too.
    Field { name: String, value: String, as_word: Option<String> },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SearchTerms {
    /// A job must be in one of these, if there are any.
    pub states: Vec<JobState>,
    pub has_failed: bool,
    pub terms: Vec<Term>,
}

impl SearchTerms {
    pub(crate) fn parse(text: &str) -> Self {
        let words = split_words(text);
        let has_only_fillers = words.iter().all(|word| is_filler(word));
        let mut all = Self::default();
        for word in words {
            if (is_filler(word) && !has_only_fillers) || all.add_state(word) {
                continue;
            }
            match split_field(word) {
                Some((name, value))
                    if is_one_of(name, "state status is")
                        && all.add_state(usual_state(unquoted(value))) => {}
                Some((name, value)) => all.terms.push(Term::Field {
                    name: name.to_owned(),
                    value: plain_value(value),
                    as_word: word[..word.len() - value.len()].contains(':').then(|| word.to_owned()),
                }),
                None => all.add_word(plain_value(word)),
            }
        }
        for term in std::mem::take(&mut all.terms) {
            if !all.terms.contains(&term) {
                all.terms.push(term);
            }
        }
        all
    }

    fn add_state(&mut self, word: &str) -> bool {
        let Some((_, states)) = STATE_WORDS.iter().find(|(words, _)| is_one_of(word, words)) else {
            return false;
        };
        self.has_failed |= is_one_of(word, RETRY_WORDS);
        self.states.extend(*states);
        self.states.sort();
        self.states.dedup();
        true
    }

    fn add_word(&mut self, word: String) {
        // As in `order id 4711`.
        if looks_like_value(&word)
            && matches!(&self.terms[..], [.., Term::Word(_), Term::Word(last)] if is_one_of(last, "id number"))
        {
            self.terms.pop();
        }
        if looks_like_value(&word)
            && let Some(last) = self.terms.last_mut()
            && let Term::Word(label) = last
            && !looks_like_value(label)
        {
            *last = Term::Label(std::mem::take(label));
        }
        self.terms.push(Term::Word(word));
    }

    /// The id, if the search may ask for nothing else.
    pub(crate) fn only_id(&self) -> Option<&str> {
        let id = match self.terms.as_slice() {
            _ if !self.states.is_empty() => return None,
            [Term::Word(id)] => id,
            [Term::Label(name), Term::Word(id)] | [Term::Field { name, value: id, .. }] if name == "id" => {
                id
            }
            _ => return None,
        };
        Some(after_number_sign(id).unwrap_or(id))
    }
}

/// These words name a state only after `state:`.
fn usual_state(word: &str) -> &str {
    if is_one_of(word, "error fail failure") {
        "failed"
    } else if is_one_of(word, "ok success complete") {
        "done"
    } else {
        word
    }
}

/// A field's value such as `>=90`. Both parts are safe in SQL.
pub(crate) struct Bound<'a> {
    pub sign: &'static str,
    pub number: &'a str,
}

impl<'a> Bound<'a> {
    pub(crate) fn parse(value: &'a str) -> Option<Self> {
        let sign = ["<=", ">=", "<", ">"].into_iter().find(|sign| value.starts_with(sign))?;
        let number = &value[sign.len()..];
        is_number(number).then_some(Self { sign, number })
    }
}

pub(crate) fn is_number(text: &str) -> bool {
    text.parse::<f64>().is_ok() && text.chars().all(|c| c.is_ascii_digit() || "-.".contains(c))
}

pub(crate) fn is_filler(word: &str) -> bool {
    is_one_of(word, FILLERS)
}

pub(crate) fn looks_like_value(word: &str) -> bool {
    word.contains(|c: char| c.is_ascii_digit() || c == '@')
}

/// Spaces divide words, except inside quotes and in `order = 4711` or `order: 4711`.
pub(crate) fn split_words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let (word, after) = rest.split_at(word_length(rest));
        words.push(word);
        rest = after.trim_start();
    }
    words
}

fn word_length(text: &str) -> usize {
    let mut quote = None;
    for (at, c) in text.char_indices() {
        let before = text[..at].trim_end();
        let awaits_value =
            before.strip_suffix(['=', ':']).is_some_and(|name| is_name(unquoted(name.trim_end())));
        if quote == Some(c) {
            quote = None;
        } else if quote.is_some() {
            continue;
        } else if matches!(c, '"' | '\'') && (at == 0 || awaits_value) && text[at + 1..].contains(c) {
            quote = Some(c);
        } else if c.is_whitespace() && !awaits_value && !text[at..].trim_start().starts_with('=') {
            return at;
        }
    }
    text.len()
}

pub(crate) fn is_name(text: &str) -> bool {
    !text.is_empty()
        && !text.starts_with(|c: char| c.is_ascii_digit())
        && text.chars().all(|c| c.is_alphanumeric() || "_-.$@[]".contains(c))
}

/// The name, and the value as it was typed.
pub(crate) fn split_field(word: &str) -> Option<(&str, &str)> {
    let (name, value) = word.split_once(['=', ':'])?;
    let name = unquoted(name.trim());
    let is_path = value.starts_with(':') || value.starts_with("//");
    let value = value.trim_start_matches('=').trim_start();
    (is_name(name) && !is_path && !value.is_empty()).then_some((name, value))
}

pub(crate) fn unquoted(text: &str) -> &str {
    ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote)).unwrap_or(text)
}

/// `@example.com` is the end of an address.
fn plain_value(typed: &str) -> String {
    match typed {
        _ if typed.starts_with('@') => format!("*{typed}*"),
        _ if typed.ends_with('@') => format!("{typed}*"),
        _ => unquoted(typed).to_owned(),
    }
}

/// The number of `#4711`. A job may have it with that sign or without.
pub(crate) fn after_number_sign(value: &str) -> Option<&str> {
    value.strip_prefix('#').filter(|number| number.parse::<u64>().is_ok())
}
