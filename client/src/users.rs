//! Users, their policies, and access keys, for the S3 gateway. Only members of the cluster can read them.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::token::{NameError, Token};
use gossamer_proto::level;
use gossamer_proto::name::{LABEL_BYTES, is_label};
use gossamer_proto::v1::{self, change_key::Change, task, user_change};
use gossamer_world::Random;

use crate::retry::AskError;
use crate::{Client, Login};

/// Begins the name of a user's key, so that a person can have the name that a user has as its id.
const NAME_PREFIX: &str = "s3-";
/// Digits of a hash in the name of a user whose id would not make a valid name.
const DIGEST_DIGITS: usize = 8;

/// What an id stands for at the S3 port.
#[derive(Clone, Default, PartialEq)]
pub struct Credential {
    /// Gives the key with which requests are carried out.
    pub login: Login,
    /// Tells that key from earlier ones of the same name.
    pub number: u64,
    /// What programs sign with.
    pub secret: String,
    /// Set if the key is a user.
    pub user: Option<v1::S3User>,
    /// The user's groups, without their members.
    pub groups: Vec<v1::UserGroup>,
    /// Those policies of the user and its groups that are stored.
    pub policies: Vec<v1::NamedPolicy>,
    /// Set if the id is that of an access key.
    pub access_key: Option<v1::AccessKey>,
    /// The level of the cluster, by which the policies are read. Nodes of release 0.4.0 say 0.
    pub level: u32,
}

/// All users, stored policies and access keys, without secrets.
#[derive(Default)]
pub struct Directory {
    /// With their ids.
    pub users: Vec<(String, v1::S3User)>,
    /// By name.
    pub policies: Vec<v1::NamedPolicy>,
    /// By id.
    pub access_keys: Vec<v1::AccessKey>,
    /// By name.
    pub groups: Vec<v1::UserGroup>,
}

/// The users of a cluster.
#[derive(Clone, Copy)]
pub struct Users<'a>(pub &'a Client);

impl Users<'_> {
    /// Looks up an id.
    pub async fn find(self, id: &str) -> Result<Option<Credential>, AskError> {
        let mut found = self.read(id).await?;
        let v1::UserList { number, policies, mut access_keys, level, groups } =
            found.users.unwrap_or_default();
        let access_key = access_keys.pop();
        let key_id = access_key.as_ref().map_or(id, |key| &key.parent);
        let Some(key) = found.keys.pop().filter(|key| key.id == key_id && !key.secret.is_empty()) else {
            return Ok(None);
        };
        let secret = access_key.as_ref().map_or(&key.secret, |key| &key.secret).clone();
        let key_secret = if key.user.is_some() { String::new() } else { key.secret };
        let login = Login { name: key.name, secret: key_secret, salt: key.salt };
        Ok(Some(Credential {
            login,
            number,
            secret,
            user: key.user.map(|user| *user),
            groups,
            policies,
            access_key,
            level,
        }))
    }

    /// Lists everything.
    pub async fn list(self) -> Result<Directory, AskError> {
        let found = self.read("").await?;
        let v1::UserList { policies, access_keys, groups, .. } = found.users.unwrap_or_default();
        let users = found.keys.into_iter().filter_map(|key| Some((key.id, *key.user?))).collect();
        Ok(Directory { users, policies, access_keys, groups })
    }

    /// Makes a change. It takes the right to own everything, or a user.
    pub async fn change(self, doing: String, kind: user_change::Kind) -> Result<(), AskError> {
        let is_about_group =
            matches!(kind, user_change::Kind::ChangeGroup(_) | user_change::Kind::BindGroup(_));
        let needed = if is_about_group { level::GROUPS } else { 0 };
        let change = Change::Users(Box::new(v1::UserChange { kind: Some(kind) }));
        self.0.change_key_from(needed, doing, change).await
    }

    async fn read(self, id: &str) -> Result<v1::Keys, AskError> {
        let read = v1::ReadKeys { id: id.to_owned(), is_for_s3: true, ..v1::ReadKeys::default() };
        self.0.query("look up a key", task::Kind::ReadKeys(read)).await
    }
}

/// The command that adds an enabled user to the cluster of `token`, or replaces its secret.
pub fn describe_user(
    token: &Token,
    id: &str,
    secret: &str,
    random: &dyn Random,
) -> Result<v1::PutUser, NameError> {
    let login = Login::salted(&name_key(id), "", random);
    let key = login.key(token)?;
    let public_key = key.client_key().map(|pair| Bytes::copy_from_slice(pair.public().as_bytes()));
    Ok(v1::PutUser {
        id: id.to_owned(),
        secret: secret.to_owned(),
        is_disabled: false,
        name: login.name,
        public_key: public_key.unwrap_or_default(),
        greeting: Bytes::copy_from_slice(key.greeting().secret()),
        salt: login.salt,
    })
}

fn name_key(id: &str) -> String {
    let plain = format!("{NAME_PREFIX}{id}");
    if is_label(&plain) {
        return plain;
    }
    let letters =
        plain.chars().map(|it| if it.is_ascii_alphanumeric() { it.to_ascii_lowercase() } else { '-' });
    let spelled: String = letters.take(LABEL_BYTES - DIGEST_DIGITS - 1).collect();
    format!("{spelled}-{}", gossamer_proto::hex(&Hash::of(id.as_bytes()).as_bytes()[..DIGEST_DIGITS / 2]))
}
