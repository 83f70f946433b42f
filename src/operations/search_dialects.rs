//! What people bring to a search from SQL, mail programs and log viewers. Some of it is translated, and the rest gets advice.

use crate::model::search_terms::{
    Bound, SearchTerms, is_filler, is_name, is_number, is_one_of, split_field, split_words, unquoted,
};
use crate::text::clean;

/// The same search in our own words.
pub(super) fn translate(text: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    let typed = split_words(text);
    let mut rest = typed.as_slice();
    if let [first, others @ ..] = rest
        && !others.is_empty()
        && is_one_of(first, "where")
    {
        rest = others;
    }
    loop {
        rest = match rest {
            [] => return words.join(" "),
            [name, like, pattern, after @ ..]
                if is_one_of(like, "like ilike") && pattern.contains(['%', '\'']) =>
            {
                words.push(format!("{}={}", translate_word(name), pattern.replace('%', "*")));
                after
            }
            [name, between, low, and, high, after @ ..]
                if is_one_of(between, "between")
                    && is_one_of(and, "and")
                    && is_number(low)
                    && is_number(high)
                    && is_field(name) =>
            {
                words.push(format!("{name}=>={low} {name}=<={high}"));
                after
            }
            [name, sign, number, after @ ..]
                if is_one_of(sign, "< <= > >= over above under below")
                    && is_number(number)
                    && is_field(name) =>
            {
                let sign = if is_one_of(sign, "over above") {
                    ">"
                } else if is_one_of(sign, "under below") {
                    "<"
                } else {
                    sign
                };
                words.push(format!("{name}={sign}{number}"));
                after
            }
            // Errors spell it in both ways.
            [timed, out, after @ ..] if is_one_of(timed, "timed") && is_one_of(out, "out") => {
                words.push("time*out".to_owned());
                after
            }
            [word, after @ ..] => {
                words.push(translate_word(word));
                after
            }
        };
    }
}

/// A state isn't, as in `failed between 3 and 4`.
fn is_field(word: &str) -> bool {
    is_name(word) && SearchTerms::parse(word).states.is_empty() && !is_filler(word)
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
    if let Some(at) = word.find(['<', '>'])
        && is_field(&word[..at])
        && Bound::parse(&word[at..]).is_some()
    {
        return format!("{}={}", &word[..at], &word[at..]);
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
        let is_bound = split_field(word)
            .is_some_and(|(name, value)| !name.contains('.') && Bound::parse(value).is_some());
        if is_compared || (word.contains(['<', '>']) && !is_bound) {
            return Some(
                "compare a field without its path to a number, as in amount>90, \
                 and write a time as last 2 hours or since 3:00"
                    .to_owned(),
            );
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
            ("sum>9 sum under 20 n between 1 and 2", "sum=>9 sum=<20 n=>=1 n=<=2"),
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
        ] {
            assert_eq!(advice(typed).unwrap().split_once("try: ").unwrap().1, better);
        }
        assert_eq!(advice("\"a > b\" -5 in mail"), None);
    }
}
