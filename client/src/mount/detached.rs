//! The view of a file system for a gateway that has no mount session.

use super::write::Writer;
use super::{Edit, Entry, File, Marks, MountError, Space, Volume, Xattrs};
use crate::{Client, Modified};

/// Looks names up, and changes metadata. It keeps nothing, and no lease protects it.
#[derive(Clone)]
pub struct Detached(Volume);

impl Detached {
    /// Acts with the rights of this client.
    pub fn new(client: &Client) -> Self {
        Detached(Volume::new(client, "", 0))
    }

    /// Returns the folder `name/` if there is one, or else the file `name`, in one round trip.
    pub async fn look_up(&self, name: &str) -> Result<Option<File>, MountError> {
        Ok(Box::pin(self.0.lookup(name, None)).await?.0)
    }

    /// Returns the record with exactly this name.
    pub async fn find_record(&self, name: &str) -> Result<Option<File>, MountError> {
        self.0.record(name).await
    }

    /// Lists the buckets, also the empty ones.
    pub async fn list_buckets(&self) -> Result<Vec<Entry>, MountError> {
        Box::pin(self.0.list("")).await
    }

    /// See [`Volume::space`].
    pub async fn read_space(&self, name: &str) -> Result<Space, MountError> {
        Box::pin(self.0.space(name)).await
    }

    /// Replaces the time and the extended attributes of a file, or of a folder in a bucket, if it still is as `base` has it.
    pub async fn restate(&self, base: &File, modified: Modified, xattrs: Xattrs) -> Result<(), MountError> {
        let mut edit = Edit { xattrs, ..Edit::of(base) };
        edit.metadata.modified = modified;
        edit.metadata.changed = Modified::of_ms(self.0.client.0.world.clock.unix_ms());
        let writer = Writer {
            volume: &self.0,
            session: None,
            marks: Marks::default(),
            accessed: base.access_time(),
            hard_link: None,
            is_reserved: false,
        };
        Box::pin(writer.write(&mut base.clone(), &edit)).await.map(drop)
    }
}
