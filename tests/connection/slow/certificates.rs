//! pgwake never accepts a server certificate that psql refuses. The test presents the same certificates to both.

use crate::certs;
use crate::certs::Files;
#[allow(dead_code)]
use crate::support;
use crate::support::queue::conninfo;
use crate::tls_proxy;
use pgwake::demo::Options;
use pgwake::postgres::{Purpose, Session};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, CustomExtension,
    DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose,
    NameConstraints, RevokedCertParams, SanType, SerialNumber, date_time_ymd,
};

type Edit = fn(&mut CertificateParams);

/// A certificate chain (root, middle, server) that differs from a valid one in one way.
#[derive(Clone, Copy)]
struct Case {
    what: &'static str,
    root: Edit,
    middle: Edit,
    server: Edit,
    /// The certificates in sslrootcert, and those that the server shows.
    trusted: &'static str,
    shown: &'static str,
    /// The signer of the server's certificate: root, middle, or the server itself.
    signer: &'static str,
    /// Commands for openssl, separated by semicolons, that replace or add certificates.
    openssl: &'static str,
    /// The root's revocation lists. Each revokes the server's certificate unless its function changes that.
    lists: &'static [fn(&mut CertificateRevocationListParams)],
    host: &'static str,
    /// Whether psql and pgwake are expected to connect.
    psql: bool,
    pgwake: bool,
}

const GOOD: Case = Case {
    what: "a certificate signed by an authority",
    root: |_| {},
    middle: |_| {},
    server: |_| {},
    trusted: "root",
    shown: "server",
    signer: "root",
    openssl: "",
    lists: &[],
    host: "localhost",
    psql: true,
    pgwake: true,
};

/// A case that psql refuses, so pgwake must refuse it too.
const REFUSED: Case = Case { psql: false, pgwake: false, ..GOOD };

/// A case that psql accepts and pgwake refuses. See "Server certificates" in docs/reference/connecting.md.
const STRICTER: Case = Case { pgwake: false, ..GOOD };

const MIDDLE: Case = Case { shown: "server middle", signer: "middle", ..GOOD };
const BAD_MIDDLE: Case = Case { psql: false, pgwake: false, ..MIDDLE };

#[rustfmt::skip]
const CASES: &[Case] = &[
    GOOD,
    Case { what: "the root isn't an authority", root: |p| p.is_ca = IsCa::ExplicitNoCa, ..REFUSED },
    Case { what: "the root says nothing of authority", root: |p| (p.is_ca, p.key_usages) = (IsCa::NoCa, vec![]), ..REFUSED },
    Case { what: "the root has only keyCertSign", root: |p| p.is_ca = IsCa::NoCa, ..STRICTER },
    Case { what: "the root may not sign", root: |p| p.key_usages = vec![KeyUsagePurpose::CrlSign], ..REFUSED },
    Case { what: "the root has expired", root: expired, ..REFUSED },
    Case { what: "the root isn't valid yet", root: future, ..REFUSED },
    Case { what: "the root is for clients", root: for_clients, ..REFUSED },
    Case { what: "the root has an unknown critical extension", root: critical, ..REFUSED },
    Case { what: "the root has another key identifier", root: |p| p.key_identifier_method = KeyIdMethod::PreSpecified(vec![7; 20]), server: |p| p.use_authority_key_identifier_extension = true, ..GOOD },
    Case { what: "the certificate names another key of the root", server: |p| p.custom_extensions.push(CustomExtension::from_oid_content(&[2, 5, 29, 35], vec![0x30, 6, 0x80, 4, 1, 2, 3, 4])), ..REFUSED },
    Case { what: "a chain of three", ..MIDDLE },
    Case { what: "the root allows no authority below it", root: |p| p.is_ca = IsCa::Ca(BasicConstraints::Constrained(0)), ..BAD_MIDDLE },
    Case { what: "the root allows one authority below it", root: |p| p.is_ca = IsCa::Ca(BasicConstraints::Constrained(1)), ..MIDDLE },
    Case { what: "the middle isn't an authority", middle: |p| p.is_ca = IsCa::ExplicitNoCa, ..BAD_MIDDLE },
    Case { what: "the middle may not sign", middle: |p| p.key_usages = vec![KeyUsagePurpose::CrlSign], ..BAD_MIDDLE },
    Case { what: "the middle has expired", middle: expired, ..BAD_MIDDLE },
    Case { what: "the middle is for clients", middle: for_clients, ..BAD_MIDDLE },
    Case { what: "the middle isn't shown", shown: "server", ..BAD_MIDDLE },
    Case { what: "the middle is in the root file", shown: "server", trusted: "middle root", ..MIDDLE },
    Case { what: "only the middle is in the root file", trusted: "middle", ..BAD_MIDDLE },
    Case { what: "only the middle is in the root file, the root is shown", trusted: "middle", shown: "server middle root", ..BAD_MIDDLE },
    Case { what: "only the server's certificate is in the root file", trusted: "server", ..REFUSED },
    Case { what: "another root of the same name", trusted: "other", ..REFUSED },
    Case { what: "a root of the same name and another key beside the root", trusted: "other root", server: |p| p.use_authority_key_identifier_extension = true, ..GOOD },
    Case { what: "an expired twin beside the root", trusted: "old root", ..GOOD },
    Case { what: "a twin that isn't an authority before the root", trusted: "plain root", ..REFUSED },
    Case { what: "a twin that isn't an authority after the root", trusted: "root plain", ..GOOD },
    Case { what: "only an expired twin of the root", trusted: "old", ..REFUSED },
    Case { what: "expired", server: expired, ..REFUSED },
    Case { what: "not valid yet", server: future, ..REFUSED },
    Case { what: "for clients", server: for_clients, ..REFUSED },
    Case { what: "for any purpose", server: |p| p.extended_key_usages = vec![ExtendedKeyUsagePurpose::Any], ..REFUSED },
    Case { what: "for clients, said in Netscape's way", server: |p| netscape(p, 0x80), ..REFUSED },
    Case { what: "for servers, said in Netscape's way", server: |p| netscape(p, 0x40), ..GOOD },
    Case { what: "an unknown critical extension", server: critical, ..REFUSED },
    Case { what: "the key may only sign certificates", server: |p| p.key_usages = vec![KeyUsagePurpose::KeyCertSign], ..REFUSED },
    Case { what: "the key may sign", server: |p| p.key_usages = vec![KeyUsagePurpose::DigitalSignature], ..GOOD },
    Case { what: "an elliptic key may only encipher", server: |p| p.key_usages = vec![KeyUsagePurpose::KeyEncipherment], ..STRICTER },
    Case { what: "an RSA key may only encipher", openssl: "req -new -newkey rsa:2048 -nodes -keyout server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -extfile encipher -out server.crt", ..GOOD },
    Case { what: "an authority's certificate", server: |p| { authority(p); p.key_usages = vec![]; }, ..STRICTER },
    Case { what: "its own root", signer: "server", trusted: "server", ..GOOD },
    Case { what: "its own root, and an authority", server: |p| { authority(p); p.key_usages = vec![]; }, signer: "server", trusted: "server", ..GOOD },
    Case { what: "its own root, and may only sign certificates", server: authority, signer: "server", trusted: "server", ..REFUSED },
    Case { what: "its own root, expired", server: expired, signer: "server", trusted: "server", ..REFUSED },
    Case { what: "its own root, for clients", server: for_clients, signer: "server", trusted: "server", ..REFUSED },
    Case { what: "its own root, for another host", host: "db.example", signer: "server", trusted: "server", ..REFUSED },
    Case { what: "its own root, and not in the file", signer: "server", ..REFUSED },
    Case { what: "its own root, in the file with another serial number", signer: "server", trusted: "twin", ..REFUSED },
    Case { what: "its own root, in the file as an authority", signer: "server", trusted: "twin authority", ..REFUSED },
    Case { what: "another host", host: "db.example", ..REFUSED },
    Case { what: "a host with a dot at the end", host: "localhost.", ..REFUSED },
    Case { what: "capitals", host: "LocalHost", ..GOOD },
    Case { what: "only a common name", server: |p| named(p, "localhost", &[]), ..GOOD },
    Case { what: "only a common name, of another host", server: |p| named(p, "db.example", &[]), ..REFUSED },
    Case { what: "a common name beside other names", server: |p| named(p, "localhost", &["db.example"]), ..REFUSED },
    Case { what: "a common name beside an address", server: |p| named(p, "localhost", &["10.0.0.1"]), ..STRICTER },
    Case { what: "an address", server: |p| named(p, "db.example", &["127.0.0.1"]), host: "127.0.0.1", ..GOOD },
    Case { what: "another address", server: |p| named(p, "127.0.0.1", &["10.0.0.1"]), host: "127.0.0.1", ..REFUSED },
    Case { what: "an address as the common name", server: |p| named(p, "127.0.0.1", &[]), host: "127.0.0.1", ..GOOD },
    Case { what: "the root's name", server: |p| named(p, "root", &["localhost"]), ..REFUSED },
    Case { what: "a star", server: |p| named(p, "x", &["*.db.example"]), host: "one.db.example", ..GOOD },
    Case { what: "a star for two labels", server: |p| named(p, "x", &["*.db.example"]), host: "a.one.db.example", ..REFUSED },
    Case { what: "a star for no label", server: |p| named(p, "x", &["*.db.example"]), host: "db.example", ..REFUSED },
    Case { what: "a star in a label", server: |p| named(p, "x", &["o*.db.example"]), host: "one.db.example", ..REFUSED },
    Case { what: "a star alone", server: |p| named(p, "x", &["*"]), ..REFUSED },
    Case { what: "a star in the common name", server: |p| named(p, "*.db.example", &[]), host: "one.db.example", ..STRICTER },
    Case { what: "names that the root allows", root: |p| only(p, "localhost"), ..GOOD },
    Case { what: "names that the root doesn't allow", root: |p| only(p, "db.example"), ..REFUSED },
    Case { what: "a common name that the root doesn't allow", root: |p| only(p, "db.example"), server: |p| named(p, "my.localhost", &[]), host: "my.localhost", ..REFUSED },
    Case { what: "an address, and a common name that the root doesn't allow", root: |p| only(p, "db.example"), server: |p| named(p, "my.localhost", &["127.0.0.1"]), host: "127.0.0.1", ..REFUSED },
    Case { what: "signed with MD5", openssl: "req -x509 -newkey rsa:2048 -nodes -subj /CN=root -days 2 -keyout root.key -out root.crt;req -new -key server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -md5 -extfile san -out server.crt", ..REFUSED },
    Case { what: "signed with SHA-1", openssl: "req -new -key server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -sha1 -extfile san -out server.crt", ..REFUSED },
    Case { what: "signed with a short key", openssl: "req -x509 -newkey rsa:1024 -nodes -subj /CN=root -days 2 -keyout root.key -out root.crt;req -new -key server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -extfile san -out server.crt", ..REFUSED },
    Case { what: "signed with a P-521 key", openssl: "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-521 -nodes -subj /CN=root -days 2 -keyout root.key -out root.crt;req -new -key server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -extfile san -out server.crt", ..GOOD },
    Case { what: "signed with an RSA-PSS key", openssl: "req -x509 -newkey rsa-pss -pkeyopt rsa_keygen_bits:2048 -nodes -subj /CN=root -days 2 -keyout root.key -out root.crt;req -new -key server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -extfile san -out server.crt", ..STRICTER },
    Case { what: "version 1", openssl: "req -new -key server.key -subj /CN=localhost -out server.csr;x509 -req -in server.csr -CA root.crt -CAkey root.key -CAcreateserial -days 2 -out server.crt", ..STRICTER },
    Case { what: "a root of version 1", openssl: "req -new -key root.key -subj /CN=root -out root.csr;x509 -req -in root.csr -signkey root.key -days 2 -out root.crt", ..STRICTER },
    Case { what: "a root that OpenSSL was told to reject, before the root", openssl: "x509 -in root.crt -trustout -addreject serverAuth -out rejected.crt", trusted: "rejected root", ..REFUSED },
    Case { what: "garbage beside the root", trusted: "root garbage", ..REFUSED },
    Case { what: "nothing is revoked", lists: &[nobody], ..GOOD },
    Case { what: "revoked", lists: &[|_| {}], ..REFUSED },
    Case { what: "the revocation list has expired", lists: &[|l| { nobody(l); l.next_update = date_time_ymd(2022, 1, 1); }], ..REFUSED },
    Case { what: "the revocation list isn't valid yet", lists: &[|l| { nobody(l); l.this_update = date_time_ymd(2089, 1, 1); }], ..REFUSED },
    Case { what: "the root may not sign revocation lists", root: |p| p.key_usages = vec![KeyUsagePurpose::KeyCertSign], lists: &[nobody], ..REFUSED },
    Case { what: "no revocation list of the middle", lists: &[nobody], ..BAD_MIDDLE },
    Case { what: "revoked in the newer list", lists: &[nobody, |l| l.this_update = date_time_ymd(2022, 1, 1)], ..REFUSED },
    Case { what: "revoked in the older list", lists: &[|_| {}, |l| { nobody(l); l.this_update = date_time_ymd(2022, 1, 1); }], ..GOOD },
    Case { what: "an expired list before a good one", lists: &[|l| { nobody(l); l.next_update = date_time_ymd(2022, 1, 1); }, |l| { nobody(l); l.this_update = date_time_ymd(2022, 1, 1); }], ..GOOD },
    Case { what: "a good list before an expired one", lists: &[nobody, |l| { nobody(l); l.this_update = date_time_ymd(2022, 1, 1); l.next_update = date_time_ymd(2023, 1, 1); }], ..GOOD },
    Case { what: "the root has revoked itself", root: |p| p.serial_number = Some(SerialNumber::from(5u64)), lists: &[|l| l.revoked_certs[0].serial_number = SerialNumber::from(5u64)], ..REFUSED },
    Case { what: "a name with a dot at the end", server: |p| named(p, "x", &["localhost."]), ..REFUSED },
    Case { what: "an address written as a name", server: |p| p.subject_alt_names = vec![SanType::DnsName("127.0.0.1".try_into().unwrap())], host: "127.0.0.1", ..STRICTER },
    Case { what: "directory names that the root doesn't allow, of others", root: |p| p.name_constraints = Some(NameConstraints { permitted_subtrees: vec![], excluded_subtrees: vec![GeneralSubtree::DirectoryName(params("other", |_| {}).distinguished_name)] }), ..STRICTER },
    Case { what: "an e-mail address that the root doesn't allow", root: |p| p.name_constraints = Some(NameConstraints { permitted_subtrees: vec![GeneralSubtree::Rfc822Name("db.example".to_owned())], excluded_subtrees: vec![] }), server: |p| p.distinguished_name.push(DnType::CustomDnType(vec![1, 2, 840, 113_549, 1, 9, 1]), rcgen::DnValue::Ia5String("me@other.example".try_into().unwrap())), ..REFUSED },
    Case { what: "its own root, with a revocation list", signer: "server", trusted: "server root", lists: &[nobody], ..REFUSED },
];

fn expired(p: &mut CertificateParams) {
    p.not_after = date_time_ymd(2021, 1, 1);
}

fn future(p: &mut CertificateParams) {
    p.not_before = date_time_ymd(2089, 1, 1);
}

fn for_clients(p: &mut CertificateParams) {
    p.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
}

fn critical(p: &mut CertificateParams) {
    let mut extension = CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![5, 0]);
    extension.set_criticality(true);
    p.custom_extensions.push(extension);
}

/// Adds the extension `nsCertType`, a bit string.
fn netscape(p: &mut CertificateParams, bits: u8) {
    let oid = [2, 16, 840, 1, 113_730, 1, 1];
    p.custom_extensions.push(CustomExtension::from_oid_content(&oid, vec![3, 2, 0, bits]));
}

fn authority(p: &mut CertificateParams) {
    p.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    p.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
}

fn only(p: &mut CertificateParams, domain: &str) {
    let permitted_subtrees = vec![GeneralSubtree::DnsName(domain.to_owned())];
    p.name_constraints = Some(NameConstraints { permitted_subtrees, excluded_subtrees: vec![] });
}

fn named(p: &mut CertificateParams, common_name: &str, others: &[&str]) {
    p.distinguished_name.remove(DnType::CommonName);
    p.distinguished_name.push(DnType::CommonName, common_name);
    let name = |name: &&str| match name.parse() {
        Ok(address) => SanType::IpAddress(address),
        Err(_) => SanType::DnsName((*name).try_into().unwrap()),
    };
    p.subject_alt_names = others.iter().map(name).collect();
}

fn params(name: &str, edit: Edit) -> CertificateParams {
    let mut p = CertificateParams::default();
    named(&mut p, name, &[]);
    (p.not_before, p.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(2090, 1, 1));
    p.serial_number = Some(SerialNumber::from(fastrand::u64(1..u64::MAX / 2)));
    match name {
        "server" => p.subject_alt_names = vec![SanType::DnsName("localhost".try_into().unwrap())],
        _ => authority(&mut p),
    }
    edit(&mut p);
    p
}

/// Writes every certificate of the case as NAME.crt.
fn make(case: &Case, files: &Files) {
    let key = || KeyPair::generate().unwrap();
    let root = CertifiedIssuer::self_signed(params("root", case.root), key()).unwrap();
    let middle = CertifiedIssuer::signed_by(params("middle", case.middle), key(), &root).unwrap();
    let (own, wanted) = (key(), params("server", case.server));
    let server = match case.signer {
        "root" => wanted.signed_by(&own, &root),
        "middle" => wanted.signed_by(&own, &middle),
        _ => wanted.self_signed(&own),
    };
    let mut twin = wanted.clone();
    twin.serial_number = Some(SerialNumber::from(1u64));
    files.write("twin.crt", &twin.self_signed(&own).unwrap().pem());
    authority(&mut twin);
    files.write("authority.crt", &twin.self_signed(&own).unwrap().pem());
    files.write("old.crt", &params("root", expired).self_signed(root.key()).unwrap().pem());
    let plain = params("root", |p| p.is_ca = IsCa::ExplicitNoCa);
    files.write("plain.crt", &plain.self_signed(root.key()).unwrap().pem());
    files.write("other.crt", &params("root", |_| {}).self_signed(&key()).unwrap().pem());
    files.write("root.crt", &root.pem());
    files.write("garbage.crt", "-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n");
    files.write("root.key", &root.key().serialize_pem());
    files.write("middle.crt", &middle.pem());
    files.write("server.crt", &server.unwrap().pem());
    files.write("server.key", &own.serialize_pem());
    if !case.openssl.is_empty() {
        files.write("san", "subjectAltName=DNS:localhost");
        files.write("encipher", "subjectAltName=DNS:localhost\nkeyUsage=keyEncipherment");
        case.openssl.split(';').for_each(|command| certs::openssl(files, command));
    }
    let lists = case.lists.iter().map(|edit| {
        let mut list = CertificateRevocationListParams {
            this_update: date_time_ymd(2021, 1, 1),
            next_update: date_time_ymd(2090, 1, 1),
            crl_number: SerialNumber::from(1u64),
            issuing_distribution_point: None,
            revoked_certs: vec![RevokedCertParams {
                serial_number: wanted.serial_number.clone().unwrap(),
                revocation_time: date_time_ymd(2021, 1, 1),
                reason_code: None,
                invalidity_date: None,
            }],
            key_identifier_method: KeyIdMethod::Sha256,
        };
        edit(&mut list);
        list.signed_by(&Issuer::new(params("root", |_| {}), root.key())).unwrap().pem().unwrap()
    });
    files.write("list.crl", &lists.collect::<String>());
}

fn nobody(list: &mut CertificateRevocationListParams) {
    list.revoked_certs.clear();
}

async fn psql(text: &str, home: &Files) -> Result<(), String> {
    let output = tokio::process::Command::new("psql")
        .args([text, "-XAtc", "select 1"])
        .env("HOME", home.0.path())
        .env("PGGSSENCMODE", "disable")
        .output()
        .await
        .expect("psql");
    let error = String::from_utf8_lossy(&output.stderr).into_owned();
    if output.status.success() { Ok(()) } else { Err(error) }
}

#[tokio::test]
async fn certificates_that_psql_refuses_are_refused() {
    let hba = b"local all all trust\nhost all all all trust\n".to_vec();
    let files = vec![("pg_hba.conf".to_owned(), hba)];
    let server = support::on_tcp(Options { files, ..Options::default() });
    let mut wrong = Vec::new();
    for case in CASES {
        let files = Files::new();
        make(case, &files);
        let read = |names: &str| -> String {
            names
                .split(' ')
                .map(|n| std::fs::read_to_string(files.path(&format!("{n}.crt"))).unwrap())
                .collect()
        };
        let key = std::fs::read_to_string(files.path("server.key")).unwrap();
        let port = tls_proxy::before(server.port(), &read(case.shown), &key).await;
        let mut text = format!(
            "host={} hostaddr=127.0.0.1 port={port} user=postgres dbname=postgres sslmode=verify-full sslrootcert={}",
            case.host,
            files.write("trusted.crt", &read(case.trusted)),
        );
        if !case.lists.is_empty() {
            text = format!("{text} sslcrl={}", files.path("list.crl").display());
        }
        // The cases say what psql does, and psql confirms that.
        let theirs = psql(&text, &files).await;
        let ours = Session::connect(&conninfo(&text), Purpose::Command)
            .await
            .map(|_| ())
            .map_err(|e| e.to_string());
        if ours.is_ok() != case.pgwake || theirs.is_ok() != case.psql {
            wrong.push(format!("{}\n  psql: {theirs:?}\n  pgwake: {ours:?}", case.what));
        }
    }
    assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), CASES.len(), wrong.join("\n"));
}
