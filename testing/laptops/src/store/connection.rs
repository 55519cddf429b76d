//! The modelled cluster as the engine's [`Store`]. The world goes on while a request travels, and again while its answer does.

use gossamer_pair::{
    Attributes, Condition, Download, Identity, Name, Part, Record, Store, StoreError, Transacted, Upload,
};
use rand::RngExt;

use super::feed::Changes;
use super::{Stored, Transaction, Write};
use crate::content::Content;
use crate::disk::paths::is_within;
use crate::disk::{Mount, find_file};
use crate::world::{Seat, World};

#[derive(Clone)]
pub(crate) struct Connection(pub(crate) Seat);

impl Connection {
    /// `act` returns the answer, and its short form for the trace.
    pub(super) async fn call<T>(
        &self,
        what: &str,
        name: &str,
        act: impl FnOnce(&mut World) -> Result<(T, String), StoreError>,
    ) -> Result<T, StoreError> {
        self.0.pause().await;
        let result = self.answer(what, name, act);
        self.0.pause().await;
        result
    }

    fn answer<T>(
        &self,
        what: &str,
        name: &str,
        act: impl FnOnce(&mut World) -> Result<(T, String), StoreError>,
    ) -> Result<T, StoreError> {
        let world = &mut *self.0.enter();
        let fails = world.cluster.access[self.0.laptop].is_flaky && world.one_in(20);
        let access = &world.cluster.access[self.0.laptop];
        let result = match () {
            () if access.is_offline => Err(StoreError::Unreachable("offline".into())),
            () if fails => Err(StoreError::Failed("a node has failed".into())),
            () if !access.may_read(name) => Err(StoreError::Denied("no right".into())),
            () => act(world),
        };
        if !name.is_empty() {
            name.trim_end_matches('/').clone_into(&mut world.busy_paths[self.0.laptop]);
        }
        let shown = result.as_ref().map_or_else(|error| format!("{error:?}"), |(_, shown)| shown.clone());
        world.log(self.0.name(), format_args!("store: {what} {name:?}: {shown}"));
        result.map(|(answer, _)| answer)
    }

    fn submit(&self, world: &mut World, write: Write) -> Result<(u64, String), StoreError> {
        let access = &world.cluster.access[self.0.laptop];
        if !access.may_write(&write.name) {
            return Err(StoreError::Denied("no right".into()));
        }
        if access.full.as_ref().is_some_and(|top| is_within(&write.name, top)) {
            return Err(StoreError::Failed("the quota is exceeded".into()));
        }
        let loses_answer = access.is_flaky && world.one_in(3);
        if loses_answer && world.random.random() {
            world.cluster.late_writes.push(write);
            return Err(StoreError::Uncertain("not applied so far".into()));
        }
        let old = world.cluster.files.get(&write.name).map(|file| file.content);
        let applied = world.cluster.apply(&write);
        let removed =
            old.filter(|old| applied.is_ok() && Some(*old) != write.file.map(|(content, _)| content));
        removed.into_iter().for_each(|content| world.ledger.note_removed(content));
        if let (Ok(_), Some((content, _))) = (&applied, write.file) {
            world.ledger.note_durable(content);
        }
        world.wake_all();
        if loses_answer {
            return Err(StoreError::Uncertain(format!("in truth {applied:?}")));
        }
        applied.map(|version| (version, format!("v{version}")))
    }

    async fn read_upload(&self, upload: &Upload<Name>) -> Result<Content, StoreError> {
        self.0.pause().await;
        let disk = &self.0.enter().disks[self.0.laptop];
        match find_file(disk, upload.file.as_path()).map(|id| disk.volume.file(id)) {
            Ok(file) if file.stamp() == upload.stamp => Ok(file.content),
            Err(gossamer_pair::FolderError::Failed(cause)) => Err(StoreError::Failed(cause)),
            _ => Err(StoreError::Changed),
        }
    }

    async fn fetch_one(&self, download: Download<Name>) -> Result<(), StoreError> {
        let name = download.name.as_str();
        let read = |world: &mut World| {
            let file = find_version(world, name, download.record.version)?;
            Ok((file, file.content.to_string()))
        };
        let file = self.call(&format!("fetch v{} of", download.record.version), name, read).await?;
        let disk = &mut self.0.enter().disks[self.0.laptop];
        if disk.mount != Mount::Mounted {
            return Err(StoreError::Failed("no such folder".into()));
        }
        let id =
            disk.create(download.into.as_path()).map_err(|error| StoreError::Failed(error.to_string()))?;
        disk.write(id, file.content);
        disk.set_attributes(id, file.attributes);
        Ok(())
    }
}

fn find_version(world: &World, name: &str, version: u64) -> Result<Stored, StoreError> {
    let file =
        world.cluster.files.get(name).filter(|file| file.version == version && file.content != Content::Half);
    file.copied().ok_or(StoreError::Changed)
}

fn build_put(name: &Name, condition: Condition, content: Content, attributes: Attributes) -> Write {
    Write { name: name.to_string(), condition, file: Some((content, attributes)), source: None }
}

impl Store for Connection {
    type File = Name;
    type Feed = Changes;
    const MAX_DELETIONS: usize = 2;

    async fn identity(&self) -> Result<Identity, StoreError> {
        self.call("identity", "", |world| {
            let epoch = world.cluster.epoch;
            let index = world.cluster.index;
            Ok((Identity { place: "home".into(), epoch, index }, format!("epoch {epoch}, index {index}")))
        })
        .await
    }

    async fn list(&self) -> Result<Changes, StoreError> {
        self.call("list", "", |world| Ok((Changes::begin(self.clone(), world), "begins".into()))).await
    }

    async fn stat(&self, name: &Name) -> Result<Option<Record>, StoreError> {
        self.call("stat", name.as_str(), |world| {
            let file = world.cluster.files.get(name.as_str()).copied();
            let shown =
                file.map_or_else(|| "none".into(), |file| format!("{} v{}", file.content, file.version));
            Ok((file.map(Stored::to_record), shown))
        })
        .await
    }

    async fn read_start(&self, name: &Name) -> Result<Option<Vec<u8>>, StoreError> {
        self.call("read the start of", name.as_str(), |world| {
            let content = world.cluster.files.get(name.as_str()).map(|file| file.content);
            Ok((
                content.map(Content::start),
                content.map_or_else(|| "none".into(), |content| content.to_string()),
            ))
        })
        .await
    }

    async fn put(
        &self,
        name: &Name,
        upload: Upload<Name>,
        condition: Condition,
    ) -> Result<Record, StoreError> {
        let content = self.read_upload(&upload).await?;
        let attributes = upload.attributes;
        let put = |world: &mut World| self.submit(world, build_put(name, condition, content, attributes));
        let version = self.call(&format!("put {content} {condition:?} as"), name.as_str(), put).await?;
        Ok(Stored { version, content, attributes }.to_record())
    }

    async fn put_folder(&self, name: &Name, _: Self::File) -> Result<u64, StoreError> {
        self.call("put folder", name.as_str(), |world| match world.cluster.files.get(name.as_str()) {
            Some(folder) => Ok((folder.version, format!("has v{}", folder.version))),
            None => {
                let attributes = world.cluster.stamp_attributes();
                self.submit(world, build_put(name, Condition::IfAbsent, Content::Empty, attributes))
            }
        })
        .await
    }

    async fn copy(
        &self,
        from: &Name,
        version: u64,
        to: &Name,
        condition: Condition,
    ) -> Result<u64, StoreError> {
        self.call(&format!("copy v{version} of {from:?} {condition:?} to"), to.as_str(), |world| {
            if !world.cluster.access[self.0.laptop].may_read(from.as_str()) {
                return Err(StoreError::Denied("no right".into()));
            }
            let file = find_version(world, from.as_str(), version)?;
            if world.cluster.access[self.0.laptop].is_flaky && world.one_in(3) {
                return Err(StoreError::Failed("no room for a copy".into()));
            }
            world.ledger.note_renamed(file.content);
            self.submit(world, build_put(to, condition, file.content, file.attributes))
        })
        .await
    }

    async fn rename(
        &self,
        from: &Name,
        version: u64,
        to: &Name,
        condition: Condition,
    ) -> Result<u64, StoreError> {
        self.call(&format!("rename v{version} of {from:?} {condition:?} to"), to.as_str(), |world| {
            if !world.cluster.access[self.0.laptop].may_write(from.as_str()) {
                return Err(StoreError::Denied("no right".into()));
            }
            let file = find_version(world, from.as_str(), version)?;
            world.ledger.note_renamed(file.content);
            let put = build_put(to, condition, file.content, file.attributes);
            self.submit(world, Write { source: Some((from.to_string(), version)), ..put })
        })
        .await
    }

    async fn delete(&self, name: &Name, version: u64) -> Result<(), StoreError> {
        let write = Write {
            name: name.to_string(),
            condition: Condition::IfVersion(version),
            file: None,
            source: None,
        };
        self.call(&format!("delete v{version} of"), name.as_str(), |world| self.submit(world, write))
            .await
            .map(drop)
    }

    async fn transact(&self, parts: Vec<Part<Name>>) -> Result<Transacted, StoreError> {
        let mut transaction = Transaction::default();
        for part in parts {
            let (name, condition, write) = match part {
                Part::Put { name, upload, condition, .. } => {
                    (name, condition, Some(Some((self.read_upload(&upload).await?, upload.attributes))))
                }
                Part::PutFolder { name, condition, .. } => {
                    (name, condition, Some(Some((Content::Empty, self.0.enter().cluster.stamp_attributes()))))
                }
                Part::Delete { name, version } => (name, Condition::IfVersion(version), Some(None)),
                Part::Require { name, condition } => (name, condition, None),
                Part::RequireNoOthers { folder, except } => {
                    transaction.closed.push((folder, except));
                    continue;
                }
            };
            transaction.writes.extend(write.map(|file| (name.clone(), file)));
            transaction.conditions.push((name, condition));
        }
        let written: Vec<_> =
            transaction.writes.iter().map(|(name, file)| (name, file.map(|file| file.0))).collect();
        self.call(&format!("transact {written:?}"), "", |world| {
            world.history.has_reader_stored |=
                !written.is_empty() && world.history.reader == Some(self.0.laptop);
            let loses_answer = world.cluster.access[self.0.laptop].is_flaky && world.one_in(3);
            if loses_answer && world.random.random() {
                world.cluster.late_transactions.push(transaction.clone());
                return Err(StoreError::Uncertain("not applied so far".into()));
            }
            let applied = transaction.apply(&mut world.cluster);
            world.wake_all();
            let shown = format!("{applied:?}");
            if loses_answer {
                Err(StoreError::Uncertain(format!("in truth {shown}")))
            } else {
                Ok((applied, shown))
            }
        })
        .await
    }

    async fn fetch(&self, downloads: Vec<Download<Name>>) -> Vec<Result<(), StoreError>> {
        let mut results = Vec::new();
        for download in downloads {
            results.push(self.fetch_one(download).await);
        }
        results
    }
}
