//! Colour arithmetic: contrast, and the nearest of the fixed 256 colours.

use anstyle::{Ansi256Color, RgbColor};
use anstyle_lossy::palette::WIN10_CONSOLE;
use anstyle_lossy::{rgb_to_xterm, xterm_to_rgb};
use ratatui::style::Color;

/// The first 16 colours, in their order.
#[rustfmt::skip]
const NAMED: [Color; 16] = [
    Color::Black, Color::Red, Color::Green, Color::Yellow, Color::Blue, Color::Magenta, Color::Cyan, Color::Gray,
    Color::DarkGray, Color::LightRed, Color::LightGreen, Color::LightYellow, Color::LightBlue, Color::LightMagenta,
    Color::LightCyan, Color::White,
];

/// Black or white, whichever can be read on `bg`.
pub(super) fn readable_on(bg: Color) -> Color {
    match rgb(bg) {
        Some(c) if luminance(c) > 0.18 => Color::Indexed(16),
        _ => Color::Indexed(231),
    }
}

/// Red, green and blue, or `None` if the terminal decides.
pub(in crate::tui) fn rgb(colour: Color) -> Option<(u8, u8, u8)> {
    let index = match colour {
        Color::Rgb(r, g, b) => return Some((r, g, b)),
        Color::Indexed(index) => index,
        named => u8::try_from(NAMED.iter().position(|known| *known == named)?).ok()?,
    };
    // The first 16 depend on the terminal. VGA's palette would take yellow for a dark colour.
    let RgbColor(r, g, b) = xterm_to_rgb(Ansi256Color(index), WIN10_CONSOLE);
    Some((r, g, b))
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
    Color::Indexed(rgb_to_xterm(RgbColor(r, g, b)).index())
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
