//! `ProviderChange`: the provider, and the sign-ins, confirmations and suspensions of [bound people](crate::catalogue::provider). The
//! requester's rights were checked before.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::provider::MAX_TOKEN_BYTES;
use gossamer_records::rights::GUESTS;
use gossamer_records::v1::{self, ChildKind, Suspension, command, provider_change::Kind};
use prost::Message;

use super::draft::Draft;
use super::note::note;
use super::{CommandContext, client_key, login, subscription};
use crate::catalogue::applied::Applied;
use crate::catalogue::client_keys::ClientKey;
use crate::catalogue::provider::{BoundPeople, plan_sign_in};
use crate::catalogue::rows::provider as rows;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::ProviderChange,
) -> Result<Applied, BackendError> {
    let mut step = Step { draft, context, now_ms: change.now_ms };
    match &change.kind {
        Some(Kind::Set(provider)) => step.replace_provider(Some(provider)),
        Some(Kind::Remove(_)) => step.replace_provider(None),
        Some(Kind::Resume(name)) => step.resume(name),
        Some(Kind::SignIn(sign_in)) => step.sign_in(sign_in),
        Some(Kind::Confirm(confirm)) => step.confirm(confirm),
        Some(Kind::Suspend(suspend)) => step.suspend(suspend),
        None => Ok(Applied::Invalid),
    }
}

/// Bars the account of a person who ends, so that its next sign-in does not make another.
pub(super) fn bar(draft: &mut Draft<'_>, number: u64, binding: &v1::Binding) -> Result<(), BackendError> {
    let row_key = rows::bar_key(&binding.issuer, &binding.subject);
    Arc::make_mut(&mut draft.access().clients.provider_rows.barred).insert(row_key.clone());
    draft.set(row_key, Bytes::from_static(&[1]))?;
    draft.remove(rows::token_key(number))
}

/// Frees a person who has chosen a password from the provider, and from the groups that came from there.
pub(super) fn unbind(draft: &mut Draft<'_>, number: u64) -> Result<(), BackendError> {
    let clients = &draft.access().clients;
    let Some(key) = clients.keys.get(&number).filter(|key| key.record.binding.is_some()) else {
        return Ok(());
    };
    let mut key = ClientKey::clone(key);
    BoundPeople(clients).map_groups(&mut key, &[]);
    key.record.binding = None;
    key.refresh_token.clear();
    draft.remove(rows::token_key(number))?;
    client_key::store(draft, number, key, Vec::new())
}

/// One change while it is applied.
struct Step<'a, 'b> {
    draft: &'a mut Draft<'b>,
    context: CommandContext,
    now_ms: u64,
}

impl Step<'_, '_> {
    /// People stay as they are only if issuer and client do, as when the secret changes.
    fn replace_provider(&mut self, new: Option<&v1::Provider>) -> Result<Applied, BackendError> {
        if new.is_some_and(|new| new.check().is_err()) {
            return Ok(Applied::Invalid);
        }
        let clients = &mut self.draft.access().clients;
        let former = std::mem::replace(&mut clients.provider_rows.provider, new.cloned().map(Arc::new));
        if former.is_none() && new.is_none() {
            return Ok(Applied::NotFound);
        }
        let is_same =
            former.zip(new).is_some_and(|(former, new)| former.is_client(&new.issuer, &new.client_id));
        let affected = BoundPeople(clients).list().filter(|_| !is_same);
        let affected: Vec<(u64, ClientKey)> =
            affected.map(|(number, key, _)| (number, key.clone())).collect();
        for (number, key) in affected {
            self.store_suspended(number, key, Suspension::NoProvider)?;
        }
        match new {
            Some(new) => self.draft.set(rows::KEY, new.encode_to_vec().into())?,
            None => self.draft.remove(rows::KEY)?,
        }
        self.note(new.map_or(Kind::Remove(true), |new| Kind::Set(new.without_secret())))
    }

    fn sign_in(&mut self, sign_in: &v1::SignIn) -> Result<Applied, BackendError> {
        let access = &*self.draft.access();
        let Ok((known, mut key)) = plan_sign_in(access, sign_in, self.now_ms) else {
            return Ok(Applied::Invalid);
        };
        // The number of a key is the index of its entry.
        let number = known.unwrap_or(self.context.at.index);
        let former = access.clients.keys.get(&number).cloned();
        if known.is_none() && (number <= GUESTS || former.is_some()) {
            return Ok(Applied::SealAgain);
        }
        // The plan knows only the keys, and hooks and mirrors would resume too.
        if BoundPeople(&access.clients).await_review(number)
            && subscription::list(self.draft)?.iter().any(|(_, added)| added.by == number)
        {
            key.record.binding.get_or_insert_default().awaits_review = true;
        }
        let is_routine =
            sign_in.invitation.is_empty() && former.is_some_and(|former| has_same_rights(&former, &key));
        let is_noted = !is_routine || login::take_from_quota(&mut key.logins, self.now_ms);
        client_key::end_own_secret(self.draft, &mut key)?;
        let bar_key = rows::bar_key(&sign_in.issuer, &sign_in.subject);
        if self.draft.access().clients.provider_rows.barred.contains(&bar_key) {
            Arc::make_mut(&mut self.draft.access().clients.provider_rows.barred).remove(&bar_key);
            self.draft.remove(bar_key)?;
        }
        self.store(number, key)?;
        if !is_noted {
            return Ok(Applied::Configured);
        }
        self.note(Kind::SignIn(v1::SignIn {
            name: sign_in.name.clone(),
            label: sign_in.label.clone(),
            claim_values: sign_in.claim_values.clone(),
            device: sign_in.device.clone(),
            ..v1::SignIn::default()
        }))
    }

    fn confirm(&mut self, confirm: &v1::Confirm) -> Result<Applied, BackendError> {
        let Some((number, former)) = self.find_unchanged(&confirm.name, confirm.serial) else {
            return Ok(Applied::NotFound);
        };
        if confirm.refresh_token.len() > MAX_TOKEN_BYTES {
            return Ok(Applied::Invalid);
        }
        let mut key = ClientKey::clone(&former);
        if !confirm.refresh_token.is_empty() {
            key.refresh_token.clone_from(&confirm.refresh_token);
        }
        if confirm.has_claims {
            BoundPeople(&self.draft.access().clients).map_groups(&mut key, &confirm.claim_values);
            let binding = key.record.binding.get_or_insert_default();
            binding.confirmed_ms = self.now_ms;
            binding.set_suspension(Suspension::None);
        }
        let is_routine = has_same_rights(&former, &key);
        self.store(number, key)?;
        if is_routine {
            return Ok(Applied::Configured);
        }
        self.note(Kind::Confirm(v1::Confirm { refresh_token: String::new(), ..confirm.clone() }))
    }

    fn suspend(&mut self, suspend: &v1::Suspend) -> Result<Applied, BackendError> {
        let Some((number, key)) = self.find_unchanged(&suspend.name, suspend.serial) else {
            return Ok(Applied::NotFound);
        };
        if suspend.cause() == Suspension::None {
            return Ok(Applied::Invalid);
        }
        self.store_suspended(number, ClientKey::clone(&key), suspend.cause())?;
        self.note(Kind::Suspend(suspend.clone()))
    }

    fn resume(&mut self, name: &str) -> Result<Applied, BackendError> {
        let Some((number, key)) = self.draft.access().clients.named(name) else {
            return Ok(Applied::NotFound);
        };
        let mut key = ClientKey::clone(key);
        match &mut key.record.binding {
            Some(binding) if binding.awaits_review && binding.suspension() == Suspension::None => {
                binding.awaits_review = false
            }
            _ => return Ok(Applied::NotFound),
        }
        // The serial stays, so that the answer to a confirmation that is under way is not lost.
        client_key::store(self.draft, number, key, Vec::new())?;
        self.note(Kind::Resume(name.to_owned()))
    }

    fn find_unchanged(&mut self, name: &str, serial: u64) -> Option<(u64, Arc<ClientKey>)> {
        let (number, key) = self.draft.access().clients.named(name)?;
        key.record
            .binding
            .as_ref()
            .is_some_and(|binding| binding.serial == serial)
            .then(|| (number, key.clone()))
    }

    /// A person who is only unconfirmed keeps everything, and has it again with the next confirmation.
    fn store_suspended(
        &mut self,
        number: u64,
        mut key: ClientKey,
        cause: Suspension,
    ) -> Result<(), BackendError> {
        if cause != Suspension::Unconfirmed {
            key.refresh_token.clear();
            key.logins.children.retain(|child| child.kind() != ChildKind::Session);
        }
        // A person who owns everything could have invited itself, to choose a password later.
        if !key.is_suspended() && cause != Suspension::NoProvider {
            key.logins.children.retain(|child| child.kind() != ChildKind::Invitation);
        }
        let binding = key.record.binding.get_or_insert_default();
        binding.set_suspension(cause);
        binding.awaits_review |= cause == Suspension::Refused;
        self.store(number, key)
    }

    fn store(&mut self, number: u64, mut key: ClientKey) -> Result<(), BackendError> {
        let binding = key.record.binding.get_or_insert_default();
        binding.serial = self.context.at.index;
        binding.has_refresh_token = !key.refresh_token.is_empty();
        if key.refresh_token.is_empty() {
            self.draft.remove(rows::token_key(number))?;
        } else {
            self.draft.set(rows::token_key(number), Bytes::copy_from_slice(key.refresh_token.as_bytes()))?;
        }
        client_key::store_with_logins(self.draft, number, key)
    }

    /// `kind` has no secrets.
    fn note(&mut self, kind: Kind) -> Result<Applied, BackendError> {
        let change = v1::ProviderChange { now_ms: self.now_ms, kind: Some(kind) };
        note(self.draft, self.context, command::Kind::Provider(change), 0)?;
        Ok(Applied::Configured)
    }
}

fn has_same_rights(former: &ClientKey, key: &ClientKey) -> bool {
    former.record.memberships == key.record.memberships && former.is_suspended() == key.is_suspended()
}
