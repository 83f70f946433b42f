//! The parameters of one connection string, read as its driver reads them. Encryption is never weaker than there.

use super::choices::SslMode;
use super::dialects::{self, Scheme};
use super::settings::{ConninfoError, Settings, Source, err};

/// Collects what only the whole string can settle. [`Parameters::finish`] does that.
pub(super) struct Parameters<'a> {
    settings: &'a mut Settings,
    scheme: Scheme,
    /// What `ssl` asks for.
    by_switch: Option<SslMode>,
    /// What other spellings of `sslmode` ask for. A driver may ignore them, so they never weaken another parameter.
    at_least: Option<SslMode>,
    has_mode: bool,
    /// Whether `ssl` is the switch of Ecto or node-postgres, which check the server against the system's root certificates.
    checks_with_system_roots: bool,
    /// Hosts that came with their ports, and an empty port for those that didn't.
    hosts: Vec<HostAndPort>,
}

struct HostAndPort {
    host: String,
    port: String,
}

impl<'a> Parameters<'a> {
    pub(super) fn new(scheme: Scheme, settings: &'a mut Settings) -> Self {
        Self {
            settings,
            scheme,
            by_switch: None,
            at_least: None,
            has_mode: false,
            checks_with_system_roots: false,
            hosts: Vec::new(),
        }
    }

    /// `place` names the parameter in errors, because its own name may be a part of a password.
    pub(super) fn set(&mut self, key: &str, value: String, place: &str) -> Result<(), ConninfoError> {
        match dialects::squash(key).as_str() {
            // Only node-postgres has this value.
            "ssl" if value == "1" => self.checks_with_system_roots = true,
            "ssl"
                if self.scheme == Scheme::Ecto
                    && (value.is_empty() || value.eq_ignore_ascii_case("true")) =>
            {
                self.checks_with_system_roots = true;
            }
            "ssl" => self.by_switch = self.by_switch.max(self.switch(&value, place)?),
            "sslmode" if key == "sslmode" || self.scheme == Scheme::List => self.set_mode(value)?,
            "sslmode" => self.at_least = self.at_least.max(Some(mode(&value, place)?)),
            // With this, node-postgres reads `sslmode` as libpq does, but it still never falls back to plain text.
            "uselibpqcompat" if value == "true" => self.scheme = Scheme::Node,
            "host" | "server" if self.scheme == Scheme::List => self.hosts = split_hosts(&value),
            "host" if self.scheme == Scheme::SqlAlchemy => self.hosts.extend(split_hosts(&value)),
            _ => dialects::set_parameter(self.settings, key, value, place)?,
        }
        Ok(())
    }

    fn set_mode(&mut self, value: String) -> Result<(), ConninfoError> {
        self.has_mode = true;
        // In libpq, `ssl=true` is an earlier `sslmode=require`.
        if self.scheme == Scheme::Libpq {
            self.by_switch = None;
        }
        let is_libpqs = self.scheme == Scheme::Libpq && value != "no-verify";
        let value = if is_libpqs { value } else { dialects::libpq_value(&value) };
        self.settings.set("sslmode", value, Source::Conninfo)
    }

    /// The mode for a value of `ssl`. To switch it off asks for nothing: JDBC then still prefers TLS.
    fn switch(&self, value: &str, place: &str) -> Result<Option<SslMode>, ConninfoError> {
        Ok(match value.to_ascii_lowercase().as_str() {
            "false" | "0" => None,
            "true" | "" if self.scheme == Scheme::Jdbc => Some(SslMode::VerifyFull),
            _ => Some(mode(value, place)?),
        })
    }

    pub(super) fn finish(mut self) -> Result<(), ConninfoError> {
        self.encrypt_enough()?;
        self.set_hosts()
    }

    fn encrypt_enough(&mut self) -> Result<(), ConninfoError> {
        let given = self.settings.get("sslmode").filter(|_| self.has_mode);
        let known = SslMode::ALL.into_iter().find(|mode| Some(mode.word()) == given);
        if given.is_some() && known.is_none() {
            // The error comes later, with the list of modes.
            return Ok(());
        }
        match self.scheme {
            Scheme::Jdbc if self.has_mode => self.by_switch = None,
            Scheme::Node if known.is_some_and(|mode| mode != SslMode::Disable) => {
                self.at_least = self.at_least.max(Some(SslMode::Require));
            }
            _ => {}
        }
        let mut wanted = self.by_switch.max(self.at_least);
        if self.scheme == Scheme::Jdbc {
            wanted = wanted.filter(|mode| *mode > SslMode::Prefer);
        }
        if let Some(mode) = wanted.max(known) {
            self.settings.set("sslmode", mode.word().to_owned(), Source::Conninfo)?;
        }
        // `sslmode=require` is the way to do without the check. Of the two drivers, only node-postgres heeds `disable`.
        let is_waived = known == Some(SslMode::Require)
            || known == Some(SslMode::Disable) && self.scheme != Scheme::Ecto;
        if self.checks_with_system_roots && !is_waived {
            self.settings.set("sslmode", SslMode::VerifyFull.word().to_owned(), Source::Conninfo)?;
            self.settings.imply_system_roots();
        }
        Ok(())
    }

    /// A host's own port wins over the parameter for all ports, wherever that stands.
    fn set_hosts(self) -> Result<(), ConninfoError> {
        if self.hosts.is_empty() {
            return Ok(());
        }
        let names: Vec<&str> = self.hosts.iter().map(|each| each.host.as_str()).collect();
        self.settings.set("host", names.join(","), Source::Conninfo)?;
        if self.hosts.iter().all(|each| each.port.is_empty()) {
            return Ok(());
        }
        let usual = self.settings.get("port").unwrap_or_default().to_owned();
        let mut ports = Vec::new();
        for each in &self.hosts {
            ports.push(if each.port.is_empty() { usual.as_str() } else { each.port.as_str() });
        }
        self.settings.set("port", ports.join(","), Source::Conninfo)
    }
}

fn mode(value: &str, place: &str) -> Result<SslMode, ConninfoError> {
    let word = dialects::libpq_value(value);
    match SslMode::ALL.into_iter().find(|mode| mode.word() == word) {
        Some(mode) => Ok(mode),
        None => err(format!("{place} isn't a mode of TLS; write sslmode=require or sslmode=verify-full")),
    }
}

/// Splits `a:1,[::1]:2,::2`. An IPv6 address has a port only if it's in brackets.
fn split_hosts(list: &str) -> Vec<HostAndPort> {
    let mut hosts = Vec::new();
    for item in list.split(',').map(str::trim) {
        let (mut host, mut port) = (item, "");
        if let Some((before, after)) = item.rsplit_once(':')
            && after.parse::<u16>().is_ok()
            && (before.ends_with(']') || !before.contains(':'))
        {
            (host, port) = (before, after);
        }
        let host = host.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')).unwrap_or(host);
        hosts.push(HostAndPort { host: host.to_owned(), port: port.to_owned() });
    }
    hosts
}
