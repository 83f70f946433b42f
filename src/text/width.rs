//! Truncates and pads text. Widths are in terminal cells, not bytes or characters: a character can fill two cells.

use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

pub fn width(text: &str) -> usize {
    text.width()
}

/// Fits text into `cells`: pads it on the right, or cuts off its end.
pub fn fit(text: &str, cells: usize) -> String {
    if width(text) <= cells {
        return pad(text, cells);
    }
    if cells == 0 {
        return String::new();
    }
    let head = take(text.graphemes(true), cells - 1);
    pad(&format!("{head}…"), cells)
}

/// Fits text into `cells` by cutting out the middle, because worker and host names often differ only at the end.
pub fn fit_middle(text: &str, cells: usize) -> String {
    if width(text) <= cells {
        return pad(text, cells);
    }
    if cells < 5 {
        return fit(text, cells);
    }
    let tail_cells = (cells - 1) / 2;
    let head = take(text.graphemes(true), cells - 1 - tail_cells);
    let tail: String = {
        let back = take(text.graphemes(true).rev(), tail_cells);
        back.graphemes(true).rev().collect()
    };
    pad(&format!("{head}…{tail}"), cells)
}

pub fn pad_left(text: &str, cells: usize) -> String {
    format!("{}{text}", " ".repeat(cells.saturating_sub(width(text))))
}

fn pad(text: &str, cells: usize) -> String {
    format!("{text}{}", " ".repeat(cells.saturating_sub(width(text))))
}

/// Takes as many graphemes as fit into `cells`.
fn take<'a>(graphemes: impl Iterator<Item = &'a str>, cells: usize) -> String {
    let mut out = String::new();
    let mut used = 0;
    for g in graphemes {
        let w = width(g);
        if used + w > cells {
            break;
        }
        used += w;
        out.push_str(g);
    }
    out
}

/// Wraps text with a hanging indent: the first line starts with `head`, and the rest are indented by its width.
pub fn hang(head: &str, text: &str, cells: usize) -> String {
    let indent = " ".repeat(width(head));
    let rows = wrap(text, cells.saturating_sub(width(head)));
    rows.iter()
        .enumerate()
        .map(|(i, row)| format!("{}{row}\n", if i == 0 { head } else { &indent }))
        .collect()
}

/// Wraps text at spaces. Only words that are too long for a line are broken.
pub fn wrap(text: &str, cells: usize) -> Vec<String> {
    let cells = cells.max(1);
    let mut out = Vec::new();
    for raw in text.lines() {
        let mut row = String::new();
        let indent: String = raw.chars().take_while(|c| *c == ' ').collect();
        let indent = if width(&indent) < cells / 2 { indent } else { String::new() };
        for word in raw.split(' ').filter(|w| !w.is_empty()) {
            let gap = usize::from(!row.is_empty());
            if width(&row) + gap + width(word) <= cells && !row.is_empty() {
                row.push(' ');
                row.push_str(word);
                continue;
            }
            if !row.is_empty() {
                out.push(std::mem::take(&mut row));
            }
            row.push_str(&indent);
            if width(&row) + width(word) <= cells {
                row.push_str(word);
                continue;
            }
            for g in word.graphemes(true) {
                if width(&row) + width(g) > cells && !row.is_empty() {
                    out.push(std::mem::take(&mut row));
                }
                row.push_str(g);
            }
        }
        out.push(row);
    }
    out
}
