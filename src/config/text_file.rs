//! Reads the text that people save: configuration, profiles, themes, and lists of ids.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::text::decoded;

/// The largest built-in profile has less than 20 KiB.
const MAX_MIB: u64 = 4;

pub(crate) fn read_text(path: &Path) -> io::Result<String> {
    read_all_text(File::open(path)?, MAX_MIB)
}

pub(crate) fn read_all_text(input: impl Read, max_mib: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    if decoded(input).take((max_mib << 20) + 1).read_to_end(&mut bytes)? as u64 > max_mib << 20 {
        return Err(io::Error::other(format!("it's larger than the limit of {max_mib} MiB")));
    }
    String::from_utf8(bytes).map_err(|e| {
        let line = e.as_bytes()[..e.utf8_error().valid_up_to()].split(|byte| *byte == b'\n').count();
        io::Error::other(format!("line {line}: this isn't UTF-8; save it as UTF-8"))
    })
}
