//! Keywords that accept only a few values, such as sslmode.

use super::settings::{ConninfoError, Settings, err};
use crate::model::text_enum;
use crate::text::clean;

/// Parses a keyword's value as one of `all`. `word` returns the spelling of each choice.
pub(super) fn choose<T: Copy>(
    s: &Settings,
    keyword: &str,
    all: &[T],
    word: fn(T) -> &'static str,
) -> Result<Option<T>, ConninfoError> {
    let Some(text) = s.get(keyword) else { return Ok(None) };
    // as in libpq, only TLS versions are case-insensitive
    let any_case = keyword.ends_with("_protocol_version");
    let matches = |word: &str| word == text || any_case && word.eq_ignore_ascii_case(text);
    if let Some(value) = all.iter().find(|value| matches(word(**value))) {
        return Ok(Some(*value));
    }
    let words: Vec<&str> = all.iter().map(|value| word(*value)).collect();
    err(format!("{} \"{}\" isn't one of {}", s.locate(keyword), clean(text), words.join(", ")))
}

text_enum! {
    word:
    /// libpq's sslmode. Manual: "SSL Support", table of modes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum SslMode {
        Disable = "disable",
        /// Encrypt only if the server insists.
        Allow = "allow",
        /// Encrypt if the server supports it.
        Prefer = "prefer",
        /// Always encrypt. The certificate is checked only if there is a root certificate, as with verify-ca.
        Require = "require",
        /// Always encrypt, and check who signed the certificate.
        VerifyCa = "verify-ca",
        /// Always encrypt, and check who signed the certificate and the host name in it.
        VerifyFull = "verify-full",
    }
}

text_enum! {
    word:
    /// Binding of the password exchange to the TLS session.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum ChannelBinding {
        Disable = "disable",
        Prefer = "prefer",
        Require = "require",
    }
}

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum TargetSessionAttrs {
        Any = "any",
        ReadWrite = "read-write",
        ReadOnly = "read-only",
        Primary = "primary",
        Standby = "standby",
        PreferStandby = "prefer-standby",
    }
}

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum TlsVersion {
        Tls10 = "TLSv1",
        Tls11 = "TLSv1.1",
        Tls12 = "TLSv1.2",
        Tls13 = "TLSv1.3",
    }
}

/// Whether the client certificate is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::postgres) enum CertMode {
    Disable,
    Allow,
    /// The server must ask for it.
    Require,
}

pub(super) fn read_cert_mode(s: &Settings) -> Result<CertMode, ConninfoError> {
    let all = [("disable", CertMode::Disable), ("allow", CertMode::Allow), ("require", CertMode::Require)];
    Ok(choose(s, "sslcertmode", &all, |(word, _)| word)?.map_or(CertMode::Allow, |(_, mode)| mode))
}

/// Whether a keyword that has two values is set to `other`.
pub(super) fn is_other(
    s: &Settings,
    keyword: &str,
    usual: &'static str,
    other: &'static str,
) -> Result<bool, ConninfoError> {
    Ok(choose(s, keyword, &[usual, other], |word| word)? == Some(other))
}
