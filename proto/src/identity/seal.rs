//! Seals (encrypts and authenticates) what this machine gives a client and wants back: sessions and tickets. Any machine of the cluster
//! can open them, and nobody else can read or make them. So no machine keeps a table of them.
//!
//! # Invariants
//! - What was sealed for one purpose is worthless for another.
//! - A new token of the cluster invalidates all of them.

use data_encoding::BASE64URL_NOPAD;
use gossamer_world::World;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::identity::token::Token;

/// What something is sealed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A browser is signed in.
    Session,
    /// A session that needs a second secret. Programs that would not ask for that cannot open it.
    BoundSession,
    /// That second secret.
    SecondSecret,
    /// The ticket of a download.
    Download,
    /// The ticket of an upload.
    Upload,
    /// A guest has given the password of a link.
    Link,
    /// Temporary credentials for S3.
    S3Session,
    /// What a browser keeps while it signs in at the provider.
    SignIn,
}

/// Why something cannot be opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unopened {
    /// It was not sealed with this token for this purpose.
    Foreign,
    /// Its time is over.
    Expired,
}

impl Purpose {
    /// Distinguishes the keys that are derived.
    const fn context(self) -> &'static str {
        match self {
            Purpose::Session => "gossamer 2026-12 session of the page",
            Purpose::BoundSession => "gossamer 2026-12 session of the page with a second secret",
            Purpose::SecondSecret => "gossamer 2026-12 second secret of a session",
            Purpose::Download => "gossamer 2026-12 ticket of a download",
            Purpose::Upload => "gossamer 2026-12 ticket of an upload",
            Purpose::Link => "gossamer 2027-01 password of a link",
            Purpose::S3Session => "gossamer 2027-01 temporary credentials for S3",
            Purpose::SignIn => "gossamer 2027-01 sign-in at the provider",
        }
    }
}

/// Seals and opens.
pub struct Seals {
    world: World,
    /// A random secret that replaces the token in a cluster without one. Each process then has its own.
    own: [u8; 32],
}

/// A value with its expiry time.
#[derive(Serialize, serde::Deserialize)]
struct Expiring<T> {
    value: T,
    until_ms: u64,
}

impl Seals {
    /// Draws the secret for a cluster without a token.
    pub fn new(world: &World) -> Self {
        let mut own = [0; 32];
        world.random.fill(&mut own);
        Seals { world: world.clone(), own }
    }

    fn key(&self, token: Option<&Token>, purpose: Purpose) -> Option<LessSafeKey> {
        let key = match token {
            Some(token) => token.key(purpose.context()),
            None => blake3::derive_key(purpose.context(), &self.own),
        };
        UnboundKey::new(&CHACHA20_POLY1305, &key).ok().map(LessSafeKey::new)
    }

    /// Seals a value that is valid for `valid_ms` milliseconds. `None` only if it cannot be serialized.
    pub fn seal<T: Serialize>(
        &self,
        token: Option<&Token>,
        purpose: Purpose,
        value: T,
        valid_ms: u64,
    ) -> Option<String> {
        let until_ms = self.world.clock.unix_ms().saturating_add(valid_ms);
        let mut sealed = serde_json::to_vec(&Expiring { value, until_ms }).ok()?;
        let mut nonce = [0; NONCE_LEN];
        self.world.random.fill(&mut nonce);
        let key = self.key(token, purpose)?;
        let begin = Nonce::assume_unique_for_key(nonce);
        key.seal_in_place_append_tag(begin, Aad::empty(), &mut sealed).ok()?;
        Some(BASE64URL_NOPAD.encode(&[&nonce[..], &sealed].concat()))
    }

    /// Opens what was sealed with the same token for the same purpose, and has not expired.
    pub fn open<T: DeserializeOwned>(
        &self,
        token: Option<&Token>,
        purpose: Purpose,
        sealed: &str,
    ) -> Result<T, Unopened> {
        self.open_with_expiry(token, purpose, sealed).map(|(value, _)| value)
    }

    /// Like [`Seals::open`], and also returns when the value expires, in milliseconds since 1970.
    pub fn open_with_expiry<T: DeserializeOwned>(
        &self,
        token: Option<&Token>,
        purpose: Purpose,
        sealed: &str,
    ) -> Result<(T, u64), Unopened> {
        let Expiring { value, until_ms } = self.decrypt(token, purpose, sealed).ok_or(Unopened::Foreign)?;
        (until_ms > self.world.clock.unix_ms()).then_some((value, until_ms)).ok_or(Unopened::Expired)
    }

    fn decrypt<T: DeserializeOwned>(
        &self,
        token: Option<&Token>,
        purpose: Purpose,
        sealed: &str,
    ) -> Option<Expiring<T>> {
        let bytes = BASE64URL_NOPAD.decode(sealed.as_bytes()).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk::<NONCE_LEN>()?;
        let (nonce, mut sealed) = (Nonce::assume_unique_for_key(*nonce), sealed.to_vec());
        let opened = self.key(token, purpose)?.open_in_place(nonce, Aad::empty(), &mut sealed).ok()?;
        serde_json::from_slice(opened).ok()
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::random::Kernel;

    use super::*;

    /// A sealed value opens only in the same cluster, for the same purpose, and before it expires.
    #[test]
    fn opened_where_it_should() {
        let (one, other) = (Seals::new(&World::real()), Seals::new(&World::real()));
        let [lab, home] = ["lab", "home"].map(|name| Token::draw(name, &Kernel).unwrap());
        let seal = |valid| one.seal(Some(&lab), Purpose::Session, "anna", valid).unwrap();
        let open = |token, purpose, sealed: &str| other.open::<String>(token, purpose, sealed).ok();
        let sealed = seal(60_000);
        assert_eq!(open(Some(&lab), Purpose::Session, &sealed).as_deref(), Some("anna"));
        assert!(open(Some(&lab), Purpose::Upload, &sealed).is_none());
        assert!(open(Some(&home), Purpose::Session, &sealed).is_none());
        assert!(open(Some(&lab), Purpose::Session, &seal(0)).is_none());
        assert!(open(Some(&lab), Purpose::Session, &sealed[1..]).is_none());
        let local = one.seal(None, Purpose::Upload, 7, 60_000).unwrap();
        assert_eq!(one.open(None, Purpose::Upload, &local), Ok(7));
        assert_eq!(other.open::<i32>(None, Purpose::Upload, &local), Err(Unopened::Foreign));
    }
}
