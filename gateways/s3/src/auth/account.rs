//! An id and secret with which programs sign, and the key of the cluster for which they stand.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::users::Credential;
use gossamer_proto::rights::{EVERYTHING, Rights};
use hyper::StatusCode;
use parking_lot::Mutex;
use ring::hmac;
use tokio::time::Instant;

use super::limits::Limits;
use super::signature;
use crate::error::S3Error;
use crate::overload::{Cached, Lookups};

/// How long the secret and the rights of an ordinary key are used before the cluster is asked again.
const KEY_TTL: Duration = Duration::from_secs(2);
/// The same for users and access keys. The cluster knows nothing of their limits, so a change is answered only after this time.
pub(crate) const USER_TTL: Duration = Duration::from_millis(250);

/// The rights of a key, by scope.
pub(crate) type Grants = Arc<[(String, Rights)]>;

/// What an id is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// That of a key or a user.
    Own,
    AccessKey,
    /// Temporary credentials.
    Session,
}

/// What programs sign with.
pub(crate) struct Account {
    /// The name of the key.
    pub(crate) name: String,
    pub(crate) id: String,
    pub(crate) secret: String,
    pub(crate) origin: Origin,
    pub(crate) limits: Limits,
    pub(crate) client: Client,
    /// What the cluster has said about the id, or about the parent of a session.
    pub(super) credential: Arc<Credential>,
    /// The last key for Signature 4 that was derived from the secret, and its scope. A client uses the same one all day.
    signing_key: Mutex<Option<(String, hmac::Key)>>,
    /// The rights as they were last read.
    grants: Mutex<Option<(Instant, Grants)>>,
    grants_lookups: Lookups,
}

impl Account {
    pub(super) fn new(id: &str, credential: Credential, client: Client) -> Account {
        Account {
            name: credential.login.name.clone(),
            id: id.to_owned(),
            secret: credential.secret.clone(),
            origin: if credential.access_key.is_some() { Origin::AccessKey } else { Origin::Own },
            limits: Limits::of(id, &credential),
            client,
            credential: Arc::new(credential),
            signing_key: Mutex::default(),
            grants: Mutex::default(),
            grants_lookups: Lookups::default(),
        }
    }

    /// Temporary credentials that act with the same key. `policy` is empty if they have none.
    pub(super) fn derive_session(&self, id: String, secret: String, policy: &str) -> Account {
        Account {
            name: self.name.clone(),
            id,
            secret,
            origin: Origin::Session,
            limits: self.limits.clone().narrowed(policy),
            client: self.client.clone(),
            credential: self.credential.clone(),
            signing_key: Mutex::default(),
            grants: Mutex::default(),
            grants_lookups: Lookups::default(),
        }
    }

    /// The id of its key or user.
    pub(crate) fn owner(&self) -> &str {
        self.credential.access_key.as_ref().map_or(&self.id, |key| &key.parent)
    }

    /// Whether its key is a user.
    pub(crate) fn is_user(&self) -> bool {
        self.credential.user.is_some()
    }

    /// How long it is used before the cluster is asked again.
    pub(super) fn ttl(&self) -> Duration {
        if self.credential.user.is_some() || self.origin == Origin::AccessKey { USER_TTL } else { KEY_TTL }
    }

    /// Fails if it is disabled or has expired.
    pub(super) fn check_usable(&self, now_ms: u64) -> Result<(), S3Error> {
        let Credential { user, access_key, .. } = &*self.credential;
        let why = match access_key {
            _ if user.as_ref().is_some_and(|user| user.is_disabled) => "this user is disabled",
            Some(key) if key.is_disabled => "this access key is disabled",
            Some(key) if (1..=now_ms).contains(&key.until_ms) => "this access key has expired",
            _ => return Ok(()),
        };
        Err(S3Error::new(StatusCode::FORBIDDEN, "InvalidAccessKeyId", why))
    }

    /// The rights that the key has now. Its [`Limits`] may allow less.
    pub(crate) async fn grants(&self) -> Result<Grants, S3Error> {
        // Only `LOCAL_LOGIN` has no name.
        if self.name.is_empty() || self.credential.user.is_some() {
            return Ok([(EVERYTHING.to_owned(), Rights::OWN)].into());
        }
        let own = self.client.find_holder(&self.name).await?;
        let grants = Grants::from(own.map(|key| key.grants).unwrap_or_default());
        *self.grants.lock() = Some((Instant::now(), grants.clone()));
        Ok(grants)
    }

    /// Whether the key owns everything now. Its [`Limits`] may allow less.
    pub(crate) async fn owns_everything(&self) -> Result<bool, S3Error> {
        Ok(self.grants().await?.iter().any(|(scope, rights)| scope == EVERYTHING && rights.has(Rights::OWN)))
    }

    /// Whether the rights of the key suffice now, or did a moment ago.
    pub(crate) async fn had_grants(&self, suffice: impl Fn(Grants) -> bool + Send) -> Result<bool, S3Error> {
        let recent = || {
            let known = self.grants.lock().clone();
            known.filter(|(since, _)| since.elapsed() < KEY_TTL).map(|(_, grants)| grants)
        };
        match self.grants_lookups.find(&self.name, recent).await {
            Cached::Hit(grants) if suffice(grants.clone()) => Ok(true),
            _lookup => Ok(suffice(self.grants().await?)),
        }
    }

    /// The key for Signature 4 in this scope. Deriving it takes as long as the rest of checking a signature.
    pub(super) fn signing_key(&self, scope: &str) -> hmac::Key {
        let last = || self.signing_key.lock();
        let known = last().as_ref().filter(|(known, _)| known == scope).map(|(_, key)| key.clone());
        known.unwrap_or_else(|| {
            let key = signature::signing_key(&self.secret, scope);
            *last() = Some((scope.to_owned(), key.clone()));
            key
        })
    }
}
