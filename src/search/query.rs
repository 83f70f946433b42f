//! Reads what a person types after `/` or `--find`.

use chrono::{DateTime, TimeDelta, Utc};

use super::dialects::translate;
use super::times::{BadTime, parse_range_at};
use crate::model::jobs::search_terms::{is_filler, is_one_of, split_field, split_words, unquoted};
use crate::model::{JobQuery, Moment};

pub(crate) const MAX_SEARCH_CHARS: usize = 200;
/// As in `between yesterday 3 pm UTC and today 4 am UTC`.
const MOST_WORDS_OF_A_TIME: usize = 10;
const AROUND: TimeDelta = TimeDelta::minutes(15);

type Range = [Option<Moment>; 2];

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BadSearch {
    #[error("give something to find, as in \"failed mail yesterday\" or order=4711")]
    Empty,
    #[error("a search has at most {MAX_SEARCH_CHARS} characters; leave some words out")]
    TooLong,
    #[error("this has two times; give one range, as in 3:00-3:15, or put text in quotes")]
    TwoTimes,
    #[error("give the zone as UTC or as an offset, as in 03:00 +01")]
    NamedZone,
    #[error(transparent)]
    Time(#[from] BadTime),
}

/// The query's text is what's left without the times. `now` is the server's time.
pub(crate) fn parse_search(text: &str, now: DateTime<Utc>) -> Result<JobQuery, BadSearch> {
    if text.chars().count() > MAX_SEARCH_CHARS {
        return Err(BadSearch::TooLong);
    }
    let text = translate(text);
    let words = split_words(&text);
    if words.iter().all(|word| unquoted(word).is_empty()) {
        return Err(BadSearch::Empty);
    }
    let mut others: Vec<&str> = Vec::new();
    let mut range: Range = [None, None];
    let mut is_added = false;
    let mut rest = words.as_slice();
    while let [word, after @ ..] = rest {
        // In an error such as "timeout after 30s", that's no age.
        let is_duration = others.last().is_some_and(|last| is_one_of(last, "after of"));
        let Some((length, found)) = (if is_duration { None } else { leading_time(rest, now)? }) else {
            others.push(word);
            rest = after;
            continue;
        };
        for (end, new) in range.iter_mut().zip(found) {
            if end.is_some() && new.is_some() {
                return Err(BadSearch::TwoTimes);
            }
            *end = end.or(new);
        }
        while others.pop_if(|last| is_filler(last) || is_one_of(last, "on within ended")).is_some() {}
        is_added |= others.pop_if(|last| is_one_of(last, "added created enqueued")).is_some();
        rest = &rest[length..];
        let region = rest.first().and_then(|next| next.split_once('/'));
        if region
            .is_some_and(|(region, _)| is_one_of(region, "Africa America Asia Australia Europe Pacific"))
        {
            return Err(BadSearch::NamedZone);
        }
    }
    let [since, before] = Moment::range(range[0], range[1], now);
    if since.zip(before).is_some_and(|(since, before)| before < since) {
        return Err(BadTime::Reversed.into());
    }
    let query = if others.is_empty() { JobQuery::default() } else { JobQuery::search(&others.join(" ")) };
    Ok(match is_added {
        true => JobQuery { added_since: since, added_before: before, ..query },
        false => JobQuery { ended_since: since, ended_before: before, ..query },
    })
}

/// The longest time that the words start with, and how many words it has.
fn leading_time(words: &[&str], now: DateTime<Utc>) -> Result<Option<(usize, Range)>, BadTime> {
    for length in (1..=words.len().min(MOST_WORDS_OF_A_TIME)).rev() {
        match parse_phrase(&words[..length].join(" "), now) {
            Ok([None, None]) | Err(BadTime::UnknownForm) => {}
            range => return Ok(Some((length, range?))),
        }
    }
    Ok(None)
}

fn parse_phrase(text: &str, now: DateTime<Utc>) -> Result<Range, BadTime> {
    let named = split_field(text).filter(|(name, _)| is_one_of(name, "since after before until"));
    let (first, rest) = named.or(text.split_once(' ')).unwrap_or_default();
    let start = || Ok::<_, BadTime>(parse_range_at(&format!("{rest}.."), now)?[0]);
    match first.to_lowercase().as_str() {
        "last" if rest == "night" => parse_range_at("yesterday 18:00..08:00", now),
        "this" if rest == "morning" => parse_range_at("today 00:00..12:00", now),
        "last" | "past" if is_one_of(rest, "minute hour day week") => {
            parse_range_at(&format!("1 {rest}"), now)
        }
        "last" | "past" | "since" => Ok([start()?, None]),
        "after" if rest.contains([':', '-']) || is_one_of(rest, "yesterday today") => Ok([start()?, None]),
        "before" | "until" => Ok([None, start()?]),
        "from" | "between" => parse_span(rest, now),
        "at" | "around" => {
            let at = start()?.ok_or(BadTime::UnknownForm)?.at(now);
            Ok([at.checked_sub_signed(AROUND), at.checked_add_signed(AROUND)]
                .map(|end| end.map(Moment::At)))
        }
        _ => parse_span(text, now),
    }
}

/// Besides `..`, a dash or a word may stand between the ends.
fn parse_span(text: &str, now: DateTime<Utc>) -> Result<Range, BadTime> {
    let whole = parse_range_at(text, now);
    // In a timestamp from a log, the dash belongs to the zone.
    if whole.is_ok() && (text.contains('T') || text.matches(':').count() > 2) {
        return whole;
    }
    for sign in [" to ", " and ", "–", "-"] {
        for (at, _) in text.match_indices(sign) {
            let first = &text[..at];
            let last = &text[at + sign.len()..];
            let is_offset = first.ends_with(' ') && !last.starts_with(' ');
            if first.is_empty() || last.is_empty() || is_offset {
                continue;
            }
            match parse_range_at(&format!("{first}..{last}"), now) {
                Err(BadTime::UnknownForm) => {}
                Err(_) if matches!(whole, Ok([Some(Moment::At(_)), _])) && first.contains('-') => {}
                range => return range,
            }
        }
    }
    whole
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::jobs::search_terms::{SearchTerms, Term};

    fn now() -> DateTime<Utc> {
        "2026-03-10T12:00:00Z".parse().unwrap()
    }

    #[test]
    fn times_are_read_as_people_write_them() {
        let march = |text: &str| format!("2026-03-{text}:00Z").parse().ok();
        for (text, since, before) in [
            ("3:00-3:15 UTC", "10T03:00", "10T03:15"),
            ("11:50-12:10Z", "10T11:50", "10T12:10"),
            ("3:00 - 3:15 +01", "10T02:00", "10T02:15"),
            ("between 3am and 4am EST", "10T08:00", "10T09:00"),
            ("yesterday UTC", "09T00:00", "10T00:00"),
            ("yesterday 3:00-3:15 UTC", "09T03:00", "09T03:15"),
            ("2026-03-01..2026-03-02 UTC", "01T00:00", "03T00:00"),
            ("2026-03-01T03:00:00-05:00", "01T08:00", ""),
            ("in the last hour", "10T11:00", ""),
            ("since:2h before:1h", "10T10:00", "10T11:00"),
            ("around 03:00Z", "10T02:45", "10T03:15"),
        ] {
            let wanted = JobQuery {
                ended_since: march(since),
                ended_before: march(before),
                ..JobQuery::search("mail")
            };
            assert_eq!(parse_search(&format!("mail {text}"), now()), Ok(wanted), "{text}");
        }
    }

    #[test]
    fn other_text_is_no_time() {
        for text in ["timeout after 30s", "\"yesterday\"", "day=2026-03-01", "4711", "12-3-4", "last"] {
            assert_eq!(parse_search(text, now()), Ok(JobQuery::search(text)), "{text}");
        }
        assert_eq!(parse_search(&"x".repeat(201), now()), Err(BadSearch::TooLong));
        assert_eq!(parse_search("3:15-3:00", now()), Err(BadTime::Reversed.into()));
    }

    #[test]
    fn many_words_are_taken_and_each_counts_once() {
        let letters: String = ('a'..='z').chain('A'..='Z').flat_map(|letter| [letter, ' ']).collect();
        assert!(parse_search(&letters, now()).is_ok());
        let repeated = parse_search(&"a b ".repeat(50), now()).unwrap();
        assert_eq!(SearchTerms::parse(&repeated.text.unwrap()).terms.len(), 2);
    }

    #[test]
    fn any_text_is_read_or_refused_and_quotes_keep_it_whole() {
        let pieces: Vec<&str> =
            " | |'|\"|=|:|..|-|–|+01|3:00|2026-03-01|today|last|at|pm|Z|ö|😀|*|#|@|failed|7|5m|\\"
                .split('|')
                .collect();
        for seed in 0..3_000 {
            let mut random = fastrand::Rng::with_seed(seed);
            let text: String =
                (0..random.usize(1..12)).map(|_| pieces[random.usize(..pieces.len())]).collect();
            assert_eq!(split_words(&text).concat().replace(' ', ""), text.replace(' ', ""), "seed {seed}");
            if let Ok(query) = parse_search(&text, now()) {
                assert_ne!(query, JobQuery::default(), "seed {seed}: {text} would match all jobs");
            }
            let inner = text.replace('"', "x");
            let quoted = parse_search(&format!("\"{inner}\""), now()).unwrap().text.unwrap();
            assert_eq!(SearchTerms::parse(&quoted).terms, [Term::Word(inner)], "seed {seed}");
        }
    }
}
