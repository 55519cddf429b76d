//! Decides which chunks of a file the client has to send itself, although the cluster may hold them. The client can read the chunks of its
//! own files, so it could otherwise turn a hash that it knows into the content.

use std::collections::BTreeSet;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::HAVE_HASHES;
use gossamer_proto::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_proto::v1;

use super::WriteContext;
use super::answer::{self, Stop};
use crate::storage::extents::ChunkError;

/// Whether this client has to send the chunks itself. A client that may read everything does not.
pub(super) fn must_send_chunks(context: &WriteContext, by: u64) -> bool {
    let may_read_all = || {
        let access = context.node.catalogue.access();
        access.is_some_and(|access| access.clients.check(by, Rights::READ, EVERYTHING).is_ok())
    };
    by != MEMBER && !may_read_all()
}

/// Returns chunks that still have to be sent, at most about [`HAVE_HASHES`]. If chunks that contain hash lists have to be sent, only those
/// are returned.
pub(super) async fn unsent(
    context: &WriteContext,
    by: u64,
    upload_id: &[u8],
    commit: &v1::Commit,
    hashes: &[Hash],
) -> Result<Vec<Hash>, Stop> {
    let upload_id = upload_id.try_into().map_err(|_| answer::invalid("an upload id has 16 bytes"))?;
    let (tickets, depth, hashes) = (context.node.tickets.clone(), commit.depth, hashes.to_vec());
    let base = base(context, by, commit).await?;
    let unsent = context.chunks(move |chunks| {
        let mut readable = BTreeSet::new();
        for hash in Hash::list(&base.chunks).unwrap_or_default() {
            readable.insert(hash);
            if base.depth == 1 {
                readable.extend(chunks.listed_in(&hash)?);
            }
        }
        let is_unsent = |hash: &Hash| !readable.contains(hash) && !tickets.was_sent(by, upload_id, hash);
        let mut unsent: BTreeSet<Hash> = hashes.iter().copied().filter(is_unsent).collect();
        if depth == 1 && unsent.is_empty() {
            for list in &hashes {
                match chunks.get_checked(list) {
                    // Whether it is a list of hashes at all is checked with the whole file.
                    Ok(Some(listed)) => {
                        unsent.extend(Hash::list(&listed).into_iter().flatten().filter(is_unsent));
                    }
                    Ok(None) | Err(ChunkError::Corrupt(_)) => unsent.extend([*list]),
                    Err(error) => return Err(error),
                }
                if unsent.len() >= HAVE_HASHES {
                    break;
                }
            }
        }
        Ok(unsent.into_iter().take(HAVE_HASHES).collect())
    });
    Ok(unsent.await?)
}

/// Returns the record that a mount revises, whose chunks count as sent. It is empty unless the client may read it.
async fn base(context: &WriteContext, by: u64, commit: &v1::Commit) -> Result<v1::FileRecord, Stop> {
    let (access, name) = (context.node.catalogue.access(), commit.name.clone());
    if commit.revision.is_none()
        || access.is_none_or(|access| access.clients.check(by, Rights::READ, &name).is_err())
    {
        return Ok(v1::FileRecord::default());
    }
    Ok(context.catalogue(move |catalogue| catalogue.file(&name)).await?.unwrap_or_default())
}
