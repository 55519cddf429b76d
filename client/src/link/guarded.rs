//! [Guarded links](gossamer_proto::link): makes them, and opens them for the gateway that serves their guests.
//!
//! # Invariants
//! - The secret in the address yields no key. That takes the salt, which only members of the cluster can read.
//! - The cluster does not store the secret, so neither does a backup.

use gossamer_proto::rights::Rights;
use gossamer_proto::size;
use gossamer_proto::v1::{self, Code, Failure, ReadKeys, change_key::Change, task};
use serde::Serialize;

use super::Link;
use crate::logins::PasswordHash;
use crate::{AskError, Client, KeyInfo, Login, Token, keys};

/// Begins the secret of a guarded link. That of a plain link has only hexadecimal digits.
pub(super) const SECRET_MARK: char = 's';

/// A number of files, and their bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Amount {
    /// The number of files.
    pub files: u64,
    /// Their size together.
    pub bytes: u64,
}

/// What is known of a guarded link besides its grant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LinkInfo {
    /// Whether guests have to give a password.
    pub has_password: bool,
    /// The key that has made it; `None` for the token.
    pub maker: Option<String>,
    /// Whether it allows nothing, because its maker lacks the rights.
    pub is_suspended: bool,
    /// What guests may upload through it; `None` if they read.
    pub limit: Option<Amount>,
    /// What counts against that limit.
    pub used: Amount,
}

/// What a new link is to be.
pub struct LinkRequest {
    /// A file or, with a slash at its end, a folder.
    pub name: String,
    /// When it ends, as Unix time in milliseconds.
    pub until_ms: Option<u64>,
    /// What guests have to know.
    pub password: Option<PasswordHash>,
    /// What guests may upload; `None` lets them read instead.
    pub limit: Option<Amount>,
}

/// A guarded link whose secret is right.
pub struct OpenLink {
    /// Acts for its guests.
    pub key: Token,
    /// Its grant and terms.
    pub info: KeyInfo,
    /// What guests have to know.
    pub password: Option<PasswordHash>,
}

impl Amount {
    /// The limit of an upload link whose maker states none.
    pub const DEFAULT_LIMIT: Amount = Amount { files: 10_000, bytes: 10 << 30 };

    fn of_wire(amount: v1::LinkAmount) -> Amount {
        Amount { files: amount.files, bytes: amount.bytes }
    }
}

impl std::fmt::Display for Amount {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let plural = if self.files == 1 { "" } else { "s" };
        write!(f, "{} in {} file{plural}", size::bytes(self.bytes), self.files)
    }
}

impl LinkInfo {
    pub(crate) fn of_wire(terms: &v1::LinkTerms) -> LinkInfo {
        LinkInfo {
            has_password: terms.password.is_some(),
            maker: Some(terms.maker_name.clone()).filter(|name| !name.is_empty()),
            is_suspended: terms.is_suspended,
            limit: terms.limit.map(Amount::of_wire),
            used: Amount::of_wire(terms.used.unwrap_or_default()),
        }
    }
}

impl LinkRequest {
    /// Makes the link, and returns it with its key, which a queue server may need a moment more to know. `own` is the token or key of
    /// `client`. The link is a plain one unless it has a password or a limit, or a person makes it.
    pub async fn make(self, client: &Client, own: &Token) -> Result<(Link, Token), AskError> {
        let has_terms = self.password.is_some() || self.limit.is_some();
        if !has_terms && !is_person(client, own).await? {
            return self.make_plain(client, own).await;
        }
        self.make_guarded(client, own).await
    }

    async fn make_plain(&self, client: &Client, own: &Token) -> Result<(Link, Token), AskError> {
        let link = Link::draw(self.name.clone(), &*client.0.world.random);
        let key = link.key(own).map_err(refuse_name)?;
        client.add_key(&key, &[link.grant()], self.until_ms).await?;
        Ok((link, key))
    }

    async fn make_guarded(&self, client: &Client, own: &Token) -> Result<(Link, Token), AskError> {
        let random = &*client.0.world.random;
        let is_name_shown = self.password.is_none() && self.limit.is_none();
        let mut link = Link::draw(if is_name_shown { self.name.clone() } else { String::new() }, random);
        link.secret.insert(0, SECRET_MARK);
        let login = Login::salted(&link.key_name, &link.secret, random);
        let key = login.key(own).map_err(refuse_name)?;
        let terms = v1::LinkTerms {
            salt: login.salt,
            password: self.password.clone().map(|hash| hash.0),
            limit: self.limit.map(|Amount { files, bytes }| v1::LinkAmount { files, bytes }),
            ..Default::default()
        };
        let rights = if self.limit.is_some() { Rights::WRITE } else { Rights::READ };
        let add = keys::describe(&key, &[(self.name.clone(), rights)], self.until_ms)?;
        let add = v1::AddKey { link: Some(Box::new(terms)), ..add };
        client.change_key(format!("make a link to {}", self.name), Change::AddLink(add)).await?;
        Ok((link, key))
    }
}

impl OpenLink {
    /// Looks a link up. `member` has to use `token`, the token of the cluster. `None` if the link has ended, or its secret is wrong.
    pub async fn find(member: &Client, token: &Token, link: &Link) -> Result<Option<OpenLink>, AskError> {
        let read = ReadKeys { link: link.key_name.clone(), ..ReadKeys::default() };
        let found: v1::Keys = member.query("look up a link", task::Kind::ReadKeys(read)).await?;
        let open = |record: v1::AddKey| {
            let terms = record.link.as_deref().filter(|_| record.name == link.key_name)?;
            let login =
                Login { name: record.name.clone(), secret: link.secret.clone(), salt: terms.salt.clone() };
            let key = login.key(token).ok()?;
            let password = terms.password.clone().map(PasswordHash);
            let is_right = key.client_key()?.public().as_bytes()[..] == record.public_key[..];
            is_right.then(|| OpenLink { key, info: KeyInfo::of_wire(record), password })
        };
        Ok(found.keys.into_iter().find_map(open))
    }
}

async fn is_person(client: &Client, own: &Token) -> Result<bool, AskError> {
    let Some(name) = own.client() else { return Ok(false) };
    let has_password = client.keys_with_password().await?.iter().any(|person| person == name);
    Ok(has_password || client.find_holder(name).await?.is_some_and(|key| key.binding.is_some()))
}

fn refuse_name(error: impl ToString) -> AskError {
    AskError::Failure {
        doing: "make a link".to_owned(),
        failure: Failure::new(Code::Invalid, error.to_string()),
    }
}
