//! `ChangeToken`: replaces the secret of the token.

use bytes::Bytes;
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use super::note::note;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::token::{self, MAX_SECRETS, SECRET_BYTES};
use crate::kv::backend::BackendError;

/// The command names the secret that it replaces. If two people change the token at the same time, the second change is therefore refused,
/// and the list of former secrets has every secret that was handed out.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::ChangeToken,
) -> Result<Applied, BackendError> {
    let v1::ChangeToken { secret, replaces } = change;
    let token = &mut draft.access().token;
    let current = token.secrets.first();
    if current == Some(secret) {
        return Ok(Applied::Configured);
    }
    let is_old = secret == replaces || token.secrets.contains(secret);
    if is_old || [secret, replaces].iter().any(|secret| secret.len() != SECRET_BYTES) {
        return Ok(Applied::Invalid);
    }
    if current.is_some_and(|current| current != replaces) {
        return Ok(Applied::SealAgain);
    }
    if token.secrets.is_empty() {
        token.secrets.push(Bytes::copy_from_slice(replaces));
    }
    token.secrets.insert(0, Bytes::copy_from_slice(secret));
    token.secrets.truncate(MAX_SECRETS);
    token.expelled.clear();
    let row = token.encode_to_vec();
    draft.set(token::KEY, row.into())?;
    note(draft, context, Kind::ChangeToken(v1::ChangeToken::default()), 0)?;
    Ok(Applied::Configured)
}
