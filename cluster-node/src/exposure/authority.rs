//! Makes certificate authorities, and signs the certificates of machines (ADR 60).
//!
//! # Invariants
//! - The key of a root signs one intermediate, and is then discarded. Some clients ignore the constraints of a root, but not those of an
//!   intermediate.
//! - No clock is read: authorities have fixed dates, and the caller dates the leaves.

use std::time::Duration;

use gossamer_proto::certificate::{Constraints, PLACEHOLDER_NAME};
use gossamer_proto::v1::{Authority, Leaf};
use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DistinguishedName, DnType, ExtendedKeyUsagePurpose,
    IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData, date_time_ymd,
};

const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long before its issue a leaf is valid, for clients whose clocks are behind.
pub const LEAF_BACKDATING: Duration = DAY.saturating_mul(30);
/// How long after its issue a leaf is valid. Apple allows 825 days in all.
const LEAF_LIFETIME: Duration = DAY.saturating_mul(365);
/// Unix times in milliseconds from 2020 to the end of 2049, when authorities are valid. A clock that shows another time is wrong.
pub const VALID_MS: std::ops::Range<u64> = 1_577_836_800_000..2_524_521_600_000;
const NAME_CONSTRAINTS_OID: [u64; 4] = [2, 5, 29, 30];
/// Characters of the cluster's name in a common name, which may have 64.
const MAX_CLUSTER_CHARS: usize = 28;

/// Why a certificate cannot be made.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum SignError {
    #[error("a name for a certificate is not ASCII")]
    Name,
    #[error("a certificate cannot be made: {0}")]
    Rcgen(#[from] rcgen::Error),
}

/// Makes a root and an intermediate, both limited by `constraints`.
pub fn make(cluster: &str, constraints: &Constraints) -> Result<Authority, SignError> {
    let (root_key, key) = (new_key()?, new_key()?);
    let kind = if matches!(constraints, Constraints::Names(_)) { "names" } else { "addresses" };
    // Clients look issuers up by name, so no two may have the same.
    let id = gossamer_proto::hex(&blake3::hash(root_key.der_bytes()).as_bytes()[..4]);
    let common_name = format!("Gossamer {cluster:.MAX_CLUSTER_CHARS$} {kind} {id}");
    // rcgen would mark the extension as critical, and Mbed TLS could then not parse the certificate.
    let encoded = constraints.to_der().ok_or(SignError::Name)?;
    let extension = CustomExtension::from_oid_content(&NAME_CONSTRAINTS_OID, encoded);
    let params = |name: &str, path_length| {
        let mut params = subject(name, VALID_MS.start, VALID_MS.end);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(path_length));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.custom_extensions = vec![extension.clone()];
        params
    };
    let (root, mut intermediate) = (params(&format!("{common_name} root"), 1), params(&common_name, 0));
    intermediate.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    Ok(Authority {
        root: root.self_signed(&root_key)?.der().to_vec().into(),
        intermediate: intermediate.signed_by(&key, &Issuer::new(root, root_key))?.der().to_vec().into(),
        key: key.serialize_der().into(),
        common_name,
    })
}

/// Signs a certificate with a new key. The authority has to permit all `hosts`.
pub fn sign(authority: &Authority, hosts: Vec<String>, now_ms: u64) -> Result<Leaf, SignError> {
    let issued_ms = now_ms.clamp(VALID_MS.start, VALID_MS.end);
    let mut params = subject("Gossamer machine", issued_ms, issued_ms);
    params.not_before -= LEAF_BACKDATING;
    params.not_after += LEAF_LIFETIME;
    let has_name = hosts.iter().any(|host| host.parse::<std::net::IpAddr>().is_err());
    let names: Vec<String> =
        hosts.iter().cloned().chain((!has_name).then(|| PLACEHOLDER_NAME.to_owned())).collect();
    params.subject_alt_names = CertificateParams::new(names)?.subject_alt_names;
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let issuer = subject(&authority.common_name, VALID_MS.start, VALID_MS.end);
    let (issuer, key) = (Issuer::new(issuer, KeyPair::try_from(&authority.key[..])?), new_key()?);
    Ok(Leaf {
        hosts,
        certificate: params.signed_by(&key, &issuer)?.der().to_vec().into(),
        intermediate: authority.intermediate.clone(),
        key: key.serialize_der().into(),
        issued_ms,
    })
}

/// P-256 is the curve that small devices have, and makes handshakes much cheaper than rcgen's default.
fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

fn subject(common_name: &str, from_ms: u64, until_ms: u64) -> CertificateParams {
    let date = |unix_ms: u64| date_time_ymd(1970, 1, 1) + Duration::from_secs(unix_ms / 1000);
    let mut params = CertificateParams::default();
    (params.not_before, params.not_after) = (date(from_ms), date(until_ms));
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    // Python refuses a chain without it.
    params.use_authority_key_identifier_extension = true;
    params
}
