//! Where the content of files that are copied to this machine comes from.

use bytes::Bytes;
use gossamer_client::{Client, FileSink, Got, Info, Progress};

use crate::failure::Failure;

/// Reads files by their names in the store.
pub(crate) trait Origin {
    /// Reads small files together, in the order of their names. Returns `None` for a file that has to be read by itself; that read then
    /// reports what is wrong with it.
    async fn get_together(
        &self,
        names: &[String],
        progress: &dyn Progress,
    ) -> Result<Vec<Option<(Info, Bytes)>>, Failure>;

    /// Reads one file. Nothing reaches the sink unchecked.
    async fn get(&self, name: &str, sink: &mut FileSink, progress: &dyn Progress) -> Result<Got, Failure>;
}

impl Origin for Client {
    async fn get_together(
        &self,
        names: &[String],
        progress: &dyn Progress,
    ) -> Result<Vec<Option<(Info, Bytes)>>, Failure> {
        let found = Client::get_together(self, names, progress).await;
        found.map_err(|error| Failure::client(error.kind(), &error))
    }

    async fn get(&self, name: &str, sink: &mut FileSink, progress: &dyn Progress) -> Result<Got, Failure> {
        let got = Client::get(self, name, sink, progress).await;
        got.map_err(|error| Failure::client(error.kind(), &error))
    }
}
