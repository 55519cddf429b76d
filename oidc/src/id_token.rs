//! Verifies an ID token: its signature, issuer, audience, nonce and times.
//!
//! `auth_time` is not checked. OpenID Connect Core (section 3.1.3.7) asks for that only of a client that requests it or sends `max_age`.

use std::time::{Duration, UNIX_EPOCH};

use openidconnect::core::{CoreIdTokenVerifier, CoreJwsSigningAlgorithm, CoreProviderMetadata};
use openidconnect::{ClientId, NonceVerifier};

use crate::Error;
use crate::claims::TokenClaims;
use crate::types::Tokens;

/// How far the clocks of provider and cluster may differ.
const MAX_SKEW: Duration = Duration::from_secs(5 * 60);
/// The client's secret is enough to forge a symmetric signature, and every machine's disk has it.
const ALGORITHMS: [CoreJwsSigningAlgorithm; 9] = {
    use CoreJwsSigningAlgorithm::*;
    [
        RsaSsaPkcs1V15Sha256,
        RsaSsaPkcs1V15Sha384,
        RsaSsaPkcs1V15Sha512,
        RsaSsaPssSha256,
        RsaSsaPssSha384,
        RsaSsaPssSha512,
        EcdsaP256Sha256,
        EcdsaP384Sha384,
        EdDsa,
    ]
};

/// Returns the claims of the ID token, if the answer has one.
pub(crate) fn verify<'a>(
    tokens: &'a Tokens,
    metadata: &CoreProviderMetadata,
    client_id: &str,
    nonce: impl NonceVerifier,
    now_ms: u64,
) -> Result<Option<&'a TokenClaims>, Error> {
    let Some(token) = tokens.extra_fields().id_token() else { return Ok(None) };
    let client_id = ClientId::new(client_id.to_owned());
    let verifier =
        CoreIdTokenVerifier::new_public_client(client_id, metadata.issuer().clone(), metadata.jwks().clone())
            .set_allowed_algs(ALGORITHMS)
            // The times are checked below, where the error can say by how much the clocks differ.
            .set_time_fn(|| UNIX_EPOCH.into());
    let claims = token.claims(&verifier, nonce)?;
    check_times(claims, now_ms)?;
    Ok(Some(claims))
}

fn check_times(claims: &TokenClaims, now_ms: u64) -> Result<(), Error> {
    let now_s = i64::try_from(now_ms / 1000).unwrap_or(i64::MAX);
    let is_far = |time_s: i64| time_s.abs_diff(now_s) > MAX_SKEW.as_secs();
    let issued_s = claims.issue_time().timestamp();
    if is_far(issued_s) {
        let minutes = (issued_s.abs_diff(now_s) + 30) / 60;
        return Err(if issued_s > now_s { Error::ClockAhead(minutes) } else { Error::ClockBehind(minutes) });
    }
    let expires_s = claims.expiration().timestamp();
    if expires_s < now_s && is_far(expires_s) {
        return Err(Error::Expired);
    }
    Ok(())
}
