//! Makes what a server shows of a file with certificates in any order and a file with a key.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;

use super::x509::{Fields, key_kind};
use super::{CertificateError, Contents, algorithms};

/// Longest chain that is put in order. Clients follow no longer ones.
const MAX_CHAIN_LENGTH: usize = 16;

/// The key with its certificate, each certificate followed by its issuer's. No certificate of the file is left out. Those that are valid
/// at the Unix time `now_s` are preferred, and of these the latest renewal.
pub(super) fn certified_key(
    [chain, key]: &[Vec<u8>; 2],
    of_chain: &Path,
    of_key: &Path,
    now_s: u64,
) -> Result<CertifiedKey, CertificateError> {
    let all = Contents::of(chain).certificates();
    let all = all.map_err(|why| CertificateError::Certificate(of_chain.to_owned(), why))?;
    let key = Contents::of(key).key().map_err(|why| CertificateError::Key(of_key.to_owned(), why))?;
    let key = algorithms().key_provider.load_private_key(key.clone_key()).map_err(|_| {
        let kind = key_kind(&key).unwrap_or_else(|| "a damaged key".to_owned());
        CertificateError::KeyKind(of_key.to_owned(), kind)
    })?;
    let mut all: Vec<_> = all.into_iter().map(|one| (Fields::of(&one), one)).collect();
    let is_valid = |fields: &Fields| fields.valid_s.contains(&now_s);
    all.sort_by_key(|(fields, _)| !fields.as_ref().is_none_or(is_valid));
    let is_own = |(fields, one): &(Option<Fields>, CertificateDer<'static>)| match fields {
        Some(fields) => key.public_key().is_some_and(|public| *public == *fields.public_key),
        None => CertifiedKey::new(vec![one.clone()], key.clone()).keys_match().is_ok(),
    };
    let mismatch = || CertificateError::Mismatch { chain: of_chain.to_owned(), key: of_key.to_owned() };
    let mut own = all.iter().position(is_own).ok_or_else(mismatch)?;
    for at in own + 1..all.len() {
        if let (Some(later), Some(chosen)) = (&all[at].0, &all[own].0)
            && is_valid(later)
            && later.renews(chosen)
        {
            own = at;
        }
    }
    let has_issued = |issuer: &Option<Fields>, other: &Option<Fields>| matches!((issuer, other), (Some(issuer), Some(other)) if other.issuer == issuer.subject && !other.is_self_issued());
    if all.iter().any(|(other, _)| has_issued(&all[own].0, other)) {
        return Err(CertificateError::AuthorityKey { chain: of_chain.to_owned(), key: of_key.to_owned() });
    }
    all[..=own].rotate_right(1);
    for next in 1..all.len().min(MAX_CHAIN_LENGTH) {
        if let Some(issuer) = (next..all.len()).find(|at| has_issued(&all[*at].0, &all[next - 1].0)) {
            all[next..=issuer].rotate_right(1);
        }
    }
    Ok(CertifiedKey::new(all.into_iter().map(|(_, one)| one).collect(), key))
}
