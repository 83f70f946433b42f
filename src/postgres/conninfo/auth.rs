//! The ways of logging in that a connection accepts. Manual: `require_auth`.

use super::settings::{ConninfoError, Settings, err};
use crate::model::text_enum;

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Method {
        /// No question at all, or only a client certificate.
        None = "none",
        Password = "password",
        Md5 = "md5",
        Gss = "gss",
        Sspi = "sspi",
        Scram = "scram-sha-256",
        Oauth = "oauth",
    }
}

/// The methods that are accepted. Without the keyword, that's all of them.
pub(super) fn read_methods(s: &Settings) -> Result<Vec<Method>, ConninfoError> {
    let Some(text) = s.get("require_auth") else { return Ok(Method::ALL.into()) };
    let (place, forbids) = (s.locate("require_auth"), text.trim_start().starts_with('!'));
    let mut named = Vec::new();
    for item in text.split(',').map(str::trim) {
        if item.starts_with('!') != forbids {
            return err(format!("{place} mixes methods with and without !; use one kind"));
        }
        let word = item.strip_prefix('!').unwrap_or(item);
        let Some(method) = Method::from_word(word) else {
            return err(format!("{place} takes only {}", Method::ALL.map(Method::word).join(", ")));
        };
        named.push(method);
    }
    Ok(Method::ALL.into_iter().filter(|method| named.contains(method) != forbids).collect())
}
