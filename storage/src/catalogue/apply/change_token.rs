//! `ChangeToken`: replaces the secret of the token. `AddQueueServer`: records a queue server that may get the next secret.

use bytes::Bytes;
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::draft::Draft;
use super::note::note;
use super::{CommandContext, authorities};
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::machine_key;
use crate::catalogue::rows::token::{self, MAX_SECRETS, SECRET_BYTES};
use crate::kv::backend::BackendError;

/// Maximum number of recorded queue servers: more than a leader has sessions with.
const MAX_QUEUE_SERVERS: usize = 256;
/// Longest address of a queue server: a DNS name and a port.
const MAX_ADDRESS_BYTES: usize = 260;

/// The command names the secret that it replaces. If two people change the token at the same time, the second change is therefore refused,
/// and the list of former secrets has every secret that was handed out.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::ChangeToken,
) -> Result<Applied, BackendError> {
    let v1::ChangeToken { secret, replaces, leaked, dropped } = change;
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
    let leaked = std::mem::take(&mut token.is_stolen) || *leaked;
    let is_dropped = |server: &mut v1::QueueServer| {
        leaked || dropped.iter().any(|other| other.machine_key == server.machine_key)
    };
    let dropped = token.queue_servers.extract_if(.., is_dropped).collect();
    if leaked {
        token.leaked = Bytes::copy_from_slice(replaces);
        // Whoever had the token may have chosen the present keys of these members.
        for node in std::mem::take(&mut token.original_keys).into_keys() {
            draft.access().keys.remove(&node);
            draft.remove(machine_key::key(node))?;
        }
        authorities::expose(draft)?;
    }
    store(draft)?;
    note(draft, context, Kind::ChangeToken(v1::ChangeToken { leaked, dropped, ..Default::default() }), 0)?;
    Ok(Applied::Configured)
}

/// The command names the secret that the queue server has proven. So it cannot bring back a server that a replacement has just dropped.
pub(super) fn add_queue_server(
    draft: &mut Draft<'_>,
    context: CommandContext,
    add: &v1::AddQueueServer,
) -> Result<Applied, BackendError> {
    let Some(v1::QueueServer { machine_key: key, addr }) = &add.server else { return Ok(Applied::Invalid) };
    let access = draft.access();
    if access.secrets().first().is_some_and(|current| *current != add.proven) {
        return Ok(Applied::SealAgain);
    }
    let is_member = access.machines().iter().any(|known| known[..] == key[..]);
    let servers = &mut access.token.queue_servers;
    if is_member || servers.iter().any(|server| server.machine_key == key) {
        return Ok(Applied::Configured);
    }
    if key.len() != machine_key::KEY_BYTES || addr.len() > MAX_ADDRESS_BYTES {
        return Ok(Applied::Invalid);
    }
    if servers.len() == MAX_QUEUE_SERVERS {
        // The oldest one is most likely gone. If not, the leader records it again.
        servers.remove(0);
    }
    let server = v1::QueueServer { machine_key: Bytes::copy_from_slice(key), addr: addr.clone() };
    servers.push(server.clone());
    store(draft)?;
    let noted = v1::AddQueueServer { server: Some(server), proven: Bytes::new() };
    note(draft, context, Kind::AddQueueServer(noted), 0)?;
    Ok(Applied::Configured)
}

/// Writes the token's row as the draft has it in memory.
pub(super) fn store(draft: &mut Draft<'_>) -> Result<(), BackendError> {
    let row = draft.access().token.encode_to_vec();
    if row.is_empty() { draft.remove(token::KEY) } else { draft.set(token::KEY, row.into()) }
}
