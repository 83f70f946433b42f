//! Asks the terminal whether its background is light. The answer arrives among the keys, where `late_answer` picks it out.

use std::io::{self, Write};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use super::Input;

/// Enough for a terminal behind tmux and SSH, and too short to notice.
const PATIENCE: Duration = Duration::from_millis(200);
const QUESTION: &str = "\x1b]11;?\x07";

/// False unless the terminal says so. It asks once in a process. Call it in raw mode, so that the answer isn't echoed.
pub(crate) async fn has_light_background(keys: &mut Input) -> bool {
    static IS_LIGHT: OnceLock<bool> = OnceLock::new();
    if let Some(is_light) = IS_LIGHT.get() {
        return *is_light;
    }
    let mut answer = None;
    if std::env::var("TERM").is_ok_and(|name| may_be_asked(&name)) && ask().is_ok() {
        answer = keys.answer(Instant::now() + PATIENCE).await;
    }
    *IS_LIGHT.get_or_init(|| answer.and_then(|text| is_light(&text)).unwrap_or(false))
}

/// The others would print the question, or pass it on to a terminal that may not be the one in view.
fn may_be_asked(term: &str) -> bool {
    !["dumb", "Eterm", "screen"].contains(&term) && !term.starts_with("screen.")
}

fn ask() -> io::Result<()> {
    let mut out = io::stdout();
    out.write_all(QUESTION.as_bytes())?;
    out.flush()
}

/// `colour` is such as `rgb:ffff/ffff/dddd`, with one to four digits in each part.
fn is_light(colour: &str) -> Option<bool> {
    let (_, parts) = colour.split_once(':')?;
    let mut parts = parts.split('/');
    let mut brightness = 0.0;
    for weight in [0.299, 0.587, 0.114] {
        let digits = parts.next().filter(|digits| (1..=4).contains(&digits.len()))?;
        let full = (1_u32 << (4 * digits.len())) - 1;
        brightness += weight * f64::from(u16::from_str_radix(digits, 16).ok()?) / f64::from(full);
    }
    Some(brightness > 0.5)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_colour_is_light_whatever_the_length_of_its_parts() {
        for (colour, expected) in [
            ("rgb:fdfd/f6f6/e3e3", Some(true)),
            ("rgb:f/f/f", Some(true)),
            ("rgba:ff/ff/ff/cc", Some(true)),
            ("rgb:00ff/00ff/00ff", Some(false)),
            ("rgb:0000/0000/ffff", Some(false)),
            ("rgb:ffff/ffff", None),
            ("?", None),
        ] {
            assert_eq!(super::is_light(colour), expected, "{colour}");
        }
    }
}
