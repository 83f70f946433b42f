//! Picks the terminal's answer about its colours out of the keys, whether it's in time or late.
//!
//! crossterm reads `ESC ] 11;rgb:ffff/ffff/ffff BEL` as Alt-], letters and Ctrl-G. The answer may come in pieces. So for a while
//! after the question, whatever may belong to it is held back for a moment.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use crossterm::event::Event;
use tokio::time::timeout_at;

use super::events::Events;
use super::input::message;
use crate::config::keys::Key;
use crate::tui::state::Msg;

/// For this long after the question, an answer is also expected in pieces.
const PIECES_FOR: Duration = Duration::from_secs(5);
/// The longest pause within such an answer. Keys that look like a part of it are this late.
const PAUSE: Duration = Duration::from_millis(100);
/// The longest pause within an answer whose start was seen.
const PAUSE_AFTER_START: Duration = Duration::from_secs(2);
const START: &str = "\x1b]";
const BACKGROUND: &str = "\x1b]11;";
const SIGNS: &str = "\x1b]\x07\\;:/#rg";

/// The terminal's events, without that answer.
pub(crate) struct Input {
    stream: Events,
    sieve: Sieve,
}

impl Input {
    pub(crate) fn new() -> Self {
        Self { stream: Events::new(), sieve: Sieve::default() }
    }

    /// Waits for the colour of the background, which was just asked for. Keys that arrive meanwhile are kept.
    pub(super) async fn answer(&mut self, until: Instant) -> Option<String> {
        self.sieve.pieces_until = Some(until + PIECES_FOR);
        while self.sieve.background.is_none() {
            let event = timeout_at(until.into(), self.stream.next()).await.ok()??.ok()?;
            self.sieve.add(event, Instant::now());
        }
        self.sieve.pieces_until = None;
        self.sieve.background.take()
    }

    /// Makes these events the next ones again.
    pub(super) fn put_back(&mut self, events: Vec<Event>) {
        for event in events.into_iter().rev() {
            self.sieve.passed.push_front(event);
        }
    }

    /// Whether keys have arrived that may still turn out to be the terminal's answer.
    pub(super) fn holds_keys(&self) -> bool {
        !self.sieve.held.is_empty()
    }

    /// No event is lost if the future is dropped.
    pub(crate) async fn next(&mut self) -> Option<io::Result<Event>> {
        loop {
            if let Some(event) = self.sieve.passed.pop_front() {
                return Some(Ok(event));
            }
            let next = match self.sieve.holds_until {
                Some(until) => timeout_at(until.into(), self.stream.next()).await,
                None => Ok(self.stream.next().await),
            };
            match next {
                Ok(Some(Ok(event))) => self.sieve.add(event, Instant::now()),
                Ok(end) => return end,
                Err(_) => self.sieve.stop_holding(),
            }
        }
    }
}

#[derive(Default)]
struct Sieve {
    pieces_until: Option<Instant>,
    held: Vec<Event>,
    /// What the terminal has sent for the held events.
    text: String,
    holds_until: Option<Instant>,
    passed: VecDeque<Event>,

    /// The colour in the last answer about the background.
    background: Option<String>,
}

impl Sieve {
    fn add(&mut self, event: Event, now: Instant) {
        let is_expected = self.text.contains(START) || self.pieces_until.is_some_and(|until| now < until);
        let piece = match piece_of_answer(&event) {
            Some(piece) if is_expected || piece == START => piece,
            _ => {
                self.stop_holding();

                return self.passed.push_back(event);
            }
        };
        // What came before the start was typed. If the answer is cut after its first byte, that byte stays.
        if !self.text.contains(START) && format!("{}{piece}", self.text).ends_with(START) {
            let typed = self.held.len() - usize::from(piece != START);
            self.passed.extend(self.held.drain(..typed));
        }
        self.text += &piece;
        self.held.push(event);
        if ends_answer(&self.text) {
            if let Some((_, colour)) = self.text.rsplit_once(BACKGROUND) {
                self.background = Some(colour.trim_end_matches(['\x07', '\x1b', '\\']).to_owned());
            }
            self.held.clear();
            return self.stop_holding();
        }
        self.holds_until = Some(now + if self.text.contains(START) { PAUSE_AFTER_START } else { PAUSE });
    }

    /// What's held was typed, unless it began as an answer does.
    fn stop_holding(&mut self) {
        if self.text.contains(START) {
            self.held.clear();
        }

        self.passed.extend(self.held.drain(..));
        self.text.clear();
        self.holds_until = None;
    }
}

/// What the terminal has sent, if an answer can contain that.
fn piece_of_answer(event: &Event) -> Option<String> {
    let sent = match message(event.clone())? {
        Msg::Key(Key::Esc) => "\x1b".to_owned(),
        Msg::Key(Key::Ctrl('g')) => "\x07".to_owned(),
        Msg::Key(Key::Alt(c)) => format!("\x1b{c}"),
        Msg::Key(Key::Char(c)) => c.to_string(),
        _ => return None,
    };
    sent.chars().all(|c| c.is_ascii_hexdigit() || SIGNS.contains(c)).then_some(sent)
}

/// A colour ends with BEL or `ESC \`.
fn ends_answer(text: &str) -> bool {
    text.ends_with('\x07') || text.ends_with("\x1b\\")
}

#[cfg(test)]
mod tests {
    use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

    use super::*;

    /// `^` is Alt for the next letter, `E` is Esc, `!` is BEL, and a space is a long pause.
    fn passed(sent: &str, seconds_later: u64) -> String {
        let asked = Instant::now();
        let mut sieve = Sieve { pieces_until: Some(asked + PIECES_FOR), ..Sieve::default() };
        let mut modifiers = KeyModifiers::NONE;
        for c in sent.chars().chain([' ']) {
            let key = match c {
                '^' => {
                    modifiers = KeyModifiers::ALT;
                    continue;
                }
                ' ' => {
                    sieve.stop_holding();
                    continue;
                }
                'E' => KeyEvent::new(KeyCode::Esc, KeyModifiers::NONE),
                '!' => KeyEvent::new(KeyCode::Char('g'), KeyModifiers::CONTROL),
                c => KeyEvent::new(KeyCode::Char(c), std::mem::replace(&mut modifiers, KeyModifiers::NONE)),
            };
            sieve.add(Event::Key(key), asked + Duration::from_secs(seconds_later));
        }
        sieve
            .passed
            .iter()
            .map(|event| event.as_key_event().unwrap().code.as_char().unwrap_or('E'))
            .collect()
    }

    #[test]
    fn an_answer_is_no_key_however_it_is_cut() {
        for answer in
            ["^]10;rgb:0000/0000/0000!^]11;rgb:ffff/ffff/ffff!", "E]11;rgb:1c/1c/1cE\\", "f/fdfd/f6f6^\\"]
        {
            assert_eq!(passed(&format!("3 {answer}rq"), 0), "3rq", "{answer}");
        }
        for seconds_later in [0, 60] {
            assert_eq!(passed("3^]11;rgb:ffff/ffff/ffff^\\r", seconds_later), "3r");
        }
        assert_eq!(passed("3E]11;rgb:ffff/ffff/ffff!r", 0), "3r");
    }

    #[test]
    fn keys_that_look_like_an_answer_keep_their_order() {
        for seconds_later in [0, 60] {
            assert_eq!(passed("2/abc def Eq c 3r", seconds_later), "2/abcdefEqc3r");
        }
    }
}
