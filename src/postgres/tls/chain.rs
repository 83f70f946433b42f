//! Checks of a certificate chain that OpenSSL makes and webpki doesn't: webpki accepts every root without a check, and
//! ignores key usage.

use std::time::Duration;

use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use webpki::{Error, RequiredEkuNotFoundContext, anchor_from_trusted_cert};
use x509_cert::certificate::{Certificate, TbsCertificate};
use x509_cert::der::Decode;
use x509_cert::der::oid::db::{
    rfc3280::EMAIL_ADDRESS, rfc4519::COMMON_NAME, rfc5280::ID_KP_SERVER_AUTH, rfc5912::RSA_ENCRYPTION,
};
use x509_cert::der::oid::{AssociatedOid, ObjectIdentifier};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints, SubjectAltName,
    SubjectKeyIdentifier,
};

/// nsCertType, an old extension for the purpose of a certificate, and its bit for servers.
const NETSCAPE_TYPE: (ObjectIdentifier, u8) = (ObjectIdentifier::new_unwrap("2.16.840.1.113730.1.1"), 0x40);

fn extension<'a, T: Decode<'a> + AssociatedOid>(tbs: &'a TbsCertificate) -> Result<Option<T>, Error> {
    tbs.get_extension::<T>().map(|found| found.map(|(_, value)| value)).map_err(|_| Error::BadDer)
}

/// Checks a chain that begins with the server's certificate and ends with a root.
pub(super) fn check(chain: &[CertificateDer<'_>], now: UnixTime, revocation: bool) -> Result<(), Error> {
    let parsed = chain.iter().map(|der| Certificate::from_der(der).map(|c| c.tbs_certificate().clone()));
    let parsed: Vec<_> = parsed.collect::<Result<_, _>>().map_err(|_| Error::BadDer)?;
    for (depth, tbs) in parsed.iter().enumerate() {
        let issuer = parsed.get(depth + 1);
        if issuer.is_some() && tbs.issuer() == tbs.subject() || !names_key_of(tbs, issuer.unwrap_or(tbs))? {
            return Err(Error::UnknownIssuer);
        }
        let valid =
            tbs.validity().not_before.to_unix_duration()..=tbs.validity().not_after.to_unix_duration();
        if !valid.contains(&Duration::from_secs(now.as_secs())) {
            return Err(Error::InvalidCertValidity);
        }
        let purposes = extension::<ExtendedKeyUsage>(tbs)?;
        if purposes.is_some_and(|all| !all.0.contains(&ID_KP_SERVER_AUTH)) || depth == 0 && !may_serve(tbs)?
        {
            let (required, present) = (webpki::KeyUsage::server_auth(), Vec::new());
            return Err(Error::RequiredEkuNotFoundContext(RequiredEkuNotFoundContext {
                required,
                present,
            }));
        }
        if depth > 0 && !may_sign(tbs, depth - 1, revocation)? {
            return Err(Error::EndEntityUsedAsCa);
        }
    }
    // OpenSSL also applies nameConstraints to the subject's e-mail addresses and, if the certificate has no DNS names,
    // to its common name.
    let constrained = parsed.iter().any(|tbs| !matches!(extension::<NameConstraints>(tbs), Ok(None)));
    let has_mail = parsed.iter().any(|tbs| find_in_subject(tbs, EMAIL_ADDRESS).is_some());
    let names = parsed.first().map(extension::<SubjectAltName>).transpose()?.flatten();
    let has_dns = names.is_some_and(|all| all.0.iter().any(|name| matches!(name, GeneralName::DnsName(_))));
    if constrained && (has_mail || !has_dns) { Err(Error::NameConstraintViolation) } else { Ok(()) }
}

fn find_in_subject(tbs: &TbsCertificate, kind: ObjectIdentifier) -> Option<&[u8]> {
    tbs.subject().iter().find(|part| part.oid == kind).map(|part| part.value.value())
}

/// Whether the certificate's authorityKeyIdentifier, if it has one, is consistent with `issuer`.
fn names_key_of(tbs: &TbsCertificate, issuer: &TbsCertificate) -> Result<bool, Error> {
    let Some(named) = extension::<AuthorityKeyIdentifier>(tbs)? else { return Ok(true) };
    let key = extension::<SubjectKeyIdentifier>(issuer)?;
    Ok(named.key_identifier.zip(key).is_none_or(|(named, key)| named == key.0)
        && named.authority_cert_serial_number.is_none_or(|serial| serial == *issuer.serial_number()))
}

/// Whether the key of a server's certificate may be used for TLS.
fn may_serve(tbs: &TbsCertificate) -> Result<bool, Error> {
    let is_rsa = tbs.subject_public_key_info().algorithm.oid == RSA_ENCRYPTION;
    let usable = extension::<KeyUsage>(tbs)?
        .is_none_or(|usage| usage.digital_signature() || is_rsa && usage.key_encipherment());
    let old = tbs.extensions().into_iter().flatten().find(|extension| extension.extn_id == NETSCAPE_TYPE.0);
    let bits = old.map(|extension| extension.extn_value.as_bytes().last().copied().unwrap_or_default());
    Ok(usable && bits.is_none_or(|bits| bits & NETSCAPE_TYPE.1 != 0))
}

/// Whether this CA may sign certificates, given `between` intermediate CAs below it in the chain. With `revocation`, it
/// must also be allowed to sign revocation lists.
fn may_sign(tbs: &TbsCertificate, between: usize, revocation: bool) -> Result<bool, Error> {
    let is_authority = extension::<BasicConstraints>(tbs)?.is_some_and(|constraints| {
        constraints.ca && constraints.path_len_constraint.is_none_or(|most| between <= usize::from(most))
    });
    let usage = extension::<KeyUsage>(tbs)?;
    Ok(is_authority && usage.is_none_or(|usage| usage.key_cert_sign() && (usage.crl_sign() || !revocation)))
}

/// Whether the certificate has no subjectAltName and its common name is `host`. libpq accepts that, webpki doesn't.
pub(super) fn has_common_name(der: &CertificateDer<'_>, host: &ServerName<'_>) -> bool {
    let Ok(certificate) = Certificate::from_der(der) else { return false };
    let tbs = certificate.tbs_certificate();
    matches!(extension::<SubjectAltName>(tbs), Ok(None))
        && find_in_subject(tbs, COMMON_NAME)
            .is_some_and(|name| name.eq_ignore_ascii_case(host.to_str().as_bytes()))
}

/// Public key of a certificate. Also works for X.509 version 1.
pub(super) fn public_key(certificate: &CertificateDer<'_>) -> Option<SubjectPublicKeyInfoDer<'static>> {
    anchor_from_trusted_cert(certificate).ok().map(|anchor| webpki::spki_for_anchor(&anchor))
}
