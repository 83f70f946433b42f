//! A payload as text. One in `bytea` is decoded if it's UTF-8, and no value makes a statement fail.

use crate::queue::sql::LibraryBuilder;

/// Well-formed UTF-8 without a zero byte, in hexadecimal. See RFC 3629, section 4.
const UTF8: &str = "^(?:0[1-9a-f]|[1-7].|(?:c[2-9a-f]|d.)[89ab].|(?:e0[ab]|ed[89]|e[1-9abcef][89ab]).[89ab].\
                    |(?:f0[9ab]|f[1-3][89ab]|f48).[89ab].[89ab].)*$";

impl LibraryBuilder<'_> {
    /// The payload's column, if that has bytes. A profile's own `convert_from` would fail on a binary value.
    pub(super) fn payload_bytes(&self) -> Option<&str> {
        let payload = self.l.job.payload.as_deref()?;
        let converted = payload.strip_prefix("convert_from(").and_then(|it| it.strip_suffix(", 'UTF8')"));
        let column = converted.unwrap_or(payload);
        Self::is_one_of(column, &self.types.bytes).then_some(column)
    }

    /// Null for a binary value.
    pub(in crate::queue) fn decoded_payload(&self) -> Option<String> {
        let Some(bytes) = self.payload_bytes() else { return self.l.job.payload.clone() };
        // The first case is a quick way for plain ASCII. Another server encoding may lack a character.
        Some(format!(
            "case when octet_length(encode({bytes}, 'escape')) = octet_length({bytes}) then encode({bytes}, 'escape') \
             when encode({bytes}, 'hex') ~ case when current_setting('server_encoding') in ('UTF8', 'SQL_ASCII') \
             then '{UTF8}' else '^(?:0[1-9a-f]|[1-7].)*$' end then convert_from({bytes}, 'UTF8') end"
        ))
    }

    /// A binary value keeps its ASCII, so that JSON behind a header is found.
    pub(in crate::queue) fn searched_payload(&self) -> Option<String> {
        let decoded = self.decoded_payload()?;
        let Some(bytes) = self.payload_bytes() else { return Some(decoded) };
        Some(format!("coalesce({decoded}, encode({bytes}, 'escape'))"))
    }

    /// A binary value looks as it does in psql.
    pub(super) fn shown_payload(&self) -> Option<String> {
        let decoded = self.decoded_payload()?;
        let Some(bytes) = self.payload_bytes() else { return Some(decoded) };
        Some(format!("coalesce({decoded}, {bytes}::text)"))
    }
}
