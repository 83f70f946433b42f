//! Hides tokens and keys in text that leaves the team's screens, such as an error in a report.

use super::secret::without_secrets;

const HIDDEN: &str = "…";
/// Parts of the names behind which a secret follows.
const NAMES: [&str; 9] =
    ["token", "secret", "apikey", "api_key", "api-key", "password", "authorization", "cookie", "signature"];
/// A word of letters and digits that's at least this long looks like a key.
const KEY_LENGTH: usize = 24;

/// Hides passwords, the values of tokens and keys, and words that look like keys.
pub(crate) fn without_credentials(text: &str) -> String {
    let text = without_secrets(text);
    let is_in_word = |c: char| c.is_alphanumeric() || "_-.+%".contains(c);
    let (mut out, mut expects_secret) = (String::with_capacity(text.len()), false);
    let mut rest = text.as_str();
    while !rest.is_empty() {
        let (word, after) = rest.split_at(rest.find(|c| !is_in_word(c)).unwrap_or(rest.len()));
        let (gap, after) = after.split_at(after.find(is_in_word).unwrap_or(after.len()));
        let lower = word.to_lowercase();
        let is_scheme = lower == "bearer" || lower == "basic" && expects_secret;
        let is_secret = !is_scheme && (expects_secret || looks_like_key(word));
        out.extend([if is_secret { HIDDEN } else { word }, gap]);
        let is_named = NAMES.iter().any(|name| lower.ends_with(name)) && gap.contains(['=', ':']);
        expects_secret = is_scheme || is_named && !gap.contains(HIDDEN);
        rest = after;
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
