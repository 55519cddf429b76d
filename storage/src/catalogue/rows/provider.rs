//! `go` -> the OpenID Connect provider, if there is one. `gr` number -> the refresh token of that bound person. `ge` hash -> one byte: the
//! account with this hash is barred.

use bytes::Bytes;
use gossamer_records::hash::Hash;

/// The key of the provider.
pub(in super::super) const KEY: Bytes = Bytes::from_static(b"go");
/// The kind of the rows of refresh tokens.
pub(in super::super) const TOKEN_KIND: &[u8] = b"gr";
/// The kind of the rows of barred accounts.
pub(in super::super) const BAR_KIND: &[u8] = b"ge";

/// Returns the key of the row of a refresh token.
pub(in super::super) fn token_key(number: u64) -> Bytes {
    [TOKEN_KIND, &number.to_be_bytes()].concat().into()
}

/// Returns the key of the row that bars an account. An issuer has no line break.
pub(in super::super) fn bar_key(issuer: &str, subject: &str) -> Bytes {
    [BAR_KIND, Hash::of(format!("{issuer}\n{subject}").as_bytes()).as_bytes()].concat().into()
}
