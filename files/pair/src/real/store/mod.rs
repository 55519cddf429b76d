//! A paired folder in a cluster.

mod download;
mod feed;
mod lease;
mod links;
mod records;
mod refusals;
mod transaction;
mod upload;

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;

use gossamer_client::{
    Bytes, BytesSource, Client, Kind, Progress, PutError, PutOptions, Silent, StatError, sqlite,
};
use gossamer_proto::mount::REGULAR;
use gossamer_proto::{hex, name};
use gossamer_sync::many::Budget;
use gossamer_sync::rule::{self, Mode, put_within_mode};
use gossamer_world::World;
use tokio::sync::Semaphore;

use self::feed::ClusterFeed;
use self::lease::{DatabaseLease, Leased, MAX_LEASES};
use self::links::Symlinks;
use self::records::Records;
use self::refusals::Refusals;
use self::transaction::Request;
use self::upload::StampedFile;
use crate::link::SkippedLink;
use crate::sets::git;
use crate::{Condition, Download, Identity, Name, Part, Record, Store, StoreError, Transacted, Upload};

/// How many files are opened for their uploads at a time. Each takes a thread, in whose cache the allocator keeps hundreds of KiB.
const MAX_OPENS: usize = 8;

/// The side of a pair that is in the store.
pub struct ClusterStore {
    link: Rc<Link>,
}

/// What all calls share.
struct Link {
    client: Client,
    /// The paired folder, with its slash.
    there: String,
    records: Records,
    refusals: Refusals,
    budget: Budget,
    opens: Semaphore,
    leases: Semaphore,
    progress: Arc<dyn Progress>,
    world: World,
}

impl ClusterStore {
    /// `there` ends with a slash. `progress` hears of the bytes of all files.
    pub fn new(client: Client, there: &str, progress: Arc<dyn Progress>) -> ClusterStore {
        let records = Records::default();
        let budget = Budget::default();
        let world = World::real();
        let opens = Semaphore::new(MAX_OPENS);
        ClusterStore {
            link: Rc::new(Link {
                client,
                there: there.to_owned(),
                records,
                refusals: Refusals::default(),
                budget,
                opens,
                leases: Semaphore::new(MAX_LEASES),
                progress,
                world,
            }),
        }
    }
}

impl Link {
    fn complete(&self, name: &Name) -> String {
        format!("{}{name}", self.there)
    }

    /// Converts the error of a call for one name. A refusal may be about that name, or about the key.
    async fn judge(&self, kind: Kind, error: impl ToString) -> StoreError {
        let message = error.to_string();
        match kind {
            Kind::Condition | Kind::NotFound => StoreError::Changed,
            Kind::Usage => StoreError::Denied(message),
            Kind::Refused => match Box::pin(self.client.last_index()).await {
                Ok(_) => StoreError::Denied(message),
                Err(error) => convert_general(error.kind(), error),
            },
            _ => convert_general(kind, message),
        }
    }
}

fn read_mode(local: Option<&Path>) -> Mode {
    local.and_then(|path| path.symlink_metadata().ok()).map_or(Mode::OPEN, |metadata| Mode::of(&metadata))
}

/// Converts the error of a call that needs no right.
fn convert_general(kind: Kind, error: impl ToString) -> StoreError {
    let message = error.to_string();
    match kind {
        Kind::Unavailable => StoreError::Unreachable(message),
        Kind::Refused => StoreError::LoggedOut(message),
        Kind::Unknown => StoreError::Uncertain(message),
        Kind::Failed | Kind::Usage | Kind::NotFound | Kind::Condition => StoreError::Failed(message),
    }
}

impl Store for ClusterStore {
    type File = Option<PathBuf>;
    type Feed = ClusterFeed;
    /// Even with the longest names, they leave half of a request for the state.
    const MAX_DELETIONS: usize = 1000;

    async fn identity(&self) -> Result<Identity, StoreError> {
        let Link { client, there, records, .. } = &*self.link;
        // This one waits for a leader, so a description from before it might be that of a former epoch.
        let index =
            Box::pin(client.last_index()).await.map_err(|error| convert_general(error.kind(), error))?;
        let description = Box::pin(client.describe_briefly()).await;
        let description = description.map_err(|error| convert_general(error.kind(), error))?;
        records.note_clocks(&description);
        let cluster = hex(&description.cluster_id);
        if cluster.is_empty() {
            return Err(StoreError::Unreachable("the queue server knows no cluster yet".to_owned()));
        }
        Ok(Identity { place: format!("{there} in the cluster {cluster}"), epoch: description.epoch, index })
    }

    async fn list(&self) -> Result<ClusterFeed, StoreError> {
        Box::pin(ClusterFeed::begin(self.link.clone())).await
    }

    async fn stat(&self, name: &Name) -> Result<Option<Record>, StoreError> {
        let full = self.link.complete(name);
        // A bucket has no record.
        if name.is_top() && name::check_entry(&full).is_err() {
            return Ok(None);
        }
        match Box::pin(self.link.client.stat_object(&full)).await {
            Ok(object) => {
                let record = self.link.records.of_object(object)?;
                if git::is_hook(name) && self.is_link(name, record) {
                    return Err(StoreError::Link(SkippedLink::InRepository));
                }
                Ok(Some(record))
            }
            Err(StatError::NotFound(_)) => Ok(None),
            Err(error) => Err(self.link.judge(error.kind(), error).await),
        }
    }

    async fn read_start(&self, name: &Name) -> Result<Option<Vec<u8>>, StoreError> {
        let link = &*self.link;
        let object = match Box::pin(link.client.object(&link.complete(name), true)).await {
            Ok(object) => object,
            Err(StatError::NotFound(_) | StatError::Name(_)) => return Ok(None),
            Err(error) => return Err(link.judge(error.kind(), error).await),
        };
        match sqlite::read_start(&link.client, object).await {
            Ok(start) => Ok(Some(start)),
            Err(error) => Err(link.judge(error.kind(), error).await),
        }
    }

    async fn put(
        &self,
        name: &Name,
        upload: Upload<Self::File>,
        condition: Condition,
    ) -> Result<Record, StoreError> {
        let links = Symlinks(&self.link);
        let full = self.link.complete(name);
        if let Some(path) = upload.file.as_deref().filter(|path| path.is_symlink()) {
            return Box::pin(links.put(name, path, &upload, condition)).await;
        }
        let link = &*self.link;
        let Upload { file, stamp, attributes } = upload;
        link.refusals.check(&link.client, &full, stamp.size).await?;
        let replaces_link = links.is_replaced(name, condition).await?;
        let _room = link.budget.room_to_store(stamp.size).await;
        let turn = link.opens.acquire().await;
        // A later change of the mode changes the stamp.
        let mode = read_mode(file.as_deref());
        let source = StampedFile::open(&link.world, file.clone(), stamp).await?;
        drop(turn);
        let lease = match (&file, condition) {
            (Some(local), Condition::IfVersion(_)) => {
                Box::pin(DatabaseLease::acquire(link, name, local, stamp.size)).await?
            }
            _ => None,
        };
        let source = Leased::new(source, lease.as_ref());
        let options = PutOptions { condition: Some(condition), attributes: Some(attributes) };
        let stored = if replaces_link {
            Box::pin(links.put_with_mode(&full, source, options, REGULAR | mode.bits())).await
        } else {
            let upload = rule::Upload { name: &full, options, mode };
            Box::pin(put_within_mode(&link.client, upload, source, &*link.progress)).await
        };
        if let Some(lease) = lease {
            Box::pin(lease.release()).await;
        }
        match stored.inspect_err(|error| link.refusals.note(&full, error)) {
            Ok(stored) => Ok(Record {
                version: stored.version,
                size: stored.size,
                hash: stored.blake3,
                attributes,
                is_unfinished: false,
            }),
            Err(PutError::Changed { .. }) => Err(StoreError::Changed),
            Err(error) => Err(link.judge(error.kind(), error).await),
        }
    }

    async fn put_folder(&self, name: &Name, folder: Self::File) -> Result<u64, StoreError> {
        let options = PutOptions { condition: Some(Condition::IfAbsent), attributes: None };
        let upload =
            rule::Upload { name: &self.link.complete(name), options, mode: read_mode(folder.as_deref()) };
        match Box::pin(put_within_mode(&self.link.client, upload, BytesSource::new(Bytes::new()), &Silent))
            .await
        {
            Ok(stored) => Ok(stored.version),
            Err(PutError::Condition { .. }) => {
                self.stat(name).await?.map(|record| record.version).ok_or(StoreError::Changed)
            }
            Err(error) => Err(self.link.judge(error.kind(), error).await),
        }
    }

    fn restrict(&self, name: &Name, local: Self::File) -> Result<(), StoreError> {
        let mode = self.link.records.find_mode(&self.link.complete(name));
        let Some(path) = local.filter(|_| mode.is_private()) else { return Ok(()) };
        mode.restrict(&path).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => StoreError::Changed,
            _ => StoreError::Failed(error.to_string()),
        })
    }

    fn is_link(&self, name: &Name, record: Record) -> bool {
        self.link.records.is_link(&self.link.complete(name), record)
    }

    fn exposes(&self, name: &Name, local: Self::File) -> bool {
        self.link
            .records
            .find_mode(&self.link.complete(name))
            .less_umask()
            .exposes(read_mode(local.as_deref()))
    }

    async fn copy(
        &self,
        from: &Name,
        version: u64,
        to: &Name,
        condition: Condition,
    ) -> Result<u64, StoreError> {
        let from = self.link.complete(from);
        let to = self.link.complete(to);
        self.link.records.check_ordinary(&from, version)?;
        match Box::pin(self.link.client.copy_version((&from, version), &to, Some(condition))).await {
            Ok(version) => Ok(version),
            Err(error) => Err(self.link.judge(error.kind(), error).await),
        }
    }

    async fn rename(
        &self,
        from: &Name,
        version: u64,
        to: &Name,
        condition: Condition,
    ) -> Result<u64, StoreError> {
        let from = self.link.complete(from);
        let to = self.link.complete(to);
        self.link.records.check_ordinary(&from, version)?;
        match Box::pin(self.link.client.rename_version((&from, version), &to, Some(condition))).await {
            Ok(version) => Ok(version),
            Err(error) => Err(self.link.judge(error.kind(), error).await),
        }
    }

    async fn delete(&self, name: &Name, version: u64) -> Result<(), StoreError> {
        let full = self.link.complete(name);
        let condition = Some(Condition::IfVersion(version));
        self.link.records.check_ordinary(&full, version)?;
        match Box::pin(self.link.client.delete(&full, condition)).await {
            Ok(_) => Ok(()),
            Err(error) => Err(self.link.judge(error.kind(), error).await),
        }
    }

    async fn transact(&self, parts: Vec<Part<Self::File>>) -> Result<Transacted, StoreError> {
        Box::pin(Request::new(&self.link).commit(parts)).await
    }

    async fn fetch(&self, downloads: Vec<Download<Self::File>>) -> Vec<Result<(), StoreError>> {
        Box::pin(Symlinks(&self.link).fetch(downloads)).await
    }
}
