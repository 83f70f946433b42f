//! Reads certificates, private keys and revocation lists from files.

use std::cmp::Reverse;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};
use webpki::{CertRevocationList, OwnedCertRevocationList};
use x509_cert::certificate::Rfc5280;
use x509_cert::crl::CertificateList;
use x509_cert::der::Decode;

use super::chain::public_key;
use crate::postgres::error::Error;
use crate::text::clean;

fn file_error(what: &str, path: &Path, why: impl ToString) -> Error {
    Error::Tls(clean(&format!("{what} {}: {}", path.display(), why.to_string())))
}

pub(super) fn read_certificates(what: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let pem = fs::read(path).map_err(|e| file_error(what, path, e))?;
    // OpenSSL's own format, which can also say what a certificate must not be used for
    if String::from_utf8_lossy(&pem).contains("BEGIN TRUSTED CERTIFICATE") {
        let why = "pgwake can't read TRUSTED CERTIFICATE; convert each with: openssl x509 -in OLD -out NEW";
        return Err(file_error(what, path, why));
    }
    let all = CertificateDer::pem_slice_iter(&pem).collect::<Result<Vec<_>, _>>();
    let all = all.map_err(|e| file_error(what, path, e))?;
    if all.is_empty() {
        return Err(file_error(what, path, "it contains no certificate (PEM is expected)"));
    }
    if all.iter().any(|certificate| public_key(certificate).is_none()) {
        return Err(file_error(what, path, "it contains a certificate that pgwake can't read"));
    }
    Ok(all)
}

/// Reads a private key in PEM or DER. Refuses a file that other users can read. Manual: "Client Certificates".
pub(super) fn read_private_key(path: &Path) -> Result<PrivateKeyDer<'static>, Error> {
    const WHAT: &str = "private key";
    let about = fs::metadata(path).map_err(|e| file_error(WHAT, path, e))?;
    if !about.is_file() {
        return Err(file_error(WHAT, path, "it isn't a regular file"));
    }
    // as in libpq, root may own the file and let a group read it
    let forbidden = if about.uid() == 0 { 0o037 } else { 0o077 };
    if about.mode() & forbidden != 0 {
        return Err(file_error(
            WHAT,
            path,
            "other users can read it; run chmod 600 on it (640 if root owns it)",
        ));
    }
    let bytes = fs::read(path).map_err(|e| file_error(WHAT, path, e))?;
    let text = String::from_utf8_lossy(&bytes);
    if text.contains("ENCRYPTED") && text.contains("-----BEGIN") {
        let why = "it is encrypted, which pgwake doesn't support; decrypt it with openssl pkey -in KEY -out NEW, chmod 600 NEW, \
                   and set sslkey to NEW";
        return Err(file_error(WHAT, path, why));
    }
    PrivateKeyDer::from_pem_slice(&bytes)
        .or_else(|_| PrivateKeyDer::try_from(bytes.clone()))
        .map_err(|_| file_error(WHAT, path, "it contains no private key"))
}

pub(super) fn read_revocation_lists(
    file: Option<&Path>,
    folder: Option<&Path>,
) -> Result<Vec<CertRevocationList<'static>>, Error> {
    const WHAT: &str = "revocation list";
    let mut paths: Vec<PathBuf> = file.iter().map(|path| path.to_path_buf()).collect();
    if let Some(folder) = folder {
        let entries = fs::read_dir(folder).map_err(|e| file_error(WHAT, folder, e))?;
        for entry in entries {
            let path = entry.map_err(|e| file_error(WHAT, folder, e))?.path();
            if path.try_exists().map_err(|e| file_error(WHAT, &path, e))? && path.is_file() {
                paths.push(path);
            }
        }
    }
    let (mut all, now) = (Vec::new(), SystemTime::now());
    for path in &paths {
        let pem = fs::read(path).map_err(|e| file_error(WHAT, path, e))?;
        for list in CertificateRevocationListDer::pem_slice_iter(&pem) {
            let list = list.map_err(|e| file_error(WHAT, path, e))?;
            let times = CertificateList::<Rfc5280>::from_der(&list)
                .map_err(|e| file_error(WHAT, path, e))?
                .tbs_cert_list;
            let (begin, end) =
                (times.this_update.to_system_time(), times.next_update.map(SystemTime::from));
            if begin > now {
                return Err(file_error(WHAT, path, "it isn't valid yet; correct this machine's clock"));
            }
            let list = OwnedCertRevocationList::from_der(&list).map_err(|e| file_error(WHAT, path, e))?;
            all.push((end.is_none_or(|end| end > now), begin, list));
        }
    }
    // webpki checks only the first list of each CA, so put the newest unexpired list first
    all.sort_by_key(|(is_current, begin, _)| Reverse((*is_current, *begin)));
    // libpq ignores a missing file, but then a revoked certificate would be accepted
    match file.or(folder) {
        Some(path) if all.is_empty() => {
            Err(file_error(WHAT, path, "it contains no revocation list (PEM is expected)"))
        }
        _ => Ok(all.into_iter().map(|(_, _, list)| list.into()).collect()),
    }
}
