//! Themes: a style for each role, read from TOML files.

mod collection;
mod colour;
mod file;
mod role;

pub use collection::Themes;
pub use role::Role;

use std::sync::LazyLock;

use ratatui::buffer::Buffer;
use ratatui::style::{Color, Modifier, Style};

pub(in crate::tui) use colour::rgb;
use colour::{is_legible, nearest, readable_on};
use file::File;

#[derive(Debug, thiserror::Error)]
pub enum ThemeError {
    #[error("no theme is named {name:?}; choose one of: {known}")]
    NoSuch { name: String, known: String },
    #[error("theme {name:?}: {text}")]
    Bad { name: String, text: String },
}

impl ThemeError {
    /// A theme may be missing only because its file has a mistake. `errors` are those of all files.
    pub(crate) fn because_of(self, errors: &[String]) -> Self {
        match self {
            Self::NoSuch { name, .. } if !errors.is_empty() => {
                let text = format!("it isn't among those that could be read; {}", errors.join("; "));
                Self::Bad { name, text: crate::text::clean(&text) }
            }
            other => other,
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Theme {
    name: String,
    styles: [Style; Role::ALL.len()],
    background: Option<Color>,
    /// Whether the background is drawn, or left to the terminal.
    filled: bool,
    ascii: bool,
    mono: bool,
}

impl Theme {
    pub fn load(name: &str) -> Result<Self, ThemeError> {
        static BUILT_IN: LazyLock<Themes> = LazyLock::new(Themes::built_in);
        BUILT_IN.get(name)
    }

    fn from_file(file: &File) -> Result<Self, ThemeError> {
        let colour = |word: &String| {
            let word = file.palette.get(word).unwrap_or(word);
            word.parse::<Color>().map_err(|_| {
                file.bad_word(word, "is neither a colour such as #00FF00 nor a name in the palette")
            })
        };
        let mut styles = [Style::new(); Role::ALL.len()];
        for role in Role::ALL {
            let looks = file
                .roles
                .get(&role)
                .ok_or_else(|| file.bad(format!("the role {} is missing", role.name())))?;
            let mut style = Style::new();
            style.fg = looks.fg.as_ref().map(colour).transpose()?;
            style.bg = looks.bg.as_ref().map(colour).transpose()?;
            for (on, modifier) in [
                (looks.bold, Modifier::BOLD),
                (looks.dim, Modifier::DIM),
                (looks.underlined, Modifier::UNDERLINED),
                (looks.reversed, Modifier::REVERSED),
            ] {
                if on {
                    style = style.add_modifier(modifier);
                }
            }
            styles[role as usize] = style;
        }
        let mut background = file.background.as_ref().map(colour).transpose()?;
        if file.filled == Some(true) && background.is_none() {
            return Err(file.bad("`filled` needs a `background`"));
        }
        let text = styles[Role::Text as usize];
        let text_colour = text.fg.filter(|fg| rgb(*fg).is_some());
        let filled = file.filled.unwrap_or(text_colour.is_some() || text.bg.is_some());
        // A background that's only inherited or meant for checking contrast may not suit the text.
        if filled && file.filled.is_none() {
            let suits = |ground: &Color| text_colour.is_none_or(|fg| is_legible(fg, *ground));
            background = text.bg.or(background.filter(suits)).or(text_colour.map(readable_on));
        }
        // a theme without colours also disables the status line's colour
        let mono = styles.iter().all(|s| s.fg.is_none() && s.bg.is_none());
        let mut theme = Self { name: file.name.clone(), styles, background, filled, ascii: false, mono };
        theme.pair_colours();
        Ok(if filled { theme } else { theme.unfilled() })
    }

    /// Gives a text colour to every role with a background, and a background to a selection with a text colour. The
    /// terminal's own colour for the other half could be anything.
    fn pair_colours(&mut self) {
        let ground = self.ground();
        for style in &mut self.styles {
            style.fg = style.fg.or(style.bg.filter(|bg| rgb(*bg).is_some()).map(readable_on));
        }
        let selection = &mut self.styles[Role::Selection as usize];
        if let Some(fg) = selection.fg.filter(|fg| selection.bg.is_none() && rgb(*fg).is_some()) {
            selection.bg = Some(if is_legible(fg, ground) { ground } else { readable_on(fg) });
        }
    }

    /// Replaces colours with the `mono` theme's bold, dim, underlined and reversed text.
    pub fn without_colour(self) -> Result<Self, ThemeError> {
        Ok(Self { name: self.name, ascii: self.ascii, ..Self::load("mono")? })
    }

    pub fn in_256_colours(mut self) -> Self {
        for style in &mut self.styles {
            style.fg = style.fg.map(nearest);
            style.bg = style.bg.map(nearest);
        }
        self.background = self.background.map(nearest);
        self
    }

    /// Leaves the background to the terminal, and with it the colour of plain text.
    pub fn unfilled(mut self) -> Self {
        let text = self.style(Role::Text).fg;
        for role in [Role::Text, Role::Title] {
            let style = &mut self.styles[role as usize];
            style.fg = style.fg.filter(|fg| style.bg.is_some() || Some(*fg) != text);
        }
        self.filled = false;
        self
    }

    pub fn with_ascii(mut self, ascii: bool) -> Self {
        self.ascii = ascii;
        self
    }

    /// The background the theme was made for, even if it isn't drawn.
    pub fn ground(&self) -> Color {
        self.background.unwrap_or(Color::Black)
    }

    pub fn is_dark(&self) -> bool {
        colour::rgb(self.ground()).is_none_or(|ground| colour::luminance(ground) < 0.2)
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn is_ascii(&self) -> bool {
        self.ascii
    }

    pub fn style(&self, role: Role) -> Style {
        self.styles[role as usize]
    }

    /// The status line's style in the colour configured for the target. `None` means the default style.
    pub fn bar(&self, colour: Option<&str>) -> Option<Style> {
        let bg = colour.and_then(|c| c.parse::<Color>().ok()).filter(|_| !self.mono)?;
        Some(Style::new().bg(bg).fg(readable_on(bg)))
    }

    pub fn fill(&self) -> Option<Color> {
        self.background.filter(|_| self.filled)
    }

    /// Whether text keeps this colour in a selected row. If not, it gets the selection's.
    pub(super) fn keeps_when_selected(&self, fg: Color) -> bool {
        let is_plain = fg == Color::Reset || Some(fg) == self.style(Role::Text).fg;
        !is_plain && self.style(Role::Selection).bg.is_none_or(|bg| is_legible(fg, bg))
    }

    /// Fills in the theme's background and text colour where none is set.
    pub(super) fn fill_background(&self, buf: &mut Buffer) {
        let Some(ground) = self.fill() else { return };
        let text = self.style(Role::Text).fg.filter(|fg| *fg != Color::Reset);
        let text = text.or(rgb(ground).map(|_| readable_on(ground))).unwrap_or(Color::Reset);
        for cell in &mut buf.content {
            if cell.bg == Color::Reset {
                cell.bg = ground;
            }
            if cell.fg == Color::Reset {
                cell.fg = text;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::colour::contrast;
    use super::*;

    fn all() -> Vec<Theme> {
        let themes = Themes::built_in();
        themes.names().map(|n| themes.get(n).unwrap()).collect()
    }

    #[test]
    fn every_text_role_can_be_read_on_its_background() {
        for theme in all() {
            let name = theme.name();
            let ground = theme.background.unwrap();
            // a theme that doesn't fill the background must also be readable on a typical terminal background
            let usual = if theme.is_dark() { Color::Rgb(0, 0, 0) } else { Color::Rgb(255, 255, 255) };
            let grounds = if theme.filled { vec![ground] } else { vec![ground, usual] };
            for role in Role::ALL {
                // borders aren't text
                if matches!(role, Role::Border) {
                    continue;
                }
                let style = theme.style(role);
                let Some(fg) = style.fg else { continue };
                for ground in &grounds {
                    let c = contrast(fg, style.bg.unwrap_or(*ground)).unwrap();
                    assert!(c >= 4.5, "{name}: {role:?} has a contrast of {c:.1}");
                }
                // a selected row keeps its text colours on the selection's background
                if let (None, Some(selected)) = (style.bg, theme.style(Role::Selection).bg) {
                    let c = contrast(fg, selected).unwrap();
                    assert!(c >= 4.5, "{name}: {role:?} has a contrast of {c:.1} when selected");
                }
            }
            // plain text uses the terminal's foreground colour, which may be unreadable on the selection's background
            let selection = theme.style(Role::Selection);
            assert_eq!(selection.fg.is_some(), selection.bg.is_some(), "{name}");
        }
    }

    #[test]
    fn a_bar_of_any_colour_can_be_read() {
        let theme = Theme::load("dark").unwrap();
        for colour in ["red", "#ff8800", "yellow", "201", "blue", "#000000", "white", "green", "52"] {
            let bar = theme.bar(Some(colour)).unwrap();
            if let Some(c) = contrast(bar.fg.unwrap(), bar.bg.unwrap()) {
                assert!(c >= 4.5, "{colour}: {c:.1}");
            }
        }
        assert_eq!(theme.bar(Some("nonsense")), None);
        assert_eq!(theme.bar(None), None);
    }

    #[test]
    fn an_error_in_a_theme_names_the_problem() {
        let add = |text: &str| Themes::built_in().add(text).unwrap_err().to_string();
        let e = Theme::load("solarised").unwrap_err().to_string();
        assert!(e.contains("solarised") && e.contains("dark, light"), "{e}");
        let e = add("name = \"x\"\ninherits = \"dark\"\n[roles]\nwrn = {}");
        assert!(e.contains("wrn"), "{e}");
        let e = add("name = \"x\"\ninherits = \"dark\"\n[roles]\nwarn = { fg = \"gren\" }");
        assert!(e.contains("gren"), "{e}");
        let e = add("name = \"x\"\ncolor = \"red\"");
        assert!(e.contains("line 2") && e.contains("color"), "{e}");
    }

    #[test]
    fn without_colour_there_is_none_and_mono_is_that() {
        let mono = Theme::load("mono").unwrap();
        assert_eq!(mono.bar(Some("red")), None);
        for theme in all() {
            let theme = theme.without_colour().unwrap();
            for role in Role::ALL {
                let style = theme.style(role);
                assert_eq!((style.fg, style.bg), (None, None));
            }
            assert_eq!(theme.bar(Some("red")), None);
            assert_eq!(theme.fill(), None);
        }
    }

    #[test]
    fn in_256_colours_no_other_is_left() {
        for theme in all() {
            let theme = theme.in_256_colours();
            for role in Role::ALL {
                let style = theme.style(role);
                for colour in [style.fg, style.bg, theme.fill()].into_iter().flatten() {
                    assert!(!matches!(colour, Color::Rgb(..)), "{}: {role:?}", theme.name());
                }
            }
        }
    }
}
