//! Makes untrusted text safe to show, measures text on a terminal, and formats numbers for people.
//!
//! All text from a database goes through [`clean()`] once, as soon as it's read.

mod apart;
mod clean;
mod encoding;
pub(crate) mod error;
mod format;
mod ident;
mod secret;
mod statement;
mod statement_pattern;
mod time;
mod width;

pub(crate) use apart::fit_apart;
pub(crate) use clean::is_plain;
pub use clean::{clean, clean_block};
pub(crate) use encoding::{Decoded, decoded};
pub(crate) use format::at_most_ago;
pub use format::{age, ago, attempts, bytes_count, count, counted, millis, percent, rate};
pub(crate) use format::{job_name, rough_count, sentence, worker_name};
pub(crate) use ident::{channel_after, shell_command, sql_name, without_line_comments};
pub use ident::{
    channel_problem, printable_sql, qualified, quote_conninfo, quote_ident, quote_literal, quote_shell,
};
pub use secret::{holds_secret, without_secrets};
pub use statement::without_literals;
pub(crate) use statement::{assigned_columns, bare_code, columns_of_row, replace_code};
pub(crate) use statement_pattern::{StatementPattern, StatementWords};
pub(crate) use time::parse_long_time;
pub use time::{keep_text, parse_keep, parse_time, time_text};
pub use width::{fit, fit_middle, hang, pad_left, width, wrap};

use serde_json::Value;

/// `; did you mean interval?`, or nothing if no known word is similar.
pub fn did_you_mean<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    most_similar(word, known).map(|meant| format!("; did you mean {meant}?")).unwrap_or_default()
}

/// `a, b, c`. A long list ends with `and more`.
pub(crate) fn list_names(names: &[&str]) -> String {
    const MOST: usize = 20;
    let more = if names.len() > MOST { ", and more" } else { "" };
    names[..names.len().min(MOST)].join(", ") + more
}

pub(crate) fn most_similar<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let word = word.replace('-', "_").to_lowercase();
    known
        .into_iter()
        // Words of very different length never match. Skipping them avoids slow comparisons with very long input.
        .filter(|k| word.len().abs_diff(k.len()) <= 4)
        .map(|k| (strsim::damerau_levenshtein(&word, &k.replace('-', "_").to_lowercase()), k))
        .filter(|(distance, k)| *distance <= (k.len() / 3).clamp(1, 4))
        .min()
        .map(|(_, k)| k)
}

/// The 64-bit FNV-1a hash. Unlike the hashers of the standard library, it's the same in every release of Rust.
pub(crate) fn fnv1a(text: &str) -> u64 {
    let mix = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, mix)
}

/// Calls `change` on every string in a JSON value, and replaces the string if the result is `Some`.
pub fn change_strings(value: &mut Value, change: &impl Fn(&str) -> Option<String>) {
    match value {
        Value::String(s) => {
            if let Some(new) = change(s) {
                *s = new;
            }
        }
        Value::Array(all) => all.iter_mut().for_each(|v| change_strings(v, change)),
        Value::Object(all) => all.values_mut().for_each(|v| change_strings(v, change)),
        _ => {}
    }
}
