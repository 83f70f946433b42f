//! Hides keys in text that leaves the team's screens, such as an error in a report.

use super::error::hide_secrets;
use super::secret::HIDDEN;

/// A word of letters and digits that's at least this long looks like a key.
const KEY_LENGTH: usize = 24;

/// Hides secrets, and also words that only look like keys.
pub(crate) fn without_credentials(text: &str) -> String {
    let is_between = |c: char| !c.is_alphanumeric() && !"_-.+%".contains(c);
    let mut out = String::with_capacity(text.len());
    for piece in hide_secrets(text).split_inclusive(is_between) {
        let word = piece.trim_end_matches(is_between);
        out.extend([if looks_like_key(word) { HIDDEN } else { word }, &piece[word.len()..]]);
    }
    out
}

/// Ids such as UUIDs and host names have shorter parts, and names of classes have no digits.
fn looks_like_key(word: &str) -> bool {
    word.split(['-', '.']).any(|part| {
        let digits = part.chars().filter(char::is_ascii_digit).count();
        part.len() >= KEY_LENGTH && (3..part.len()).contains(&digits)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_go_and_the_rest_stays() {
        for (text, expected) in [
            ("GET /v1?api_key=abc&page=2 failed", "GET /v1?api_key=…&page=2 failed"),
            ("Authorization: Bearer abc.def was refused", "Authorization: Bearer … was refused"),
            (r#"{"access_token": "abc", "status": 401}"#, r#"{"access_token": "…", "status": 401}"#),
            ("bad key k3y_51Hx8aB2cD3eF4gH5iJ6kL7m", "bad key …"),
            ("amqp://app:hunter2@mq/ is down", "amqp://app:…@mq/ is down"),
        ] {
            assert_eq!(without_credentials(text), expected);
        }
        let harmless = "job 0b6f4a1e-77c1-4a0c-9d55-3f2a8c1d9e70: ActiveRecord::ConnectionNotEstablished, token expired";
        assert_eq!(without_credentials(harmless), harmless);
    }
}
