//! Screenshots: draws a buffer as SVG. The same buffer always gives the same bytes.
//!
//! Other converters let the font determine column positions. If the font lacks a glyph, the viewer substitutes a glyph
//! of a different width, and frames fall apart. Here every run of text has a fixed position and width. Frames, bars and
//! symbols are shapes that need no font.

mod glyph;

use std::collections::BTreeMap;
use std::fmt::Write;

use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};

use super::Theme;
use super::state::{App, Msg, update};
use super::theme::rgb;
use crate::model::Now;
use crate::text::width;
use glyph::Brush;

/// Width and height of a cell. Most monospaced fonts are 0.6 times as wide as high.
const CELL: (u32, u32) = (9, 19);
const FONT: u32 = 15;
/// Distance from the top of a cell to the baseline of the text.
const BASE: u32 = 14;
const MARGIN: u32 = 14;

type Rgb = (u8, u8, u8);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Ink {
    colour: Rgb,
    bold: bool,
}

/// SVG fragments, grouped by ink and brush.
type Layers = BTreeMap<(Ink, Brush), String>;

pub fn screen(app: &mut App, size: (u16, u16), now: Now, theme: &Theme) -> Buffer {
    update(app, Msg::Resize(size.0, size.1), now);
    let Ok(mut terminal) = Terminal::new(TestBackend::new(size.0, size.1));
    let Ok(drawn) = terminal.draw(|frame| super::draw_zones(frame, app, now, theme).report_to(app));
    drawn.buffer.clone()
}

/// `buf` as SVG, on the background of `theme`.
pub fn svg(buf: &Buffer, theme: &Theme, title: &str) -> String {
    let ground = rgb(theme.ground()).unwrap_or((0, 0, 0));
    let plain = if theme.is_dark() { (0xd8, 0xd8, 0xd8) } else { (0x24, 0x24, 0x24) };
    let (w, h) = (u32::from(buf.area.width) * CELL.0, u32::from(buf.area.height) * CELL.1);
    let mut grounds = String::new();
    let mut layers = Layers::new();
    for y in 0..buf.area.height {
        row(buf, y, (plain, ground), &mut grounds, &mut layers);
    }
    let mut out = String::new();
    let (full_w, full_h) = (w + 2 * MARGIN, h + 2 * MARGIN);
    let _ = write!(
        out,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{full_w}\" height=\"{full_h}\" \
         viewBox=\"0 0 {full_w} {full_h}\" role=\"img\">\n<title>{}</title>\n\
         <style>svg{{font:{FONT}px 'DejaVu Sans Mono','JetBrains Mono',Menlo,'SF Mono',Consolas,\
         'Liberation Mono','Noto Sans Mono CJK KR',monospace;font-variant-emoji:text}}\
         .b{{font-weight:bold}}.l{{fill:none;stroke-width:1.2}}\
         .d{{fill:none;stroke-width:2.5;stroke-linecap:round}}</style>\n\
         <rect x=\".5\" y=\".5\" width=\"{}\" height=\"{}\" rx=\"8\" fill=\"{}\" stroke=\"{}\"/>\n\
         <g transform=\"translate({MARGIN} {MARGIN})\">\n",
        escape(title),
        full_w - 1,
        full_h - 1,
        hex(ground),
        hex(mix(ground, plain, 0.2)),
    );
    out.push_str(&grounds);
    for ((ink, brush), layer) in &layers {
        write_layer(&mut out, *ink, *brush, layer);
    }
    out.push_str("</g>\n</svg>\n");
    out
}

fn write_layer(out: &mut String, ink: Ink, brush: Brush, layer: &str) {
    let colour = hex(ink.colour);
    let _ = match brush {
        Brush::Shade(share) => {
            writeln!(out, "<path fill=\"{colour}\" fill-opacity=\"{share}\" d=\"{layer}\"/>")
        }
        Brush::Fill => writeln!(out, "<path fill=\"{colour}\" d=\"{layer}\"/>"),
        Brush::Stroke | Brush::Underline => {
            writeln!(out, "<path class=\"l\" stroke=\"{colour}\" d=\"{layer}\"/>")
        }
        Brush::Dots => writeln!(out, "<path class=\"d\" stroke=\"{colour}\" d=\"{layer}\"/>"),
        Brush::Text => {
            let class = if ink.bold { " class=\"b\"" } else { "" };
            writeln!(out, "<g{class} fill=\"{colour}\">\n{layer}</g>")
        }
    };
}

#[derive(Default)]
struct Run {
    from: u16,
    text: String,
}

fn row(buf: &Buffer, y: u16, plain: (Rgb, Rgb), grounds: &mut String, layers: &mut Layers) {
    // first column and colour of the current stretch of background
    let mut ground: Option<(u16, Rgb)> = None;
    let mut run: Option<(Ink, Run)> = None;
    let mut x = 0;
    while x < buf.area.width {
        let cell = &buf[(buf.area.x + x, buf.area.y + y)];
        let cells = (width(cell.symbol()).max(1) as u16).min(buf.area.width - x);
        let (ink, behind, underlined) = looks(cell, plain);
        if ground.is_some_and(|(_, colour)| Some(colour) != behind) {
            end_ground(grounds, ground.take(), x, y);
        }
        if let (None, Some(colour)) = (ground, behind) {
            ground = Some((x, colour));
        }
        if run.as_ref().is_some_and(|(other, _)| *other != ink) {
            end_run(layers, run.take(), y);
        }
        let (left, top) = (u32::from(x) * CELL.0, u32::from(y) * CELL.1);
        if underlined {
            let layer = layers.entry((ink, Brush::Underline)).or_default();
            let _ = write!(layer, "M{left} {}h{}", top + BASE + 3, u32::from(cells) * CELL.0);
        }
        place(cell.symbol(), (x, y, cells), ink, &mut run, layers);
        x += cells;
    }
    end_ground(grounds, ground, x, y);
    end_run(layers, run, y);
}

/// Draws a symbol as a shape, as part of the current text run, or as a separate text element.
fn place(
    symbol: &str,
    (x, y, cells): (u16, u16, u16),
    ink: Ink,
    run: &mut Option<(Ink, Run)>,
    layers: &mut Layers,
) {
    let (left, top) = (u32::from(x) * CELL.0, u32::from(y) * CELL.1);
    let mut chars = symbol.chars();
    let only = chars.next().filter(|_| chars.next().is_none());
    if symbol.trim().is_empty() {
        // two blanks end a run, so that text after a gap can't drift
        match run {
            Some((_, r)) if !r.text.ends_with(' ') => r.text.push(' '),
            _ => end_run(layers, run.take(), y),
        }
    } else if let Some((brush, path)) = only.and_then(|c| glyph::shape(c, left, top)) {
        end_run(layers, run.take(), y);
        let layer = layers.entry((ink, brush)).or_default();
        if brush == Brush::Stroke { join(layer, &path) } else { layer.push_str(&path) }
    } else if symbol.is_ascii() {
        let (_, r) = run.get_or_insert_with(|| (ink, Run { from: x, text: String::new() }));
        r.text.push_str(symbol);
    } else {
        // the glyph may come from any font, so it is centred on its own cells
        end_run(layers, run.take(), y);
        let middle = left * 2 + u32::from(cells) * CELL.0;
        let half = if middle % 2 == 1 { ".5" } else { "" };
        let layer = layers.entry((ink, Brush::Text)).or_default();
        let _ = writeln!(
            layer,
            "<text x=\"{}{half}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
            middle / 2,
            top + BASE,
            escape(symbol)
        );
    }
}

/// Appends a stroke. Adjacent horizontal lines are merged.
fn join(strokes: &mut String, stroke: &str) {
    let straight = |s: &str| -> Option<(u32, String, u32)> {
        let (at, len) = s.strip_prefix('M')?.split_once('h')?;
        let (x, y) = at.split_once(' ')?;
        Some((x.parse().ok()?, y.to_owned(), len.parse().ok()?))
    };
    let start = strokes.rfind('M').unwrap_or(0);
    if let (Some((x1, y1, len)), Some((x2, y2, more))) = (straight(&strokes[start..]), straight(stroke))
        && y1 == y2
        && x1 + len == x2
    {
        strokes.truncate(start);
        let _ = write!(strokes, "M{x1} {y1}h{}", len + more);
    } else {
        strokes.push_str(stroke);
    }
}

fn end_ground(out: &mut String, ground: Option<(u16, Rgb)>, to: u16, y: u16) {
    let Some((from, colour)) = ground else { return };
    let _ = writeln!(
        out,
        "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" fill=\"{}\"/>",
        u32::from(from) * CELL.0,
        u32::from(y) * CELL.1,
        u32::from(to - from) * CELL.0,
        CELL.1,
        hex(colour)
    );
}

fn end_run(layers: &mut Layers, run: Option<(Ink, Run)>, y: u16) {
    let Some((ink, run)) = run else { return };
    let text = run.text.trim_end();
    let _ = writeln!(
        layers.entry((ink, Brush::Text)).or_default(),
        "<text x=\"{}\" y=\"{}\" textLength=\"{}\">{}</text>",
        u32::from(run.from) * CELL.0,
        u32::from(y) * CELL.1 + BASE,
        text.len() as u32 * CELL.0,
        escape(text)
    );
}

/// Ink and background of a cell, and whether it is underlined.
fn looks(cell: &Cell, (plain, ground): (Rgb, Rgb)) -> (Ink, Option<Rgb>, bool) {
    let has = |m| cell.modifier.contains(m);
    let mut colour = rgb(cell.fg).unwrap_or(plain);
    let mut behind = if cell.bg == Color::Reset { None } else { rgb(cell.bg) };
    if has(Modifier::REVERSED) {
        let ink = behind.unwrap_or(ground);
        behind = Some(colour);
        colour = ink;
    }
    if has(Modifier::DIM) {
        colour = mix(behind.unwrap_or(ground), colour, 0.6);
    }
    // a bold space would end a run needlessly
    let blank = cell.symbol().trim().is_empty();
    let ink = Ink { colour, bold: has(Modifier::BOLD) && !blank };
    (ink, behind, has(Modifier::UNDERLINED))
}

/// Blends two colours. A `share` of 0 gives `a`, and 1 gives `b`.
fn mix(a: Rgb, b: Rgb, share: f64) -> Rgb {
    let part = |a: u8, b: u8| (f64::from(a) + (f64::from(b) - f64::from(a)) * share).round() as u8;
    (part(a.0, b.0), part(a.1, b.1), part(a.2, b.2))
}

fn hex((r, g, b): Rgb) -> String {
    format!("#{r:02x}{g:02x}{b:02x}")
}

fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            // not allowed in XML, and invisible
            c if c.is_control() => {}
            '\u{FFFE}' | '\u{FFFF}' => out.push(char::REPLACEMENT_CHARACTER),
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use ratatui::layout::Rect;
    use ratatui::style::Style;

    use super::*;

    fn picture(text: &str) -> String {
        let mut buf = Buffer::empty(Rect::new(0, 0, 20, 1));
        buf.set_string(0, 0, text, Style::new());
        svg(&buf, &Theme::load("dark").unwrap(), "a <title>")
    }

    #[test]
    fn text_is_pinned_to_its_column_and_its_width() {
        let out = picture("ab c   <d>");
        assert!(out.contains("<text x=\"0\" y=\"14\" textLength=\"36\">ab c</text>"), "{out}");
        assert!(out.contains("<text x=\"63\" y=\"14\" textLength=\"27\">&lt;d&gt;</text>"), "{out}");
        assert!(out.contains("<title>a &lt;title&gt;</title>"));
    }

    #[test]
    fn text_after_a_wide_character_keeps_its_column() {
        let out = picture("한a");
        assert!(out.contains("<text x=\"9\" y=\"14\" text-anchor=\"middle\">한</text>"), "{out}");
        assert!(out.contains("<text x=\"18\" y=\"14\" textLength=\"9\">a</text>"), "{out}");
    }
}
