//! Sends one file of a backup, chunk by chunk.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use gossamer_backup::Reader;
use gossamer_client::Source;
use gossamer_proto::name;
use gossamer_proto::v1::{BackupFilePiece, BackupPath, FileRecord};
use gossamer_restore::put::Content;
use tokio::sync::{Semaphore, mpsc};
use tonic::Status;

use super::error::RequestError;
use super::{Service, browse};

/// Maximum number of downloads. Each has about 10 MiB in memory, and keeps its backup open.
const MAX_DOWNLOADS: usize = 4;
/// How long a receiver may take no chunk.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

type Piece = Result<BackupFilePiece, Status>;

/// The turns of the downloads.
pub(super) struct Downloads(Arc<Semaphore>);

impl Downloads {
    pub(super) fn new() -> Self {
        Downloads(Arc::new(Semaphore::new(MAX_DOWNLOADS)))
    }
}

/// The stream ends early if its receiver stalls, so that one has to compare the size.
pub(super) async fn begin(
    service: &Service,
    path: BackupPath,
) -> Result<BoxStream<'static, Piece>, RequestError> {
    name::check(&path.name).map_err(RequestError::invalid)?;
    let contents = browse::await_contents(service, &path).await?;
    let busy = |_| {
        RequestError::Busy("too many files are being downloaded from backups; try again when one has arrived")
    };
    let turn = service.downloads.0.clone().try_acquire_owned().map_err(busy)?;
    let reader = contents.reader.clone();
    let find = move || -> Result<_, RequestError> {
        contents.find_record(&path.name)?.ok_or(RequestError::NoFile(path.name))
    };
    let record = service.threads.run(find).await?;
    let (sender, mut receiver) = mpsc::channel(1);
    tokio::spawn(async move {
        send_pieces(&reader, &record, &sender).await;
        drop(turn);
    });
    Ok(stream::poll_fn(move |context| receiver.poll_recv(context)).boxed())
}

async fn send_pieces(reader: &Arc<Reader>, record: &FileRecord, sender: &mpsc::Sender<Piece>) {
    let mut content = Content::new(reader, record, None);
    let mut left_bytes = record.size;
    loop {
        let piece = match content.next().await {
            Ok(data) => Ok(BackupFilePiece { size: record.size, data }),
            Err(error) => {
                Err(RequestError::invalid(format_args!("this file cannot be read: {error}")).into())
            }
        };
        let length = piece.as_ref().map_or(0, |piece| piece.data.len() as u64);
        left_bytes = left_bytes.saturating_sub(length);
        let is_sent = sender.send_timeout(piece, STALL_TIMEOUT).await.is_ok();
        if !is_sent || length == 0 || left_bytes == 0 {
            return;
        }
    }
}
