//! Notes a change of keys, machines, settings, hooks, mirrors or the token, together with its requester. Only the latest changes are kept.

use gossamer_records::level;
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use crate::catalogue::rows::change;
use crate::kv::backend::BackendError;

/// Notes what was done. `kind` has no secrets in it, and `node` is the one that was admitted, or 0.
pub(super) fn note(
    draft: &mut Draft<'_>,
    context: CommandContext,
    kind: Kind,
    node: u64,
) -> Result<(), BackendError> {
    if draft.head.globals.level() < level::CLIENT_KEYS {
        return Ok(());
    }
    draft.head.globals.changes += 1;
    let noted = v1::NotedChange {
        number: draft.head.globals.changes,
        unix_ms: context.now_ms,
        by: draft.name_of(context.by),
        command: Some(v1::Command { operation: None, kind: Some(kind) }),
        node,
    };
    draft.set(change::key(noted.number), noted.encode_to_vec().into())
}
