//! Lists the backups of a job and their folders, downloads a file, and puts files back into the cluster.

use std::io;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_proto::serving::http::set_header;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{BackupFilePiece, BackupPath, ListBackupFolder, PutBackFromBackup};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::{CALL_TIMEOUT, JobRequest, RemoteJob, connect};
use crate::answer::{json, status};
use crate::files::get::{ATTACHMENT_POLICY, OCTET_STREAM, attachment};
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;

/// Fields are only ever added, here and below.
#[derive(Serialize)]
struct Generation {
    name: String,
    unix_ms: u64,
}

#[derive(Serialize)]
struct FolderResponse {
    /// Null once the backup is open. Until then, the other fields are empty.
    opening_percent: Option<u32>,
    entries: Vec<Entry>,
    has_more: bool,
    is_incomplete: bool,
    /// Of the whole backup.
    files: u64,
    bytes: u64,
}

/// Size and time are 0 for a folder.
#[derive(Serialize)]
struct Entry {
    name: String,
    size: u64,
    modified_ms: i64,
}

#[derive(Deserialize)]
pub(super) struct PutBackRequest {
    job: String,
    backup: String,
    name: String,
    to: String,
}

pub(super) async fn list_backups(page: &Page, call: &Call) -> Result<Response<Body>, Refusal> {
    let job = RemoteJob::find(page, call.query("job")).await?;
    let listed = job.machine.call(CALL_TIMEOUT, connect(&job.machine).list_backups(job.to_id())).await?;
    let all =
        listed.backups.into_iter().map(|backup| Generation { name: backup.name, unix_ms: backup.unix_ms });
    Ok(json(&Vec::from_iter(all)))
}

pub(super) async fn list_folder(page: &Page, call: &Call) -> Result<Response<Body>, Refusal> {
    let job = RemoteJob::find(page, call.query("job")).await?;
    let request =
        ListBackupFolder { path: Some(read_path(&job, call)), after: call.query("after").to_owned() };
    let folder = job.machine.call(CALL_TIMEOUT, connect(&job.machine).list_folder(request)).await?;
    let entries = folder.entries.into_iter().map(|entry| Entry {
        name: entry.name,
        size: entry.size,
        modified_ms: entry.modified_seconds.saturating_mul(1000),
    });
    Ok(json(&FolderResponse {
        opening_percent: folder.is_opening.then_some(folder.opened_percent),
        entries: entries.collect(),
        has_more: folder.has_more,
        is_incomplete: folder.is_incomplete,
        files: folder.files,
        bytes: folder.bytes,
    }))
}

/// A file that cannot be read at all is refused with the cause. If a later piece is missing, the browser gets less than was announced.
pub(super) async fn download(page: &Page, call: &Call) -> Result<Response<Body>, Refusal> {
    let job = RemoteJob::find(page, call.query("job")).await?;
    let mut pieces =
        job.machine.call(CALL_TIMEOUT, connect(&job.machine).read_file(read_path(&job, call))).await?;
    let first = receive_piece(&mut pieces).await.map_err(|status| job.machine.explain(status))?;
    let first = first.ok_or_else(|| job.machine.explain(Status::unavailable("it has sent nothing")))?;
    let mut response = status(StatusCode::OK);
    let headers = response.headers_mut();
    set_header(headers, CONTENT_TYPE, OCTET_STREAM);
    set_header(headers, CONTENT_SECURITY_POLICY, ATTACHMENT_POLICY);
    set_header(headers, CONTENT_DISPOSITION, &attachment(call.query("name"), &call.parts.headers));
    headers.insert(CONTENT_LENGTH, first.size.into());
    *response.body_mut() = stream_body(first.data, pieces);
    Ok(response)
}

fn stream_body(first: Bytes, pieces: Streaming<BackupFilePiece>) -> Body {
    let rest = stream::try_unfold(pieces, |mut pieces| async move {
        let piece = receive_piece(&mut pieces).await?;
        Ok::<_, Status>(piece.map(|piece| (piece.data, pieces)))
    });
    let all = stream::iter([Ok(first)]).chain(rest).map_ok(Frame::data).map_err(|status: Status| {
        tracing::warn!("a download from a backup was interrupted: {}", status.message());
        io::Error::other(status)
    });
    StreamBody::new(all).boxed_unsync()
}

async fn receive_piece(pieces: &mut Streaming<BackupFilePiece>) -> Result<Option<BackupFilePiece>, Status> {
    timeout(CALL_TIMEOUT, pieces.message())
        .await
        .map_err(|_| Status::deadline_exceeded("its target does not answer"))?
}

pub(super) async fn put_back(page: &Page, request: PutBackRequest) -> Result<(), Refusal> {
    let job = RemoteJob::find(page, &request.job).await?;
    let path = BackupPath { job: job.id.clone(), backup: request.backup, name: request.name };
    let request = PutBackFromBackup { path: Some(path), to: request.to };
    job.machine.call(CALL_TIMEOUT, connect(&job.machine).put_back(request)).await?;
    Ok(())
}

pub(super) async fn stop_put_back(page: &Page, request: JobRequest) -> Result<(), Refusal> {
    let job = RemoteJob::find(page, &request.job).await?;
    job.machine.call(CALL_TIMEOUT, connect(&job.machine).stop_put_back(job.to_id())).await?;
    Ok(())
}

fn read_path(job: &RemoteJob, call: &Call) -> BackupPath {
    BackupPath {
        job: job.id.clone(),
        backup: call.query("backup").to_owned(),
        name: call.query("name").to_owned(),
    }
}
