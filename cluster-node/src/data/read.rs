//! Serves chunks to readers. Unless they are encrypted, the kernel sends them straight from their extents. Small chunks are read into
//! memory and sent together.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::transport::channel::within_stall;
use gossamer_proto::transport::read::{self, Question};
use gossamer_world::{Blocking, Stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

use super::Port;
use super::forms::{self, Stored};
use super::proxy::{self, Proxied};
use super::refusal::Refusal;
use super::senders::Served;
use super::slots::Slot;
use super::ticket::{Grant, TicketError};
use crate::storage::extents::{ChunkError, Chunks, Payload, is_damage};

/// Size of a piece in which small chunks are sent together, in bytes. Having the kernel send each one would cost a thread switch and a
/// system call per chunk.
const PIECE_BYTES: usize = 64 << 10;
/// How long a sender waits for the next question. A busy reader asks sooner, and an idle one should not keep a thread.
const SENDER_IDLE_TIME: Duration = Duration::from_millis(100);

/// Answers one request after the other until the client closes the connection or is silent for [`STALL`](gossamer_proto::limits::STALL).
/// Closes the connection after the current request if its slot is needed: the client connects again and takes its turn.
pub(super) async fn serve(port: &Arc<Port>, mut stream: Stream, slot: &Arc<Slot>) -> io::Result<()> {
    while let Some(question) = next_question(&mut stream, slot).await? {
        let served = match port.senders.take() {
            Some(sender) => {
                let (port, slot) = (port.clone(), slot.clone());
                sender.run(stream, |stream| Box::pin(reply_while_busy(port, stream, slot, question))).await?
            }
            None => {
                reply(port, &mut stream, slot, question, port.config.world.blocking).await?.then_some(stream)
            }
        };
        let Some(open) = served else { break };
        stream = open;
    }
    Ok(())
}

/// Waits for the next question. None if the connection has ended, or has to end.
async fn next_question(stream: &mut (impl AsyncRead + Unpin), slot: &Slot) -> io::Result<Option<Question>> {
    tokio::select! {
        question = within_stall(Question::receive(stream)) => question,
        () = slot.told_to_leave() => Ok(None),
    }
}

/// Replies to this question, and to all that follow without a pause. Blocks.
async fn reply_while_busy(
    port: Arc<Port>,
    mut stream: Stream,
    slot: Arc<Slot>,
    mut question: Question,
) -> Served {
    while reply(&port, &mut stream, &slot, question, Blocking::Inline).await? {
        // Only a single read can time out without losing bytes.
        let mut begun = [0; Question::HEAD_BYTES];
        let length = tokio::select! {
            length = stream.read(&mut begun) => length?,
            () = sleep(SENDER_IDLE_TIME) => return Ok(Some(stream)),
            () = slot.told_to_leave() => break,
        };
        let Some(next) = next_question(&mut begun[..length].chain(&mut stream), &slot).await? else { break };
        question = next;
    }
    Ok(None)
}

/// Sends the chunks or a refusal. Returns whether the connection may stay for another question.
async fn reply(
    port: &Port,
    stream: &mut Stream,
    slot: &Slot,
    question: Question,
    blocking: Blocking,
) -> io::Result<bool> {
    slot.begin();
    // Otherwise the lengths would be a packet of their own, for which the reader wakes in vain.
    stream.cork(true);
    match find(port, question, blocking).await {
        Ok(Found::Here(found)) => answer(port, stream, found, blocking).await?,
        Ok(Found::Elsewhere(proxied)) => pass_on(port, stream, &proxied).await?,
        Ok(Found::Forms(found)) => send_forms(port, stream, found, blocking).await?,
        Err(refusal) => {
            tracing::debug!(%refusal, "refused");
            within_stall(stream.write_all(&refusal.into_answer())).await?;
        }
    }
    within_stall(stream.flush()).await?;
    stream.cork(false);
    Ok(slot.end())
}

enum Found<'a> {
    Here(Vec<(Hash, Payload)>),
    Elsewhere(Proxied<'a>),
    Forms(Vec<(Hash, Stored)>),
}

/// Finds all chunks that were asked for.
async fn find(port: &Port, question: Question, blocking: Blocking) -> Result<Found<'_>, Refusal> {
    if forms::is_for_forms(&question) {
        return forms::find(port, question, blocking).await.map(Found::Forms);
    }
    let ((grant, hashes), chunks) = (wanted(port, question)?, port.config.chunks.clone());
    let find = move || (hashes.iter().map(|hash| find_one(&chunks, *hash)).collect::<Result<_, _>>(), hashes);
    match (blocking.run(find).await, grant) {
        ((Err(_), hashes), Grant::Proxy { .. }) => {
            Box::pin(proxy::gather(port, &hashes)).await.map(Found::Elsewhere)
        }
        ((found, _), _) => found.map(Found::Here),
    }
}

async fn pass_on(port: &Port, stream: &mut Stream, proxied: &Proxied<'_>) -> io::Result<()> {
    let lengths: Vec<u32> = proxied.chunks.iter().map(|chunk| chunk.len() as u32).collect();
    within_stall(stream.write_all(&read::heading(&lengths))).await?;
    for chunk in &proxied.chunks {
        for piece in chunk.chunks(PIECE_BYTES) {
            within_stall(stream.write_all(piece)).await?;
        }
        port.config.peers.count_sent(chunk.len());
    }
    Ok(())
}

/// Reads the first chunk that was asked for into memory, and finds its hash while it is in the processor's cache.
pub(super) async fn first(port: &Port, question: Question) -> Result<(Hash, Bytes), Refusal> {
    let (grant, hashes) = wanted(port, question)?;
    let hash = hashes[0];
    let read = move |chunks: &Chunks| {
        let (_, payload) = find_one(chunks, hash)?;
        payload.read(&hash).map_err(|error| unreadable(chunks, hash, ChunkError::Io(error)))
    };
    let is_proxy = matches!(grant, Grant::Proxy { .. });
    let is_in_pieces = is_proxy && port.config.catalogue.placement().has_parity();
    let here = if is_in_pieces { Err(Refusal::Gone(hash)) } else { port.chunks(read).await };
    let (found, bytes) = match here {
        Err(_) if is_proxy => {
            let mut proxied = Box::pin(proxy::gather(port, &[hash])).await?;
            let bytes = proxied.chunks.remove(0);
            (if proxied.are_checked { hash } else { Hash::of(&bytes) }, bytes)
        }
        chunk => chunk?,
    };
    port.config.peers.count_sent(bytes.len());
    Ok((found, bytes))
}

/// Checks the ticket, and returns the hashes that were asked for: at least one.
fn wanted(port: &Port, question: Question) -> Result<(Grant, Vec<Hash>), Refusal> {
    let grant = port.config.tickets.check(&question.ticket)?;
    if !matches!(grant, Grant::Read { list } | Grant::Proxy { list } if list == Hash::of(&question.list)) {
        return Err(TicketError::Other.into());
    }
    let mut hashes = Hash::list(&question.list)?;
    let (wanted, count) = (question.wanted, hashes.len());
    if wanted.is_empty() || wanted.end > count {
        return Err(Refusal::Range { from: wanted.start, to: wanted.end, count });
    }
    hashes.truncate(wanted.end);
    hashes.drain(..wanted.start);
    Ok((grant, hashes))
}

fn find_one(chunks: &Chunks, hash: Hash) -> Result<(Hash, Payload), Refusal> {
    let payload = chunks.payload(&hash).map_err(|error| unreadable(chunks, hash, error))?;
    Ok((hash, payload.ok_or(Refusal::Gone(hash))?))
}

/// The refusal for a chunk that cannot be read. If the disk is damaged, the chunk will be repaired.
fn unreadable(chunks: &Chunks, hash: Hash, error: ChunkError) -> Refusal {
    if matches!(&error, ChunkError::Io(error) if is_damage(error))
        && let Err(error) = chunks.suspect(&hash)
    {
        return error.into();
    }
    error.into()
}

async fn answer(
    port: &Port,
    stream: &mut Stream,
    found: Vec<(Hash, Payload)>,
    blocking: Blocking,
) -> io::Result<()> {
    let lengths: Vec<u32> = found.iter().map(|(_, payload)| payload.length).collect();
    within_stall(stream.write_all(&read::heading(&lengths))).await?;
    let mut found = found.into_iter().peekable();
    while let Some(first) = found.next() {
        let (mut bytes, mut piece) = (first.1.length as usize, vec![first]);
        while let Some(next) = found.next_if(|(_, next)| bytes + next.length as usize <= PIECE_BYTES) {
            bytes += next.1.length as usize;
            piece.push(next);
        }
        let sent = match &piece[..] {
            [(hash, payload)] => send(port, stream, payload, blocking).await.map_err(|error| (*hash, error)),
            _ => send_together(port, stream, piece, bytes, blocking).await,
        };
        if let Err((hash, error)) = sent {
            return Err(check_if_damaged(port, hash, error, blocking).await);
        }
    }
    Ok(())
}

async fn send_forms(
    port: &Port,
    stream: &mut Stream,
    found: Vec<(Hash, Stored)>,
    blocking: Blocking,
) -> io::Result<()> {
    let lengths: Vec<u32> = found.iter().map(|(_, stored)| stored.length()).collect();
    within_stall(stream.write_all(&read::heading(&lengths))).await?;
    for (hash, stored) in found {
        match stored {
            Stored::Others(forms) => within_stall(stream.write_u32_le(forms.encode())).await?,
            Stored::Wanted(payload) => {
                if let Err(error) = send(port, stream, &payload, blocking).await {
                    return Err(check_if_damaged(port, hash, error, blocking).await);
                }
            }
        }
    }
    Ok(())
}

/// Has a chunk repaired if the error with which it was sent is one of its disk. Returns that error.
async fn check_if_damaged(port: &Port, hash: Hash, error: io::Error, blocking: Blocking) -> io::Error {
    if is_damage(&error) {
        let chunks = port.config.chunks.clone();
        let suspected = blocking.run(move || chunks.suspect(&hash)).await;
        tracing::warn!(%hash, %error, ?suspected, "a chunk cannot be read");
    }
    error
}

/// Sends small chunks together. An error names the chunk that could not be read; if the connection failed, it names any chunk.
async fn send_together(
    port: &Port,
    stream: &mut Stream,
    piece: Vec<(Hash, Payload)>,
    bytes: usize,
    blocking: Blocking,
) -> Result<(), (Hash, io::Error)> {
    let any = piece[0].0;
    let read = move || {
        let (mut read, mut at) = (vec![0; bytes], 0);
        for (hash, payload) in piece {
            let end = at + payload.length as usize;
            payload.file.read_exact_at(&mut read[at..end], payload.offset).map_err(|error| (hash, error))?;
            at = end;
        }
        Ok(read)
    };
    let read = blocking.run(read).await?;
    within_stall(stream.write_all(&read)).await.map_err(|error| (any, error))?;
    port.config.peers.count_sent(bytes);
    Ok(())
}

async fn send(port: &Port, stream: &mut Stream, payload: &Payload, blocking: Blocking) -> io::Result<()> {
    let (mut at, end) = (payload.offset, payload.offset + u64::from(payload.length));
    while at < end {
        let some = stream.send_file(&payload.file, at, (end - at) as usize, blocking);
        let sent = within_stall(some).await?;
        port.config.peers.count_sent(sent);
        at += sent as u64;
    }
    Ok(())
}
