//! Decides whether a word is the name of a secret.

/// Ends of names, in lower case and without `_`, `-` and `.`.
const PASSWORDS: &str =
    "password passwords passwd pwd passphrase passcode passwordconfirmation passworddigest passwordhash";
const TOKENS: &str = "token secret secrets signature credential credentials jwt apikey apikeys accesskey secretkey \
    privatekey signingkey encryptionkey masterkey licensekey authkey accountkey subscriptionkey appkey clientkey \
    consumerkey sessionkey servicekey rolekey functionskey secretkeybase";
/// Tokens that are ids.
const IDS: &str =
    "leasetoken locktoken fencingtoken pagetoken nexttoken continuationtoken idempotencytoken";
/// Last words of names that also mean other things.
const AMBIGUOUS: &str = "pass pw sig auth";
/// Words that make a name that of a failure, such as `InvalidAuthenticityToken`.
const OF_A_FAILURE: &str = "invalid expired bad missing unknown malformed no not wrong incorrect unexpected illegal \
    revoked weak empty unauthorized unrecognized unsupported insufficient incomplete immature mismatched error exception";
/// Words before a name that say that there is no value to quote.
const OF_AN_ABSENCE: &str = "missing undefined unset such";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A person chose it, so it may be any word.
    Password,
    Token,
    /// A secret only where a program has printed it: `pass=x`, but not `second pass: 7 rows`.
    Ambiguous,
    Authorization,
    Cookie,
}

/// A word, with all the text around it.
pub(super) struct Name<'a> {
    pub before: &'a str,
    pub word: &'a str,
    pub after: &'a str,
}

impl Name<'_> {
    /// `None` if it names no secret.
    pub(super) fn kind(&self) -> Option<Kind> {
        let mut words = split_words(self.word);
        if self.is_class() && (self.before.ends_with("::") || is_of_failure(&words)) {
            return None;
        }
        if words == ["key"] {
            if self.before.ends_with(['?', '&']) {
                return Some(Kind::Ambiguous);
            }
            words.insert(0, self.previous_word().to_ascii_lowercase());
        }
        let name = words.concat();
        let ends_in = |ends: &str| ends.split_whitespace().any(|end| name.ends_with(end));
        if ends_in(PASSWORDS) {
            Some(Kind::Password)
        } else if ends_in(TOKENS) && !ends_in(IDS) {
            Some(Kind::Token)
        } else if ends_in("authorization") {
            Some(Kind::Authorization)
        } else if ends_in("cookie cookies") {
            Some(Kind::Cookie)
        } else if is_among(words.last()?, AMBIGUOUS) {
            Some(if words.len() > 1 && !self.is_class() { Kind::Token } else { Kind::Ambiguous })
        } else {
            None
        }
    }

    /// Whether a reason may follow it, as in `can't refresh the token: dial tcp`.
    pub(super) fn may_end_a_clause(&self) -> bool {
        let previous = self.previous_word();
        let is_in_sentence = !previous.is_empty() && self.word.chars().all(|c| c.is_ascii_lowercase());
        is_in_sentence || self.is_class() || is_of_failure(&split_words(self.word))
    }

    /// Whether the secret's name follows, and not its value, as in `missing secret: mailgun`.
    pub(super) fn is_missing(&self) -> bool {
        is_among(&self.previous_word().to_ascii_lowercase(), OF_AN_ABSENCE)
    }

    fn is_class(&self) -> bool {
        let last = self.word.rsplit('.').next().unwrap_or_default();
        last.starts_with(char::is_uppercase) && !last.contains(['-', '_']) && split_words(last).len() > 1
    }

    fn previous_word(&self) -> &str {
        let Some(before) = self.before.strip_suffix(' ') else { return "" };
        &before[before.trim_end_matches(char::is_alphabetic).len()..]
    }
}

/// Whether a word has the form of `MAILGUN_KEY` or `S3_BUCKET`.
pub(super) fn is_variable(word: &str) -> bool {
    let is_part = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_uppercase())
            && part.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit())
            && part.matches(char::is_numeric).count() <= 2
            && part.len() <= 14
    };
    word.contains('_') && word.split('_').all(is_part)
}

pub(in crate::text::error) fn is_variable_of_secret(word: &str) -> bool {
    is_variable(word) && word.split('_').skip(1).any(|part| is_among(part, "KEY TOKEN SECRET PASSWORD"))
}

pub(super) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || "_-.".contains(c)
}

pub(super) fn is_among(word: &str, words: &str) -> bool {
    words.split_whitespace().any(|known| known == word)
}

fn is_of_failure(words: &[String]) -> bool {
    words.iter().any(|word| is_among(word, OF_A_FAILURE))
}

/// The words of `snake_case`, `kebab-case` or `camelCase`, in lower case and without digits.
pub(super) fn split_words(name: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut previous = ' ';
    for c in name.chars() {
        if c.is_alphabetic() {
            let goes_on = previous.is_uppercase() || previous.is_lowercase() && c.is_lowercase();
            match words.last_mut() {
                Some(word) if goes_on => word.push(c.to_ascii_lowercase()),
                _ => words.push(c.to_ascii_lowercase().into()),
            }
        }
        previous = c;
    }
    words
}
