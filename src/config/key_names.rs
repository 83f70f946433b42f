//! Keys of the keyboard, and how the configuration file spells them.

use std::fmt;
use std::str::FromStr;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Key {
    /// A character, upper case with Shift.
    Char(char),
    /// A character with Ctrl, lower case.
    Ctrl(char),
    Enter,
    Esc,
    Tab,
    BackTab,
    Up,
    Down,
    Left,
    Right,
    PageUp,
    PageDown,
    Home,
    End,
    Backspace,
    F(u8),
    /// A character with Alt. It can't be bound: over a slow link, Esc and the next key arrive as this.
    Alt(char),
    /// Any other key. It can't be bound.
    Other,
    /// Only text fields take it.
    Delete,
}

/// Names of special keys. If a key has several names, all are accepted and the first is displayed.
const NAMES: [(Key, &str); 18] = [
    (Key::Char(' '), "space"),
    (Key::Enter, "Enter"),
    (Key::Esc, "Esc"),
    (Key::Tab, "Tab"),
    (Key::BackTab, "Shift-Tab"),
    (Key::Up, "↑"),
    (Key::Up, "Up"),
    (Key::Down, "↓"),
    (Key::Down, "Down"),
    (Key::Left, "←"),
    (Key::Left, "Left"),
    (Key::Right, "→"),
    (Key::Right, "Right"),
    (Key::PageUp, "PgUp"),
    (Key::PageDown, "PgDn"),
    (Key::Home, "Home"),
    (Key::End, "End"),
    (Key::Backspace, "Backspace"),
];

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (NAMES.iter().find(|(key, _)| key == self), self) {
            (Some((_, name)), _) => f.write_str(name),
            (None, Self::Char(c)) => write!(f, "{c}"),
            (None, Self::Ctrl(c)) => write!(f, "Ctrl-{}", c.to_ascii_uppercase()),
            (None, Self::Alt(c)) => write!(f, "Alt-{c}"),
            (None, Self::Other) => f.write_str("that key"),
            (None, Self::F(n)) => write!(f, "F{n}"),
            (None, other) => write!(f, "{other:?}"),
        }
    }
}

impl FromStr for Key {
    type Err = String;

    /// Parses `r`, `R`, `Ctrl-L`, `space`, `Enter`, `PgUp`, `F5`, `Up` or `↑`. Key names are case-insensitive.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Some((key, _)) = NAMES.iter().find(|(_, name)| name.eq_ignore_ascii_case(text)) {
            return Ok(*key);
        }
        let mut chars = text.chars();
        if let (Some(c), None) = (chars.next(), chars.next())
            && !c.is_control()
        {
            return Ok(Self::Char(c));
        }
        let lower = text.to_lowercase();
        let with_ctrl = lower.strip_prefix("ctrl-").map(|rest| rest.chars().collect::<Vec<_>>());
        if let Some([c @ 'a'..='z']) = with_ctrl.as_deref() {
            let same = match c {
                'i' => "Tab",
                'm' | 'j' => "Enter",
                'h' => "Backspace",
                c => return Ok(Self::Ctrl(*c)),
            };
            return Err(format!("terminals send {text} as {same}; write {same}"));
        }
        match lower.strip_prefix('f').and_then(|n| n.parse().ok()) {
            Some(n @ 1..=12) => Ok(Self::F(n)),
            _ => {
                Err(format!("{text:?} isn't a key; write keys like r, R, Ctrl-L, space, Enter, PgUp or F5"))
            }
        }
    }
}
