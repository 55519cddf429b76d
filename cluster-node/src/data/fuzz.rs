//! For `testing/fuzz/` and tests only: requests that arrive in arbitrary parts.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::{Bytes, BytesMut};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_world::Connection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::frames::Frames;
use super::http::Http;

/// A connection on which the parts arrive one by one. No part may be empty.
struct Parts(VecDeque<Bytes>);

impl AsyncRead for Parts {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(mut part) = self.0.pop_front() {
            into.put_slice(&part.split_to(part.len().min(into.remaining())));
            if !part.is_empty() {
                self.0.push_front(part);
            }
        }
        Poll::Ready(Ok(()))
    }
}

/// Answers are discarded.
impl AsyncWrite for Parts {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(Ok(from.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl Connection for Parts {}

/// An upload whose body is sent in these pieces. Each piece arrives in a read of its own.
pub(super) async fn upload(pieces: Vec<Bytes>) -> Http {
    let mut parts =
        VecDeque::from([Bytes::from_static(b"POST /upload HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n")]);
    for piece in pieces.into_iter().filter(|piece| !piece.is_empty()) {
        parts.extend([format!("{:x}\r\n", piece.len()).into(), piece, Bytes::from_static(b"\r\n")]);
    }
    parts.push_back(Bytes::from_static(b"0\r\n\r\n"));
    let mut http = Http::new(Box::new(Parts(parts)));
    http.next().await.expect("nothing fails").expect("it has a head");
    http
}

/// Returns the hash and bytes of every frame up to the end or the first invalid frame.
pub async fn frames(pieces: Vec<Bytes>) -> Vec<(Hash, Bytes)> {
    let mut http = upload(pieces).await;
    let (mut frames, mut taken) = (Frames(&mut http), Vec::new());
    while let Ok(Some(header)) = frames.header().await {
        match frames.bytes(&header).await {
            Ok(bytes) => taken.push((header.hash, bytes)),
            Err(_) => break,
        }
    }
    taken
}

/// Returns the path and body of every request up to the end or the first invalid one.
pub async fn requests(parts: Vec<Bytes>) -> Vec<(String, BytesMut)> {
    let (mut http, mut taken) = (Http::new(Box::new(Parts(parts.into()))), Vec::new());
    while let Ok(Some(head)) = http.next().await {
        let mut body = BytesMut::with_capacity(CHUNK_BYTES);
        loop {
            match http.read(&mut body).await {
                Ok(0) => break,
                Ok(_) => {}
                Err(_) => return taken,
            }
        }
        taken.push((head.path, body));
    }
    taken
}
