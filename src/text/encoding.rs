//! Turns the bytes of a file into text, as editors on any system save it.

pub(crate) const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";
pub(crate) const IS_UTF16: &str = "this is UTF-16; save it as UTF-8";

/// Whether text that begins with an ASCII character is in UTF-16, with or without a byte order mark.
pub(crate) fn is_utf16(start: &[u8]) -> bool {
    matches!(start, [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..] | [1..=127, 0, ..] | [0, 1..=127, ..])
}

/// Reads UTF-8, and UTF-16 with a byte order mark.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    let utf16 = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, odd) = rest.as_chunks();
        let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
        text.ok().filter(|_| odd.is_empty()).ok_or_else(|| IS_UTF16.to_owned())
    };
    match bytes {
        [0xFF, 0xFE, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ if is_utf16(bytes) => Err(IS_UTF16.to_owned()),
        _ => {
            let bytes = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes);
            str::from_utf8(bytes).map(str::to_owned).map_err(|e| {
                let line = bytes[..e.valid_up_to()].split(|byte| *byte == b'\n').count();
                format!("line {line}: this isn't UTF-8; save it as UTF-8")
            })
        }
    }
}
