//! Checks the server's certificate. It refuses everything that libpq with OpenSSL refuses.
//!
//! The check refuses all that psql refuses, and also:
//!
//! * X.509 version 1, and files with `BEGIN TRUSTED CERTIFICATE`
//! * a signature with SHA-512 by a P-256 key, and a critical extension such as `certificatePolicies`
//! * an authority without `CA:TRUE`
//! * a server certificate with `CA:TRUE`, unless it's self-signed and itself in `sslrootcert`
//! * a certificate that matches the host only by its common name, if that name has a wildcard or there is also a
//!   `subjectAltName`
//! * an IP address that's written as a DNS name
//! * an elliptic key without `digitalSignature` in its `keyUsage`
//! * `nameConstraints` on anything but DNS names and addresses

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, SignatureScheme};
use webpki::{
    CertRevocationList, EndEntityCert, ExpirationPolicy, KeyUsage, RawPublicKeyEntity,
    RevocationOptionsBuilder, VerifiedPath, anchor_from_trusted_cert,
};

use super::Handshake;
use super::chain::{self, public_key};
use super::files;
use super::mismatch::{LACKING_SCHEMES, Mismatch};
use crate::postgres::conninfo::{Roots, SslMode, Tls};
use crate::postgres::error::Error;

/// Checks that the server has the private key of its certificate, and with `trust` also the certificate itself.
const IMPLIED_ROOTS: &str =
    "the system's; name another with sslrootcert=FILE, or add sslmode=require to encrypt without a check";

#[derive(Debug)]
pub(super) struct Verifier {
    pub algorithms: WebPkiSupportedAlgorithms,
    /// `None` if the certificate isn't verified: sslmode allow, prefer, or require without a root certificate.
    pub trust: Option<Trust>,
    pub handshake: Handshake,
}

#[derive(Debug)]
pub(super) struct Trust {
    /// Self-signed certificates. As in OpenSSL, every chain must end with one of them.
    roots: Vec<CertificateDer<'static>>,
    /// Other certificates of the root file, which may complete a chain.
    intermediates: Vec<CertificateDer<'static>>,
    source: String,
    revoked: Vec<CertRevocationList<'static>>,
    checks_name: bool,
}

impl Trust {
    pub(super) fn read(tls: &Tls) -> Result<Self, Error> {
        let (all, source) = match &tls.roots {
            Roots::File(path) => {
                (files::read_certificates("root certificate", path)?, path.display().to_string())
            }
            Roots::System | Roots::ImpliedSystem | Roots::Unknown => {
                let source =
                    if tls.roots == Roots::ImpliedSystem { IMPLIED_ROOTS } else { "sslrootcert=system" };
                let mut found = rustls_native_certs::load_native_certs();
                found.certs.retain(|certificate| anchor_from_trusted_cert(certificate).is_ok());
                if found.certs.is_empty() {
                    let why = found.errors.first().map(|e| format!(": {e}")).unwrap_or_default();
                    return Err(Error::Tls(format!(
                        "no root certificate was found ({source}){why}; install ca-certificates"
                    )));
                }
                (found.certs, source.to_owned())
            }
        };
        let (intermediates, roots) = all.into_iter().partition(|certificate| {
            EndEntityCert::try_from(certificate).is_ok_and(|c| c.issuer() != c.subject())
        });
        let revoked = files::read_revocation_lists(tls.crl.as_deref(), tls.crl_dir.as_deref())?;
        Ok(Self { roots, intermediates, source, revoked, checks_name: tls.mode == SslMode::VerifyFull })
    }

    fn check(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        now: UnixTime,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> Result<(), webpki::Error> {
        let certificate = EndEntityCert::try_from(shown)?;
        let intermediates: Vec<_> = intermediates.iter().chain(&self.intermediates).cloned().collect();
        let lists: Vec<_> = self.revoked.iter().collect();
        let revocation = RevocationOptionsBuilder::new(&lists).ok();
        let revocation = revocation.map(|r| r.with_expiration_policy(ExpirationPolicy::Enforce).build());
        let mut refusal = webpki::Error::UnknownIssuer;
        for root in &self.roots {
            let anchors = [anchor_from_trusted_cert(root)?];
            let strict = |path: &VerifiedPath<'_>| {
                let between = path.intermediate_certificates().map(|c| c.der());
                let all: Vec<_> =
                    [shown.clone()].into_iter().chain(between).chain([root.clone()]).collect();
                chain::check(&all, now, revocation.is_some())?;
                // webpki accepts a root with unknown critical extensions, and one that has revoked itself
                let root = EndEntityCert::try_from(root)?;
                let mut own = lists.iter().filter(|list| list.issuer() == root.subject());
                let is_revoked = own.any(|list| !matches!(list.find_serial(root.serial()), Ok(None)));
                if is_revoked { Err(webpki::Error::CertRevoked) } else { Ok(()) }
            };
            let checked = if root == shown && revocation.is_none() {
                chain::check(std::slice::from_ref(root), now, false)
            } else {
                let (all, usage) = (algorithms.all, KeyUsage::server_auth());
                certificate
                    .verify_for_usage(all, &anchors, &intermediates, now, usage, revocation, Some(&strict))
                    .map(|_| ())
            };
            match checked {
                Ok(()) if !self.checks_name || chain::has_common_name(shown, host) => return Ok(()),
                Ok(()) => return certificate.verify_is_valid_for_subject_name(host),
                Err(webpki::Error::UnknownIssuer) => {}
                // as in OpenSSL, this is final even if another certificate of the same authority would pass
                Err(error @ webpki::Error::EndEntityUsedAsCa) => return Err(error),
                Err(error) => refusal = error,
            }
        }
        Err(refusal)
    }
}

fn explain(error: &webpki::Error, host: &ServerName<'_>) -> String {
    use webpki::Error as E;
    let name = host.to_str();
    let why = match error {
        E::UnsupportedCertVersion => {
            let kind = if matches!(host, ServerName::IpAddress(_)) { "IP" } else { "DNS" };
            return format!(
                "it uses the outdated X.509 version 1; reissue it: openssl req -new -key server.key -subj /CN={name} | \
                 openssl x509 -req -CA root.crt -CAkey root.key -CAcreateserial -days 365 -out server.crt \
                 -extfile <(echo subjectAltName={kind}:{name})"
            );
        }
        E::CertNotValidForName(context) => {
            // each name looks like DnsName("localhost") or IpAddress(127.0.0.1)
            let names = context.presented.join(", ").replace("DnsName(", "").replace("IpAddress(", "");
            let names = names.replace(['"', ')'], "");
            if names.split(", ").any(|presented| presented == name) {
                return format!("it has {name} as a DNS name; reissue it with subjectAltName=IP:{name}");
            }
            let only = if names.is_empty() { "" } else { ", only for " };
            return format!(
                "it's not valid for name {name}{only}{names}; set host to a name it has, and hostaddr to the address"
            );
        }
        E::UnknownIssuer => {
            "it isn't signed by any of your root certificates; add the root certificate of the authority that signed it"
        }
        E::InvalidSignatureForPublicKey => {
            "the root certificate with the issuer's name has another key, or one that's too short; get the right one"
        }
        E::CertExpired { .. } | E::CertNotValidYet { .. } | E::InvalidCertValidity => {
            "it or an authority in its chain has expired or isn't valid yet; renew that, or correct this machine's clock"
        }
        E::CaUsedAsEndEntity => "it's marked as an authority; issue one with CA:FALSE for the server",
        E::EndEntityUsedAsCa | E::PathLenConstraintViolated | E::NameConstraintViolation => {
            "an authority in its chain isn't allowed to sign it (basicConstraints, keyUsage or nameConstraints); \
             reissue the authority's certificate"
        }
        E::RequiredEkuNotFoundContext(_) => {
            "it or an authority in its chain isn't meant for servers (keyUsage or extendedKeyUsage); reissue that"
        }
        E::CertRevoked => "it or an authority in its chain was revoked; the server needs a new one",
        E::UnknownRevocationStatus => "sslcrl must contain a list from each authority in its chain",
        E::CrlExpired { .. } => "the revocation list has expired; fetch a new one for sslcrl",
        E::UnsupportedSignatureAlgorithmContext(_)
        | E::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            "it or an authority in its chain has a weak or unusual signature; reissue that with SHA-256"
        }
        other => return format!("pgwake can't check it ({other:?}); reissue it without unusual parts"),
    };
    why.to_owned()
}

impl Verifier {
    /// Ends a probe, which has got past the curves and ciphers by now.
    fn note_signature(&self, version: &'static str) -> Result<(), rustls::Error> {
        if self.handshake.is_probe {
            return Err(Mismatch::Key.into_error());
        }
        let _ = self.handshake.version.set(version);
        Ok(())
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some(trust) = self.trust.as_ref().filter(|_| !self.handshake.is_probe) {
            let checked = trust.check(end_entity, intermediates, server_name, now, &self.algorithms);
            checked.map_err(|error| {
                let (source, why) = (&trust.source, explain(&error, server_name));
                rustls::Error::General(format!(
                    "the server's certificate was refused (root certificates: {source}): {why}"
                ))
            })?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.note_signature("TLSv1.2")?;
        let key = public_key(cert).ok_or(CertificateError::BadEncoding)?;
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let algorithms = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == dss.scheme);
        let valid = algorithms
            .flat_map(|(_, all)| *all)
            .any(|algorithm| key.verify_signature(*algorithm, message, dss.signature()).is_ok());
        if valid {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.note_signature("TLSv1.3")?;
        let key = public_key(cert).ok_or(CertificateError::BadEncoding)?;
        verify_tls13_signature_with_raw_key(message, &key, dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.algorithms.supported_schemes();
        if self.handshake.is_probe {
            schemes.extend(LACKING_SCHEMES);
        }
        schemes
    }
}
