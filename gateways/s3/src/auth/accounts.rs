//! The keys with which programs sign, and a client of the cluster for each.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gossamer_client::{Client, Config, ConnectError, Login};
use gossamer_proto::local_port::LocalPort;
use gossamer_proto::rights::{ANONYMOUS, EVERYTHING, MEMBER, Rights};
use gossamer_proto::token::Token;
use gossamer_proto::trust::Trust;
use hyper::StatusCode;
use ring::hmac;
use tokio::time::Instant;

use super::signature;
use crate::error::S3Error;
use crate::overload::{Cached, Lookups};

/// How long a secret is used before the cluster is asked again.
const CACHE_TTL: Duration = Duration::from_secs(2);
/// Maximum number of accounts in memory, each with its connections. It is rare that more accounts sign requests within a few minutes.
const MAX_CACHED_ACCOUNTS: usize = 256;
/// The id and secret for a cluster without a token. Such a cluster listens only on this machine, where everybody may do everything.
pub const LOCAL_LOGIN: (&str, &str) = ("gossamer", "gossamer-on-this-machine");

/// The rights of a key, by scope.
pub(crate) type Grants = Arc<[(String, Rights)]>;

/// A key with which programs sign.
pub(crate) struct Account {
    pub(crate) name: String,
    pub(super) login: Login,
    pub(crate) client: Client,
    /// The last key for Signature 4 that was derived from the secret, and its scope. A client uses the same one all day.
    signing_key: Mutex<Option<(String, hmac::Key)>>,
    /// The rights as they were last read.
    grants: Mutex<Option<(Instant, Grants)>>,
    grants_lookups: Lookups,
}

impl Account {
    /// The rights that the key has now.
    pub(crate) async fn grants(&self) -> Result<Grants, S3Error> {
        // That is `LOCAL_LOGIN`.
        if self.name.is_empty() {
            return Ok([(EVERYTHING.to_owned(), Rights::OWN)].into());
        }
        let own = self.client.keys().await?.into_iter().find(|key| key.name == self.name);
        let grants = Grants::from(own.map(|key| key.grants).unwrap_or_default());
        *self.grants.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), grants.clone()));
        Ok(grants)
    }

    /// Whether the rights of the key suffice now, or did a moment ago.
    pub(crate) async fn had_grants(&self, suffice: impl Fn(Grants) -> bool + Send) -> Result<bool, S3Error> {
        let recent = || {
            let known = self.grants.lock().unwrap_or_else(PoisonError::into_inner).clone();
            known.filter(|(since, _)| since.elapsed() < CACHE_TTL).map(|(_, grants)| grants)
        };
        match self.grants_lookups.find(&self.name, recent).await {
            Cached::Hit(grants) if suffice(grants.clone()) => Ok(true),
            _lookup => Ok(suffice(self.grants().await?)),
        }
    }

    /// The key for Signature 4 in this scope. Deriving it takes as long as the rest of checking a signature.
    pub(super) fn signing_key(&self, scope: &str) -> hmac::Key {
        let last = || self.signing_key.lock().unwrap_or_else(PoisonError::into_inner);
        let known = last().as_ref().filter(|(known, _)| known == scope).map(|(_, key)| key.clone());
        known.unwrap_or_else(|| {
            let key = signature::signing_key(&self.login.secret, scope);
            *last() = Some((scope.to_owned(), key.clone()));
            key
        })
    }
}

/// A cache of the accounts that were used recently.
pub(crate) struct Accounts {
    config: Config,
    local_port: LocalPort,
    member: Client,
    anonymous: Client,
    known: Mutex<BTreeMap<String, (Instant, Arc<Account>)>>,
    lookups: Lookups,
}

impl Accounts {
    /// `config` must have the credentials of a cluster member.
    pub(crate) fn new(config: Config, local_port: LocalPort) -> Result<Self, ConnectError> {
        let member = Client::with_requester(config.clone(), MEMBER, local_port.clone())?;
        let anonymous = Client::with_requester(config.clone(), ANONYMOUS, local_port.clone())?;
        let (known, lookups) = Default::default();
        Ok(Accounts { config, local_port, member, anonymous, known, lookups })
    }

    /// A client that may do everything, for work that is not done on behalf of a key.
    pub(crate) fn member(&self) -> &Client {
        &self.member
    }

    /// A client whose changes have the author `@anonymous`. It reads and writes everywhere, so the bucket has to be asked first.
    pub(crate) fn anonymous(&self) -> &Client {
        &self.anonymous
    }

    /// The account with this id.
    pub(super) async fn get(&self, id: &str) -> Result<Arc<Account>, S3Error> {
        let recent = || self.known().get(id).filter(|(since, _)| since.elapsed() < CACHE_TTL).cloned();
        let _lookup = match self.lookups.find(id, recent).await {
            Cached::Hit((_, account)) => return Ok(account),
            Cached::Miss(lookup) => lookup,
        };
        let Some(login) = self.look_up(id).await? else {
            self.known().remove(id);
            let why = "there is no key with this id: `gossamer key add NAME --id ID` makes one";
            return Err(S3Error::new(StatusCode::FORBIDDEN, "InvalidAccessKeyId", why));
        };
        // Read again, so that a burst of first requests shares one client and its connections.
        let mut all = self.known();
        let same = all.get(id).map(|(_, account)| account.clone());
        let account = match same.filter(|account| account.login == login) {
            Some(account) => account,
            None => {
                let client = self.client(&login)?;
                Arc::new(Account {
                    name: login.name.clone(),
                    login,
                    client,
                    signing_key: Mutex::default(),
                    grants: Mutex::default(),
                    grants_lookups: Lookups::default(),
                })
            }
        };
        if all.len() >= MAX_CACHED_ACCOUNTS {
            let oldest = all.iter().min_by_key(|(_, (since, _))| *since).map(|(id, _)| id.clone());
            if let Some(oldest) = oldest {
                all.remove(&oldest);
            }
        }
        all.insert(id.to_owned(), (Instant::now(), account.clone()));
        Ok(account)
    }

    async fn look_up(&self, id: &str) -> Result<Option<Login>, S3Error> {
        if self.config.trust.token().is_none() {
            let (known, secret) = LOCAL_LOGIN;
            return Ok((id == known).then(|| Login::unsalted("", secret)));
        }
        Ok(self.member.look_up_login(id).await?)
    }

    /// A client that authenticates with this key.
    fn client(&self, login: &Login) -> Result<Client, S3Error> {
        let Some(token) = self.config.trust.token() else { return Ok(self.member.clone()) };
        let failed = |error: String| S3Error::new(StatusCode::INTERNAL_SERVER_ERROR, "InternalError", error);
        let key: Token = login.key(&token).map_err(|error| failed(error.to_string()))?;
        let config = Config { trust: Trust::Cluster(key.into()), ..self.config.clone() };
        Client::with_requester(config, MEMBER, self.local_port.clone())
            .map_err(|error| failed(error.to_string()))
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<String, (Instant, Arc<Account>)>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
