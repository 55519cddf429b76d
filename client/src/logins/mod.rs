//! Invitations, passwords, login sessions and personal S3 keys.
//!
//! A [child key](gossamer_proto::login) is a [`Token`] with the name of its parent and a secret of its own. As with any key, a queue server
//! may need a moment to know a new one.
//!
//! # Layout
//! - this file: the changes; `list`: what there is; `link`: what an invited person is given; `password`: Argon2id
//! - `for_programs`: generated passwords, as for SMB

mod for_programs;
mod link;
mod list;
mod password;

use bytes::Bytes;
use gossamer_proto::login::DEVICE_BYTES;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{self, ChildKind, Code, Failure, change_key, change_login::Change};

pub use self::for_programs::{FormerPassword, PasswordRequest, ProgramPassword, ProgramPasswords};
pub use self::link::{INVITATION_FRAGMENT, InvitationLink, locate_page};
pub use self::list::{Child, Purpose};
pub use self::password::{MIN_PASSWORD_CHARS, PasswordError, PasswordHash};
use crate::groups::Groups;
use crate::provider::Provider;
use crate::{AskError, Client, Kind, Token};
pub use gossamer_proto::login::ChildId;
pub use gossamer_proto::password::Protocol;

/// Whom an invitation is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invitee {
    /// The key was made for it.
    New,
    /// The key was there before. Accepting the invitation replaces its password.
    Existing,
}

/// How an invited person signs in from then on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignInMethod {
    /// With a password that they choose.
    Password,
    /// At the cluster's provider, with the account that they use for the invitation.
    Provider,
}

/// The id that this key has if it is a child key.
pub fn id_of(key: &Token) -> ChildId {
    ChildId::of(&public_key(key))
}

impl Client {
    /// Lets the holder of `invitation`, which [`Token::for_client`] has made, sign in as the key of that name. The key gets `grants` in
    /// addition to its rights, and is made if necessary. Requires the token, or a key that owns everything.
    pub async fn invite(&self, invitation: &Token, grants: &[(String, Rights)]) -> Result<Invitee, AskError> {
        let name = parent(invitation);
        let invite = || {
            self.change_login(
                format!("invite {name}"),
                name,
                Change::Invite(child(ChildKind::Invitation, invitation, "")),
            )
        };
        // This comes first, so that no key is left behind if the requester or the cluster cannot invite.
        match invite().await {
            Ok(()) if grants.is_empty() => Ok(Invitee::Existing),
            Ok(()) => self.grant_key(name, grants, &[]).await.map(|()| Invitee::Existing),
            Err(error) if error.kind() == Kind::NotFound && !grants.is_empty() => {
                // Nobody keeps the secret of the key itself.
                self.add_key(&self.sibling(invitation), grants, None).await?;
                invite().await.map(|()| Invitee::New)
            }
            Err(error) => Err(error),
        }
    }

    /// As [`Client::invite`], but fails with [`Kind::Condition`] if there is a key of that name, so that nobody gets another's account.
    /// The new key begins in the `groups`.
    pub async fn invite_new(
        &self,
        invitation: &Token,
        grants: &[(String, Rights)],
        groups: &[String],
        method: SignInMethod,
    ) -> Result<(), AskError> {
        let name = parent(invitation);
        let doing = format!("invite {name}");
        let invite = self.describe_invitation(invitation, method).await?;
        // This comes first, so that no key is left behind if the requester or the cluster cannot invite.
        let check = change_key::Change::CheckLogin(command(name, invite.clone()));
        match self.change_key(doing.clone(), check).await {
            Ok(()) => {
                let failure = Failure::new(Code::Condition, format!("there is a key {name} already"));
                Err(AskError::Failure { doing, failure })
            }
            Err(error) if error.kind() == Kind::NotFound && grants.len() + groups.len() > 0 => {
                Groups(self).add_member(&self.sibling(invitation), grants, groups).await?;
                self.change_login(doing, name, invite).await
            }
            Err(error) => Err(error),
        }
    }

    /// Lets the holder of `invitation` take over the existing key of that name.
    pub async fn invite_again(&self, invitation: &Token, method: SignInMethod) -> Result<(), AskError> {
        let name = parent(invitation);
        self.change_login(format!("invite {name}"), name, self.describe_invitation(invitation, method).await?)
            .await
    }

    async fn describe_invitation(
        &self,
        invitation: &Token,
        method: SignInMethod,
    ) -> Result<Change, AskError> {
        let is_for_provider = method == SignInMethod::Provider;
        // An older leader would make one for a password.
        if is_for_provider && Box::pin(Provider(self).read()).await?.is_none() {
            let failure =
                Failure::new(Code::Invalid, "this cluster has no provider; `gossamer provider set` adds one");
            return Err(AskError::Failure { doing: format!("invite {}", parent(invitation)), failure });
        }
        Ok(Change::Invite(v1::ChildKey { is_for_provider, ..child(ChildKind::Invitation, invitation, "") }))
    }

    /// Fails as [`Client::accept_invitation`] would, but does not spend the invitation. A valid one that is for the provider fails
    /// with [`Kind::Condition`].
    pub async fn check_invitation(&self, invitation: &Token) -> Result<(), AskError> {
        let accept = acceptance(invitation, PasswordHash::unmatchable(), &self.sibling(invitation), "");
        let check = change_key::Change::CheckLogin(command(parent(invitation), accept));
        self.change_key("sign in".to_owned(), check).await
    }

    /// Spends an invitation: sets the password, ends all sessions, and returns the key of a new one. This client has to use the invitation
    /// itself, or the token.
    pub async fn accept_invitation(
        &self,
        invitation: &Token,
        password: PasswordHash,
        device: &str,
    ) -> Result<Token, AskError> {
        let session = self.sibling(invitation);
        let accept = acceptance(invitation, password, &session, device);
        self.change_login("sign in".to_owned(), parent(invitation), accept).await.map(|()| session)
    }

    /// Begins a session for somebody whose password matches `checked`. Only members of the cluster may.
    pub async fn begin_session(
        &self,
        session: &Token,
        checked: PasswordHash,
        device: &str,
    ) -> Result<(), AskError> {
        let begin = v1::BeginSession {
            checked: checked.0.salt,
            session: Some(child(ChildKind::Session, session, device)),
        };
        self.change_login("sign in".to_owned(), parent(session), Change::Begin(begin)).await
    }

    /// Replaces the password `checked`, and ends all sessions of the key but `own`. Only members of the cluster may.
    pub async fn change_password(
        &self,
        own: &Token,
        checked: PasswordHash,
        new: PasswordHash,
    ) -> Result<(), AskError> {
        let change =
            v1::ChangePassword { checked: checked.0.salt, password: Some(new.0), kept: id_of(own).0 };
        self.change_login("change the password".to_owned(), parent(own), Change::Password(change)).await
    }

    /// Lets S3 clients act as this client's key. [`Token::of_secret`] has to derive `key` from `secret`, and [`id_of`] gives the id.
    pub async fn add_s3_key(&self, key: &Token, secret: &str, device: &str) -> Result<(), AskError> {
        let child = v1::ChildKey { secret: secret.to_owned(), ..child(ChildKind::S3, key, device) };
        self.change_login("add an S3 key".to_owned(), parent(key), Change::AddS3(child)).await
    }

    /// Ends child keys of the key `name`. Their clients lose their connections.
    pub async fn end_children(&self, name: &str, ids: &[ChildId]) -> Result<(), AskError> {
        let end = v1::EndChildKeys { ids: ids.iter().map(|id| id.0).collect() };
        self.change_login(format!("sign {name} out"), name, Change::End(end)).await
    }

    async fn change_login(&self, doing: String, name: &str, change: Change) -> Result<(), AskError> {
        Box::pin(self.change_key(doing, change_key::Change::Login(command(name, change)))).await
    }

    /// A key with the same name and a new secret.
    fn sibling(&self, key: &Token) -> Token {
        key.with_secret(self.0.world.random.id())
    }
}

fn command(name: &str, change: Change) -> v1::ChangeLogin {
    v1::ChangeLogin { name: name.to_owned(), now_ms: 0, change: Some(change) }
}

fn acceptance(invitation: &Token, password: PasswordHash, session: &Token, device: &str) -> Change {
    let session = Some(child(ChildKind::Session, session, device));
    Change::Accept(v1::AcceptInvitation {
        invitation: public_key(invitation),
        password: Some(password.0),
        session,
    })
}

fn child(kind: ChildKind, key: &Token, device: &str) -> v1::ChildKey {
    let printable = device.chars().filter(|letter| (' '..='~').contains(letter));
    v1::ChildKey {
        kind: kind.into(),
        public_key: public_key(key),
        greeting: Bytes::copy_from_slice(key.greeting().secret()),
        device: printable.take(DEVICE_BYTES).collect(),
        ..Default::default()
    }
}

/// Empty for the cluster's token, and the cluster refuses that.
fn public_key(key: &Token) -> Bytes {
    key.client_key().map(|pair| Bytes::copy_from_slice(pair.public().as_bytes())).unwrap_or_default()
}

fn parent(key: &Token) -> &str {
    key.client().unwrap_or_default()
}
