//! `ChangeLogin`: stores what [`logins`] makes of it. The requester's rights were checked before.

use std::sync::Arc;

use gossamer_records::login::DAY_MS;
use gossamer_records::v1::{self, ChildKey, change_login::Change, command::Kind};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use super::mount::session;
use super::note::note;
use crate::catalogue::applied::Applied;
use crate::catalogue::logins;
use crate::catalogue::rows::client_key;
use crate::kv::backend::BackendError;

/// Changes that the holder of a key can have noted in a day. Without a limit, anybody could push all other changes out of the notes.
const MAX_NOTED_PER_DAY: u32 = 20;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    command: &v1::ChangeLogin,
) -> Result<Applied, BackendError> {
    let Ok((number, mut logins)) = logins::changed(draft.access(), command) else {
        return Ok(Applied::Invalid);
    };
    let is_always_noted = match command.change {
        Some(Change::Invite(_) | Change::Accept(_)) => true,
        Some(Change::AddPassword(_)) => context.by != number,
        _ => false,
    };
    let is_noted = is_always_noted || take_from_quota(&mut logins, command.now_ms);
    let (row_key, row) = (client_key::logins_key(number), logins.encode_to_vec());
    // Decoded again, because a slice of the command would keep the whole message in memory.
    let (_, logins) = client_key::decode_logins(&row_key, &row)?;
    let Some(key) = draft.access().clients.keys.get_mut(&number) else { return Ok(Applied::Invalid) };
    let before = std::mem::replace(&mut Arc::make_mut(key).logins, logins);
    let ended = ended_passwords(&before, &key.logins, number);
    draft.set(row_key, row.into())?;
    for by in ended {
        session::end_all(draft, |session| session.by == by)?;
    }
    if matches!(command.change, Some(Change::Invite(_))) {
        super::client_key::note_invited(draft, context.by, number)?;
    }
    if matches!(command.change, Some(Change::Accept(_))) {
        super::provider::unbind(draft, number)?;
    }
    if is_noted {
        let change = command.change.as_ref().map(|change| redacted(change, &before));
        note(draft, context, Kind::ChangeLogin(v1::ChangeLogin { change, ..command.clone() }), 0)?;
    }
    Ok(Applied::Configured)
}

/// Returns the requester numbers of the passwords that were ended or replaced.
pub(super) fn ended_passwords(before: &v1::Logins, after: &v1::Logins, parent: u64) -> Vec<u64> {
    let passwords = before.children.iter().filter(|child| child.protocol().is_some());
    let ended = passwords.filter(|child| !after.children.contains(child));
    ended.map(|child| child.requester(parent)).collect()
}

/// Counts a change, and returns whether it is noted.
pub(super) fn take_from_quota(logins: &mut v1::Logins, now_ms: u64) -> bool {
    let today = now_ms / DAY_MS;
    let earlier = if logins.noted_day == today { logins.noted } else { 0 };
    (logins.noted_day, logins.noted) = (today, MAX_NOTED_PER_DAY.min(earlier + 1));
    earlier < MAX_NOTED_PER_DAY
}

fn redacted(change: &Change, before: &v1::Logins) -> Change {
    let shown = |session: &Option<ChildKey>| session.as_ref().map(ChildKey::redacted);
    match change {
        Change::Invite(child) => Change::Invite(child.redacted()),
        Change::AddS3(child) => Change::AddS3(child.redacted()),
        Change::AddPassword(add) => {
            Change::AddPassword(v1::AddPassword { child: shown(&add.child), replaces: add.replaces })
        }
        Change::Accept(accept) => {
            Change::Accept(v1::AcceptInvitation { session: shown(&accept.session), ..Default::default() })
        }
        Change::Begin(begin) => {
            Change::Begin(v1::BeginSession { session: shown(&begin.session), ..Default::default() })
        }
        Change::Password(_) => Change::Password(v1::ChangePassword::default()),
        Change::End(end) => {
            let ended = before.children.iter().map(|child| child.id().0).filter(|id| end.ids.contains(id));
            Change::End(v1::EndChildKeys { ids: ended.collect() })
        }
    }
}
