//! Finds out whether the terminal shows colours and UTF-8, and how wide a line is.

use std::io::IsTerminal;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Colours {
    /// Only bold, reversed text and symbols.
    None,
    Fixed256,
    True,
}

/// `NO_COLOR` switches colours off. 24-bit colours need `COLORTERM` or a `-direct` terminal. Otherwise pgwake uses the
/// fixed 256-colour palette, which all terminals support.
pub fn colours(variable: impl Fn(&str) -> Option<String>) -> Colours {
    if variable("NO_COLOR").is_some_and(|v| !v.is_empty()) {
        return Colours::None;
    }
    let is_true = |v: String| v == "truecolor" || v == "24bit";
    let is_direct = |v: String| v.ends_with("-direct");
    if variable("COLORTERM").is_some_and(is_true) || variable("TERM").is_some_and(is_direct) {
        return Colours::True;
    }
    Colours::Fixed256
}

/// Whether the locale is UTF-8. The first of `LC_ALL`, `LC_CTYPE` and `LANG` that isn't empty decides. Without any, the
/// C locale applies, which isn't UTF-8.
pub fn is_utf8(variable: impl Fn(&str) -> Option<String>) -> bool {
    let mut set = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(variable).filter(|v| !v.is_empty());
    set.next().is_some_and(|v| {
        let v = v.to_ascii_lowercase();
        v.contains("utf-8") || v.contains("utf8")
    })
}

pub fn columns() -> Option<usize> {
    if !std::io::stdout().is_terminal() {
        return None;
    }
    crossterm::terminal::size().ok().map(|(columns, _)| usize::from(columns)).filter(|n| *n > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    type Variables = &'static [(&'static str, &'static str)];

    fn variable(set: Variables) -> impl Fn(&str) -> Option<String> {
        move |name| set.iter().find(|(n, _)| *n == name).map(|(_, v)| (*v).to_owned())
    }

    #[test]
    fn no_color_overrides_everything_unless_it_is_empty() {
        let cases: [(Variables, Colours); 6] = [
            (&[], Colours::Fixed256),
            (&[("NO_COLOR", "")], Colours::Fixed256),
            (&[("NO_COLOR", "1"), ("COLORTERM", "truecolor")], Colours::None),
            (&[("COLORTERM", "truecolor")], Colours::True),
            (&[("TERM", "xterm-direct")], Colours::True),
            (&[("TERM", "xterm-256color"), ("COLORTERM", "yes")], Colours::Fixed256),
        ];
        for (set, want) in cases {
            assert_eq!(colours(variable(set)), want, "{set:?}");
        }
    }

    #[test]
    fn the_first_locale_variable_that_is_set_decides() {
        let cases: [(Variables, bool); 7] = [
            (&[], false),
            (&[("LANG", "de_DE.UTF-8")], true),
            (&[("LANG", "C.utf8")], true),
            (&[("LANG", "de_DE.UTF-8"), ("LC_ALL", "C")], false),
            (&[("LC_CTYPE", "en_US.UTF-8"), ("LANG", "C")], true),
            (&[("LC_ALL", ""), ("LANG", "en_US.UTF-8")], true),
            (&[("LANG", "en_US.ISO-8859-1")], false),
        ];
        for (set, want) in cases {
            assert_eq!(is_utf8(variable(set)), want, "{set:?}");
        }
    }
}
