//! Certificate authorities and certificates, generated for a test.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DnType, IsCa,
    KeyIdMethod, KeyPair, KeyUsagePurpose, RevokedCertParams, SanType, SerialNumber, date_time_ymd,
};

/// A certificate authority.
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// A certificate with its key, both as PEM.
pub struct Issued {
    pub cert: String,
    pub key: String,
    pub serial: SerialNumber,
}

/// The contents of a certificate to issue.
#[derive(Default)]
pub struct Wanted<'a> {
    pub common_name: &'a str,
    pub dns: &'a [&'a str],
    pub ip: &'a [&'a str],
    pub expired: bool,
}

fn params(wanted: &Wanted) -> CertificateParams {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name.remove(DnType::CommonName);
    params.distinguished_name.push(DnType::CommonName, wanted.common_name);
    let dns = wanted.dns.iter().map(|name| SanType::DnsName((*name).try_into().unwrap()));
    let ip = wanted.ip.iter().map(|ip| SanType::IpAddress(ip.parse().unwrap()));
    params.subject_alt_names = dns.chain(ip).collect();
    params.not_before = date_time_ymd(2020, 1, 1);
    params.not_after = date_time_ymd(if wanted.expired { 2021 } else { 2090 }, 1, 1);
    params.serial_number = Some(SerialNumber::from_slice(&fastrand::u64(1..u64::MAX / 2).to_be_bytes()));
    params
}

impl Authority {
    pub fn new(name: &str) -> Self {
        let mut params = params(&Wanted { common_name: name, ..Wanted::default() });
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    pub fn pem(&self) -> String {
        self.0.pem()
    }

    pub fn key(&self) -> String {
        self.0.key().serialize_pem()
    }

    pub fn issue(&self, wanted: &Wanted) -> Issued {
        let key = KeyPair::generate().unwrap();
        let params = params(wanted);
        let serial = params.serial_number.clone().unwrap();
        let cert = params.signed_by(&key, &self.0).unwrap();
        Issued { cert: cert.pem(), key: key.serialize_pem(), serial }
    }

    /// A revocation list, as PEM, that holds these certificates.
    pub fn revoked(&self, issued: &[&Issued]) -> String {
        let revoked = issued.iter().map(|issued| RevokedCertParams {
            serial_number: issued.serial.clone(),
            revocation_time: date_time_ymd(2021, 1, 1),
            reason_code: None,
            invalidity_date: None,
        });
        let list = CertificateRevocationListParams {
            this_update: date_time_ymd(2021, 1, 1),
            next_update: date_time_ymd(2090, 1, 1),
            crl_number: SerialNumber::from(1u64),
            issuing_distribution_point: None,
            revoked_certs: revoked.collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        list.signed_by(&self.0).unwrap().pem().unwrap()
    }
}

/// A self-signed certificate that isn't marked as an authority.
pub fn self_signed(wanted: &Wanted) -> Issued {
    let key = KeyPair::generate().unwrap();
    let params = params(wanted);
    let serial = params.serial_number.clone().unwrap();
    Issued { cert: params.self_signed(&key).unwrap().pem(), key: key.serialize_pem(), serial }
}

/// A temporary folder.
pub struct Files(pub tempfile::TempDir);

impl Files {
    pub fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Writes a file that only its owner can read, and returns its path.
    pub fn write(&self, name: &str, content: &str) -> String {
        let path = self.path(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, content).unwrap();
        chmod(&path, 0o600);
        path.display().to_string()
    }
}

pub fn chmod(path: &Path, mode: u32) {
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).unwrap();
}

/// Runs openssl in the folder of `files`.
pub fn openssl(files: &Files, line: &str) {
    let status = Command::new("openssl")
        .args(line.split_whitespace())
        .current_dir(files.0.path())
        .stdin(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .expect("openssl, which comes with the server's package on Debian and Ubuntu");
    assert!(status.success(), "openssl {line}");
}
