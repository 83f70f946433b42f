//! Decodes the events of a recording on demand. An older recording comes in today's form.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::line::{Parser, parse_times};
use super::older::Completion;
use super::tape::Tape;
use crate::model::{Message, Note, Stamped};

/// The events from some place on, up to the end or the first damaged line. A copy goes on from the same place by itself.
#[derive(Clone)]
pub(crate) struct Events<'a> {
    lines: Lines<'a>,
    parser: Parser,
    completion: Completion,
    has_ended: bool,
    /// The times of the last line.
    last: Option<(u64, DateTime<Utc>)>,
    ends_with_note: bool,
}

#[derive(Clone)]
struct Lines<'a> {
    tape: Rc<RefCell<Tape<'a>>>,
    /// What any copy has found: the number of the first damaged line, and its error.
    damage: Rc<RefCell<Option<(u64, String)>>>,
    blocks_read: usize,
    block: Rc<[u8]>,
    offset: usize,
    /// That of the last line.
    number: u64,
}

impl Lines<'_> {
    /// Parses the next line that isn't empty. `None` at the end, or if the line is damaged.
    fn parse_next<T>(&mut self, parse: impl FnOnce(&[u8]) -> Result<T, String>) -> Option<T> {
        loop {
            self.number += 1;
            if self.offset == self.block.len() {
                let block = self.tape.borrow_mut().block(self.blocks_read);
                let Some(block) = block else {
                    self.note_damage(self.tape.borrow().error.as_ref()?.to_string());
                    return None;
                };
                (self.block, self.offset) = (block.into(), 0);
                self.blocks_read += 1;
            }
            let line = self.block[self.offset..].split(|byte| *byte == b'\n').next()?;
            self.offset += line.len() + 1;
            if !line.trim_ascii().is_empty() {
                return parse(line).map_err(|why| self.note_damage(why)).ok();
            }
        }
    }

    fn note_damage(&self, why: String) {
        let mut damage = self.damage.borrow_mut();
        if damage.as_ref().is_none_or(|(number, _)| self.number <= *number) {
            *damage = Some((self.number, why));
        }
    }
}

impl<'a> Events<'a> {
    pub(super) fn new(tape: Tape<'a>, is_older: bool) -> Self {
        let tape = Rc::new(RefCell::new(tape));
        Self {
            lines: Lines {
                tape,
                damage: Rc::default(),
                blocks_read: 0,
                block: Rc::default(),
                offset: 0,
                number: 1,
            },
            parser: Parser { is_older, ..Parser::default() },
            completion: Completion::default(),
            has_ended: false,
            last: None,
            ends_with_note: false,
        }
    }

    /// If a line is damaged, the last event says so.
    pub(crate) fn ending_with_note(self) -> Self {
        Self { ends_with_note: true, ..self }
    }

    /// For a file that somebody else may have written.
    pub(super) fn cleaned(mut self) -> Self {
        self.parser.cleans = true;
        self
    }

    /// The number and error of the first damaged line, as far as any copy has read.
    pub(crate) fn damage(&self) -> Option<String> {
        self.lines.damage.borrow().as_ref().map(|(number, why)| format!("line {number}: {why}"))
    }

    /// The latest time of any line. It decodes no event, so the events may end sooner.
    pub(crate) fn find_end(&self) -> Duration {
        let (mut lines, mut end_ms) = (self.lines.clone(), 0);
        while let Some(time) = lines.parse_next(parse_times) {
            end_ms = end_ms.max(time.mono_ms);
        }
        Duration::from_millis(end_ms)
    }

    fn read_line(&mut self) {
        match self.lines.parse_next(|line| self.parser.parse_event(line)) {
            Some(Some(parsed)) => {
                self.last = Some((parsed.stamped.mono_ms, parsed.stamped.wall));
                self.completion.push(parsed);
            }
            Some(None) => {}
            None => {
                self.has_ended = true;
                if self.ends_with_note
                    && let Some((mono_ms, wall)) = self.last
                    && let Some(damage) = self.damage()
                {
                    let text = format!("the recording ends here, because the file is damaged: {damage}");
                    self.completion.push(
                        Stamped { mono_ms, wall, event: Message::Note(Note { warn: true, text }) }.into(),
                    );
                }
            }
        }
    }
}

impl Iterator for Events<'_> {
    type Item = Stamped;

    fn next(&mut self) -> Option<Stamped> {
        loop {
            let event = self.completion.pop(self.has_ended);
            if event.is_some() || self.has_ended {
                return event;
            }
            self.read_line();
        }
    }
}
