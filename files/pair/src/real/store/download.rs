//! Fetches files into the downloads of a pair. Small ones share a request, and one blocking call.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use gossamer_client::{Bytes, FileSink};
use gossamer_proto::limits::{INLINE_BYTES, READ_TOGETHER, READ_TOGETHER_BYTES};
use gossamer_sync::rule::Mode;
use gossamer_world::user_file::{self, Kind, Stat};

use super::Link;
use crate::real::folder::give_attributes;
use crate::{Download, Record, StoreError};

pub(super) struct Downloader<'a>(pub(super) &'a Link);

/// A download that may be tried.
struct Wanted {
    /// Its place among the results.
    position: usize,
    name: String,
    record: Record,
    mode: Mode,
    into: PathBuf,
    replaces: Option<PathBuf>,
}

type Fetched = (usize, Result<(), StoreError>);

impl Downloader<'_> {
    pub(super) async fn fetch(
        &self,
        downloads: Vec<Download<Option<PathBuf>>>,
    ) -> Vec<Result<(), StoreError>> {
        let mut results = Vec::new();
        let mut wanted = Vec::new();
        for (position, download) in downloads.into_iter().enumerate() {
            match self.admit(position, download) {
                Ok(download) => wanted.push(download),
                Err(error) => results.push((position, Err(error))),
            }
        }
        let groups = group(wanted).into_iter().map(|group| Box::pin(self.fetch_group(group)));
        results.extend(join_all(groups).await.into_iter().flatten());
        results.sort_unstable_by_key(|(position, _)| *position);
        results.into_iter().map(|(_, result)| result).collect()
    }

    /// A version that was finished stays so as long as it is current.
    fn admit(&self, position: usize, download: Download<Option<PathBuf>>) -> Result<Wanted, StoreError> {
        let Download { name, record, into, replaces } = download;
        let name = self.0.complete(&name);
        self.0.records.check_ordinary(&name, record.version)?;
        let into = into.ok_or_else(|| StoreError::Failed("no file can have this name".to_owned()))?;
        if record.is_unfinished {
            return Err(StoreError::Changed);
        }
        let mode = self.0.records.find_mode(&name);
        Ok(Wanted { position, name, record, mode, into, replaces: replaces.flatten() })
    }

    async fn fetch_group(&self, group: Vec<Wanted>) -> Vec<Fetched> {
        let (mut fetched, left) =
            if group.len() > 1 { self.fetch_together(group).await } else { (Vec::new(), group) };
        let singles =
            left.iter().map(async |wanted| (wanted.position, Box::pin(self.fetch_one(wanted)).await));
        fetched.extend(join_all(singles).await);
        fetched
    }

    /// Also returns those that have to be read by themselves, which then says what is wrong with them.
    async fn fetch_together(&self, group: Vec<Wanted>) -> (Vec<Fetched>, Vec<Wanted>) {
        let Link { client, budget, progress, world, .. } = self.0;
        let _room = budget.room_together(group.iter().map(|wanted| wanted.record.size).sum()).await;
        let names: Vec<String> = group.iter().map(|wanted| wanted.name.clone()).collect();
        let found = match client.get_together(&names, &**progress).await {
            Ok(found) => found,
            Err(error) if error.kind() == gossamer_client::Kind::Unavailable => {
                let failed =
                    |wanted: &Wanted| (wanted.position, Err(StoreError::Unreachable(error.to_string())));
                return (group.iter().map(failed).collect(), Vec::new());
            }
            Err(_) => return (Vec::new(), group),
        };
        progress.moved(found.iter().flatten().map(|(info, _)| info.size).sum());
        let write = move || {
            let mut fetched = Vec::new();
            let mut left = Vec::new();
            for (wanted, found) in group.into_iter().zip(found) {
                match found {
                    Some((info, content)) if info.version == wanted.record.version => {
                        fetched.push((wanted.position, wanted.write(&content).map_err(convert_disk_error)));
                    }
                    Some(_) => fetched.push((wanted.position, Err(StoreError::Changed))),
                    None => left.push(wanted),
                }
            }
            (fetched, left)
        };
        world.blocking.run(write).await
    }

    async fn fetch_one(&self, wanted: &Wanted) -> Result<(), StoreError> {
        let Link { client, budget, progress, world, .. } = self.0;
        let _room = budget.room(wanted.record.size).await;
        let mut sink = FileSink::new(world, &wanted.into).map_err(convert_disk_error)?.without_sync();
        if let Some(replaced) = &wanted.replaces {
            sink = sink.with_older_copy(replaced);
        }
        match client.get(&wanted.name, &mut sink, &**progress).await {
            Ok(got) if got.info.version == wanted.record.version => {
                wanted.inherit_permissions().map_err(convert_disk_error)
            }
            Ok(_) => Err(StoreError::Changed),
            // The other files can still be synced.
            Err(gossamer_client::GetError::Ask(error)) if error.is_awaited() => {
                Err(StoreError::Failed(error.to_string()))
            }
            Err(error) => Err(self.0.judge(error.kind(), error).await),
        }
    }
}

impl Wanted {
    fn write(&self, content: &Bytes) -> io::Result<()> {
        let mut file = user_file::options_with_mode(self.mode.bits() & 0o666 | 0o400)
            .write(true)
            .create_new(true)
            .open(&self.into)?;
        file.write_all(content)?;
        give_attributes(&file, self.record.attributes)?;
        self.inherit_permissions()
    }

    /// A private file stays private. Until now, the state folder has hidden the download.
    fn inherit_permissions(&self) -> io::Result<()> {
        let is_file = |path: &&Path| Stat::of_path(path).is_ok_and(|stat| stat.kind == Kind::File);
        // On Windows, the only permission is "read-only", and such a download could not be flushed.
        let former = self.replaces.as_deref().filter(|_| cfg!(unix)).filter(is_file);
        let Some(former) = former.and_then(|path| fs::symlink_metadata(path).ok()) else { return Ok(()) };
        let file = user_file::open_attributes(&self.into)?;
        let mut permissions = former.permissions();
        drop_special_bits(&mut permissions);
        user_file::ignore_unsupported(file.set_permissions(permissions))?;
        user_file::set_executable(&file, self.record.attributes.executable)?;
        self.mode.restrict(&self.into)
    }
}

/// Content from somebody else must not run with the rights of the file's owner.
fn drop_special_bits(_permissions: &mut fs::Permissions) {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        _permissions.set_mode(_permissions.mode() & 0o777);
    }
}

/// Puts successive small files together, as many as one request may name.
fn group(all: Vec<Wanted>) -> Vec<Vec<Wanted>> {
    let mut groups = Vec::<Vec<Wanted>>::new();
    let mut room_bytes = None;
    for wanted in all {
        let small_bytes = usize::try_from(wanted.record.size).ok().filter(|size| *size <= INLINE_BYTES);
        let left_bytes =
            room_bytes.zip(small_bytes).and_then(|(room, size): (usize, usize)| room.checked_sub(size));
        match groups.last_mut() {
            Some(last) if left_bytes.is_some() && last.len() < READ_TOGETHER => {
                last.push(wanted);
                room_bytes = left_bytes;
            }
            _ => {
                groups.push(vec![wanted]);
                room_bytes = small_bytes.map(|size| READ_TOGETHER_BYTES - size);
            }
        }
    }
    groups
}

fn convert_disk_error(error: io::Error) -> StoreError {
    StoreError::Failed(error.to_string())
}
