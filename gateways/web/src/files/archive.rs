//! `GET /api/archive`: a folder as one ZIP, sent while it is made.

use std::io;

use bytes::Bytes;
use futures_util::stream::unfold;
use gossamer_client::folders::{Leaves, last_part};
use gossamer_client::memory::Room;
use gossamer_client::{Client, Info, Object, StatError};
use gossamer_proto::channel::Body;
use gossamer_proto::name;
use gossamer_proto::token::Token;
use gossamer_proto::trust::Trust;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_DISPOSITION, CONTENT_TYPE, HeaderValue};
use hyper::{Response, StatusCode};
use tokio::sync::mpsc;

use super::get::attachment;
use super::past::viewer;
use super::zip::{Blocks, Entry, Zip};
use crate::answer::status;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;
use crate::session::Session;

/// Maximum number of pieces that wait to be sent. Their memory is counted by [`Room`].
const MAX_QUEUED_PIECES: usize = 4;
/// Maximum size of the central directory at the end of an archive, in bytes: enough for several hundred thousand files.
const MAX_DIRECTORY_BYTES: usize = 32 << 20;

pub(crate) async fn archive(
    page: &Page,
    session: &Session,
    call: &Call,
    folder: &str,
) -> Result<Response<Body>, Refusal> {
    let client = viewer(&session.client, call)?;
    name::check_scope(folder)?;
    if !name::is_folder(folder) {
        return Err(Refusal::invalid("an archive is made of a folder, whose name ends with a slash"));
    }
    if !client.has_folder(folder).await? {
        return Err(Refusal::missing(format!("there is no folder {folder}")));
    }
    let (out, pieces) = mpsc::channel(MAX_QUEUED_PIECES);
    let (trust, token) = (page.clients.config().trust.clone(), page.clients.token());
    let writer = ArchiveWriter { client, trust, token, room: page.room().await?, out };
    tokio::spawn(writer.run(folder.to_owned(), page.sign_outs.clone().wait_for(session.id)));
    let frames = unfold(pieces, |mut pieces| async move {
        let piece: io::Result<Bytes> = pieces.recv().await?;
        Some((piece.map(Frame::data), pieces))
    });
    let mut response = status(StatusCode::OK);
    *response.body_mut() = StreamBody::new(frames).boxed_unsync();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/zip"));
    if let Ok(saved) =
        HeaderValue::from_str(&attachment(&format!("{}.zip", last_part(folder)), &call.parts.headers))
    {
        headers.insert(CONTENT_DISPOSITION, saved);
    }
    Ok(response)
}

/// Writes one archive into the body of an answer.
struct ArchiveWriter {
    client: Client,
    trust: Trust,
    /// The token of the cluster when the archive was requested. A new one ends all sessions.
    token: Option<Token>,
    room: Room,
    out: mpsc::Sender<io::Result<Bytes>>,
}

impl ArchiveWriter {
    async fn run(self, folder: String, signed_out: impl Future<Output = ()>) {
        let written = tokio::select! {
            written = Box::pin(self.all(&folder)) => written,
            () = signed_out => Err(io::Error::other("the user has signed out")),
        };
        if let Err(error) = written {
            tracing::info!(%error, "an archive was not completed");
            // The error ends the connection. So the browser knows that the archive is incomplete.
            let _ = self.out.send(Err(error)).await;
        }
    }

    async fn all(&self, folder: &str) -> io::Result<()> {
        let (mut zip, mut leaves) = (Zip::default(), Leaves::new(&self.client, folder));
        // Names in the archive begin with the folder itself.
        let above = folder.len() - last_part(folder).len() - 1;
        while let Some(info) = leaves.next().await.map_err(io::Error::other)? {
            if self.trust.token() != self.token {
                return Err(io::Error::other("the token was replaced"));
            }
            if zip.directory_bytes() > MAX_DIRECTORY_BYTES {
                return Err(io::Error::other("the folder has too many files for one archive"));
            }
            // Windows takes a backslash for a slash.
            let name = info.name[above..].replace('\\', "_");
            if info.is_folder() {
                self.add(&mut zip, &info, name, None).await?;
                continue;
            }
            match self.client.object(&info.name, true).await {
                Ok(object) => self.add(&mut zip, &object.info.clone(), name, Some(object)).await?,
                // It was removed meanwhile.
                Err(StatError::NotFound(_)) => {}
                Err(error) => return Err(io::Error::other(error)),
            }
        }
        self.send(zip.finish().into()).await
    }

    async fn add(&self, zip: &mut Zip, info: &Info, name: String, object: Option<Object>) -> io::Result<()> {
        // If the content is already in memory, its checksum goes before it, a form that more programs can read.
        let here = match &object {
            Some(object) => object.data(),
            None => Some(Bytes::new()),
        };
        let entry = Entry {
            name,
            size: info.size,
            modified: info.modified(),
            executable: info.is_executable(),
            crc: here.as_ref().map(|content| crc32fast::hash(content)),
        };
        let head = entry.head();
        let length = head.len();
        self.send(head.into()).await?;
        let mut crc = crc32fast::Hasher::new();
        match (here, object) {
            (Some(content), _) => {
                crc.update(&content);
                self.send(content).await?;
            }
            (None, Some(object)) => {
                let mut pieces = self.client.read_range(object, 0..info.size, self.room.clone());
                let mut blocks = Blocks::new(info.size);
                while let Some(piece) = pieces.recv().await {
                    let piece = piece.map_err(io::Error::other)?;
                    crc.update(&piece);
                    for part in blocks.frame(piece) {
                        self.send(part).await?;
                    }
                }
            }
            (None, None) => {}
        }
        self.send(zip.end(&entry, length, crc.finalize()).into()).await
    }

    /// Fails if the browser has ended the download.
    async fn send(&self, piece: Bytes) -> io::Result<()> {
        if piece.is_empty() {
            return Ok(());
        }
        self.out.send(Ok(piece)).await.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}
