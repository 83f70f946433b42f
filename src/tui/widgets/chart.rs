//! Bars, sparklines, and their scales.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use crate::tui::paint;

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

/// Draws a bar that fills `share` of its column, but stays clear of the line above. Zero is the lowest bar, and any
/// other value is higher. In a tall column, a bar beyond the scale ends in an arrow.
pub(in crate::tui) fn draw_bar(buf: &mut Buffer, column: Rect, share: f64, style: Style) {
    let most = usize::from(column.height) * BLOCKS.len() - 2;
    let least = if share > 0.0 { 2 } else { 1 };
    let mut eighths = ((share * most as f64).round() as usize).clamp(least, most);
    for y in (column.top()..column.bottom()).rev() {
        let own = eighths.min(BLOCKS.len());
        if own > 0 {
            paint::draw_text(buf, column.x, y, 1, BLOCKS[own - 1], style);
        }
        eighths -= own;
    }
    if share > 1.0 && column.height > 1 {
        paint::draw_text(buf, column.x, column.y, 1, "↑", style);
    }
}

/// One character per column, blank for a missing value. `full` must be positive and at least the largest value.
pub(in crate::tui) fn spark(columns: &[Option<f64>], full: f64) -> String {
    let block = |v: &f64| BLOCKS[((v / full * 6.0).round() as usize).min(6)];
    columns.iter().map(|v| v.as_ref().map_or(" ", block)).collect()
}

#[cfg(test)]
mod tests {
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
}
