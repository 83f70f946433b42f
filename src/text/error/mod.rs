//! Finds what tells one job's error from another's: the exception, its message, and its codes.
//! Frames don't count, so a deployment that moves a line doesn't start a new cause.
//!
//! Every function takes an error as it's stored, or an excerpt in which [`GAP`] stands for what was left out.
//! None but [`as_stored`] returns a secret, so every error that's shown, logged or recorded passes through here.
//!
//! | in an error | shown as | a worker stores |
//! |---|---|---|
//! | `api_key=…`, `Bearer …`, a password in a URL, a JWT, a key with a known prefix such as `sk_live_` | `…` | `…` |
//! | the key in a webhook's address, a random word of 24 characters or more, the word in `can't read secret: mailgun` | `…` | the text |
//! | a variable's name such as `MAILGUN_KEY`, a class, a UUID, a ULID, an id behind `job` or `id` | the text | the text |

mod codes;
mod json;
mod mask;
mod quotes;
mod secrets;
#[cfg(test)]
mod tests;
mod trace;

pub(crate) use secrets::{hide_secrets, hide_sure_secrets};
pub(crate) use trace::{GAP, INNER_MARKS, PYTHON_CHAIN, PYTHON_FRAME};

use super::clean::{clean, clean_block};
use secrets::{hide_in_cause, hide_in_excerpt};
use trace::Headline;

/// Longest cause, in characters. It's shorter than what `clean` keeps, so a cause can be copied from the output.
const LONGEST: usize = 440;
const CAUSED_BY: &str = ", caused by ";

/// The name of the group that an error belongs to: its headline, with `*` for ids, times and other values that vary.
/// Two jobs have the same cause exactly if this text is the same.
pub(crate) fn cause_of(error: &str) -> String {
    by_hand(join(&read(error), |line| mask::without_values(&one_line(&hide_in_cause(line)))))
}

/// Puts words for the masked name of the person who gave a job up.
fn by_hand(cause: String) -> String {
    cause.strip_prefix("given up by *:").map(|reason| format!("given up by hand:{reason}")).unwrap_or(cause)
}

/// Whether an error has the cause that a person named. The name may have several `*` where a cause has one.
pub(crate) fn has_cause(error: &str, named: &str) -> bool {
    let cause = cause_of(error);
    cause == named || cause == by_hand(mask::merge_stars(named))
}

/// The exception and its message, on one line.
pub(crate) fn headline(error: &str) -> String {
    join(&read(error), |line| one_line(&hide_in_excerpt(line)))
}

/// One line for a list: the headline, or the start of the error if it begins with that.
pub(crate) fn summary(error: &str) -> String {
    let (headline, start) = (headline(error), clean(&hide_in_excerpt(error)));
    if start.starts_with(&headline) { start } else { headline }
}

/// The error with its line breaks, safe to show.
pub(crate) fn in_full(error: &str) -> String {
    clean_block(&hide_in_excerpt(&error.replace("\r\n", "\n")))
}

/// The error with its secrets, for a person who may read the payload. `None` if [`in_full`] hides nothing.
pub(crate) fn as_stored(error: &str) -> Option<String> {
    Some(clean_block(&error.replace("\r\n", "\n"))).filter(|stored| *stored != in_full(error))
}

/// Names the most common cause among errors. If its errors all have one headline, nothing is masked.
pub(crate) fn most_common(errors: &[String]) -> Option<String> {
    let causes: Vec<String> = errors.iter().map(|error| cause_of(error)).collect();
    let jobs = |cause: &&String| causes.iter().filter(|other| other == cause).count();
    let cause = causes.iter().rev().filter(|cause| !cause.is_empty()).max_by_key(jobs)?;
    let mut headlines = errors.iter().zip(&causes).filter(|(_, of)| *of == cause).map(|(e, _)| headline(e));
    let first = headlines.next()?;
    Some(if headlines.all(|other| other == first) { first } else { cause.clone() })
}

fn read(error: &str) -> Headline {
    json::headline(error).unwrap_or_else(|| trace::headline(error))
}

fn join(headline: &Headline, finish: fn(&str) -> String) -> String {
    let outer = finish(&headline.outer);
    // JavaScript's plain `Error` adds nothing to the same message.
    let is_new = |inner: &String| !outer.contains(inner.strip_prefix("Error: ").unwrap_or(inner));
    let inner = headline.inner.as_deref().map(finish).filter(is_new);
    match inner {
        Some(inner) if inner.contains(&outer) => shorten(&inner, LONGEST),
        Some(inner) => {
            format!("{}{CAUSED_BY}{}", shorten(&outer, LONGEST / 2), shorten(&inner, LONGEST / 2))
        }
        None => shorten(&outer, LONGEST),
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Cleans a line, and cuts out the middle of a long one. The end stays, because a wrapped error has its reason there.
fn shorten(line: &str, most: usize) -> String {
    let chars: Vec<char> = line.chars().collect();
    let part = |chars: &[char]| clean(&chars.iter().collect::<String>());
    if chars.len() <= most {
        return part(&chars);
    }
    format!("{} … {}", part(&chars[..most / 2]), part(&chars[chars.len() - most / 2 + 3..]))
}
