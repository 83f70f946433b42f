//! Colour arithmetic: contrast, and the nearest of the fixed 256 colours.

use ratatui::style::Color;

/// Black or white, whichever can be read on `bg`.
pub(super) fn readable_on(bg: Color) -> Color {
    match rgb(bg) {
        Some(c) if luminance(c) > 0.18 => Color::Indexed(16),
        _ => Color::Indexed(231),
    }
}

/// Red, green and blue, or `None` if the terminal decides.
pub(in crate::tui) fn rgb(colour: Color) -> Option<(u8, u8, u8)> {
    match colour {
        Color::Rgb(r, g, b) => Some((r, g, b)),
        Color::Indexed(i @ 16..=231) => {
            let i = i - 16;
            let part = |n: u8| if n == 0 { 0 } else { 55 + n * 40 };
            Some((part(i / 36), part(i / 6 % 6), part(i % 6)))
        }
        Color::Indexed(i @ 232..) => {
            let v = 8 + (i - 232) * 10;
            Some((v, v, v))
        }
        // the first 16 colours depend on the terminal; these are common values
        Color::Black | Color::Indexed(0) => Some((0, 0, 0)),
        Color::Red | Color::Indexed(1) => Some((205, 0, 0)),
        Color::Green | Color::Indexed(2) => Some((0, 205, 0)),
        Color::Yellow | Color::Indexed(3) => Some((205, 205, 0)),
        Color::Blue | Color::Indexed(4) => Some((0, 0, 238)),
        Color::Magenta | Color::Indexed(5) => Some((205, 0, 205)),
        Color::Cyan | Color::Indexed(6) => Some((0, 205, 205)),
        Color::White | Color::Gray | Color::Indexed(7 | 15) => Some((229, 229, 229)),
        Color::DarkGray | Color::Indexed(8) => Some((127, 127, 127)),
        Color::LightRed | Color::Indexed(9) => Some((255, 0, 0)),
        Color::LightGreen | Color::Indexed(10) => Some((0, 255, 0)),
        Color::LightYellow | Color::Indexed(11) => Some((255, 255, 0)),
        Color::LightBlue | Color::Indexed(12) => Some((92, 92, 255)),
        Color::LightMagenta | Color::Indexed(13) => Some((255, 0, 255)),
        Color::LightCyan | Color::Indexed(14) => Some((0, 255, 255)),
        Color::Reset => None,
    }
}

/// Relative luminance, 0–1.
pub(super) fn luminance((r, g, b): (u8, u8, u8)) -> f64 {
    let part = |c: u8| {
        let c = f64::from(c) / 255.0;
        if c <= 0.04045 { c / 12.92 } else { ((c + 0.055) / 1.055).powf(2.4) }
    };
    0.2126 * part(r) + 0.7152 * part(g) + 0.0722 * part(b)
}

/// Whether text in this colour can be made out at all. The built-in themes have more contrast than that.
pub(super) fn is_legible(fg: Color, bg: Color) -> bool {
    contrast(fg, bg).is_none_or(|contrast| contrast >= 3.0)
}

pub(super) fn contrast(a: Color, b: Color) -> Option<f64> {
    let (a, b) = (luminance(rgb(a)?), luminance(rgb(b)?));
    Some((a.max(b) + 0.05) / (a.min(b) + 0.05))
}

/// The nearest of the fixed 256 colours.
pub(super) fn nearest(colour: Color) -> Color {
    let Color::Rgb(r, g, b) = colour else { return colour };
    let distance = |i: u8| {
        let Some((x, y, z)) = rgb(Color::Indexed(i)) else { return i32::MAX };
        let d = |a: u8, b: u8| (i32::from(a) - i32::from(b)).pow(2);
        d(r, x) + d(g, y) + d(b, z)
    };
    (16..=255).min_by_key(|i| distance(*i)).map_or(colour, Color::Indexed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_of_the_fixed_colours_is_found() {
        assert_eq!(nearest(Color::Rgb(255, 0, 0)), Color::Indexed(196));
        assert_eq!(nearest(Color::Rgb(8, 8, 8)), Color::Indexed(232));
        assert_eq!(nearest(Color::Red), Color::Red);
    }

    #[test]
    fn contrast_lies_between_one_and_twenty_one() {
        let (black, white) = (Color::Rgb(0, 0, 0), Color::Rgb(255, 255, 255));
        assert_eq!(contrast(black, white), Some(21.0));
        assert_eq!(contrast(white, white), Some(1.0));
        assert_eq!(contrast(Color::Reset, white), None);
    }
}
