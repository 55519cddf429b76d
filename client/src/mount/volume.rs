//! Looks up and lists names, and follows their changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::NAME_BYTES;
use gossamer_proto::v1::{self, ChangeKind, FolderSnapshot, task};
use gossamer_proto::{mount, name};

use super::cache::Cache;
use super::{Entry, File, FolderTimes, Holes, Inode, LinkNote, MetadataCache, MountError, Writable};
use crate::folders::is_bucket;
use crate::quota::{Quotas, limit_space};
use crate::{Client, best_informed};

/// A position in the changes of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor {
    /// Changes with each recovery of the cluster.
    pub epoch: u64,
    /// The last log entry. It compares with versions.
    pub index: u64,
}

impl Cursor {
    pub(super) fn encode(self) -> v1::FeedPosition {
        v1::FeedPosition { epoch: self.epoch, index: self.index }
    }
}

/// A change of a name. A rename is a write with the same inode, followed by a removal.
#[derive(Clone, Debug)]
pub enum Change {
    /// It was created or replaced.
    Written(Entry),
    /// It is gone.
    Removed {
        /// Its full name.
        name: String,
        /// The log entry that removed it.
        index: u64,
    },
}

/// What has changed in the mounted folder. That an empty bucket comes or goes is not included.
#[derive(Debug)]
pub struct Feed {
    /// Covers everything that was acknowledged before the request.
    pub cursor: Cursor,
    /// In the order of the log. `None` if they are not known, so that anything may have changed.
    pub changes: Option<Vec<Change>>,
    /// The parts of the folder that are mounted exclusively now.
    pub exclusive_folders: Vec<String>,
}

/// The answer to a lookup.
#[derive(Debug)]
pub struct Lookup {
    /// The folder or file with the name. It is at least as new as the cursor of the feed.
    pub file: Option<File>,
    /// What has changed since the cursor of the request.
    pub feed: Feed,
    /// What the answer says about hard links.
    pub links: Vec<LinkNote>,
}

/// The room for files.
#[derive(Clone, Copy, Debug, Default)]
pub struct Space {
    /// Used and free.
    pub total_bytes: u64,
    /// Without the reserve of the nodes.
    pub free_bytes: u64,
    /// The number of files in the cluster, or in a bucket with a quota.
    pub files: u64,
}

/// A mounted folder, for reading. Clones share the cache.
#[derive(Clone)]
pub struct Volume {
    pub(super) client: Client,
    pub(super) cache: Arc<Cache>,
    extras: MetadataCache,
    holes: Holes,
    writable: Writable,
    pub(super) folder_times: Arc<FolderTimes>,
    folder: Arc<str>,
    /// The folder of the snapshot that is read, if one is.
    snapshot: Option<Arc<str>>,
}

impl Volume {
    /// Checks the right to read. The folder need not exist.
    pub async fn open(client: &Client, folder: &str, cache_bytes: usize) -> Result<Volume, MountError> {
        name::check_scope(folder)?;
        if !folder.is_empty() && !name::is_folder(folder) {
            return Err(MountError::Invalid(format!("{folder} is not a folder; add a slash")));
        }
        let volume = Volume::new(client, folder, cache_bytes);
        volume.changes(None).await?;
        Ok(volume)
    }

    /// As [`Volume::open`], without its checks. While the key may read nothing in the folder, all lookups are denied.
    pub fn new(client: &Client, folder: &str, cache_bytes: usize) -> Volume {
        Volume {
            client: client.at_present(),
            cache: Arc::new(Cache::new(cache_bytes)),
            extras: MetadataCache::default(),
            holes: Holes::new(client.0.world.blocking),
            writable: Writable::default(),
            folder_times: Arc::default(),
            folder: folder.into(),
            snapshot: None,
        }
    }

    /// The same folder as a snapshot has it. Its feed says nothing.
    pub fn at(&self, snapshot: &FolderSnapshot) -> Volume {
        Volume {
            client: self.client.at(snapshot.moment()),
            snapshot: Some(snapshot.folder.as_str().into()),
            extras: self.extras.of_snapshots(),
            folder_times: Arc::default(),
            ..self.clone()
        }
    }

    /// Its client.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// What its answers have told of the times of folders.
    pub fn folder_times(&self) -> &Arc<FolderTimes> {
        &self.folder_times
    }

    /// The mounted folder.
    pub fn folder(&self) -> &str {
        &self.folder
    }

    /// What its answers have said of files beyond their entries.
    pub fn extras(&self) -> &MetadataCache {
        &self.extras
    }

    /// Where its key may write.
    pub fn writable(&self) -> &Writable {
        &self.writable
    }

    /// The hashes of zeros that its writes use.
    pub fn holes(&self) -> &Holes {
        &self.holes
    }

    /// Draws the inode for a new file or folder.
    pub fn new_inode(&self) -> Inode {
        Inode(mount::inode_from(self.client.0.world.random.number()))
    }

    /// Returns the folder `name/` if there is one, or else the file `name`. It is at least as new as the cursor.
    pub async fn lookup(
        &self,
        name: &str,
        since: Option<Cursor>,
    ) -> Result<(Option<File>, Feed), MountError> {
        self.lookup_with_links(name, since).await.map(|lookup| (lookup.file, lookup.feed))
    }

    /// As [`Volume::lookup`], and returns what the answer says about hard links.
    pub async fn lookup_with_links(&self, name: &str, since: Option<Cursor>) -> Result<Lookup, MountError> {
        name::check_prefix(name)?;
        if self.snapshot.is_some() {
            let file = Box::pin(self.lookup_past(name)).await?;
            file.iter().for_each(|file| self.extras.note_file(file));
            return Ok(Lookup { file, feed: feed(v1::LookedUp::default()), links: Vec::new() });
        }
        let since = since.map(Cursor::encode);
        let found = self.ask(v1::LookUp { name: name.to_owned(), since, ..Default::default() }).await?;
        self.read_lookup(name, *found)
    }

    /// Decodes the answer for a name, and keeps what it says beyond that.
    pub(super) fn read_lookup(&self, name: &str, mut found: v1::LookedUp) -> Result<Lookup, MountError> {
        if !found.data.is_empty() {
            self.cache.insert(Hash::of(&found.data), &found.data);
        }
        let links = LinkNote::of_lookup(name, &found);
        self.folder_times.note_lookup(&found);
        let top = found.top.take().filter(|_| found.is_folder && self.folder_times.are_stored());
        let file = match top.or_else(|| found.record.take()) {
            record if found.is_folder => Some(File::new(&format!("{name}/"), record.unwrap_or_default())?),
            record => record.map(|record| File::new(name, record)).transpose()?,
        };
        file.iter().for_each(|file| self.extras.note_file(file));
        found.changes.iter().for_each(|change| self.extras.note_change(change));
        Ok(Lookup { file, feed: feed(found), links })
    }

    /// Returns only the feed.
    pub async fn changes(&self, since: Option<Cursor>) -> Result<Feed, MountError> {
        Ok(self.lookup("", since).await?.1)
    }

    /// Returns where moves in steps have taken the file that had this name at a version. The feed does not have their changes.
    pub async fn follow_moves(&self, name: &str, named_at: u64) -> Result<Option<String>, MountError> {
        let found = self.ask(v1::LookUp { name: name.to_owned(), named_at, ..Default::default() }).await?;
        Ok(Some(found.moved_to).filter(|name| !name.is_empty()))
    }

    /// Lists a whole folder. A folder in it hides a file of the same name.
    pub async fn list(&self, folder: &str) -> Result<Vec<Entry>, MountError> {
        let mut entries = self.list_with_links(folder, &mut Vec::new()).await?;
        let folders: BTreeSet<String> =
            entries.iter().filter_map(|entry| Some(entry.name.strip_suffix('/')?.to_owned())).collect();
        entries.retain(|entry| !folders.contains(&entry.name));
        Ok(entries)
    }

    /// As [`Volume::list`], but hides no file, and adds what the listing says about hard links.
    pub async fn list_with_links(
        &self,
        folder: &str,
        links: &mut Vec<LinkNote>,
    ) -> Result<Vec<Entry>, MountError> {
        let subfolder = |name: &str| name::subfolder(name, folder).map(str::to_owned);
        match &self.snapshot {
            Some(retained) if !folder.starts_with(&**retained) => {
                return Ok(Vec::from_iter(subfolder(retained).as_deref().map(Entry::bare_folder)));
            }
            None if folder.is_empty() => {
                let found = self.ask(v1::LookUp { lists_buckets: true, ..Default::default() }).await?;
                return Ok(found.buckets.iter().map(|name| Entry::bare_folder(name)).collect());
            }
            _ => {}
        }
        let mut list = Some(v1::List {
            prefix: folder.to_owned(),
            delimiter: "/".to_owned(),
            with_xattrs: true,
            with_folder_times: self.folder_times.are_stored(),
            ..Default::default()
        });
        let mut entries = BTreeMap::new();
        while let Some(page) = self.client.next_page(&mut list).await? {
            links.extend(page.iter().filter_map(LinkNote::of_listed));
            for listed in page.into_iter().filter(|listed| listed.name != folder) {
                self.extras.note_listed(&listed);
                self.folder_times.note_listed(folder, &listed);
                // A key that may read only parts of the folder gets their names without groups.
                let entry = subfolder(&listed.name)
                    .filter(|name| *name != listed.name)
                    .map_or_else(|| Entry::of(listed), |name| Entry::bare_folder(&name));
                entries.entry(entry.name.clone()).or_insert(entry);
            }
        }
        Ok(entries.into_values().collect())
    }

    /// Returns the room that a majority of the voters has, or with `copies N` that of the whole cluster. If the bucket of `name` has a quota,
    /// the room is no more than that.
    pub async fn space(&self, name: &str) -> Result<Space, MountError> {
        let (space, usage) =
            tokio::join!(Box::pin(self.cluster_space()), Box::pin(Quotas(&self.client).find(name)));
        let space = space?;
        Ok(usage?.map_or(space, |usage| limit_space(space, &usage)))
    }

    /// The same, whatever quotas there are.
    pub async fn cluster_space(&self) -> Result<Space, MountError> {
        let described = self.client.describe_briefly().await;
        let description = described.map_err(|error| MountError::Unavailable(error.to_string()))?;
        let Some(best) = best_informed(&description) else { return Ok(Space::default()) };
        if let Some(spread) = best.spread.as_ref().filter(|spread| spread.copies > 0) {
            let (total_bytes, files) = (spread.capacity_bytes, best.files);
            return Ok(Space {
                total_bytes,
                free_bytes: total_bytes.saturating_sub(spread.used_bytes),
                files,
            });
        }
        let voters = description.nodes.iter().filter_map(|node| node.report.as_ref()).filter(|it| {
            best.voters.contains(&it.id) && !it.share.as_ref().is_some_and(|share| share.is_arbiter)
        });
        let mut all: Vec<_> = voters
            .map(|it| (it.disk_free_bytes.saturating_sub(it.reserve_bytes), it.disk_total_bytes))
            .collect();
        all.sort_unstable();
        let (free_bytes, total_bytes) =
            all.get(all.len().saturating_sub(best.voters.len() / 2 + 1)).copied().unwrap_or_default();
        Ok(Space { total_bytes, free_bytes, files: best.files })
    }

    /// Returns the record with exactly this name, which may be internal.
    pub async fn record(&self, name: &str) -> Result<Option<File>, MountError> {
        let mut budget = self.client.mount_budget();
        match Box::pin(self.client.find(name, true, &mut budget)).await.map_err(MountError::from) {
            Err(MountError::NotFound) => Ok(None),
            found => found?.record.map(|record| File::new(name, record)).transpose(),
        }
    }

    async fn lookup_past(&self, name: &str) -> Result<Option<File>, MountError> {
        let (folder, retained) = (format!("{name}/"), self.snapshot.as_deref().unwrap_or_default());
        let bare = || File::implied_folder(&folder);
        if name.is_empty() || !folder.starts_with(retained) {
            return retained.starts_with(&folder).then(bare).transpose();
        }
        let found = match self.find_first(&folder).await? {
            Some(first) if first == folder => self.record(&folder).await,
            None if folder != retained && is_bucket(&folder) => Ok(None),
            None if folder != retained => self.record(name).await,
            _ => bare().map(Some),
        };
        hide_denied(found)
    }

    /// The first name in a folder that the key may read.
    async fn find_first(&self, folder: &str) -> Result<Option<String>, MountError> {
        if folder.len() > NAME_BYTES {
            return Ok(None);
        }
        let listed = self.client.list(folder, "", 1).await.map_err(MountError::from);
        hide_denied(listed.map(|(mut page, _)| page.pop().map(|first| first.name)))
    }

    async fn ask(&self, task: v1::LookUp) -> Result<Box<v1::LookedUp>, MountError> {
        let task =
            task::Kind::LookUp(v1::LookUp { folder: self.folder().to_owned(), knows_quotas: true, ..task });
        let mut found: Box<v1::LookedUp> = self.client.ask_for(task, &mut self.client.mount_budget()).await?;
        self.writable.note(self.folder(), &mut found);
        Ok(found)
    }
}

/// As in the present, a name that the key may not read does not exist for it.
fn hide_denied<T>(found: Result<Option<T>, MountError>) -> Result<Option<T>, MountError> {
    match found {
        Err(MountError::Denied(_)) => Ok(None),
        found => found,
    }
}

fn feed(found: v1::LookedUp) -> Feed {
    let change = |change: v1::Change| {
        let is_removed = change.kind() == ChangeKind::Removed;
        let v1::Change { name, index, size, version, modified_ms, attributes, posix, .. } = change;
        match is_removed {
            true => Change::Removed { name, index },
            false => Change::Written(Entry::of(v1::Listed {
                name,
                size,
                version,
                modified_ms,
                attributes,
                posix,
                ..Default::default()
            })),
        }
    };
    let v1::FeedPosition { epoch, index } = found.position.unwrap_or_default();
    Feed {
        cursor: Cursor { epoch, index },
        changes: found.is_complete.then(|| found.changes.into_iter().map(change).collect()),
        exclusive_folders: found.exclusive_folders,
    }
}
