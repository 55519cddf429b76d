//! Fetches files of a state into the state folder, and reads what the planner has to know of their content.

use futures_util::future::join_all;

use super::Abort;
use crate::batch::trash::{OLDER_COPY, name_download};
use crate::batch::{CHANGED, Guard, Sides};
use crate::plan::repository::{Ending, Member, PackLists};
use crate::sets::git::{self, Format};
use crate::{Download, Duplicate, Folder, FolderError, Found, Hash, Name, Record, STATE_FOLDER, Side, Store};

/// The limits of one call of [`Store::fetch`].
const MAX_FETCH_FILES: usize = 64;
const SMALL_BYTES: u64 = 64 << 10;
/// A larger file is not held in memory, and counts byte by byte. An index has this size with two million files.
pub(super) const MAX_DIGESTED_BYTES: u64 = 256 << 20;
/// A larger one counts as empty. This is enough for 10,000 packs.
const MAX_PACK_LIST_BYTES: u64 = 1 << 20;

/// An index above this size has several chunks.
const CHUNK_BYTES: u64 = gossamer_proto::limits::CHUNK_BYTES as u64;

/// Where the last large index is kept that has arrived under this name. The next download takes its unchanged chunks from there: the index
/// itself has none after `git status`, which writes this disk's inodes into every entry.
fn name_older_copy(index: &Name) -> Name {
    Name::of_valid(&format!("{STATE_FOLDER}/downloads/{OLDER_COPY}{}", Hash::of(index.as_str().as_bytes())))
}

/// Removes the older copies for a repository that is gone. One that stays only takes space.
pub(super) async fn discard_older_copies(folder: &impl Folder, members: &[Member]) {
    for member in members.iter().filter(|member| Format::of(&member.name) == Some(Format::Index)) {
        let _ = folder.remove(&name_older_copy(&member.name)).await;
    }
}

pub(super) struct Downloads<'a, S> {
    guard: &'a Guard<'a, S>,
    /// All that may exist.
    pub(super) names: Vec<Name>,
}

/// A file of the state that has been fetched.
pub(super) struct Fetched<'m> {
    pub(super) member: &'m Member,
    pub(super) record: Record,
    pub(super) download: Name,
}

impl Fetched<'_> {
    fn is_large_index(&self) -> bool {
        self.record.size > CHUNK_BYTES && Format::of(&self.member.name) == Some(Format::Index)
    }
}

impl<'a, S: Sides> Downloads<'a, S> {
    pub(super) fn new(guard: &'a Guard<'a, S>) -> Self {
        Downloads { guard, names: Vec::new() }
    }

    /// Fetches those of the files that the store has.
    pub(super) async fn fetch<'m>(
        &mut self,
        members: impl Iterator<Item = &'m Member>,
    ) -> Result<Vec<Fetched<'m>>, Abort> {
        let plan = |member: &'m Member| {
            Some(Fetched { member, record: member.there?, download: name_download(self.guard) })
        };
        let mut wanted: Vec<Fetched<'m>> = members.filter_map(plan).collect();
        wanted.sort_by_key(|file| file.record.size);
        self.names.extend(wanted.iter().map(|file| file.download.clone()));
        let (small, large) = wanted.split_at(wanted.partition_point(|file| file.record.size <= SMALL_BYTES));
        for group in small.chunks(MAX_FETCH_FILES).chain(large.chunks(1)) {
            let downloads = join_all(group.iter().map(|file| self.describe(file))).await;
            self.guard.store().fetch(downloads).await.into_iter().collect::<Result<(), _>>()?;
        }
        for file in large.iter().filter(|file| file.is_large_index()) {
            self.keep_older_copy(file).await;
        }
        Ok(wanted)
    }

    async fn describe(&self, file: &Fetched<'_>) -> Download<<S::Folder as Folder>::File> {
        let folder = self.guard.folder();
        let name = &file.member.name;
        let older = name_older_copy(name);
        let has_older = file.is_large_index() && matches!(folder.look(&older).await, Ok(Found::File(_)));
        let replaces = file.member.here.map(|_| folder.file(if has_older { &older } else { name }));
        Download { name: name.clone(), record: file.record, into: folder.file(&file.download), replaces }
    }

    /// It is no hard link, whose removal would change the stamp of the index and so fail the job. Without a copy, the next download is only
    /// slower.
    async fn keep_older_copy(&self, file: &Fetched<'_>) {
        let folder = self.guard.folder();
        let older = name_older_copy(&file.member.name);
        let _ = folder.remove(&older).await;
        let _ = folder.duplicate(&file.download, &older, Duplicate::Copy).await;
    }

    /// Removes the downloads that have not got a name. The next run removes what is left.
    pub(super) async fn discard(self) {
        for name in &self.names {
            let _ = self.guard.folder().remove(name).await;
        }
    }

    pub(super) async fn read_digests(mut self, files: &[(Member, Side)]) -> Result<Ending, Abort> {
        let on_side =
            |side| files.iter().filter(move |(_, wanted)| *wanted == side).map(|(member, _)| member);
        let read = async {
            let fetched = self.fetch(on_side(Side::There)).await?;
            let mut digests = self.digest_fetched(&fetched).await?;
            for member in on_side(Side::Here) {
                let Some((file, content)) = member.here else { continue };
                digests.extend(
                    self.digest_file(&member.name, &member.name, content.hash, file.stamp.size, &[]).await?,
                );
            }
            Ok(Ending::Digested(digests))
        };
        let read = read.await;
        self.discard().await;
        read
    }

    pub(super) async fn digest_fetched(&self, fetched: &[Fetched<'_>]) -> Result<Vec<(Hash, Hash)>, Abort> {
        let mut digests = Vec::new();
        for Fetched { member, record, download } in fetched {
            digests
                .extend(self.digest_file(&member.name, download, record.hash, record.size, fetched).await?);
        }
        Ok(digests)
    }

    /// The hash and the digest of `file`, which has a content of `name`. `None` if they are the same for such a name.
    async fn digest_file(
        &self,
        name: &Name,
        file: &Name,
        hash: Hash,
        size: u64,
        fetched: &[Fetched<'_>],
    ) -> Result<Option<(Hash, Hash)>, Abort> {
        let Some(format) = Format::of(name) else { return Ok(None) };
        if size > MAX_DIGESTED_BYTES {
            return Ok(Some((hash, hash)));
        }
        let content = self.read_file(file, hash, size).await?;
        let shared = match format {
            Format::Index => self.read_shared_index(name, &content, fetched).await?,
            Format::PackedReferences | Format::Exclusions => None,
        };
        Ok(Some((hash, format.digest(&content, shared.as_deref()))))
    }

    /// That of a split index, from the downloads or else from the repository.
    async fn read_shared_index(
        &self,
        index: &Name,
        content: &[u8],
        fetched: &[Fetched<'_>],
    ) -> Result<Option<Vec<u8>>, FolderError> {
        let Some(leaf) = git::name_shared_index(content) else { return Ok(None) };
        let name = Name::of_valid(&format!("{}{leaf}", index.parent()));
        let file = fetched.iter().find(|file| file.member.name == name).map_or(&name, |file| &file.download);
        match self.guard.folder().read(file, MAX_DIGESTED_BYTES).await {
            Err(FolderError::Missing) => Ok(None),
            read => read.map(Some),
        }
    }

    pub(super) async fn read_pack_lists(mut self, members: &[Member], side: Side) -> Result<Ending, Abort> {
        let read = async {
            let mut lists = PackLists::new();
            if side == Side::There {
                for Fetched { record, download, .. } in self.fetch(members.iter()).await? {
                    lists
                        .insert(record.hash, self.read_pack_list(&download, record.hash, record.size).await?);
                }
            } else {
                for member in members {
                    let Some((file, content)) = member.here else { continue };
                    lists.insert(
                        content.hash,
                        self.read_pack_list(&member.name, content.hash, file.stamp.size).await?,
                    );
                }
            }
            Ok(Ending::ReadPackLists(lists))
        };
        let read = read.await;
        self.discard().await;
        read
    }

    async fn read_pack_list(&self, file: &Name, hash: Hash, size: u64) -> Result<Vec<String>, Abort> {
        if size > MAX_PACK_LIST_BYTES {
            return Ok(Vec::new());
        }
        Ok(git::read_pack_list(&self.read_file(file, hash, size).await?))
    }

    /// Fails unless the file has this hash.
    async fn read_file(&self, file: &Name, hash: Hash, size: u64) -> Result<Vec<u8>, Abort> {
        match self.guard.folder().read(file, size).await {
            Ok(content) if Hash::of(&content) == hash => Ok(content),
            Ok(_) | Err(FolderError::Missing) => Err(CHANGED.into()),
            Err(error) => Err(error.into()),
        }
    }
}
