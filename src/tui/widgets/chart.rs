//! Bars, sparklines, and their scales.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

/// The next round number at or above `v`: 1, 2, 3, 4, 6 or 8 times a power of ten, at least 1.
fn round_up(v: f64) -> f64 {
    if !v.is_finite() || v <= 1.0 {
        return 1.0;
    }
    let power = 10f64.powf(v.log10().floor());
    [1.0, 2.0, 3.0, 4.0, 6.0, 8.0, 10.0].into_iter().map(|m| m * power).find(|n| *n >= v).unwrap_or(v)
}

/// The axis maximum. Rare peaks may exceed it, so that they don't flatten the rest. The newest value always fits.
pub(in crate::tui) fn scale(columns: &[Option<f64>]) -> f64 {
    let mut known: Vec<f64> = columns.iter().flatten().copied().collect();
    let Some(newest) = known.last().copied() else { return 1.0 };
    known.sort_by(f64::total_cmp);
    let usual = known[(known.len() - 1) * 95 / 100].max(newest);
    let most = known[known.len() - 1];
    round_up(if usual > 0.0 && most > 2.0 * usual { usual } else { most })
}

const BLOCKS: [&str; 8] = ["▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];

/// One column of a graph.
#[derive(Clone, Copy)]
pub(in crate::tui) struct Bar {
    /// Its height as a share of the scale, with the failures on top.
    pub share: f64,
    /// The share of the bar that has failed.
    pub failed: f64,
    pub style: Style,
}

/// Failures where there's no colour.
const FAILED_BLOCK: &str = "▒";

impl Bar {
    /// The bar's cell in one line of a graph, counted from below. `None` above the bar.
    ///
    /// A bar stays clear of the line above. Zero is the lowest bar, and any other value is higher. A cell has only two colours,
    /// so where the successes and the failures both end in it, it takes the look that's nearest to the truth.
    pub(in crate::tui) fn cell(
        self,
        line: u16,
        lines: u16,
        failure: Style,
    ) -> Option<(&'static str, Style)> {
        let full = BLOCKS.len();
        let most = usize::from(lines) * full - 2;
        let eighths =
            ((self.share * most as f64).round() as usize).clamp(if self.share > 0.0 { 2 } else { 1 }, most);
        let below = usize::from(line) * full;
        let own = eighths.checked_sub(below).filter(|own| *own > 0)?.min(full);
        let good = (eighths as f64 * (1.0 - self.failed) - below as f64).clamp(0.0, own as f64);
        let (bad, empty) = (own as f64 - good, (full - own) as f64);
        let rounded = good.round() as usize;
        Some(match failure.fg {
            Some(red) if (1..own).contains(&rounded) && empty < good.min(bad) => {
                (BLOCKS[rounded - 1], self.style.bg(red))
            }
            Some(_) if bad > good => (BLOCKS[own - 1], failure),
            None if bad > good => (FAILED_BLOCK, failure),
            _ => (BLOCKS[own - 1], self.style),
        })
    }
}

/// Draws a bar in each column of `area`. A column without one stays blank. In a tall graph, a bar beyond the scale ends in an arrow.
pub(in crate::tui) fn draw_bars(buf: &mut Buffer, area: Rect, bars: &[Option<Bar>], failure: Style) {
    let area = area.intersection(buf.area);
    for (x, bar) in (area.left()..area.right()).zip(bars) {
        let Some(bar) = bar else { continue };
        for line in 0..area.height {
            let Some((symbol, style)) = bar.cell(line, area.height, failure) else { break };
            buf[(x, area.bottom() - 1 - line)].set_symbol(symbol).set_style(style);
        }
        if bar.share > 1.0 && area.height > 1 {
            buf[(x, area.y)].set_symbol("↑");
        }
    }
}

/// One character per column, blank for a missing value. `full` must be positive and at least the largest value.
pub(in crate::tui) fn spark(columns: &[Option<f64>], full: f64) -> String {
    let block = |v: &f64| BLOCKS[((v / full * 6.0).round() as usize).min(6)];
    columns.iter().map(|v| v.as_ref().map_or(" ", block)).collect()
}

#[cfg(test)]
mod tests {
    use ratatui::style::Color;

    use super::*;

    #[test]
    fn the_axis_ends_at_a_round_number() {
        for (v, want) in [(0.0, 1.0), (1.0, 1.0), (37.0, 40.0), (412.0, 600.0), (1001.0, 2000.0)] {
            assert_eq!(round_up(v), want);
        }
    }

    #[test]
    fn a_rare_peak_does_not_flatten_the_rest_but_the_newest_value_always_fits() {
        let with = |at: usize, peak: f64| {
            let mut columns = vec![Some(10.0); 50];
            columns[at] = Some(peak);
            scale(&columns)
        };
        assert_eq!(with(20, 900.0), 10.0);
        assert_eq!(with(20, 18.0), 20.0);
        assert_eq!(with(49, 900.0), 1000.0);
        assert_eq!(scale(&[None, Some(0.0), Some(5.0), Some(0.0)]), 6.0);
        assert_eq!(scale(&[None]), 1.0);
    }

    #[test]
    fn a_gap_is_empty_and_a_zero_is_not() {
        assert_eq!(spark(&[Some(0.0), None, Some(5.0), Some(10.0)], 10.0), "▁ ▄▇");
    }

    /// The eighths of a full bar that look red.
    fn red_eighths(failed: f64, lines: u16) -> usize {
        let bar = Bar { share: 1.0, failed, style: Style::new().fg(Color::Green) };
        let mut red = 0;
        for (symbol, style) in
            (0..lines).filter_map(|line| bar.cell(line, lines, Style::new().fg(Color::Red)))
        {
            let height = BLOCKS.iter().position(|block| *block == symbol).unwrap() + 1;
            red += if style.fg == Some(Color::Red) { height } else { 0 };
            red += if style.bg == Some(Color::Red) { 8 - height } else { 0 };
        }
        red
    }

    #[test]
    fn failures_are_drawn_to_scale() {
        // Four lines have 30 eighths.
        assert_eq!([0.0, 0.01, 0.3, 0.5, 1.0].map(|failed| red_eighths(failed, 4)), [0, 0, 9, 15, 30]);
        assert_eq!([0.01, 0.2, 0.9].map(|failed| red_eighths(failed, 1)), [0, 0, 6]);
    }

    #[test]
    fn without_colour_failures_have_their_own_character() {
        let bar = Bar { share: 1.0, failed: 0.5, style: Style::new() };
        assert_eq!([0, 1].map(|line| bar.cell(line, 2, Style::new()).unwrap().0), ["█", FAILED_BLOCK]);
    }
}
