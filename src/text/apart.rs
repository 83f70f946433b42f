//! Shortens a text so that it still differs from similar ones.

use super::width::{fit, width};

/// The fewest cells that a part of the text gets, with its `…`.
const PART: usize = 8;

/// Fits `text` into `cells`. If its start is also that of some of the `others`, the places where they differ are
/// shown after a shorter start: `HTTPError: …401 Unauthorized`.
pub(crate) fn fit_apart<'a>(text: &str, others: impl Iterator<Item = &'a str>, cells: usize) -> String {
    if width(text) <= cells || cells < 2 * PART {
        return fit(text, cells);
    }
    let mut forks: Vec<usize> =
        others.filter(|other| *other != text).map(|o| shared_bytes(text, o)).collect();
    forks.sort_unstable();
    forks.dedup();
    let column = |at: usize| width(&text[..at]);
    // One visible digit of a status code is too little to read it.
    if forks.last().is_none_or(|last| column(*last) + PART / 2 < cells) {
        return fit(text, cells);
    }
    let head = (cells / 3).max(PART);
    forks.retain(|at| column(*at) + 1 >= head);
    // Similar texts share their early forks, so the late ones matter most.
    forks.drain(..forks.len().saturating_sub((cells - head) / PART));
    let mut out = fit(text, head);
    for (done, fork) in forks.iter().enumerate() {
        let room = cells.saturating_sub(width(&out)) / (forks.len() - done);
        out += &fit(&text[word_start(text, *fork, room / 2)..], room);
    }
    out
}

fn shared_bytes(text: &str, other: &str) -> usize {
    let mut shared = text.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
    while !text.is_char_boundary(shared) {
        shared -= 1;
    }
    shared
}

/// Where the word at `at` starts, but at most `cells` before `at`.
fn word_start(text: &str, at: usize, cells: usize) -> usize {
    let before = text[..at].char_indices().rev();
    let in_word = before.take_while(|(start, c)| *c != ' ' && width(&text[*start..at]) < cells);
    in_word.last().map_or(at, |(start, _)| start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_with_the_same_start_stay_different_at_every_width() {
        let start = "Faraday::Error: the request to the 支払い service at";
        let all: Vec<String> = ["eu", "us"]
            .into_iter()
            .flat_map(|zone| ["401", "403", "503", "503 twice"].map(|end| (zone, end)))
            .map(|(zone, end)| format!("{start} {zone}.example.com was answered with the status {end}"))
            .collect();
        for cells in 36..130 {
            let rows: std::collections::BTreeSet<String> =
                all.iter().map(|text| fit_apart(text, all.iter().map(String::as_str), cells)).collect();
            assert_eq!(rows.len(), all.len(), "{rows:#?}");
            assert!(rows.iter().all(|row| width(row) == cells && row.starts_with("Faraday")), "{rows:#?}");
        }
    }

    #[test]
    fn a_text_that_differs_early_is_cut_at_its_end() {
        let others = ["KeyError: no such customer in the cache"].into_iter();
        assert_eq!(
            fit_apart("ValueError: no such customer in the cache", others, 20),
            "ValueError: no such…"
        );
    }
}
