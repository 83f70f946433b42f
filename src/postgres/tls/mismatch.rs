//! Finds out what a server and pgwake couldn't agree on.
//!
//! A server only says "handshake failure". So pgwake shakes hands once more, and also offers the curves and kinds of
//! key that it lacks. What the server picks then is the answer. That handshake can't succeed, and sends no login.

use rustls::client::{KeyShareSelection, KeyShareSelector};
use rustls::crypto::{ActiveKeyExchange, SupportedKxGroup};
use rustls::{
    AlertDescription, CertificateError, NamedGroup, OtherError, PeerIncompatible, PeerMisbehaved,
    SignatureScheme,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(in crate::postgres) enum Mismatch {
    #[error("no common curve: the server wants {0}; set its ssl_ecdh_curve to prime256v1 or secp384r1")]
    Curve(&'static str),
    #[error(
        "no common kind of key: give the server a key of RSA with 2048 bits or more, P-256, P-384, P-521 or Ed25519"
    )]
    Key,
    /// The server has also refused the probe. Its alert doesn't say whether a cipher or its key is the cause.
    #[error(
        "no common cipher or kind of key: let the server's ssl_ciphers allow ECDHE with AES-GCM or ChaCha20, or allow TLS 1.3, and replace the server's key if it's Ed448"
    )]
    Cipher,
    #[error("no common version of TLS: let the server and ssl_min_protocol_version agree on 1.2 or 1.3")]
    Version,
    /// The server hasn't said.
    #[error(
        "no common curve, cipher or kind of key: check the server's ssl_ecdh_curve, ssl_ciphers and ssl_key_file"
    )]
    Unknown,
}

impl Mismatch {
    /// `None` if the handshake has failed for another reason.
    pub(in crate::postgres) fn of(error: &rustls::Error) -> Option<Self> {
        use rustls::Error as E;
        match error {
            E::Other(OtherError(inner)) => inner.downcast_ref().copied(),
            E::AlertReceived(
                AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity,
            ) => Some(Self::Unknown),
            E::AlertReceived(AlertDescription::ProtocolVersion)
            | E::PeerIncompatible(
                PeerIncompatible::ServerDoesNotSupportTls12Or13
                | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
            ) => Some(Self::Version),
            E::InvalidCertificate(
                CertificateError::BadSignature
                | CertificateError::UnsupportedSignatureAlgorithmContext { .. }
                | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
            )
            | E::PeerMisbehaved(
                PeerMisbehaved::SignedKxWithWrongAlgorithm
                | PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme,
            ) => Some(Self::Key),
            _ => None,
        }
    }

    pub(super) fn into_error(self) -> rustls::Error {
        rustls::Error::Other(OtherError(std::sync::Arc::new(self)))
    }
}

/// Ed448, and RSA-PSS keys with each hash. RFC 8446, "Signature Algorithms".
pub(super) const LACKING_SCHEMES: [SignatureScheme; 4] = [
    SignatureScheme::ED448,
    SignatureScheme::Unknown(0x0809),
    SignatureScheme::Unknown(0x080a),
    SignatureScheme::Unknown(0x080b),
];

pub(super) static LACKING_CURVES: [&dyn SupportedKxGroup; 2] =
    [&LackingCurve(NamedGroup::secp521r1, "secp521r1"), &LackingCurve(NamedGroup::X448, "X448")];

/// Sends no key until the server has picked a curve. By default, rustls starts a post-quantum one unasked.
#[derive(Debug)]
pub(super) struct ServerPicks;

impl KeyShareSelector for ServerPicks {
    fn select_key_shares(
        &self,
        _: Option<usize>,
        _: &[&'static dyn SupportedKxGroup],
    ) -> KeyShareSelection {
        KeyShareSelection::new()
    }
}

#[derive(Debug)]
struct LackingCurve(NamedGroup, &'static str);

impl SupportedKxGroup for LackingCurve {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, rustls::Error> {
        Err(Mismatch::Curve(self.1).into_error())
    }

    fn name(&self) -> NamedGroup {
        self.0
    }
}
