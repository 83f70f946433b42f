//! Password files. Manual: "The Password File".

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::settings::Secret;
use crate::text::clean;

/// Text of a password file.
pub(super) struct PassFile(String);

impl PassFile {
    /// Reads the file. A missing one counts as empty. Fails if it exists but can't be used.
    pub(super) fn read(path: &Path) -> Result<Self, String> {
        let Ok(about) = std::fs::metadata(path) else { return Ok(Self(String::new())) };
        let ignored = |why: &str| clean(&format!("ignored password file {}: {why}", path.display()));
        if !about.is_file() {
            return Err(ignored("it isn't a regular file"));
        }
        if about.permissions().mode() & 0o077 != 0 {
            return Err(ignored("other users can read it; run chmod 600 on it"));
        }
        let bytes = std::fs::read(path).map_err(|e| ignored(&e.to_string()))?;
        Ok(Self(String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// Finds the password in the first matching line. It may have any of the host's `names`. An empty password is none.
    pub(super) fn find(&self, names: &[&str], port: u16, dbname: &str, user: &str) -> Option<Secret> {
        let port = port.to_string();
        let lines = self.0.lines().filter(|line| !line.starts_with('#'));
        for line in lines.map(|line| line.trim_end_matches('\r')) {
            for host in names {
                if let Some(rest) = [host, &*port, dbname, user].into_iter().try_fold(line, after_field) {
                    return Some(unescaped(rest)).filter(|password| !password.is_empty()).map(Secret::from);
                }
            }
        }
        None
    }
}

/// Returns the rest of the line if its first field is `*`, or equals `wanted` after unescaping.
/// As in libpq, a colon needs no backslash where `wanted` has one.
fn after_field<'a>(line: &'a str, wanted: &str) -> Option<&'a str> {
    if let Some(rest) = line.strip_prefix("*:") {
        return Some(rest);
    }
    let mut wanted = wanted.chars().peekable();
    let mut chars = line.char_indices();
    loop {
        match chars.next()? {
            (at, ':') if wanted.peek().is_none() => return Some(&line[at + 1..]),
            (_, c) => {
                let c = if c == '\\' { chars.next()?.1 } else { c };
                if wanted.next() != Some(c) {
                    return None;
                }
            }
        }
    }
}

/// As in libpq, the password ends at a colon without a backslash.
fn unescaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next().filter(|c| *c != ':') {
        out.push(if c == '\\' { chars.next().unwrap_or('\\') } else { c });
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn found(text: &str, host: &str, user: &str) -> Option<String> {
        PassFile(text.to_owned()).find(&[host], 5432, "db", user).map(|secret| secret.reveal().to_owned())
    }

    #[test]
    fn fields_and_passwords_may_have_escapes() {
        assert_eq!(found(r"\:\:1:*:*:a\\b:p\:w\\x:y", "::1", r"a\b").as_deref(), Some(r"p:w\x"));
        // only a field that is nothing but a star matches everything
        assert_eq!(found("h*:*:*:*:x", "hh", "u"), None);
        assert_eq!(found(r"\*:*:*:*:x", "h", "u"), None);
        assert_eq!(found(r"\*:*:*:*:x", "*", "u").as_deref(), Some("x"));
    }

    #[test]
    fn a_host_may_have_plain_colons_and_an_empty_password_ends_the_search() {
        assert_eq!(found("::1:5432:db:u:x", "::1", "u").as_deref(), Some("x"));
        assert_eq!(found("::1:5432:db:u:x", "::", "u"), None);
        assert_eq!(found("h:*:*:*:\n*:*:*:*:x", "h", "u"), None);
    }

    fn escaped(text: &str) -> String {
        text.replace('\\', r"\\").replace(':', r"\:")
    }

    proptest! {
        #[test]
        fn a_line_with_any_mixture_of_stars_and_names_is_found(
            any in [any::<bool>(), any::<bool>(), any::<bool>(), any::<bool>()],
            host in "h[^\\r\\n\u{0}]{0,8}", user in "[^\\r\\n\u{0}]{1,8}", password in "[^\\r\\n\u{0}]{1,12}",
        ) {
            let wanted = [host.as_str(), "5432", "db", &user];
            let line: Vec<String> =
                any.iter().zip(wanted).map(|(any, w)| if *any { "*".to_owned() } else { escaped(w) }).collect();
            // each of the first four lines differs in exactly one field
            let text = format!("no:*:*:*:a\n*:1:*:*:b\n*:*:no:*:c\n*:*:*:no-{0}:d\n{1}:{2}\n*:*:*:*:late\n",
                escaped(&user), line.join(":"), escaped(&password));
            prop_assert_eq!(found(&text, &host, &user), Some(password));
        }
    }
}
