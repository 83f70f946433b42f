//! The editor that all text fields share. A field keeps its text, and a [`Cursor`] changes it.

use tui_input::{Input, InputRequest};

use crate::config::keys::Key;

/// It counts from the end, so it's behind a text that was set without it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cursor {
    chars_after: usize,
}

impl Cursor {
    /// Whether a field has a use for the key.
    pub(crate) fn takes(key: Key) -> bool {
        request(key).is_some()
    }

    /// The text never gets more than `most` characters.
    pub(crate) fn press(&mut self, text: &mut String, key: Key, most: usize) {
        let Some(request) = request(key) else { return };
        self.edit(text, |input| match request {
            InputRequest::InsertChar(c) => insert(input, c, most),
            InputRequest::DeletePrevWord => delete_back_to_a_space(input),
            other => drop(input.handle(other)),
        });
    }

    /// Line breaks and tabs become spaces, and other control characters are left out. So no part of it acts as a key.
    pub(crate) fn paste(&mut self, text: &mut String, pasted: &str, most: usize) {
        let line = pasted.trim_matches(['\r', '\n']).replace("\r\n", " ").replace(['\r', '\n', '\t'], " ");
        self.edit(text, |input| {
            for c in line.chars().filter(|c| !c.is_control()).take(most) {
                insert(input, c, most);
            }
        });
    }

    pub(crate) fn is_at_end(self) -> bool {
        self.chars_after == 0
    }

    /// The number of bytes before the cursor.
    pub(crate) fn place_in(self, text: &str) -> usize {
        text.char_indices().rev().take(self.chars_after).last().map_or(text.len(), |(at, _)| at)
    }

    fn edit(&mut self, text: &mut String, change: impl FnOnce(&mut Input)) {
        let before = text.chars().count().saturating_sub(self.chars_after);
        let mut input = Input::new(std::mem::take(text)).with_cursor(before);
        change(&mut input);
        self.chars_after = input.value().chars().count() - input.cursor();
        *text = input.value_and_reset();
    }
}

/// The keys of a shell.
fn request(key: Key) -> Option<InputRequest> {
    Some(match key {
        Key::Char(c) => InputRequest::InsertChar(c),
        Key::Left | Key::Ctrl('b') => InputRequest::GoToPrevChar,
        Key::Right | Key::Ctrl('f') => InputRequest::GoToNextChar,
        Key::Home | Key::Ctrl('a') => InputRequest::GoToStart,
        Key::End | Key::Ctrl('e') => InputRequest::GoToEnd,
        Key::Backspace | Key::Ctrl('h') => InputRequest::DeletePrevChar,
        Key::Delete => InputRequest::DeleteNextChar,
        Key::Ctrl('w') => InputRequest::DeletePrevWord,
        Key::Ctrl('u') => InputRequest::DeleteFromStart,
        Key::Ctrl('k') => InputRequest::DeleteTillEnd,
        _ => return None,
    })
}

fn insert(input: &mut Input, c: char, most: usize) {
    if input.value().chars().count() < most {
        input.handle(InputRequest::InsertChar(c));
    }
}

/// The library's words also end at punctuation, which would leave the dashes of an option behind.
fn delete_back_to_a_space(input: &mut Input) {
    let before: String = input.value().chars().take(input.cursor()).collect();
    let kept = before.trim_end().trim_end_matches(|c: char| !c.is_whitespace()).chars().count();
    while input.cursor() > kept {
        input.handle(InputRequest::DeletePrevChar);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A bar stands for the cursor.
    fn shown(cursor: Cursor, text: &str) -> String {
        let (before, after) = text.split_at(cursor.place_in(text));
        format!("{before}|{after}")
    }

    #[test]
    fn keys_edit_as_in_a_shell() {
        use Key::*;
        let cases: [(&[Key], &str); 10] = [
            (&[Left, Left, Char('X')], "run --zoX|e\u{308} "),
            (&[Home, Char('X'), Right], "Xr|un --zoe\u{308} "),
            (&[Ctrl('a'), Left, Delete, Ctrl('e'), Right], "un --zoe\u{308} |"),
            (&[Home, End, Backspace, Backspace], "run --zo|"),
            (&[Ctrl('w')], "run |"),
            (&[Left, Left, Ctrl('w')], "run |e\u{308} "),
            (&[Ctrl('u')], "|"),
            (&[Left, Ctrl('u')], "| "),
            (&[Home, Right, Ctrl('k')], "r|"),
            (&[Home, Char('1'), Char('2'), Char('3')], "12|run --zoe\u{308} "),
        ];
        for (keys, wanted) in cases {
            let (mut cursor, mut text) = (Cursor::default(), "run --zoe\u{308} ".to_owned());
            for key in keys {
                cursor.press(&mut text, *key, 13);
            }
            assert_eq!(shown(cursor, &text), wanted, "{keys:?}");
        }
    }

    #[test]
    fn pasted_text_goes_to_the_cursor_and_stays_one_line() {
        let (mut cursor, mut text) = (Cursor::default(), "[]".to_owned());
        cursor.press(&mut text, Key::Left, 99);
        cursor.paste(&mut text, " a  b\r\nc\u{1b}\u{15}\n", 99);
        assert_eq!(shown(cursor, &text), "[ a  b c|]");
    }
}
