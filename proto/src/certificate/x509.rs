//! What certificates and keys say about themselves. Nothing here checks a signature.

use std::net::IpAddr;
use std::ops::RangeInclusive;

use rustls::pki_types::PrivateKeyDer;
use x509_cert::Version;
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::der::asn1::{AnyRef, ObjectIdentifier, UintRef};
use x509_cert::der::oid::db::rfc5280::{ID_CE_SUBJECT_ALT_NAME, ID_KP_SERVER_AUTH};
use x509_cert::der::oid::db::rfc5912::{
    ID_DSA, ID_EC_PUBLIC_KEY, ID_RSASSA_PSS, RSA_ENCRYPTION, SECP_256_R_1, SECP_384_R_1, SECP_521_R_1,
};
use x509_cert::der::oid::db::rfc8410::ID_ED_448;
use x509_cert::der::{Decode, Encode, SliceReader};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage, NameConstraints, SubjectAltName};
use x509_cert::name::Name;

/// The fields of a certificate of any version; rustls reads only version 3, and shows few of them.
pub(super) struct Fields {
    pub(super) subject: Name,
    pub(super) issuer: Name,
    /// The `SubjectPublicKeyInfo`, in DER.
    pub(super) public_key: Vec<u8>,
    /// When it is valid, as Unix time in seconds.
    pub(super) valid_s: RangeInclusive<u64>,
    pub(super) is_version_1: bool,
    pub(super) is_authority: bool,
    pub(super) is_for_servers: bool,
    pub(super) has_alternative_names: bool,
    /// The DNS names and IP addresses among them.
    pub(super) hosts: Vec<String>,
    pub(super) constraints: Option<NameConstraints>,
}

impl Fields {
    pub(super) fn of(der: &[u8]) -> Option<Fields> {
        let certificate = CertificateInner::<Raw>::from_der(der).ok()?;
        let signed = certificate.tbs_certificate();
        let [from, until] = [signed.validity().not_before, signed.validity().not_after];
        let usages = signed.get_extension::<ExtendedKeyUsage>().ok()?;
        let mut extensions = signed.extensions().into_iter().flatten();
        let alternatives = signed.get_extension::<SubjectAltName>().ok().flatten();
        Some(Fields {
            hosts: alternatives.iter().flat_map(|(_, names)| &names.0).filter_map(host).collect(),
            constraints: signed.get_extension().ok().flatten().map(|(_, constraints)| constraints),
            subject: signed.subject().clone(),
            issuer: signed.issuer().clone(),
            public_key: signed.subject_public_key_info().to_der().ok()?,
            valid_s: from.to_unix_duration().as_secs()..=until.to_unix_duration().as_secs(),
            is_version_1: signed.version() == Version::V1,
            is_authority: matches!(signed.get_extension::<BasicConstraints>(), Ok(Some((_, basic))) if basic.ca),
            is_for_servers: usages.is_none_or(|(_, usages)| usages.0.contains(&ID_KP_SERVER_AUTH)),
            has_alternative_names: extensions.any(|extension| extension.extn_id == ID_CE_SUBJECT_ALT_NAME),
        })
    }

    pub(super) fn renews(&self, other: &Fields) -> bool {
        (&self.public_key, &self.subject, &self.issuer) == (&other.public_key, &other.subject, &other.issuer)
            && self.valid_s.end() > other.valid_s.end()
    }

    pub(super) fn is_self_issued(&self) -> bool {
        self.subject == self.issuer
    }

    pub(super) fn common_name(&self) -> Option<String> {
        self.subject.common_name().ok().flatten().map(String::from)
    }
}

fn host(name: &GeneralName) -> Option<String> {
    match name {
        GeneralName::DnsName(name) => Some(name.as_str().to_ascii_lowercase()),
        GeneralName::IpAddress(octets) => ip_address(octets.as_bytes()).map(|ip| ip.to_string()),
        _ => None,
    }
}

pub(super) fn ip_address(octets: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(octets)
        .map(IpAddr::from)
        .or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from))
        .ok()
}

/// The values that follow one another in DER, up to the first that is damaged.
pub(super) fn values(der: &[u8]) -> Vec<AnyRef<'_>> {
    let Ok(mut reader) = SliceReader::new(der) else { return Vec::new() };
    std::iter::from_fn(|| AnyRef::decode(&mut reader).ok()).collect()
}

/// A nested value: each number of the path is a position within the value before it.
pub(super) fn nested<'a>(der: &'a [u8], path: &[usize]) -> Option<AnyRef<'a>> {
    path.iter().try_fold(AnyRef::from_der(der).ok()?, |outer, at| values(outer.value()).get(*at).copied())
}

/// Says what a key is that rustls has refused; `None` if it is no key.
pub(super) fn key_kind(key: &PrivateKeyDer<'_>) -> Option<String> {
    let der = key.secret_der();
    let identifier = |path: &[usize]| nested(der, path)?.decode_as::<ObjectIdentifier>().ok();
    let rsa = |der: &[u8]| {
        let bits = nested(der, &[1])?.decode_as::<UintRef<'_>>().ok()?.as_bytes().len() * 8;
        let usual = if [2048, 3072, 4096].contains(&bits) { " with unusual numbers" } else { "" };
        Some(format!("an RSA key of {bits} bits{usual}"))
    };
    let curve = |path: &[usize]| match identifier(path) {
        Some(SECP_256_R_1 | SECP_384_R_1) => "an EC key without its matching public part".to_owned(),
        Some(SECP_521_R_1) => "an EC key on the curve P-521".to_owned(),
        Some(other) => format!("an EC key on the curve {other}"),
        None => "an EC key that does not name its curve".to_owned(),
    };
    match key {
        PrivateKeyDer::Pkcs1(_) => rsa(der),
        PrivateKeyDer::Sec1(_) => Some(curve(&[2, 0])),
        _ => match identifier(&[1, 0])? {
            RSA_ENCRYPTION => rsa(nested(der, &[2])?.value()),
            ID_EC_PUBLIC_KEY => Some(curve(&[1, 1])),
            ID_RSASSA_PSS => Some("an RSA-PSS key".to_owned()),
            ID_DSA => Some("a DSA key".to_owned()),
            ID_ED_448 => Some("an Ed448 key".to_owned()),
            other => Some(format!("a key for the algorithm {other}")),
        },
    }
}
