//! The lines of a recording, read as far as somebody has asked for them.
//!
//! The input may be a pipe or UTF-16, so it's read only once. Its lines are kept in compressed blocks.

use std::io::{self, BufRead, Read};

use lz4_flex::block::{compress_prepend_size, decompress_size_prepended};

/// Longest line that is read, in bytes. No sample is that long.
const MAX_LINE: u64 = 64 << 20;
/// A block ends with the line that takes it beyond this many bytes.
const BLOCK: usize = 256 << 10;

pub(super) struct Tape<'a> {
    /// `None` after its end.
    input: Option<Box<dyn BufRead + 'a>>,
    blocks: Vec<Box<[u8]>>,
    /// Why the input has ended early.
    pub error: Option<io::Error>,
}

impl<'a> Tape<'a> {
    pub(super) fn new(input: impl BufRead + 'a) -> Self {
        Self { input: Some(Box::new(input)), blocks: Vec::new(), error: None }
    }

    /// Whole lines, each with its line break. `None` after the last block. None can be skipped on the way forward.
    pub(super) fn block(&mut self, number: usize) -> Option<Vec<u8>> {
        if let Some(packed) = self.blocks.get(number) {
            return decompress_size_prepended(packed).ok();
        }
        let mut block = Vec::new();
        while block.len() < BLOCK
            && let Some(input) = &mut self.input
        {
            match next_line(input) {
                Ok(Some(line)) => {
                    block.extend(line);
                    block.push(b'\n');
                }
                end => (self.input, self.error) = (None, end.err()),
            }
        }
        if block.is_empty() {
            return None;
        }
        self.blocks.push(compress_prepend_size(&block).as_slice().into());
        Some(block)
    }
}

/// Reads a line, but no more than [`MAX_LINE`] bytes of it.
pub(super) fn next_line(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    if input.by_ref().take(MAX_LINE).read_until(b'\n', &mut line)? == 0 {
        return Ok(None);
    }
    if line.last() == Some(&b'\n') {
        line.pop();
    }
    Ok(Some(line))
}
