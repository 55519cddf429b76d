//! Tokens: a proof with each call that its sender has the key (HS256, RFC 7519).
//!
//! A token names its sender, the run of the receiver and a call number, and contains a hash of the whole call. So it is valid for one call
//! to one process.
//!
//! # Invariants
//! - No token is accepted twice. The memory for that is bounded, because a token also states the age of the receiver's run, and is valid
//!   only while the real age is within [`MAX_AGE_SKEW`] of that. No wall clock is used.
//!
//! # What it does not guarantee
//! - Secrecy of calls, or that an answer comes from the receiver: that takes TLS.
//! - Anything against a holder of the key.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use hyper::HeaderMap;
use ring::hmac;
use serde::{Deserialize, Serialize};

use crate::id::{NodeId, Run};

/// How much the age of a run in a token may differ from the real one.
pub const MAX_AGE_SKEW: Duration = Duration::from_secs(600);
/// A call number is refused if the sender has used one that is higher by this much. So calls may be reordered, but only within this window.
const REPLAY_WINDOW: u64 = 1024;
/// Maximum number of senders whose numbers are remembered.
const MAX_SENDERS: usize = 65_536;
/// Longest token in bytes.
const MAX_TOKEN_BYTES: usize = 2048;
/// The word before the token in the header `Authorization`.
const SCHEME: &str = "JWT";

/// A secret that all members and clients share.
#[derive(Clone)]
pub struct Key(hmac::Key);

impl Key {
    /// Makes a key of 32 secret bytes.
    pub fn new(secret: &[u8; 32]) -> Self {
        Key(hmac::Key::new(hmac::HMAC_SHA256, secret))
    }

    /// The value of the header `Authorization` for a token's header and claims, which are encoded already.
    pub fn prove(&self, said: &str) -> String {
        let proof = BASE64URL_NOPAD.encode(hmac::sign(&self.0, said.as_bytes()).as_ref());
        format!("{SCHEME} {said}.{proof}")
    }
}

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Key(secret)")
    }
}

/// What a token covers.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// The method, in capitals.
    pub method: &'a str,
    /// The path with its query, as it is sent.
    pub path: &'a str,
    /// The headers. Only those whose names begin with `DRiP-` are covered.
    pub headers: &'a HeaderMap,
    /// The body.
    pub body: &'a [u8],
}

impl Call<'_> {
    /// The BLAKE3 hash of method, path, name and value of each covered header (sorted by lower-case name), and body. Each part is prefixed
    /// with its length as 8 little-endian bytes.
    fn sum(&self) -> String {
        let mut headers: Vec<_> =
            self.headers.iter().filter(|(name, _)| name.as_str().starts_with("drip-")).collect();
        headers.sort_by(|(one, _), (other, _)| one.as_str().cmp(other.as_str()));
        let headers = headers.iter().flat_map(|(name, value)| [name.as_str().as_bytes(), value.as_bytes()]);
        let mut hasher = blake3::Hasher::new();
        for part in
            [self.method.as_bytes(), self.path.as_bytes()].into_iter().chain(headers).chain([self.body])
        {
            hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
        }
        hasher.finalize().to_hex().to_string()
    }
}

/// The process that is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receiver {
    /// Its run.
    pub run: Run,
    /// For how long it has been running.
    pub age: Duration,
}

/// What a token says.
#[derive(Serialize, Deserialize)]
struct Claims {
    /// The sender.
    iss: NodeId,
    /// The receiver's run.
    aud: Run,
    /// The call's number.
    jti: String,
    /// When the token was made, in seconds of Unix time. Not checked.
    iat: u64,
    /// The age of the receiver's run, as far as the sender knows it.
    age_ms: u64,
    /// [`Call::sum`].
    sum: String,
}

#[derive(Serialize, Deserialize)]
struct Header {
    alg: String,
    #[serde(default)]
    typ: String,
}

/// Makes the tokens of one sender.
#[derive(Debug)]
pub struct Signer {
    key: Key,
    id: NodeId,
    next: AtomicU64,
}

impl Signer {
    /// A sender with this id. No earlier process with the same id may have used numbers from `first` on.
    pub fn new(key: Key, id: NodeId, first: u64) -> Self {
        Signer { key, id, next: AtomicU64::new(first) }
    }

    /// The sender's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The value of the header `Authorization` for one call to `to`. `unix_ms` is the time now.
    pub fn sign(&self, to: Receiver, call: &Call<'_>, unix_ms: u64) -> String {
        let claims = Claims {
            iss: self.id,
            aud: to.run,
            jti: self.next.fetch_add(1, Ordering::Relaxed).to_string(),
            iat: unix_ms / 1000,
            age_ms: to.age.as_millis() as u64,
            sum: call.sum(),
        };
        let header = Header { alg: "HS256".to_owned(), typ: "JWT".to_owned() };
        self.key.prove(&format!("{}.{}", encoded(&header), encoded(&claims)))
    }
}

fn encoded(part: &impl Serialize) -> String {
    let json = serde_json::to_vec(part).expect("texts and numbers always have a form in JSON");
    BASE64URL_NOPAD.encode(&json)
}

fn decoded<T: for<'a> Deserialize<'a>>(part: &str) -> Result<T, Unproven> {
    let json = BASE64URL_NOPAD.decode(part.as_bytes()).map_err(|_| Unproven::Form)?;
    serde_json::from_slice(&json).map_err(|_| Unproven::Form)
}

/// Why a call is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unproven {
    /// There is no token.
    #[error("the header `Authorization: JWT TOKEN` is missing")]
    Missing,
    /// The header has something else.
    #[error("the header Authorization has no token of this protocol")]
    Form,
    /// The token was made with another key, or was changed.
    #[error("the token was made with another key")]
    Key,
    /// The token is for another process.
    #[error("the token is for another node, or for a run before its last start")]
    Run,
    /// The token is for another call.
    #[error("the token is for another call: method, path, a DRiP header or the body differ")]
    Sum,
    /// The token is too old, or its sender is wrong about the age of this run.
    #[error("the token is older than {} minutes", MAX_AGE_SKEW.as_secs() / 60)]
    Late,
    /// The token was used before.
    #[error("the token was used before")]
    Replay,
    /// Too many senders.
    #[error("too many clients in the last minutes")]
    Busy,
}

/// Verifies tokens for one run of a process.
#[derive(Debug)]
pub struct Verifier {
    key: Key,
    run: Run,
    senders: HashMap<NodeId, Sender>,
}

#[derive(Debug, Default)]
struct Sender {
    /// The call numbers that the sender has used, within [`REPLAY_WINDOW`] of the highest.
    used: BTreeSet<u64>,
    /// The age of this run at the sender's last call.
    heard: Duration,
}

impl Sender {
    fn is_forgotten(&self, age: Duration) -> bool {
        // A token stays valid for at most this long, which happens if its sender overestimated the age of the run.
        age.saturating_sub(self.heard) > 2 * MAX_AGE_SKEW
    }

    /// Uses a number, if it is still free.
    fn take(&mut self, number: u64) -> bool {
        let highest = self.used.last().map_or(number, |last| number.max(*last));
        let is_past = |number: u64| highest - number >= REPLAY_WINDOW;
        if is_past(number) || !self.used.insert(number) {
            return false;
        }
        while self.used.first().is_some_and(|first| is_past(*first)) {
            self.used.pop_first();
        }
        true
    }
}

impl Verifier {
    /// Creates a verifier for tokens that are addressed to `run`.
    pub fn new(key: Key, run: Run) -> Self {
        Verifier { key, run, senders: HashMap::new() }
    }

    /// Returns the id of the sender, if the value of the header `Authorization` proves the call. `age` is that of this run.
    pub fn admit(
        &mut self,
        authorization: Option<&[u8]>,
        call: &Call<'_>,
        age: Duration,
    ) -> Result<NodeId, Unproven> {
        let text =
            std::str::from_utf8(authorization.ok_or(Unproven::Missing)?).map_err(|_| Unproven::Form)?;
        let (scheme, token) = text.split_once(' ').ok_or(Unproven::Form)?;
        if !scheme.eq_ignore_ascii_case(SCHEME) || token.len() > MAX_TOKEN_BYTES {
            return Err(Unproven::Form);
        }
        let (said, proof) = token.rsplit_once('.').ok_or(Unproven::Form)?;
        let (header, claims) = said.split_once('.').ok_or(Unproven::Form)?;
        let proof = BASE64URL_NOPAD.decode(proof.as_bytes()).map_err(|_| Unproven::Form)?;
        hmac::verify(&self.key.0, said.as_bytes(), &proof).map_err(|_| Unproven::Key)?;
        if decoded::<Header>(header)?.alg != "HS256" {
            return Err(Unproven::Form);
        }
        let claims: Claims = decoded(claims)?;
        let number = claims.jti.parse().map_err(|_| Unproven::Form)?;
        if claims.aud != self.run {
            return Err(Unproven::Run);
        }
        if claims.sum != call.sum() {
            return Err(Unproven::Sum);
        }
        if Duration::from_millis(claims.age_ms).abs_diff(age) > MAX_AGE_SKEW {
            return Err(Unproven::Late);
        }
        if self.senders.len() >= MAX_SENDERS && !self.senders.contains_key(&claims.iss) {
            self.senders.retain(|_, sender| !sender.is_forgotten(age));
            if self.senders.len() >= MAX_SENDERS {
                return Err(Unproven::Busy);
            }
        }
        let sender = self.senders.entry(claims.iss).or_default();
        sender.heard = age;
        if sender.take(number) { Ok(claims.iss) } else { Err(Unproven::Replay) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: NodeId = NodeId(5);

    /// A token proves its call once, and no other call, run or key.
    #[test]
    fn one_call() {
        let signer = Signer::new(Key::new(&[7; 32]), ID, 1);
        let mut headers = HeaderMap::new();
        headers.insert("DRiP-Node-Counter", "5".parse().unwrap());
        headers.insert("Accept", "*/*".parse().unwrap());
        let call = Call { method: "PUT", path: "/keys/a", headers: &headers, body: b"{}" };
        let age = Duration::from_secs(5);
        let here = Receiver { run: Run(1), age };
        let token = signer.sign(here, &call, 0);
        let mut verifier = Verifier::new(Key::new(&[7; 32]), Run(1));
        assert_eq!(verifier.admit(None, &call, age), Err(Unproven::Missing));
        let mut admit = |token: &str, call: &Call<'_>, age| verifier.admit(Some(token.as_bytes()), call, age);
        for other in [
            Call { method: "POST", ..call },
            Call { path: "/keys/b", ..call },
            Call { path: "/keys/a{", body: b"}", ..call },
            Call { body: b"", ..call },
            Call { headers: &HeaderMap::new(), ..call },
        ] {
            assert_eq!(admit(&token, &other, age), Err(Unproven::Sum), "{other:?}");
        }
        assert_eq!(admit(&token, &call, age + MAX_AGE_SKEW * 2), Err(Unproven::Late));
        assert_eq!(admit(&token, &call, age), Ok(ID));
        assert_eq!(admit(&token, &call, age), Err(Unproven::Replay));
        let stranger = Signer::new(Key::new(&[8; 32]), ID, 2);
        assert_eq!(admit(&stranger.sign(here, &call, 0), &call, age), Err(Unproven::Key));
        let before = Receiver { run: Run(0), age };
        assert_eq!(admit(&signer.sign(before, &call, 0), &call, age), Err(Unproven::Run));
        for nonsense in ["", "JWT", "JWT a", "JWT a.b", "Basic a.b.c", "JWT \u{e9}.b.c"] {
            assert_eq!(admit(nonsense, &call, age), Err(Unproven::Form), "{nonsense}");
        }
    }

    /// Calls may overtake each other, but only within the window.
    #[test]
    fn numbers() {
        let mut sender = Sender::default();
        assert!([5, 3, 4, REPLAY_WINDOW + 4].into_iter().all(|number| sender.take(number)));
        assert!([5, 4, 3, 0, REPLAY_WINDOW + 4].into_iter().all(|number| !sender.take(number)));
        assert!(sender.take(6) && sender.take(u64::MAX) && !sender.take(7));
        assert_eq!(sender.used.len(), 1);
    }
}
