//! Reads files as editors on any system save them.

use std::io::{BufReader, Read};

use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

pub(crate) type Decoded<R> = BufReader<DecodeReaderBytes<R, Vec<u8>>>;

/// The input without its byte order mark, and as UTF-8 if the mark says UTF-16. Other bytes pass as they are.
pub(crate) fn decoded<R: Read>(input: R) -> Decoded<R> {
    BufReader::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input))
}
