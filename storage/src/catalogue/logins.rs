//! The rules for passwords and [child keys](gossamer_records::login). Nodes apply changes by them, and the leader names the cause of a
//! refusal by them.
//!
//! # Invariants
//! - An invitation is accepted at most once.
//! - No session begins with a password that has been replaced, and a new password ends the sessions of all other devices.
//! - A child key shares its public key and its id with no other key.
//! - A key has at most one password for SMB, and a link has no password for programs.

use gossamer_records::login::{
    self, ChildId, DEVICE_BYTES, HASH_BYTES, MAX_PER_CLUSTER, MAX_PER_KEY, SALT_BYTES,
};
use gossamer_records::password::Protocol;
use gossamer_records::rights::{self, EVERYTHING, GREETING_BYTES, GUESTS, PUBLIC_BYTES, Rights};
use gossamer_records::v1::{self, ChildKey, ChildKind, change_login::Change};

use super::access::Access;
use super::client_keys::{ClientKey, ClientKeys, Missing};

/// Why a [`v1::ChangeLogin`] is not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// There is no key of this name.
    NoKey,
    /// The key has none of the child keys that are to end.
    NoChild,
    /// The key has no invitation, or another one.
    NoInvitation,
    /// The invitation was accepted at this Unix time in milliseconds.
    Spent(u64),
    /// The invitation expired at this Unix time in milliseconds.
    Expired(u64),
    /// The password is no longer the one that was checked.
    PasswordChanged,
    /// The key has as many S3 keys, or passwords for this protocol, as it can have.
    KeyFull,
    /// The cluster has as many child keys of this kind as it can have.
    ClusterFull,
    /// The key has a password for this protocol.
    HasPassword(Protocol),
    /// This protocol needs the name of the key for itself.
    ReservedName(Protocol),
    /// The key is that of a link, a user or a group.
    NoPerson,
    /// An invitation is to be for the provider, but there is none.
    NoProvider,
    /// The invitation is accepted only by signing in at the provider.
    ForProvider,
    /// No correct program sends this.
    Malformed,
}

impl ClientKeys {
    /// Returns all child keys, each with its parent.
    pub fn children(&self) -> impl Iterator<Item = (&ClientKey, &ChildKey)> {
        self.keys.values().flat_map(|key| key.logins.children.iter().map(move |child| (&**key, child)))
    }

    /// Returns the child key that S3 clients use by this id, with its parent.
    pub fn s3_child(&self, id: &str) -> Option<(&ClientKey, &ChildKey)> {
        let id: ChildId = id.parse().ok()?;
        self.children().find(|(_, child)| child.id() == id && child.kind() == ChildKind::S3)
    }

    /// Whether a key or a child key has this public key.
    pub fn has_public_key(&self, public_key: &[u8]) -> bool {
        self.keys.values().any(|key| key.record.public_key == public_key)
            || self.children().any(|(_, child)| child.public_key == public_key)
    }

    /// Checks that a requester other than a member may make this change.
    pub(super) fn judge_login(&self, by: u64, change: &v1::ChangeLogin) -> Result<(), Missing> {
        let key = self.named(&change.name);
        let own = key.filter(|(number, _)| *number == by).map(|(_, key)| &key.logins);
        let is_invited = key.is_some_and(|(number, _)| login::invited(number) == by);
        let is_for_administrator = key.is_some_and(|(_, key)| key.record.is_administrator);
        // Otherwise the thief of a session could prevent the reset of the password.
        let spares_invitation = |logins: &v1::Logins, ids: &[u64]| {
            of_kind(logins, ChildKind::Invitation).all(|invitation| !ids.contains(&invitation.id().0))
        };
        match &change.change {
            Some(Change::Accept(_)) if is_invited => Ok(()),
            Some(Change::AddS3(_) | Change::AddPassword(_)) if own.is_some() => Ok(()),
            Some(Change::End(end)) if own.is_some_and(|own| spares_invitation(own, &end.ids)) => Ok(()),
            Some(Change::Invite(_) | Change::AddPassword(_) | Change::End(_)) if !is_for_administrator => {
                self.check(by, Rights::OWN, EVERYTHING)
            }
            // In particular, only machines are trusted to have checked a password.
            _ => Err(Missing::Token),
        }
    }
}

/// Returns the number of the key, and its logins after the change.
pub fn changed(access: &Access, command: &v1::ChangeLogin) -> Result<(u64, v1::Logins), Refusal> {
    let change = command.change.as_ref().ok_or(Refusal::Malformed)?;
    let is_for_provider = matches!(change, Change::Invite(invitation) if invitation.is_for_provider);
    if is_for_provider && access.clients.provider_rows.provider.is_none() {
        return Err(Refusal::NoProvider);
    }
    let missing = if matches!(change, Change::Accept(_)) { Refusal::NoInvitation } else { Refusal::NoKey };
    let (number, key) =
        access.clients.named(&command.name).filter(|(number, _)| *number != GUESTS).ok_or(missing)?;
    if key.record.link.is_some() || key.is_user() || key.is_group() || (is_for_provider && key.is_root_user())
    {
        return Err(Refusal::NoPerson);
    }
    let mut edit = Edit { access, number, logins: key.logins.clone(), now_ms: command.now_ms };
    match change {
        Change::Invite(invitation) => {
            edit.logins.children.retain(|child| child.kind() != ChildKind::Invitation);
            edit.add(ChildKind::Invitation, Some(invitation))?;
        }
        Change::Accept(accept) => {
            if edit.spend(&accept.invitation)?.is_for_provider {
                return Err(Refusal::ForProvider);
            }
            edit.set_password(accept.password.as_ref(), None)?;
            edit.add(ChildKind::Session, accept.session.as_ref())?;
        }
        Change::Begin(begin) => {
            edit.check_salt(&begin.checked)?;
            edit.add(ChildKind::Session, begin.session.as_ref())?;
        }
        Change::Password(change) => {
            edit.check_salt(&change.checked)?;
            edit.set_password(change.password.as_ref(), Some(ChildId(change.kept)))?;
        }
        Change::AddS3(child) => edit.add(ChildKind::S3, Some(child))?,
        Change::AddPassword(add) => edit.add_password(key, add)?,
        Change::End(end) => {
            edit.logins.children.retain(|child| !end.ids.contains(&child.id().0));
            if edit.logins.children.len() == key.logins.children.len() {
                return Err(Refusal::NoChild);
            }
        }
    }
    Ok((number, edit.logins))
}

/// The logins of one key while they are being changed.
pub(super) struct Edit<'a> {
    pub(super) access: &'a Access,
    pub(super) number: u64,
    pub(super) logins: v1::Logins,
    pub(super) now_ms: u64,
}

impl Edit<'_> {
    /// Spends an invitation that is for the provider, and ends the password and all sessions.
    pub(super) fn accept_for_provider(&mut self, public_key: &[u8]) -> Result<(), Refusal> {
        if !self.spend(public_key)?.is_for_provider {
            return Err(Refusal::NoInvitation);
        }
        self.logins.password = None;
        self.logins.children.retain(|child| child.kind() != ChildKind::Session);
        Ok(())
    }

    fn spend(&mut self, public_key: &[u8]) -> Result<&ChildKey, Refusal> {
        let found = self.logins.children.iter_mut().find(|child| child.public_key == public_key);
        let invitation =
            found.filter(|child| child.kind() == ChildKind::Invitation).ok_or(Refusal::NoInvitation)?;
        if invitation.spent_ms > 0 {
            return Err(Refusal::Spent(invitation.spent_ms));
        }
        if let Some(until_ms) = invitation.until_ms().filter(|until_ms| *until_ms <= self.now_ms) {
            return Err(Refusal::Expired(until_ms));
        }
        invitation.spent_ms = self.now_ms.max(1);
        Ok(invitation)
    }

    fn check_salt(&self, checked: &[u8]) -> Result<(), Refusal> {
        let is_current = self.logins.password.as_ref().is_some_and(|password| password.salt == checked);
        if is_current { Ok(()) } else { Err(Refusal::PasswordChanged) }
    }

    fn set_password(
        &mut self,
        password: Option<&v1::PasswordHash>,
        kept: Option<ChildId>,
    ) -> Result<(), Refusal> {
        let valid = password.filter(|it| it.salt.len() == SALT_BYTES && it.hash.len() == HASH_BYTES);
        self.logins.password = Some(valid.ok_or(Refusal::Malformed)?.clone());
        self.logins.children.retain(|child| child.kind() != ChildKind::Session || Some(child.id()) == kept);
        Ok(())
    }

    fn add_password(&mut self, key: &ClientKey, add: &v1::AddPassword) -> Result<(), Refusal> {
        let protocol = add.child.as_ref().and_then(ChildKey::protocol).ok_or(Refusal::Malformed)?;
        if key.is_link() {
            return Err(Refusal::NoPerson);
        }
        if !protocol.takes_user(&key.record.name) {
            return Err(Refusal::ReservedName(protocol));
        }
        if add.replaces {
            self.logins.children.retain(|child| child.kind() != protocol.kind());
        } else if !protocol.takes_several() && key.password(protocol).is_some() {
            return Err(Refusal::HasPassword(protocol));
        }
        self.add(protocol.kind(), add.child.as_ref())
    }

    pub(super) fn add(&mut self, kind: ChildKind, child: Option<&ChildKey>) -> Result<(), Refusal> {
        let child = child.filter(|child| child.kind() == kind && is_valid(child) && self.is_new(child));
        let child = child.ok_or(Refusal::Malformed)?;
        self.make_room(kind)?;
        self.logins.children.push(ChildKey { created_ms: self.now_ms, spent_ms: 0, ..child.clone() });
        Ok(())
    }

    /// The key's oldest session gives way to a new one. An S3 key does not, because some program depends on it.
    fn make_room(&mut self, kind: ChildKind) -> Result<(), Refusal> {
        let others = self.access.clients.keys.iter().filter(|(number, _)| **number != self.number);
        let elsewhere = others.flat_map(|(_, key)| of_kind(&key.logins, kind)).count();
        let full = match of_kind(&self.logins, kind).count() {
            own if own >= MAX_PER_KEY => Refusal::KeyFull,
            own if own + elsewhere >= MAX_PER_CLUSTER => Refusal::ClusterFull,
            _ => return Ok(()),
        };
        let oldest = self.logins.children.iter().position(|child| child.kind() == kind);
        self.logins.children.remove(oldest.filter(|_| kind == ChildKind::Session).ok_or(full)?);
        Ok(())
    }

    /// The end of a child key closes all connections with its public key, so that must not be a server's either.
    fn is_new(&self, child: &ChildKey) -> bool {
        let (clients, public_key) = (&self.access.clients, &child.public_key[..]);
        !clients.has_public_key(public_key)
            && clients.children().all(|(_, other)| other.id() != child.id())
            && !clients.has_id(&child.id().to_string())
            && self.access.machines().iter().all(|machine| machine != public_key)
            && self.access.queue_servers().iter().all(|server| server.machine_key != public_key)
    }
}

fn is_valid(child: &ChildKey) -> bool {
    let is_secret_valid = match child.kind() == ChildKind::S3 || child.protocol().is_some() {
        true => rights::is_login(&child.id().to_string(), &child.secret),
        false => child.secret.is_empty(),
    };
    let salt_bytes = if child.protocol().is_some() { SALT_BYTES } else { 0 };
    is_secret_valid
        && child.salt.len() == salt_bytes
        && child.public_key.len() == PUBLIC_BYTES
        && child.greeting.len() == GREETING_BYTES
        && child.device.len() <= DEVICE_BYTES
        && !child.device.bytes().any(|byte| byte.is_ascii_control())
}

fn of_kind(logins: &v1::Logins, kind: ChildKind) -> impl Iterator<Item = &ChildKey> {
    logins.children.iter().filter(move |child| child.kind() == kind)
}
