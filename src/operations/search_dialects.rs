//! What people bring to a search from SQL, mail programs and log viewers. Some of it is translated, and the rest gets advice.

use crate::model::search_terms::{is_filler, is_one_of, split_field, split_words, unquoted};
use crate::text::clean;

/// The same search in our own words.
pub(super) fn translate(text: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    let mut typed = split_words(text).into_iter().peekable();
    while let Some(word) = typed.next() {
        if is_one_of(word, "like ilike")
            && let Some(name) = words.last_mut()
            && let Some(pattern) = typed.next_if(|next| next.contains('%') || next.starts_with('\''))
        {
            *name += &format!("={}", pattern.replace('%', "*"));
        } else if !(words.is_empty() && typed.peek().is_some() && is_one_of(word, "where")) {
            words.push(translate_word(word));
        }
    }
    words.join(" ")
}

fn translate_word(word: &str) -> String {
    if word.starts_with(['"', '\'']) {
        return word.to_owned();
    }
    if word.contains("->") && word.contains('\'') {
        let (path, value) = word.split_at(word.find('=').unwrap_or(word.len()));
        return path.replace("->>", ".").replace("->", ".").replace('\'', "") + value;
    }
    if word.len() > 2 && word.starts_with('%') && word.ends_with('%') {
        return word.replace('%', "*");
    }
    match split_field(word) {
        Some((name, value)) if is_one_of(name, "newer_than newer last") && is_age(value) => {
            format!("since:{value}")
        }
        Some((name, value)) if is_one_of(name, "older_than older") && is_age(value) => {
            format!("before:{value}")
        }
        // With `=`, the sign is part of the name, as in `@class=Mail`.
        Some((name, _)) if name.len() > 1 && word[name.len()..].starts_with(':') => {
            word.strip_prefix('@').unwrap_or(word).to_owned()
        }
        _ => word.to_owned(),
    }
}

fn is_age(text: &str) -> bool {
    text.strip_suffix(['s', 'm', 'h', 'd', 'w']).is_some_and(|number| number.parse::<u32>().is_ok())
}

/// For a search that has found nothing, if it asks for something that no search can do.
pub(super) fn advice(text: &str) -> Option<String> {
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
        if is_compared || word.contains(['<', '>']) {
            let is_sign = |c: char| "<>=:".contains(c);
            let (name, value) =
                if is_compared { ("", "") } else { word.split_once(is_sign).unwrap_or_default() };
            let name = if name.is_empty() { before.last().copied().unwrap_or("attempts") } else { name };
            let value = Some(value.trim_matches(is_sign)).filter(|value| !value.is_empty()).unwrap_or(next);
            return Some(match value.parse::<f64>() {
                Ok(_) => instead("a search finds only equal values", &[&format!("{name}={value}")]),
                Err(_) => {
                    "a search can't compare; write a time as last 2 hours, since 3:00 or before yesterday"
                        .to_owned()
                }
            });
        }
    }
    None
}

fn instead(why: &str, words: &[&str]) -> String {
    let words: Vec<&str> = words.iter().copied().filter(|word| !is_filler(word)).collect();
    let text = if words.is_empty() { "failed waiting running".to_owned() } else { words.join(" ") };
    format!("{why}; try: {}", clean(&text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_dialects_are_translated() {
        for (typed, ours) in [
            ("where error LIKE '%timeout%'", "error='*timeout*'"),
            ("payload->'customer'->>'id'='7'", "payload.customer.id='7'"),
            ("@order:4711 newer_than:1h", "order:4711 since:1h"),
            (
                "@class=Mail @example.com last:Smith looks like this",
                "@class=Mail @example.com last:Smith looks like this",
            ),
        ] {
            assert_eq!(translate(typed), ours);
        }
    }

    #[test]
    fn what_no_search_can_do_gets_a_text_that_works() {
        for (typed, better) in [
            ("failed AND (timeout OR declined)", "failed timeout"),
            ("order_id IN (1, 2)", "1"),
            ("failed -declined", "failed"),
            ("amount:>90", "amount=90"),
            ("amount between 20 and 25", "amount=20"),
        ] {
            assert_eq!(advice(typed).unwrap().split_once("try: ").unwrap().1, better);
        }
        assert_eq!(advice("\"a > b\" -5 in mail"), None);
    }
}
