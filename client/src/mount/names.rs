//! Creates, removes and renames files, folders and buckets.

use bytes::Bytes;
use gossamer_proto::history::bucket_of;
use gossamer_proto::name::{self, internal};
use gossamer_proto::v1::{self, mount_change::Kind};

use super::file::encode_access_time;
use super::{Edit, File, MountError, NameChanger, Session};
use crate::Condition;
use crate::folders::is_bucket;

/// Whether a rename may take the place of a file or an empty folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replace {
    /// As `rename` does.
    Allowed,
    /// As with `RENAME_NOREPLACE`.
    Never,
}

impl Session {
    /// Creates a file, folder or bucket, unless its name exists.
    pub async fn create(&self, name: &str, edit: &Edit) -> Result<File, MountError> {
        let nothing = File::new(name, v1::FileRecord::default())?;
        let created = if is_bucket(name) {
            name::check_scope(name)?;
            if self.has_bucket(name).await? {
                return Err(MountError::Exists);
            }
            match self.store_bucket(name).await {
                Ok(()) if self.volume.folder_times.are_stored() => self.set_top(name, None, edit).await,
                stored => stored.map(|()| nothing),
            }
        } else {
            self.create_entry(&nothing, edit).await
        };
        self.note_written(created.map_err(MountError::of_new_name))
    }

    /// Writes the first version of a file or folder in a bucket. `nothing` has its name.
    pub(super) async fn create_entry(&self, nothing: &File, edit: &Edit) -> Result<File, MountError> {
        name::check_entry(nothing.name())?;
        let created = self.writer().replace(nothing, edit, v1::RevisionKind::New).await;
        created.inspect(|file| self.volume.folder_times.note_created(file))
    }

    /// Removes a file, an empty folder or an empty bucket, and returns its last version. The folder in which it was stays.
    pub async fn remove(&self, name: &str) -> Result<u64, MountError> {
        Ok(NameChanger { session: self, since: None }.remove(name).await?.version)
    }

    /// Renames a file, or a folder with all that is in it, and returns the new version. A large folder moves in several
    /// steps, which the cluster finishes even without this client. The version is then that of the last step.
    pub async fn rename(&self, from: &str, to: &str, replace: Replace) -> Result<u64, MountError> {
        Ok(NameChanger { session: self, since: None }.rename(from, to, replace).await?.version)
    }

    /// Copies the latest version of an open file that is about to lose its name. The copy has the same inode, and is hidden. It lasts until
    /// it is removed, or the session ends.
    pub async fn keep(&self, file: &File) -> Result<File, MountError> {
        let (from, to) = (file.name().to_owned(), self.temporary_name(file.name()));
        self.change(Kind::KeepOpen(v1::KeepOpen {
            from,
            inode: file.entry().metadata.inode.0,
            to: to.clone(),
        }))
        .await?;
        self.volume.record(&to).await?.ok_or(MountError::Ended)
    }

    /// Changes the metadata of a bucket, which then stays without files.
    pub(super) async fn write_top(&self, base: &File, edit: &Edit) -> Result<File, MountError> {
        self.keep_bucket(base.name()).await?;
        self.set_top(base.name(), Some(base.entry().version), edit).await
    }

    async fn set_top(&self, name: &str, if_version: Option<u64>, edit: &Edit) -> Result<File, MountError> {
        edit.check()?;
        let set = v1::SetTop {
            folder: name.to_owned(),
            if_version,
            posix: Some(v1::Posix {
                accessed_ns: self.accessed.map(encode_access_time),
                ..edit.metadata.posix()
            }),
            modified_s: edit.metadata.modified.seconds,
            modified_ns: edit.metadata.modified.nanos,
            xattrs: edit.encoded_xattrs(),
            timing: self.marks.timing.into(),
        };
        let version = self.change(Kind::SetTop(set.clone())).await?;
        File::new(name, set.to_record(version))
    }

    async fn has_bucket(&self, name: &str) -> Result<bool, MountError> {
        Ok(self.volume.lookup(bucket_of(name), None).await?.0.is_some())
    }

    /// Keeps the bucket of a name from vanishing with its last file, if the key owns it.
    pub(super) async fn keep_bucket(&self, name: &str) -> Result<(), MountError> {
        let kept = match self.volume.record(&internal::settings(bucket_of(name))).await {
            Ok(None) => self.store_bucket(name).await,
            found => found.map(drop),
        };
        match kept {
            Err(MountError::Conflict | MountError::Denied(_)) => Ok(()),
            kept => self.noting_end(kept),
        }
    }

    /// Gives the bucket of a name default settings, as the S3 gateway has them.
    async fn store_bucket(&self, name: &str) -> Result<(), MountError> {
        let settings =
            serde_json::json!({ "made_ms": self.volume.client.0.world.clock.unix_ms() }).to_string();
        let put = self.writer().plain_put(internal::settings(bucket_of(name)), Condition::IfAbsent);
        Box::pin(put.inline(settings.into(), Bytes::new())).await?;
        Ok(())
    }
}
