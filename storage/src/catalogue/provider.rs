//! The rules for people who sign in at the [provider](gossamer_records::provider). Nodes apply changes by them, and the leader names the
//! cause of a refusal by them.
//!
//! # Invariants
//! - At most one person is bound to an account. A bound person has no password, and its key has no secret of its own.
//! - An account without a person gets one only by an invitation, or by a claim to which a group is mapped. A barred one needs the invitation.
//! - A bound person is in a mapped group only if the provider's last answer had that claim.
//! - A suspended person has no rights, and neither has a key or link that has it among its makers. None of their credentials is admitted,
//!   except an invitation, and a session for the review.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::group::MAX_PER_KEY;
use gossamer_records::name::is_label;
use gossamer_records::provider::{self, MAX_NAME_BYTES, MAX_TOKEN_BYTES};
use gossamer_records::rights::KEYS;
use gossamer_records::v1::{self, ChildKey, ChildKind, Suspension};

use super::access::Access;
use super::client_keys::{ClientKey, ClientKeys};
use super::key_groups::Groups;
use super::logins::{self, Edit};
use super::makers::Makers;
use super::rows::{message, provider as rows};
use crate::kv::backend::{Backend, BackendError, prefix_end};

/// The provider, and the accounts whose people were ended. Both are shared, because every change of a key copies this.
#[derive(Clone, Default, PartialEq)]
pub struct ProviderRows {
    /// With its secret.
    pub provider: Option<Arc<v1::Provider>>,
    /// The keys of their rows.
    pub(super) barred: Arc<BTreeSet<Bytes>>,
}

impl ProviderRows {
    pub(super) fn read(backend: &dyn Backend) -> Result<Self, BackendError> {
        let provider = backend.get(&rows::KEY)?.map(|row| message(row, "the provider")).transpose()?;
        let bars = backend.scan(rows::BAR_KIND, &prefix_end(rows::BAR_KIND), usize::MAX)?;
        let barred = bars.into_iter().map(|(key, _)| Bytes::copy_from_slice(&key)).collect();
        Ok(ProviderRows { provider: provider.map(Arc::new), barred: Arc::new(barred) })
    }
}

/// Why a [`v1::SignIn`] is not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refusal {
    #[error("the provider or this person was changed a moment ago; sign in again")]
    Outdated,
    #[error("the person of this account was removed from the cluster; ask for an invitation")]
    Barred,
    #[error(
        "this account is in no group that has access here; ask for a group at the provider, or for an invitation"
    )]
    NoGroup,
    #[error("this account belongs to {0} already; sign in without the invitation")]
    Taken(String),
    #[error("this invitation was used, replaced or withdrawn, or has expired; ask for another one")]
    Invitation,
    #[error("the cluster has as many keys or sessions as it can have")]
    Full,
    #[error(
        "the provider has sent a subject of over {MAX_NAME_BYTES} bytes, or a refresh token of over {MAX_TOKEN_BYTES}"
    )]
    Malformed,
}

impl From<logins::Refusal> for Refusal {
    fn from(refusal: logins::Refusal) -> Self {
        match refusal {
            logins::Refusal::ClusterFull | logins::Refusal::KeyFull => Refusal::Full,
            logins::Refusal::Malformed => Refusal::Outdated,
            _ => Refusal::Invitation,
        }
    }
}

/// The bound people among the keys of a cluster.
#[derive(Clone, Copy)]
pub struct BoundPeople<'a>(pub &'a ClientKeys);

impl<'a> BoundPeople<'a> {
    /// Returns all of them, with their numbers.
    pub fn list(self) -> impl Iterator<Item = (u64, &'a ClientKey, &'a v1::Binding)> {
        self.0.keys.iter().filter_map(|(number, key)| Some((*number, &**key, key.record.binding.as_deref()?)))
    }

    /// Returns the person of an account.
    pub fn find(self, issuer: &str, subject: &str) -> Option<(u64, &'a ClientKey)> {
        let found =
            self.list().find(|(_, _, binding)| binding.issuer == issuer && binding.subject == subject);
        found.map(|(number, key, _)| (number, key))
    }

    /// Whether a key is a suspended person, or has one among its makers.
    pub fn hold_back(self, key: &ClientKey) -> bool {
        key.is_suspended() || Makers(self.0).list_above(key).any(ClientKey::is_suspended)
    }

    /// Whether a requester is a person who has to review their credentials.
    pub fn await_review(self, by: u64) -> bool {
        self.0.keys.get(&by).and_then(|key| key.record.binding.as_deref()).is_some_and(|it| it.awaits_review)
    }

    /// Whether a hook or mirror is part of a requester's review, because that person or a key that they have made has added it. They see and
    /// end it without rights.
    pub fn review(self, by: u64, subscription: &v1::Subscription) -> bool {
        let is_made = |key: &ClientKey| {
            key.maker() == by || Makers(self.0).list_above(key).any(|above| above.maker() == by)
        };
        self.await_review(by)
            && (subscription.by == by || self.0.keys.get(&subscription.by).is_some_and(|key| is_made(key)))
    }

    /// Whether servers let in a child key of this key.
    pub fn admit(self, key: &ClientKey, child: &ChildKey) -> bool {
        let is_in_review = || {
            key.record
                .binding
                .as_ref()
                .is_some_and(|it| it.awaits_review && it.suspension() == Suspension::None)
        };
        match child.kind() {
            ChildKind::Invitation => true,
            ChildKind::Session if is_in_review() => true,
            _ => !self.hold_back(key),
        }
    }

    /// Returns the keys as they would be if the provider confirmed everybody. `None` if nobody is suspended.
    pub fn lift_suspensions(self) -> Option<ClientKeys> {
        let mut lifted: Option<ClientKeys> = None;
        for (number, key, _) in self.list().filter(|(_, key, _)| key.is_suspended()) {
            let mut key = key.clone();
            if let Some(binding) = &mut key.record.binding {
                binding.set_suspension(Suspension::None);
                binding.awaits_review = false;
            }
            lifted.get_or_insert_with(|| self.0.clone()).insert(number, key);
        }
        lifted
    }

    /// Returns those of the values to which groups are mapped, as many as a person can use.
    pub fn keep_mapped(self, values: &[String]) -> Vec<String> {
        let given: BTreeSet<&String> = values.iter().collect();
        let claims = self.0.keys.values().map(|key| &key.record.claim);
        let mapped: BTreeSet<&String> =
            claims.filter(|claim| !claim.is_empty() && given.contains(claim)).collect();
        mapped.into_iter().take(MAX_PER_KEY).cloned().collect()
    }

    /// Gives a person the mapped groups of these values, and no other mapped ones. The oldest come first if they do not all fit.
    pub(super) fn map_groups(self, key: &mut ClientKey, values: &[String]) {
        let is_kept =
            |number: &u64| self.0.keys.get(number).is_some_and(|group| group.record.claim.is_empty());
        let mut groups: BTreeSet<u64> = key.record.group_numbers().iter().copied().filter(is_kept).collect();
        let mapped = self
            .0
            .keys
            .iter()
            .filter(|(_, it)| !it.record.claim.is_empty() && values.contains(&it.record.claim));
        let room = MAX_PER_KEY.saturating_sub(groups.len());
        groups.extend(mapped.map(|(number, _)| *number).take(room));
        key.record.memberships = Groups::describe_memberships(groups);
    }

    /// Whether a person has credentials that outlast its sessions, or has made keys or links.
    pub(super) fn have_more_than_sessions(self, number: u64, key: &ClientKey) -> bool {
        key.logins
            .children
            .iter()
            .any(|child| !matches!(child.kind(), ChildKind::Session | ChildKind::Invitation))
            || self.0.keys.values().any(|made| made.maker() == number)
    }
}

/// Returns the number of the person who signs in, or `None` for a new one, and the key with its new binding, groups and session.
pub fn plan_sign_in(
    access: &Access,
    sign_in: &v1::SignIn,
    now_ms: u64,
) -> Result<(Option<u64>, ClientKey), Refusal> {
    let (number, mut key) = find_person(&access.clients, sign_in)?;
    let mut edit = Edit { access, number: number.unwrap_or_default(), logins: key.logins, now_ms };
    if !sign_in.invitation.is_empty() {
        edit.accept_for_provider(&sign_in.invitation)?;
        key.refresh_token.clear();
    }
    let session = ChildKey {
        kind: ChildKind::Session.into(),
        public_key: sign_in.public_key.clone(),
        greeting: sign_in.greeting.clone(),
        device: sign_in.device.clone(),
        ..ChildKey::default()
    };
    edit.add(ChildKind::Session, Some(&session))?;
    key.logins = edit.logins;
    if !sign_in.refresh_token.is_empty() {
        key.refresh_token.clone_from(&sign_in.refresh_token);
    }
    let people = BoundPeople(&access.clients);
    let was_refused = key.record.binding.as_ref().is_some_and(|binding| binding.awaits_review);
    let awaits_review =
        was_refused && number.is_some_and(|number| people.have_more_than_sessions(number, &key));
    key.record.binding = Some(Box::new(v1::Binding {
        issuer: sign_in.issuer.clone(),
        subject: sign_in.subject.clone(),
        label: sign_in.label.clone(),
        confirmed_ms: now_ms,
        awaits_review,
        ..v1::Binding::default()
    }));
    people.map_groups(&mut key, &sign_in.claim_values);
    if number.is_none() && key.record.memberships.is_none() {
        return Err(Refusal::NoGroup);
    }
    Ok((number, key))
}

fn find_person(clients: &ClientKeys, sign_in: &v1::SignIn) -> Result<(Option<u64>, ClientKey), Refusal> {
    let v1::SignIn { issuer, subject, name, .. } = sign_in;
    let ProviderRows { provider: present, barred } = &clients.provider_rows;
    if !present.as_ref().is_some_and(|present| present.is_client(issuer, &sign_in.client_id)) {
        return Err(Refusal::Outdated);
    }
    if !provider::is_name(subject)
        || sign_in.label.len() > MAX_NAME_BYTES
        || sign_in.refresh_token.len() > MAX_TOKEN_BYTES
    {
        return Err(Refusal::Malformed);
    }
    let is_invited = !sign_in.invitation.is_empty();
    match (BoundPeople(clients).find(issuer, subject), clients.named(name)) {
        (Some((number, key)), _) if key.record.name == *name => Ok((Some(number), key.clone())),
        (Some((_, key)), _) if is_invited => Err(Refusal::Taken(key.record.name.clone())),
        (None, Some((number, key))) if is_invited => Ok((Some(number), ClientKey::clone(key))),
        (None, None) if is_invited => Err(Refusal::Invitation),
        (None, None) if barred.contains(&rows::bar_key(issuer, subject)) => Err(Refusal::Barred),
        (None, None) if clients.keys.len() >= KEYS => Err(Refusal::Full),
        (None, None) if is_label(name) => {
            let record = v1::AddKey { name: name.clone(), ..v1::AddKey::default() };
            Ok((None, ClientKey { record, ..ClientKey::default() }))
        }
        _ => Err(Refusal::Outdated),
    }
}
