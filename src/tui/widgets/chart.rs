//! Charts of filled columns, sparklines, and their scales.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::widgets::{Sparkline, SparklineBar, Widget};

use crate::text::pad_left;
use crate::tui::{Role, Ui, paint};

/// Cells for the labels of a scale.
pub(in crate::tui) const SCALE: u16 = 12;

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

/// Draws one bar per value. The axis on the left shows `name` and `top` in its first row. A bar that exceeds
/// `top` ends in a marker. A missing value is left blank, while zero gets a minimal bar.
pub(in crate::tui) fn draw_columns(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    (name, top): (&str, f64),
    columns: &[(Option<f64>, Role)],
) {
    if area.width <= SCALE || area.height == 0 {
        return;
    }
    let short = if top >= 1000.0 { format!("{:.0}k", top / 1e3) } else { format!("{top:.0}") };
    let head = format!("{name:<7}{}┐", pad_left(&short, usize::from(SCALE) - 8));
    for y in area.top()..area.bottom() {
        let text = if y == area.y { head.clone() } else { pad_left("│", usize::from(SCALE)) };
        paint::draw_text(buf, area.x, y, SCALE, &text, ui.style(Role::Dim));
    }
    let plot = Rect { x: area.x + SCALE, width: area.width - SCALE, ..area };
    // the smallest bar is an eighth of a cell
    let (least, most) = (1_000, u64::from(area.height) * 8_000);
    let bar = |(value, role): &(Option<f64>, Role)| {
        let ticks = value.map(|v| ((v / top * most as f64) as u64).clamp(least, most));
        // only columns that warn are bright
        let dim = if matches!(role, Role::Warn | Role::Failed) { Modifier::empty() } else { Modifier::DIM };
        SparklineBar::from(ticks).style(ui.style(*role).add_modifier(dim))
    };
    Sparkline::default().absent_value_symbol(" ").max(most).data(columns.iter().map(bar)).render(plot, buf);
    for (x, (value, _)) in (plot.x..plot.right()).zip(columns) {
        if value.is_some_and(|v| v > top) {
            paint::draw_text(buf, x, plot.y, 1, "↑", ui.style(Role::Accent));
        }
    }
}

const BLOCKS: [&str; 7] = ["▁", "▂", "▃", "▄", "▅", "▆", "▇"];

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
