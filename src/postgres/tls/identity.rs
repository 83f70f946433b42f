//! Client certificate. Manual: "Client Certificates".

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::crypto::CryptoProvider;
use rustls::sign::CertifiedKey;

use super::chain::public_key;
use super::files;
use crate::postgres::conninfo::{CertMode, Tls};
use crate::postgres::error::Error;

/// Certificate and private key for servers that ask for a client certificate.
pub(super) fn read(tls: &Tls, provider: &CryptoProvider) -> Result<Option<Arc<CertifiedKey>>, Error> {
    let file = match (&tls.cert, tls.cert_mode) {
        (None, CertMode::Require) => {
            return Err(Error::Tls(
                "sslcertmode=require needs a client certificate: set sslcert".to_owned(),
            ));
        }
        (None, _) | (_, CertMode::Disable) => return Ok(None),
        (Some(file), _) => file,
    };
    let chain = files::read_certificates("client certificate", file)?;
    let Some(key) = &tls.key else {
        let why = "a client certificate needs its private key: set sslkey, or put it at ~/.postgresql/postgresql.key";
        return Err(Error::Tls(why.to_owned()));
    };
    let bad = |why: String| {
        let (file, key) = (file.display(), key.display());
        Error::Tls(crate::text::clean(&format!("client certificate {file} and private key {key}: {why}")))
    };
    let loaded = provider
        .key_provider
        .load_private_key(files::read_private_key(key)?)
        .map_err(|e| bad(e.to_string()))?;
    if loaded.public_key() != chain.first().and_then(public_key) {
        return Err(bad("the key doesn't belong to the certificate".to_owned()));
    }
    Ok(Some(Arc::new(CertifiedKey::new(chain, loaded))))
}

#[derive(Debug)]
pub(super) struct Identity {
    pub key: Arc<CertifiedKey>,
    pub was_sent: Arc<AtomicBool>,
}

impl ResolvesClientCert for Identity {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.was_sent.store(true, Ordering::Relaxed);
        Some(self.key.clone())
    }

    fn has_certs(&self) -> bool {
        true
    }
}
