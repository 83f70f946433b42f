//! TLS with rustls. Each sslmode means the same as in libpq. Manual: "SSL Support", table of sslmode.

mod chain;
mod files;
mod identity;
mod mismatch;
mod verify;

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use rustls::ClientConfig;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::ServerName;
use rustls::version::{TLS12, TLS13};
use tokio::net::TcpStream;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::conninfo::{Conninfo, Endpoint, Host, Roots, SslMode, TlsVersion};
use super::error::Error;
pub(super) use mismatch::Mismatch;
use verify::{Trust, Verifier};

/// Performs the TLS handshake for one connection.
pub(super) type Connector = <MakeRustlsConnect as MakeTlsConnect<TcpStream>>::TlsConnect;

/// What a handshake is for, and what it has shown.
#[derive(Clone, Debug, Default)]
pub(super) struct Handshake {
    /// Whether it only looks for a [`Mismatch`].
    pub is_probe: bool,
    pub was_certificate_sent: Arc<AtomicBool>,
    /// Such as `TLSv1.3`.
    pub version: Arc<OnceLock<&'static str>>,
}

pub(super) fn connector(
    conninfo: &Conninfo,
    endpoint: &Endpoint,
    handshake: Handshake,
) -> Result<Connector, Error> {
    let tls = &conninfo.tls;
    let mut provider = aws_lc_rs::default_provider();
    let is_probe = handshake.is_probe;
    if is_probe {
        provider.kx_groups.extend(mismatch::LACKING_CURVES);
    }
    let provider = Arc::new(provider);
    let was_sent = handshake.was_certificate_sent.clone();
    let versions: Vec<_> = [(TlsVersion::Tls12, &TLS12), (TlsVersion::Tls13, &TLS13)]
        .into_iter()
        .filter(|(version, _)| (tls.min..=tls.max).contains(version))
        .map(|(_, version)| version)
        .collect();
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&versions)
        .map_err(|e| Error::Tls(e.to_string()))?;
    let trust = match (tls.mode, &tls.roots) {
        (SslMode::VerifyFull | SslMode::VerifyCa, Roots::Unknown) => {
            return Err(Error::Tls(
                "sslmode verify-ca and verify-full need a root certificate: set sslrootcert or PGSSLROOTCERT, \
                 put it at ~/.postgresql/root.crt, or use the system's certificates with sslrootcert=system"
                    .to_owned(),
            ));
        }
        (SslMode::VerifyFull, _) if !endpoint.named => {
            return Err(Error::Tls(
                "sslmode verify-full needs the name of the host: set host as well as hostaddr".to_owned(),
            ));
        }
        // as in libpq, require means verify-ca if there is a root certificate
        (SslMode::VerifyFull | SslMode::VerifyCa | SslMode::Require, roots) if *roots != Roots::Unknown => {
            Some(Trust::read(tls)?)
        }
        _ => None,
    };
    let verifier =
        Arc::new(Verifier { algorithms: provider.signature_verification_algorithms, trust, handshake });
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let mut config = match identity::read(tls, &provider)? {
        Some(key) => builder.with_client_cert_resolver(Arc::new(identity::Identity { key, was_sent })),
        None => builder.with_no_client_auth(),
    };
    if is_probe {
        config.kx_selector = &mismatch::ServerPicks;
    }
    config.enable_sni = tls.sends_name;
    if tls.is_direct {
        config.alpn_protocols = vec![b"postgresql".to_vec()];
    }
    let name = match &endpoint.host {
        Host::Tcp(name) => name.clone(),
        Host::Socket(_) => String::new(),
    };
    // "db.example." and "db.example" are different names for libpq, but not for webpki
    let is_checkable = ServerName::try_from(name.as_str()).is_ok() && !name.ends_with('.');
    let name = match tls.mode {
        _ if is_checkable => name,
        SslMode::VerifyFull => {
            return Err(Error::Tls(crate::text::clean(&format!(
                "sslmode verify-full can't check host {name}: no certificate can contain such a name"
            ))));
        }
        // a placeholder: this mode doesn't verify the name, and rustls sends no SNI for an IP address
        _ => "0.0.0.0".to_owned(),
    };
    let Ok(connector) =
        MakeTlsConnect::<TcpStream>::make_tls_connect(&mut MakeRustlsConnect::new(config), &name);
    Ok(connector)
}
