//! Shapes for frames, bars and symbols, so that they need no font.

/// How a layer is drawn. The variants are in drawing order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Brush {
    /// Fills an area at this opacity, such as `.25`.
    Shade(&'static str),
    Fill,
    Stroke,
    /// Dots, drawn as near-zero-length lines with round caps.
    Dots,
    Underline,
    Text,
}

/// SVG path data for `c` in the cell whose top left corner is (x, y), or `None` to leave it to the font. Level and
/// state symbols are shapes because fonts draw them very differently, some as coloured emoji.
pub(super) fn shape(c: char, x: u32, y: u32) -> Option<(Brush, String)> {
    // A cell is 9 by 19 units. Lines sit on half-unit coordinates, which keeps them sharp.
    let (brush, path) = match c {
        // absolute coordinates, so that `join` can merge adjacent segments
        '─' => return Some((Brush::Stroke, format!("M{x} {}.5h9", y + 9))),
        '▁'..='▇' => {
            let high = 2.375 * f64::from(c as u32 - '▁' as u32 + 1);
            return Some((Brush::Fill, format!("M{x} {y}m0 {}h9v{high}h-9z", 19.0 - high)));
        }
        '╭' => (Brush::Stroke, "m9 9.5h-.5q-4 0-4 4v5.5"),
        '╮' => (Brush::Stroke, "m0 9.5h.5q4 0 4 4v5.5"),
        '╰' => (Brush::Stroke, "m9 9.5h-.5q-4 0-4-4v-5.5"),
        '╯' => (Brush::Stroke, "m0 9.5h.5q4 0 4-4v-5.5"),
        '│' => (Brush::Stroke, "m4.5 0v19"),
        '└' => (Brush::Stroke, "m4.5 0v9.5h4.5"),
        '├' => (Brush::Stroke, "m4.5 0v19m0-9.5h4.5"),
        '┤' => (Brush::Stroke, "m4.5 0v19m0-9.5h-4.5"),
        '█' => (Brush::Fill, "h9v19h-9z"),
        '▏' => (Brush::Fill, "h1v19h-1z"),
        '░' => (Brush::Shade(".25"), "h9v19h-9z"),
        '▒' => (Brush::Shade(".5"), "h9v19h-9z"),
        '▓' => (Brush::Shade(".75"), "h9v19h-9z"),
        '✔' => (Brush::Fill, "m2.1 9.2l-1.4 1.6 2.6 3.2h1.3l4.6-9-1.5-.8-3.9 7z"),
        '✖' => (Brush::Fill, "m1.5 5.6l3 3 3-3 1.4 1.4-3 3 3 3-1.4 1.4-3-3-3 3-1.4-1.4 3-3-3-3z"),
        '▲' => (Brush::Fill, "m4.5 5.5l4 8h-8z"),
        '▶' => (Brush::Fill, "m1.2 5.5l7 4.5-7 4.5z"),
        '◆' => (Brush::Fill, "m4.5 5.5l4 4.5-4 4.5-4-4.5z"),
        '●' => (Brush::Fill, "m1.1 9.8a3.4 3.4 0 1 0 6.8 0 3.4 3.4 0 1 0-6.8 0z"),
        '○' => (Brush::Stroke, "m1.5 9.8a3 3 0 1 0 6 0 3 3 0 1 0-6 0z"),
        '↻' => (Brush::Stroke, "m7.1 7.6a3.3 3.3 0 1 0 .9 2.6m-.5-5v2.6h-2.6"),
        '·' => (Brush::Dots, "m4.5 10h.01"),
        _ => return None,
    };
    Some((brush, format!("M{x} {y}{path}")))
}
