//! A terminal emulator that shows only whole frames, as a terminal with synchronized updates does.

use std::num::NonZero;

const BEGIN: &[u8] = b"\x1b[?2026h";
const END: &[u8] = b"\x1b[?2026l";

pub struct Emulator {
    parser: vt100::Parser,
    /// Everything that was written to the terminal.
    raw: Vec<u8>,
    /// The parser has got this many of those bytes.
    shown: usize,
    is_in_frame: bool,
    /// The text of each frame, while somebody asks for them.
    frames: Option<Vec<String>>,
}

/// The parser needs at least one row and one column.
fn cells(n: u16) -> NonZero<u16> {
    NonZero::new(n).unwrap_or(NonZero::<u16>::MIN)
}

impl Emulator {
    pub fn new(cols: u16, rows: u16) -> Self {
        let parser = vt100::Parser::new(cells(rows), cells(cols), 0);
        Self { parser, raw: Vec::new(), shown: 0, is_in_frame: false, frames: None }
    }

    pub fn process(&mut self, bytes: &[u8]) {
        let mut whole = self.shown;
        for byte in bytes {
            self.raw.push(*byte);
            if self.raw.ends_with(BEGIN) {
                self.is_in_frame = true;
            } else if self.raw.ends_with(END) {
                self.is_in_frame = false;
                self.show_until(self.raw.len());
                if let Some(frames) = &mut self.frames {
                    frames.push(self.parser.screen().contents());
                }
            }
            if !self.is_in_frame {
                whole = self.raw.len();
            }
        }
        self.show_until(whole);
    }

    fn show_until(&mut self, end: usize) {
        self.parser.process(&self.raw[self.shown..end]);
        self.shown = end;
    }

    /// The text of each frame since the last call. The first call starts to collect them.
    pub fn take_frames(&mut self) -> Vec<String> {
        self.frames.replace(Vec::new()).unwrap_or_default()
    }

    pub fn stop_collecting_frames(&mut self) {
        self.frames = None;
    }

    pub fn resize(&mut self, cols: u16, rows: u16) {
        self.parser.screen_mut().set_size(cells(rows), cells(cols));
    }

    pub fn screen(&self) -> &vt100::Screen {
        self.parser.screen()
    }

    /// Everything that was written to the terminal, also of a frame that isn't shown yet.
    pub fn raw(&self) -> &[u8] {
        &self.raw
    }
}
