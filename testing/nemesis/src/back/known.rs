//! A few files whose content is known: one client at a time writes them, and each write must be acknowledged.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Context;
use bytes::Bytes;
use gossamer_client::{Client, Kind, PutOptions};
use gossamer_history::{Value, content};
use rand::RngExt;
use rand::rngs::SmallRng;

use crate::cluster::{Cluster, WAIT_TIMEOUT};
use crate::lab::HostRuntime;

/// Number of names. Each round writes some of them, so that most files are from different rounds.
const NAME_COUNT: usize = 24;
/// Number of puts in each call of [`KnownFiles::write`].
const WRITES_PER_BATCH: usize = 8;

pub(super) struct KnownFiles {
    runtime: HostRuntime,
    random: SmallRng,
    /// The value that was acknowledged last for each name.
    files: BTreeMap<String, Value>,
    last: Value,
}

/// A file without the content that was acknowledged last.
#[derive(Debug)]
pub(super) struct LostFile {
    name: String,
    /// The value that was acknowledged.
    value: Value,
    /// The value that the file has instead. None if there is no such file.
    now: Option<Value>,
}

impl KnownFiles {
    pub(super) fn new(cluster: &Cluster, random: SmallRng) -> anyhow::Result<KnownFiles> {
        let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
        Ok(KnownFiles { runtime, random, files: BTreeMap::new(), last: 0 })
    }

    /// Writes new content to some of the files. Fails unless every write is acknowledged.
    pub(super) fn write(&mut self, cluster: &Cluster) -> anyhow::Result<()> {
        let client = self.client(cluster)?;
        for _ in 0..WRITES_PER_BATCH {
            let (name, value) = (format!("known/{}", self.random.random_range(0..NAME_COUNT)), self.value());
            let (client, written) = (client.clone(), name.clone());
            let put = async move {
                client.put_bytes(&written, content::of(value), PutOptions::default()).await.map(drop)
            };
            self.runtime.run(put).with_context(|| format!("a write of {name}"))?;
            self.files.insert(name, value);
        }
        Ok(())
    }

    /// Reads all files and returns those that do not have the content that was acknowledged last.
    pub(super) fn lost(&self, cluster: &Cluster) -> anyhow::Result<Vec<LostFile>> {
        let client = self.client(cluster)?;
        let mut lost = Vec::new();
        for (name, value) in &self.files {
            let (client, read) = (client.clone(), name.clone());
            let got =
                self.runtime.run(async move { client.get_bytes(&read, content::MAX_BYTES as u64).await });
            let now = match got {
                Ok((_, bytes)) => Some(
                    content::value(&bytes).with_context(|| format!("{name} has bytes that nobody wrote"))?,
                ),
                Err(error) if error.kind() == Kind::NotFound => None,
                Err(error) => return Err(anyhow::Error::new(error).context(format!("a read of {name}"))),
            };
            if now != Some(*value) {
                lost.push(LostFile { name: name.clone(), value: *value, now });
            }
        }
        Ok(lost)
    }

    /// Accepts the loss of these files: their present content becomes the expected one.
    pub(super) fn accept_loss(&mut self, lost: Vec<LostFile>) {
        for LostFile { name, now, .. } in lost {
            match now {
                Some(now) => _ = self.files.insert(name, now),
                None => _ = self.files.remove(&name),
            }
        }
    }

    fn client(&self, cluster: &Cluster) -> anyhow::Result<Client> {
        Ok(cluster.connect(&self.runtime, 1, WAIT_TIMEOUT)?.remove(0))
    }

    /// A value that was never written and whose content has a single chunk.
    fn value(&mut self) -> Value {
        self.last += 1;
        while content::is_large(self.last) {
            self.last += 1;
        }
        self.last
    }
}

impl LostFile {
    /// Whether the content is among files that were rescued into this folder.
    pub(super) fn is_in(&self, rescued: &Path) -> bool {
        let read = fs::read(rescued.join(&self.name)).map(Bytes::from);
        read.is_ok_and(|bytes| content::value(&bytes) == Some(self.value))
    }
}
