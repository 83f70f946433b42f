//! TLS settings of a connection string. Manual: "SSL Support" and the `ssl…` keywords.

use std::path::{Path, PathBuf};

use super::choices::{CertMode, ChannelBinding, SslMode, TlsVersion, choose, is_other, read_cert_mode};
use super::settings::{ConninfoError, Setting, Settings, Source, err};

/// Root certificates that the server's certificate must chain to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Roots {
    Unknown,
    File(PathBuf),
    /// Certificates of the operating system: `sslrootcert=system`.
    System,
    /// Certificates of the operating system, because an application's `ssl=true` means those.
    ImpliedSystem,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tls {
    pub mode: SslMode,
    pub roots: Roots,
    pub cert: Option<PathBuf>,
    pub key: Option<PathBuf>,
    pub crl: Option<PathBuf>,
    pub crl_dir: Option<PathBuf>,
    pub min: TlsVersion,
    pub max: TlsVersion,
    pub channel_binding: ChannelBinding,
    pub(in crate::postgres) cert_mode: CertMode,
    /// Whether the handshake begins without asking the server first.
    pub(in crate::postgres) is_direct: bool,
    /// Whether the handshake names the host.
    pub(in crate::postgres) sends_name: bool,
    /// Where the client certificate is, if there is one.
    cert_path: Option<PathBuf>,
    /// Where its key is, unless `sslkey` names one.
    usual_key_path: Option<PathBuf>,
}

impl Tls {
    /// Looks again whether there is a client certificate.
    pub(super) fn find_identity(&mut self) {
        if self.cert.is_none() {
            self.cert = self.cert_path.clone().filter(|file| file.exists());
        }
        if self.key.is_none() {
            self.key = self.usual_key_path.clone().filter(|file| file.exists());
        }
    }

    pub(super) fn read(
        s: &Settings,
        env: &dyn Fn(&str) -> Option<String>,
        found: &mut Vec<Setting>,
    ) -> Result<Self, ConninfoError> {
        // files in ~/.postgresql are used if they exist. Manual: "SSL Client File Usage"
        let in_home = |name: &str| {
            Some(Path::new(&env("HOME").filter(|h| !h.is_empty())?).join(".postgresql").join(name))
        };
        let mut usual = |keyword: &'static str, name: &str| {
            let path = in_home(name)?;
            path.exists().then(|| {
                let value = crate::text::clean(&path.display().to_string());
                found.push(Setting { keyword, value, source: Source::Default, note: None });
                path
            })
        };
        let path = |name: &str| s.get(name).map(PathBuf::from);
        let roots = match s.get("sslrootcert") {
            Some("system") => Roots::System,
            Some(file) => Roots::File(file.into()),
            None => match usual("sslrootcert", "root.crt") {
                Some(file) => Roots::File(file),
                None if s.implies_system_roots() => Roots::ImpliedSystem,
                None => Roots::Unknown,
            },
        };
        let mode = read_mode(s, &roots)?;
        let (min, max) = versions(s)?;
        let crl_dir = path("sslcrldir");
        let is_direct = is_other(s, "sslnegotiation", "postgres", "direct")?;
        if is_direct && mode < SslMode::Require {
            return err(format!("{} direct needs sslmode=require or stricter", s.locate("sslnegotiation")));
        }
        let tls = Self {
            cert_mode: read_cert_mode(s)?,
            is_direct,
            sends_name: !is_other(s, "sslsni", "1", "0")?,
            mode,
            roots,
            // as in libpq, a missing file means no certificate: PGSSLCERT=/nowhere is an old way to send none
            cert: path("sslcert").or_else(|| usual("sslcert", "postgresql.crt")).filter(|f| f.exists()),
            key: path("sslkey").or_else(|| usual("sslkey", "postgresql.key")),
            cert_path: path("sslcert").or_else(|| in_home("postgresql.crt")),
            usual_key_path: in_home("postgresql.key"),
            crl: match path("sslcrl") {
                None if crl_dir.is_none() => usual("sslcrl", "root.crl"),
                file => file,
            },
            crl_dir,
            min,
            max,
            channel_binding: choose(s, "channel_binding", &ChannelBinding::ALL, ChannelBinding::word)?
                .unwrap_or(ChannelBinding::Prefer),
        };
        // A command that pgwake prints has `sslmode=verify-full` for the switch, and so it needs this setting.
        if tls.roots == Roots::ImpliedSystem {
            let value = "system".to_owned();
            found.push(Setting { keyword: "sslrootcert", value, source: Source::Conninfo, note: None });
        }
        Ok(tls)
    }
}

fn read_mode(s: &Settings, roots: &Roots) -> Result<SslMode, ConninfoError> {
    match (choose(s, "sslmode", &SslMode::ALL, SslMode::word)?, roots) {
        (None | Some(SslMode::VerifyFull), Roots::System) => Ok(SslMode::VerifyFull),
        (Some(_), Roots::System) => err(format!(
            "{} is too weak for sslrootcert=system, because anybody can get a public certificate; use verify-full",
            s.locate("sslmode")
        )),
        (mode, _) => Ok(mode.unwrap_or(SslMode::Prefer)),
    }
}

/// Lowest and highest TLS version. pgwake supports only 1.2 and 1.3, because older versions are insecure.
fn versions(s: &Settings) -> Result<(TlsVersion, TlsVersion), ConninfoError> {
    let (low, high) = ("ssl_min_protocol_version", "ssl_max_protocol_version");
    let min = choose(s, low, &TlsVersion::ALL, TlsVersion::word)?.unwrap_or(TlsVersion::Tls12);
    let max = choose(s, high, &TlsVersion::ALL, TlsVersion::word)?.unwrap_or(TlsVersion::Tls13);
    if max < TlsVersion::Tls12 {
        return err(format!("{} {} isn't supported; use TLSv1.2 or TLSv1.3", s.locate(high), max.word()));
    }
    if min > max {
        return err(format!("{low} {} is above {high} {}", min.word(), max.word()));
    }
    Ok((min, max))
}
