//! Whether chunks belong to a file that the client may read. Their hashes are no secret: every listing shows those of small files.

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::HASHES_PER_CHUNK;
use gossamer_proto::name::internal;
use gossamer_proto::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_proto::v1::{Code, FileRecord, Serve};

use super::serve::Server;
use crate::rights;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::kv::backend::BackendError;

impl Server {
    /// Returns the refusal if the client may not fetch these chunks. A client that may read everything may fetch any. The caller
    /// has passed a read barrier, unless a member asks. Blocks.
    pub(super) fn withheld(&self, by: u64, serve: &Serve, hashes: &[Hash]) -> Option<Answer> {
        if by == MEMBER {
            return None;
        }
        let Some(access) = self.node.catalogue.access() else {
            return Some(unavailable("no catalogue here yet"));
        };
        access.clients.check(by, Rights::READ, EVERYTHING).err()?;
        // A program that is older than client keys names no file.
        if let Err(missing) = access.clients.check(by, Rights::READ, &serve.name) {
            return Some(rights::refused(&access.clients, by, &missing));
        }
        match self.belong(serve, hashes) {
            Ok(Some(true)) => None,
            Ok(Some(false)) => {
                Some(definite(Code::NotFound, format!("{} has no such part", internal::owner(&serve.name))))
            }
            Ok(None) => Some(unavailable("the list of the file's chunks is not here yet")),
            Err(error) => Some(unavailable(error)),
        }
    }

    /// Whether the file has these chunks, or had them in the version that is being read. None if that cannot be told here.
    fn belong(&self, serve: &Serve, hashes: &[Hash]) -> Result<Option<bool>, BackendError> {
        let contains = |record: FileRecord| self.contains(&record, serve.first, hashes);
        let mut verdict = self.node.catalogue.file(&serve.name)?.map_or(Some(false), contains);
        if verdict != Some(true) {
            for record in self
                .node
                .catalogue
                .former_records(&serve.name, Some(serve.version).filter(|version| *version > 0))?
            {
                match contains(record) {
                    Some(true) => return Ok(Some(true)),
                    Some(false) => {}
                    None => verdict = None,
                }
            }
        }
        Ok(verdict)
    }

    /// Whether the record names these chunks, either directly or in its hash lists from `first` on. None if a list cannot be read here.
    fn contains(&self, record: &FileRecord, first: u64, hashes: &[Hash]) -> Option<bool> {
        let named = Hash::list(&record.chunks).unwrap_or_default();
        if hashes
            .iter()
            .all(|hash| named.contains(hash) || record.side_chunks().any(|side| side.hash == *hash))
        {
            return Some(true);
        }
        let (first, mut list) = (usize::try_from(first).ok()?, (usize::MAX, Vec::new()));
        for (at, hash) in hashes.iter().enumerate() {
            let at = first.saturating_add(at);
            let (chunk, at) = (at / HASHES_PER_CHUNK, at % HASHES_PER_CHUNK);
            if chunk != list.0 {
                let Some(holds) = named.get(chunk).filter(|_| record.depth == 1) else { return Some(false) };
                let bytes = self.node.chunks.get_checked(holds).ok().flatten()?;
                list = (chunk, Hash::list(&bytes).ok()?);
            }
            if list.1.get(at) != Some(hash) {
                return Some(false);
            }
        }
        Some(true)
    }
}
