//! `SetAdministrator`: stores what [`Administrators`] makes of it. The requester's rights were checked before.

use gossamer_records::rights::MEMBER;
use gossamer_records::v1::{self, ChildKind, command::Kind};

use super::draft::Draft;
use super::mount::session;
use super::note::note;
use super::{CommandContext, client_key, login};
use crate::catalogue::administrators::Administrators;
use crate::catalogue::applied::Applied;
use crate::catalogue::client_keys::ClientKey;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    set: &v1::SetAdministrator,
) -> Result<Applied, BackendError> {
    let clients = &draft.access().clients;
    let Ok(number) = Administrators(clients).plan(set) else { return Ok(Applied::Invalid) };
    let mut key = ClientKey::clone(&clients.keys[&number]);
    if set.is_administrator && !key.record.is_administrator {
        client_key::end_own_secret(draft, &mut key)?;
        key.record.maker = MEMBER;
        // Any owner of everything may have made these, and a child key does not record who did.
        let before = key.logins.clone();
        key.logins
            .children
            .retain(|child| child.kind() != ChildKind::Invitation && child.protocol().is_none());
        let ended = login::ended_passwords(&before, &key.logins, number);
        session::end_all(draft, |session| ended.contains(&session.by))?;
    }
    key.record.is_administrator = set.is_administrator;
    client_key::store_with_logins(draft, number, key)?;
    note(draft, context, Kind::SetAdministrator(set.clone()), 0)?;
    Ok(Applied::Configured)
}
