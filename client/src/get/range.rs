//! Reads a range of one version of a file, in order, within the memory that the caller has for it.

use std::ops::Range;

use bytes::Bytes;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, HASHES_PER_CHUNK, PART_CHUNKS};
use gossamer_proto::name::internal;
use gossamer_proto::trace::{self, Event, RequestId};
use gossamer_proto::v1::Serving;
use tokio::sync::mpsc;

use super::GetError;
use super::nodes::Nodes;
use super::part::Part;
use crate::memory::Room;
use crate::progress::Silent;
use crate::{Client, Object};

/// Length of a chunk, to compute with positions in files.
const CHUNK_BYTES_U64: u64 = CHUNK_BYTES as u64;

/// The pieces of a range, in order. Nothing follows an error.
pub type Pieces = mpsc::Receiver<Result<Bytes, GetError>>;

/// Consecutive hashes of a file's chunks.
#[derive(Default)]
struct Hashes {
    /// Position of the first one.
    first: u64,
    list: Vec<Hash>,
}

struct RangeReader<'a> {
    client: &'a Client,
    object: &'a Object,
    nodes: Nodes,
}

impl Client {
    /// Reads the bytes in `range`, which has to lie within the object. Every byte is checked before it is returned. Reading ends when the pieces
    /// are dropped. Must be called within a tokio runtime.
    pub fn read_range(&self, object: Object, range: Range<u64>, room: Room) -> Pieces {
        let (out, pieces) = mpsc::channel(PART_CHUNKS);
        let client = self.clone();
        tokio::spawn(trace::inherit(async move {
            let reader = RangeReader { client: &client, object: &object, nodes: Nodes::default() };
            let read = Box::pin(reader.run(range, room, &out));
            let ended = tokio::select! {
                ended = read => ended,
                () = out.closed() => return,
            };
            if let Err(error) = ended {
                // A gateway has sent the status by now, and can only close the connection.
                trace::log(
                    Event::Failed,
                    RequestId::current(),
                    (),
                    format_args!("client: a download was interrupted: {error}"),
                );
                // This fails if the caller has dropped the pieces. It then needs no error.
                let _ = out.send(Err(error)).await;
            }
        }));
        pieces
    }

    /// The hashes of all chunks of an object that is not [patched](Object::is_patched).
    pub async fn chunks_of(&self, object: &Object) -> Result<Vec<Hash>, GetError> {
        let reader = RangeReader { client: self, object, nodes: Nodes::default() };
        if object.is_patched() {
            return Err(reader.nonsense("a file with patches, whose content has to be copied"));
        }
        let (count, mut all) = (content_chunks(object.info.size), Vec::new());
        while (all.len() as u64) < count {
            let known = reader.hashes(all.len() as u64).await?;
            all.extend(known.list);
        }
        Ok(all)
    }
}

impl RangeReader<'_> {
    async fn run(
        &self,
        range: Range<u64>,
        room: Room,
        out: &mpsc::Sender<Result<Bytes, GetError>>,
    ) -> Result<(), GetError> {
        let RangeReader { client, object, nodes } = self;
        if range.is_empty() {
            return Ok(());
        }
        if !object.data.is_empty() {
            let piece = object.data.slice(range.start as usize..range.end as usize);
            let _ = out.send(Ok(piece)).await;
            return Ok(());
        }
        let (overlay, base_size) =
            (client.overlay(&object.info, &object.record).await?, object.record.base_size());
        let wanted = |offset: u64, base: Bytes| {
            let bytes = overlay.chunk(offset / CHUNK_BYTES_U64, base);
            let until = range.end.saturating_sub(offset).min(bytes.len() as u64);
            bytes.slice(range.start.saturating_sub(offset).min(until) as usize..until as usize)
        };
        let (mut at, end) = (range.start / CHUNK_BYTES_U64, content_chunks(range.end.min(base_size)));
        let (mut known, mut serving) = (Hashes::default(), object.serving.clone());
        while at < end {
            if !(known.first..known.first + known.list.len() as u64).contains(&at) {
                known = self.hashes(at).await?;
            }
            let rest = &known.list[(at - known.first) as usize..];
            let most = rest
                .len()
                .min((end - at) as usize)
                .min(PART_CHUNKS)
                .min(client.0.bandwidth.down.step_chunks());
            let taken = room.take(most).await;
            let (count, offset) = (taken.len(), at * CHUNK_BYTES_U64);
            let length = (count * CHUNK_BYTES).min((base_size - offset) as usize);
            let hashes = rest[..count].to_vec();
            let (sender, mut receiver) = mpsc::channel::<(u64, Bytes)>(PART_CHUNKS);
            let part = Part::new(client, &object.info, hashes, offset, length, &Silent, nodes);
            let pass_on = async {
                for taken in taken {
                    let Some((offset, bytes)) = receiver.recv().await else { return };
                    let piece = taken.hold(wanted(offset, bytes));
                    if out.send(Ok(piece)).await.is_err() {
                        return;
                    }
                }
            };
            let (ended, ()) = tokio::join!(part.run(serving.take(), sender), pass_on);
            ended.map_err(|ended| ended.into_error(&self.object.info.name))?;
            at += count as u64;
        }
        // These chunks consist only of patches.
        for number in at..content_chunks(range.end) {
            for taken in room.take(1).await {
                let _ = out.send(Ok(taken.hold(wanted(number * CHUNK_BYTES_U64, Bytes::new())))).await;
            }
        }
        Ok(())
    }

    /// Returns a run of consecutive hashes that includes the chunk at position `at`.
    async fn hashes(&self, at: u64) -> Result<Hashes, GetError> {
        let record = &self.object.record;
        let nonsense = || self.nonsense("a malformed list of chunks");
        let named = Hash::list(&record.chunks).map_err(|_| nonsense())?;
        if record.depth == 0 {
            let is_whole = named.len() as u64 == content_chunks(record.base_size());
            return if is_whole { Ok(Hashes { first: 0, list: named }) } else { Err(nonsense()) };
        }
        let number = at / HASHES_PER_CHUNK as u64;
        let first = number * HASHES_PER_CHUNK as u64;
        let holds = *named.get(number as usize).ok_or_else(nonsense)?;
        let length = ((content_chunks(record.base_size()) - first) as usize * Hash::BYTES).min(CHUNK_BYTES);
        let (sender, mut receiver) = mpsc::channel(1);
        let info = &self.object.info;
        let part = Part::new(self.client, info, vec![holds], 0, length, &Silent, &self.nodes);
        part.run(None::<Serving>, sender).await.map_err(|ended| ended.into_error(&self.object.info.name))?;
        let (_, list) = receiver.recv().await.ok_or_else(nonsense)?;
        Ok(Hashes { first, list: Hash::list(&list).map_err(|_| nonsense())? })
    }

    fn nonsense(&self, what: &'static str) -> GetError {
        let name = internal::owner(&self.object.info.name);
        self.client.budget(&Silent, format!("get {name}")).nonsense(what).into()
    }
}
