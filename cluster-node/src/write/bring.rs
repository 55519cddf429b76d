//! Decides which chunks of a file the client has to send itself, although the cluster may hold them. The client can read the chunks of its
//! own files, so it could otherwise turn a hash that it knows into the content.

use std::collections::BTreeSet;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::HAVE_HASHES;
use gossamer_proto::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_proto::{name, v1};

use super::WriteContext;
use super::answer::{self, Stop};
use crate::storage::extents::ChunkError;

/// The chunks of further originals have to be sent.
const MAX_ORIGINALS: usize = 8;

/// Where a client says that the chunks of its commit come from.
#[derive(Clone, Copy)]
pub(super) struct Upload<'a> {
    pub(super) id: &'a [u8],
    /// The names of files that have some of them.
    pub(super) originals: &'a [String],
}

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
    upload: Upload<'_>,
    commit: &v1::Commit,
    hashes: &[Hash],
) -> Result<Vec<Hash>, Stop> {
    let upload_id = upload.id.try_into().map_err(|_| answer::invalid("an upload id has 16 bytes"))?;
    let (tickets, depth, hashes) = (context.node.tickets.clone(), commit.depth, hashes.to_vec());
    let revised = commit.revision.as_ref().map(|_| &commit.name);
    let names = upload.originals.iter().take(MAX_ORIGINALS).chain(revised).cloned().collect();
    let known = find_readable(context, by, names).await?;
    let unsent = context.chunks(move |chunks| {
        let mut readable = BTreeSet::new();
        for record in &known {
            for hash in Hash::list(&record.chunks).unwrap_or_default() {
                readable.insert(hash);
                if record.depth == 1 {
                    readable.extend(chunks.listed_in(&hash)?);
                }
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

/// Returns the records of those names that the client may read. Their chunks count as sent.
async fn find_readable(
    context: &WriteContext,
    by: u64,
    mut names: Vec<String>,
) -> Result<Vec<v1::FileRecord>, Stop> {
    let Some(access) = context.node.catalogue.access() else { return Ok(Vec::new()) };
    names.retain(|name| {
        name::check_record(name).is_ok() && access.clients.check(by, Rights::READ, name).is_ok()
    });
    let mut records = Vec::new();
    for name in names {
        records.extend(context.catalogue(move |catalogue| catalogue.file(&name)).await?);
    }
    Ok(records)
}
