//! Limits the memory for the content that concurrent operations hold. Each operation always has room for one chunk. They share the room for
//! further chunks, so that a few operations are fast and many stay within the limit.
//!
//! # Invariants
//! - No operation can take the chunk that is reserved for another one, so there is no deadlock.

use std::fmt::Debug;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Memory that operations share. Clones share it, too.
#[derive(Clone, Debug)]
pub struct Memory {
    slots: Arc<Semaphore>,
    spare: Arc<Semaphore>,
}

/// One operation's share of the memory.
#[derive(Clone, Debug)]
pub struct Room {
    own: Arc<Semaphore>,
    spare: Arc<Semaphore>,
    slot: Slot,
}

/// What an operation has been admitted with. It is held until the last of its chunks is dropped, which a slow reader may delay.
type Slot = Arc<dyn Debug + Send + Sync>;

/// Memory for one chunk.
#[derive(Debug)]
pub struct Taken {
    _permit: OwnedSemaphorePermit,
    _slot: Slot,
}

/// Cuts arriving content into chunks, within one operation's share of the memory.
#[derive(Debug)]
pub struct Arriving {
    room: Room,
    /// Memory that is reserved for the next chunk.
    taken: Option<Taken>,
}

/// A chunk that is being filled.
#[derive(Debug)]
pub struct Filling {
    taken: Taken,
    bytes: BytesMut,
    length: usize,
}

impl Memory {
    /// Memory for one chunk of each of `operations`, and for `spare` further chunks that they share.
    pub fn new(operations: usize, spare: usize) -> Self {
        Memory { slots: Arc::new(Semaphore::new(operations)), spare: Arc::new(Semaphore::new(spare)) }
    }

    /// Waits for a free slot, and returns the share of one operation.
    pub async fn room(&self) -> Room {
        let slot = Arc::clone(&self.slots).acquire_owned().await.expect("it is never closed");
        Room { own: Arc::new(Semaphore::new(1)), spare: self.spare.clone(), slot: Arc::new(slot) }
    }
}

impl Room {
    /// Keeps `permit` for as long as this room or any of its memory is in use.
    #[must_use]
    pub fn holding(self, permit: impl Debug + Send + Sync + 'static) -> Self {
        Room { slot: Arc::new((self.slot, permit)), ..self }
    }

    /// Waits for memory for one chunk. Takes memory for up to `most` chunks in total if it is free.
    pub async fn take(&self, most: usize) -> Vec<Taken> {
        let mut taken = vec![self.take_one().await];
        while taken.len() < most
            && let Some(more) = self.try_take()
        {
            taken.push(more);
        }
        taken
    }

    async fn take_one(&self) -> Taken {
        let permit = tokio::select! {
            biased;
            own = Arc::clone(&self.own).acquire_owned() => own,
            spare = Arc::clone(&self.spare).acquire_owned() => spare,
        };
        Taken { _permit: permit.expect("neither is ever closed"), _slot: self.slot.clone() }
    }

    /// Takes memory for one chunk if there is some.
    pub fn try_take(&self) -> Option<Taken> {
        let of = |semaphore: &Arc<Semaphore>| Arc::clone(semaphore).try_acquire_owned().ok();
        of(&self.own).or_else(|| of(&self.spare)).map(|_permit| Taken { _permit, _slot: self.slot.clone() })
    }
}

impl Taken {
    /// Ties the memory to these bytes: it is free once all their clones are dropped.
    pub fn hold(self, bytes: Bytes) -> Bytes {
        Bytes::from_owner(ReservedBytes { bytes, _taken: self })
    }
}

impl Arriving {
    /// Takes its memory from `room`.
    pub fn new(room: Room) -> Self {
        Arriving { room, taken: None }
    }

    /// Whether there is memory for the next chunk. If so, this call reserves it.
    pub fn has_room(&mut self) -> bool {
        self.taken = self.taken.take().or_else(|| self.room.try_take());
        self.taken.is_some()
    }

    /// Waits for memory, and begins a chunk that gets up to `length` bytes.
    pub async fn begin(&mut self, length: usize) -> Filling {
        let taken = match self.taken.take() {
            Some(taken) => taken,
            None => self.room.take_one().await,
        };
        Filling { taken, bytes: BytesMut::with_capacity(length), length }
    }
}

impl Filling {
    /// Moves as much of `arrived` into the chunk as fits. Returns whether the chunk is full; if not, `arrived` is empty now.
    pub fn fill(&mut self, arrived: &mut Bytes) -> bool {
        let length = arrived.len().min(self.length - self.bytes.len());
        self.bytes.extend_from_slice(&arrived.split_to(length));
        self.bytes.len() == self.length
    }

    /// The chunk as it is now. Its memory is free once all clones are dropped.
    pub fn finish(self) -> Bytes {
        self.taken.hold(self.bytes.freeze())
    }
}

struct ReservedBytes {
    bytes: Bytes,
    _taken: Taken,
}

impl AsRef<[u8]> for ReservedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An operation always gets one chunk, and further ones only while spare memory is left. Memory is free when the last clone of its
    /// bytes is dropped.
    #[tokio::test]
    async fn shared_out() {
        let memory = Memory::new(2, 1);
        let (one, other) = (memory.room().await, memory.room().await);
        let mut taken = one.take(8).await;
        assert_eq!(taken.len(), 2);
        let held = taken.pop().map(|taken| taken.hold(Bytes::from_static(b"x")));
        let chunk = other.take(8).await;
        assert!(chunk.len() == 1 && other.try_take().is_none() && one.try_take().is_none());
        let copy = held.clone();
        drop(held);
        assert!(other.try_take().is_none());
        drop(copy);
        assert!(other.try_take().is_some());
    }

    /// A chunk that waits for a slow reader still counts when its operation has ended.
    #[tokio::test]
    async fn chunks_keep_the_slot() {
        let memory = Memory::new(1, 0);
        let chunk = memory.room().await.take(1).await;
        assert_eq!(memory.slots.available_permits(), 0);
        drop(chunk);
        assert_eq!(memory.slots.available_permits(), 1);
    }

    /// Pieces of any length become chunks of the length that was asked for, and what is left over begins the next one.
    #[tokio::test]
    async fn cut_into_chunks() {
        let mut arriving = Arriving::new(Memory::new(1, 0).room().await);
        let mut arrived = Bytes::from_static(b"abc");
        assert!(arriving.has_room());
        let mut first = arriving.begin(4).await;
        assert!(!first.fill(&mut arrived) && arrived.is_empty() && !arriving.has_room());
        arrived = Bytes::from_static(b"defg");
        assert!(first.fill(&mut arrived));
        let first = first.finish();
        assert!(first == "abcd" && arrived == "efg" && !arriving.has_room());
        drop(first);
        let mut last = arriving.begin(4).await;
        assert!(!last.fill(&mut arrived));
        assert_eq!(last.finish(), "efg");
    }
}
