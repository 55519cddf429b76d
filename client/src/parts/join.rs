//! Makes an object of parts. Their chunks become its chunks, so no content moves, unless a part in the middle does not end with a whole
//! MiB. In that case the whole content is cut into chunks again.

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_proto::limits::{CHUNK_BYTES, READ_TOGETHER};
use gossamer_proto::v1;

use super::stored::StoredSource;
use super::whole::{Tree, WholeHash};
use crate::get::GetError;
use crate::memory::Room;
use crate::{Client, Joined, Kind, Object, ObjectOptions, PutError, SourceError, StatError, Stored};

/// Maximum number of concurrent requests that look up parts.
const CONCURRENT_LOOKUPS: usize = 8;

/// Why parts were not joined.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The joined object was not stored.
    #[error(transparent)]
    Put(#[from] PutError),
    /// The chunk list of a part cannot be read.
    #[error(transparent)]
    Get(#[from] GetError),
    /// A part cannot be read again.
    #[error("a part cannot be read again: {0}")]
    Source(#[from] SourceError),
    /// The hash of the whole cannot be computed.
    #[error("the parts cannot be joined")]
    Hash,
}

impl JoinError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            JoinError::Put(error) => error.kind(),
            JoinError::Get(error) => error.kind(),
            JoinError::Source(_) | JoinError::Hash => Kind::Failed,
        }
    }
}

/// Looks up any number of objects without their content, in the order of `names`.
pub async fn look_up(client: &Client, names: &[String]) -> Result<Vec<Option<Object>>, StatError> {
    let groups: Vec<Vec<String>> = names.chunks(READ_TOGETHER).map(<[String]>::to_vec).collect();
    let look_up = |names: Vec<String>| async move { client.objects(&names).await };
    let found: Result<Vec<Vec<Option<Object>>>, _> =
        stream::iter(groups.into_iter().map(look_up)).buffered(CONCURRENT_LOOKUPS).try_collect().await;
    let mut objects = Vec::new();
    for (name, found) in names.iter().zip(found.map_err(StatError::Ask)?.into_iter().flatten()) {
        objects.push(match found {
            Some(object) => Some(object),
            // It is not there, or has to be looked up by itself.
            None => client.find_object(name).await?,
        });
    }
    Ok(objects)
}

/// Whether these parts can be joined without moving their content: each but the last ends with a whole MiB.
pub fn are_whole(parts: &[Object]) -> bool {
    let sizes = parts.iter().map(|part| part.info.size).filter(|size| *size > 0);
    sizes.rev().skip(1).all(|size| size.is_multiple_of(CHUNK_BYTES as u64))
        && !parts.iter().any(Object::is_patched)
}

/// Stores an object that consists of `parts`, with the metadata `given`.
pub async fn join(
    client: &Client,
    name: &str,
    mut parts: Vec<Object>,
    given: &v1::Object,
    options: ObjectOptions,
    room: Room,
) -> Result<Stored, JoinError> {
    parts.retain(|part| part.info.size > 0);
    let size: u64 = parts.iter().map(|part| part.info.size).sum();
    if size == 0 || !are_whole(&parts) {
        return Ok(client.put_object(name, StoredSource::new(client, parts, given, room), options).await?);
    }
    let mut chunks = Vec::new();
    let mut whole = WholeHash::default();
    let mut begin = 0;
    for part in &parts {
        chunks.extend(client.chunks_of(part).await?);
        let known = Tree::decode(&part.given.tree);
        whole.append(if known.is_at(begin) || parts.len() == 1 {
            known
        } else {
            // Usually the last part, which is shorter than the others.
            let read = StoredSource::new(client, vec![part.clone()], given, room.clone());
            hash_part(&read, begin, part.info.size).await?
        });
        begin += part.info.size;
    }
    let (tree, blake3) = match &parts[..] {
        [single] => (client.read_tree(single).await?, single.info.blake3),
        _ => (whole.encode_tree(size), whole.finish().ok_or(JoinError::Hash)?),
    };
    let source = StoredSource::new(client, parts, given, room);
    Ok(client.put_joined(name, Joined { size, blake3, chunks }, tree, source, options).await?)
}

/// Reads a part again to compute its tree.
async fn hash_part(part: &StoredSource, begin: u64, size: u64) -> Result<Tree, SourceError> {
    let mut tree = Tree::at(begin);
    for offset in (0..size).step_by(CHUNK_BYTES) {
        let length = (size - offset).min(CHUNK_BYTES as u64) as usize;
        tree.update(&part.read(offset, length).await?);
    }
    Ok(tree)
}
