//! What each command of the log needs of whoever has requested it.
//!
//! # Invariants
//! - A new kind of command does not compile until it is decided here.

use gossamer_records::password::Protocol;
use gossamer_records::rights::{self, EVERYTHING, GUESTS_NAME, MEMBER, Rights};
use gossamer_records::subscription;
use gossamer_records::v1::{self, command::Kind, history_change, provider_change};

use super::{ClientKeys, Missing};
use crate::catalogue::administrators::Administrators;
use crate::catalogue::links::{self, GuardedLink};
use crate::catalogue::provider::BoundPeople;
use crate::catalogue::users::Users;

/// A requester among the keys of a cluster.
#[derive(Clone, Copy)]
pub(super) struct Requester<'a> {
    pub(super) clients: &'a ClientKeys,
    pub(super) by: u64,
}

impl Requester<'_> {
    pub(super) fn check_command(self, kind: &Kind) -> Result<(), Missing> {
        let Requester { clients, by } = self;
        if by == MEMBER {
            return Ok(());
        }
        if let Some(link) = GuardedLink::find(clients, by) {
            return link.judge(kind);
        }
        let owns = |scope: &str| clients.check(by, Rights::OWN, scope);
        let has_made = |name: &str| {
            clients
                .named(name)
                .and_then(|(number, _)| GuardedLink::find(clients, number))
                .is_some_and(|link| link.is_made_by(by))
        };
        let owns_key = |name: &str| match clients.named(name) {
            Some((_, key)) if key.record.is_administrator => Err(Missing::Token),
            // The refusal names no scope, because the requester may not know where else the key has rights.
            // Whoever ends a key ends its memberships, and those of a group are not the business of the owners of its folders.
            Some((_, key)) if key.is_group() || key.record.memberships.is_some() => owns(EVERYTHING),
            Some((_, key)) if !key.grants.is_empty() => {
                let owns_all = key.grants.keys().try_for_each(|scope| owns(scope));
                owns_all.map_err(|_| Missing::Rights(Rights::OWN, EVERYTHING.to_owned()))
            }
            _ => owns(EVERYTHING),
        };
        match kind {
            // Whatever a user gave away would escape its policies.
            Kind::AddKey(_)
            | Kind::GrantKey(_)
            | Kind::EndKey(_)
            | Kind::AdoptKey(_)
            | Kind::ChangeGroup(_)
            | Kind::ChangeLogin(_)
            | Kind::Subscribe(_)
                if Users(clients).contain(by) =>
            {
                Err(Missing::Token)
            }
            Kind::Users(change) => Users(clients).judge(by, change),
            Kind::Put(put) => clients.check(by, rights::to_write(&put.name), &put.name),
            Kind::Commit(commit) => clients.check(by, rights::to_write(&commit.name), &commit.name),
            Kind::Remove(remove) => clients.check(by, rights::to_write(&remove.name), &remove.name),
            Kind::Transaction(transaction) => {
                transaction.read_names().try_for_each(|name| clients.check(by, Rights::READ, name))?;
                let mut changes = transaction.changes.iter().filter_map(|change| change.kind.as_ref());
                changes.try_for_each(|change| self.check_command(change))
            }
            Kind::CopyFile(copy) => clients.check_copy(by, &copy.from, &copy.to, copy.remove),
            Kind::ChangeGroup(_) => owns(EVERYTHING),
            Kind::AddKey(add) if add.memberships.is_some() => owns(EVERYTHING),
            Kind::AddKey(add) if add.link.is_some() => links::check_maker(clients, by, &add.grants),
            Kind::GrantKey(grant) if has_made(&grant.name) => links::check_maker(clients, by, &grant.grants),
            Kind::EndKey(end) if clients.named(&end.name).is_some_and(|(_, key)| key.maker() == by) => Ok(()),
            Kind::AddKey(add) => add.grants.iter().try_for_each(|grant| owns(&grant.scope)),
            // At low levels, guests have rights that are in no row until their first grant.
            Kind::GrantKey(grant) if grant.name == GUESTS_NAME => owns(EVERYTHING),
            Kind::GrantKey(grant) => {
                grant.grants.iter().try_for_each(|grant| owns(&grant.scope))?;
                grant.revoked.iter().try_for_each(|scope| owns(scope))
            }
            Kind::EndKey(end) => owns_key(&end.name),
            Kind::AdoptKey(adopt) if adopt.maker.is_empty() => owns_key(&adopt.name),
            Kind::AdoptKey(_) => Err(Missing::Token),
            Kind::ChangeLogin(change) => clients.judge_login(by, change),
            Kind::Subscribe(subscribe) => {
                let added = subscribe.subscription.as_ref();
                added.map_or(Ok(()), |added| clients.check_subscription(by, added))
            }
            // Apply knows who has added it, and decides by that.
            Kind::Unsubscribe(_) if BoundPeople(clients).await_review(by) => Ok(()),
            Kind::Unsubscribe(end) => owns(subscription::scope(&end.prefix)),
            Kind::History(change) => self.check_history(change),
            Kind::Mount(change) => clients.judge_mount(by, change),
            Kind::Provider(v1::ProviderChange {
                kind: Some(provider_change::Kind::Resume(name)), ..
            }) if clients.named(name).is_some_and(|(number, _)| number == by) => Ok(()),
            Kind::SetSetting(_) | Kind::Alerts(_) => Administrators(clients).check(by),
            Kind::NoteProgress(_)
            | Kind::AddQueueServer(_)
            | Kind::ChangeAuthorities(_)
            | Kind::SetPlacement(_)
            | Kind::SetPartner(_)
            | Kind::Backup(_)
            | Kind::Admit(_)
            | Kind::Retire(_)
            | Kind::SetAdministrator(_)
            | Kind::NoteUse(_)
            | Kind::Provider(_)
            | Kind::ChangeToken(_)
            | Kind::Mark(_)
            | Kind::Collect(_)
            | Kind::Expire(_) => Err(Missing::Token),
        }
    }

    pub(super) fn check_history(self, change: &v1::HistoryChange) -> Result<(), Missing> {
        use history_change::Kind;
        let Requester { clients, by } = self;
        match &change.kind {
            _ if by == MEMBER => Ok(()),
            _ if !clients.sees_history(by) || Protocol::of_requester(by).is_some() => Err(Missing::Token),
            Some(Kind::AddSnapshot(add)) if add.name.is_empty() => clients.check_prefix(by, &add.folder),
            Some(Kind::RemoveSnapshot(remove)) if remove.name.is_empty() => Ok(()),
            Some(Kind::RenewSnapshot(_)) | None => Ok(()),
            Some(Kind::AddSnapshot(add)) => clients.check(by, Rights::OWN, &add.folder),
            Some(Kind::RemoveSnapshot(remove)) => clients.check(by, Rights::OWN, &remove.folder),
            Some(Kind::KeepSnapshot(keep)) => clients.check(by, Rights::OWN, &keep.folder),
            Some(Kind::SetSchedule(set)) => {
                clients.check(by, Rights::OWN, set.plan.as_ref().map_or("", |plan| &plan.folder))
            }
            Some(Kind::RemoveSchedule(remove)) => clients.check(by, Rights::OWN, &remove.folder),
            Some(Kind::TakeScheduled(_) | Kind::PruneScheduled(_)) => Err(Missing::Token),
            Some(Kind::SetBucket(set)) => clients.check(by, Rights::OWN, &format!("{}/", set.bucket)),
            Some(Kind::SetQuota(_)) if Users(clients).contain(by) => Ok(()),
            Some(Kind::SetQuota(_)) => clients.check(by, Rights::OWN, EVERYTHING),
            Some(Kind::CountFiles(_)) => Err(Missing::Token),
            Some(Kind::Purge(purge)) => clients.check(by, Rights::OWN, &purge.scope),
            Some(Kind::RemoveVersion(remove)) => clients.check(by, Rights::OWN, &remove.name),
            // A key could otherwise read an object by making it public.
            Some(Kind::Amend(v1::Amend { name, change: Some(v1::amend::Change::Acl(_)), .. })) => {
                clients.check(by, Rights::WRITE, name).and_then(|()| clients.check(by, Rights::READ, name))
            }
            Some(Kind::Amend(amend)) => clients.check(by, Rights::WRITE, &amend.name),
            Some(
                Kind::DropLost(_)
                | Kind::TrimUndo(_)
                | Kind::ShortenUndo(_)
                | Kind::TrimSnapshot(_)
                | Kind::TrimTimeline(_),
            ) => Err(Missing::Token),
        }
    }
}
