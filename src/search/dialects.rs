//! What people bring to a search from SQL, mail programs and log viewers. What has no translation gets a hint.

use crate::model::jobs::search_terms::{
    Bound, SearchTerms, is_filler, is_name, is_number, is_one_of, split_field, split_words,
};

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
}
