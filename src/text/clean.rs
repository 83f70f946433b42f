//! Replaces control characters and invisible characters with visible marks.
//!
//! Terminals obey control characters wherever they appear, and bidi overrides make one value look like another. They
//! are replaced rather than deleted, so that people see that something was there.

/// Longest line, in characters. The rest is cut off.
const MAX_LINE: usize = 512;

/// Longest block, in characters, such as an error or a payload.
const MAX_BLOCK: usize = 8192;

/// Pairs each character with whether to keep it. A zero-width joiner is kept only where it joins two emoji.
fn check_chars(raw: &str) -> impl Iterator<Item = (char, bool)> {
    let mut before = '\0';
    let mut rest = raw.chars().peekable();
    std::iter::from_fn(move || {
        let c = rest.next()?;
        let stays = match c {
            JOINER => is_emoji(before) && rest.peek().is_some_and(|next| is_emoji(*next)),
            PRESENTATION => is_emoji(before) || matches!(before, '#' | '*' | '0'..='9' | '©' | '®'),
            c => !is_hidden(c),
        };
        before = c;
        Some((c, stays))
    })
}

const JOINER: char = '\u{200d}';
/// Selects the coloured form of a symbol.
const PRESENTATION: char = '\u{fe0f}';

/// A rough test for the symbols that `JOINER` and `PRESENTATION` apply to.
fn is_emoji(c: char) -> bool {
    matches!(c, '\u{2190}'..='\u{2bff}' | '\u{3030}' | '\u{303d}' | '\u{3297}' | '\u{3299}' | '\u{1f000}'..='\u{1faff}')
        || c == PRESENTATION
}

/// Whether text is one line in which a terminal would obey or hide nothing.
pub(crate) fn is_plain(text: &str) -> bool {
    check_chars(text).all(|(c, stays)| stays && !c.is_control())
}

/// Turns text into one safe line of limited length. Any whitespace becomes a single space.
pub fn clean(raw: &str) -> String {
    let mut out = String::with_capacity(raw.len().min(MAX_LINE * 4));
    let mut kept = 0;
    let mut space = false;
    for (c, stays) in check_chars(raw.trim()) {
        if kept >= MAX_LINE {
            out.push('…');
            break;
        }
        if c.is_whitespace() {
            space = true;
            continue;
        }
        if space {
            out.push(' ');
            space = false;
            kept += 1;
        }
        push_visible(&mut out, c, stays);
        kept += 1;
    }
    out
}

/// Makes text safe and keeps its line breaks.
pub fn clean_block(raw: &str) -> String {
    let mut out = String::with_capacity(raw.len().min(MAX_BLOCK * 4));
    for (kept, (c, stays)) in check_chars(raw).enumerate() {
        if kept >= MAX_BLOCK {
            out.push('…');
            break;
        }
        match c {
            '\n' => out.push('\n'),
            '\t' => out.push(' '),
            c => push_visible(&mut out, c, stays),
        }
    }
    out
}

/// Appends `c`, or a visible replacement if a terminal would obey or hide it.
fn push_visible(out: &mut String, c: char, stays: bool) {
    match c {
        // Unicode has pictures of these controls from U+2400.
        '\u{00}'..='\u{1f}' => out.push(char::from_u32(0x2400 + c as u32).unwrap_or('\u{fffd}')),
        '\u{7f}' => out.push('\u{2421}'),
        c if !stays => out.push_str(&format!("<U+{:04X}>", c as u32)),
        c => out.push(c),
    }
}

/// Invisible characters that change how text looks: C1 controls, bidi controls, zero-width marks, line separators, tags,
/// interlinear and object marks, variation selectors. Emoji need U+200D and U+FE0F, see [`check_chars`].
fn is_hidden(c: char) -> bool {
    matches!(c,
        '\u{80}'..='\u{9f}'
        | '\u{ad}'
        | '\u{34f}'
        | '\u{61c}'
        | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}'
        | '\u{180b}'..='\u{180f}'
        | '\u{200b}' | '\u{200c}' | '\u{200e}' | '\u{200f}'
        | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{3164}'
        | '\u{fe00}'..='\u{fe0e}'
        | '\u{feff}' | '\u{ffa0}'
        | '\u{fff0}'..='\u{fffb}'
        | '\u{1bca0}'..='\u{1bca3}' | '\u{1d173}'..='\u{1d17a}'
        | '\u{e0000}'..='\u{e0fff}')
}
