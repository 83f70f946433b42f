//! Reads errors. The server only cuts them to size. [`crate::text::error`] finds their causes, so that lists, the
//! verdict and a retry all agree on them.

use crate::postgres::fill;
use crate::queue::sql::{LibraryBuilder, Types};
use crate::text::error::{GAP, INNER_MARKS, PYTHON_CHAIN, PYTHON_FRAME};
use crate::text::quote_literal;

/// An error up to this size is read whole. Of a longer one, these many characters are read from each part that counts.
pub(super) const SHORT: u32 = 2_000;
const START: u32 = 1_200;
const END: u32 = 700;
/// An error of more bytes than this is only searched if it starts like a trace or like JSON.
const HUGE: u32 = 100_000;
/// Of an error of more bytes than this, only both ends are searched. A cause may follow thousands of frames.
const SEARCHED: u32 = 1_200_000;
/// JSON up to this many characters is read whole, because any of its fields may count.
const JSON: u32 = 5_000;
/// An error up to this many characters is shown whole. It fits into a cleaned block.
const FULL: u32 = 8_000;
/// Characters that are shown of a longer one.
const FULL_START: u32 = 4_000;
const FULL_END: u32 = 3_000;

impl Types {
    /// The parts of an error that decide its cause, wherever they are in it. For [`crate::postgres::Fields::text`].
    pub(in crate::queue) fn error_excerpt(&self, error: &str) -> String {
        let [frame, chain, gap] = [PYTHON_FRAME, PYTHON_CHAIN, GAP].map(literal);
        let last = |text: &str, mark: &str, length: u32| {
            format!(
                "case when strpos({text}, {mark}) > 0 then {mark} || left(split_part({text}, {mark}, -1), {length}) end"
            )
        };
        self.sendable(fill!(
            "errors/excerpt.sql",
            short = SHORT,
            huge = HUGE,
            start = START,
            end = END,
            json = JSON,
            is_one_line = format!("left(e, {START}) !~ ('^[[{{]|' || chr(10))"),
            frame,
            chain,
            gap,
            first_of_chain = last(&format!("split_part(e, {chain}, 1)"), &frame, START),
            last_frame = last("e", &frame, START),
            inner_causes = INNER_MARKS.map(|mark| last("e", &literal(mark), END)).join(",\n      "),
            searched = SEARCHED,
            half = SEARCHED / 2,
            last_half = last_bytes(SEARCHED / 2),
            error,
            last_part = last_bytes(4 * SHORT)
        ))
    }

    /// An error for people to read. A very long one loses its middle, because a traceback has its exception at the end.
    pub(super) fn full_error(&self, error: &str) -> String {
        let gap = literal(GAP.trim());
        self.sendable(format!(
            "(select case when e is null or length(left(e, {FULL} + 1)) <= {FULL} then e\n    \
             else concat_ws(chr(10), left(e, {FULL_START}), {gap}, right(e, {FULL_END})) end\n   \
             from (select ({error})::text offset 0) pgwake_error(e))"
        ))
    }
}

/// The end of `e`, in whole characters. `right` would count all characters of the text first.
fn last_bytes(bytes: u32) -> String {
    let continuations: String = (0x80..0xc0).map(|byte| format!("{byte:x}")).collect();
    format!(
        "case when getdatabaseencoding() <> 'UTF8' then right(e, {bytes}) else convert_from(ltrim(\
         substr(convert_to(e, 'UTF8'), octet_length(e) - {bytes}), decode('{continuations}', 'hex')), 'UTF8') end"
    )
}

/// A literal on one line, so that indenting a statement doesn't change it.
fn literal(text: &str) -> String {
    if text.contains('\n') { format!("E'{}'", text.replace('\n', "\\n")) } else { quote_literal(text) }
}

impl LibraryBuilder<'_> {
    pub(in crate::queue) fn error(&self) -> &str {
        self.l.job.error.as_deref().unwrap_or("null")
    }
}
