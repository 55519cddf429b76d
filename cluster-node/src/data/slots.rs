//! Shares the data port's limited connection slots among source addresses.
//!
//! A source may take all slots. If another source connects then, the source with the most connections gives up slots, until both have the
//! same number:
//! - If it has idle connections, the one that has been idle for longest is closed at once.
//! - Otherwise, the next of its connections that ends a request is closed.
//! - If it has more than a quarter of the slots, its longest request gets only [`STOP`] to end: on a slow link it could take hours.
//!
//! Several clients may be behind one address. They take turns in the same way, except that no request is aborted.
//!
//! # Invariants
//! - At most [`DATA_CONNECTIONS`] connections have a slot, and at most [`MAX_WAITING_CONNECTIONS`] wait for one.
//! - No slot is free while a connection waits.
//!
//! # What it does not guarantee
//! - A short wait. A connection may wait long if four or more sources hold all slots with long requests.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use gossamer_proto::budget::Budget;
use gossamer_proto::limits::{DATA_CONNECTIONS, STALL, STOP};
use gossamer_proto::serving::source::Source;
use gossamer_world::cgroup::memory_limit;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

/// Maximum number of connections that wait for a slot. If another one comes, the source with the most waiting connections loses its last
/// one.
const MAX_WAITING_CONNECTIONS: usize = DATA_CONNECTIONS;
/// A source with more slots than this has its longest request aborted after [`STOP`] when others wait.
const GREEDY_ABOVE_SLOTS: usize = DATA_CONNECTIONS / 4;

/// Bytes of chunks that may be arriving from one source: three quarters of the half of [`Budget::receive_bytes`] that is for receiving, so
/// that a source with a slow link leaves room for others. A client sends a dozen chunks at a time. In the full budget the chunks of two
/// clients fit, because a client that has to wait for [`STALL`] breaks its connection.
pub(super) fn max_arriving_bytes() -> usize {
    Budget::within(memory_limit()).receive_bytes / 8 * 3
}

/// The slots. Cheap to clone.
#[derive(Clone)]
pub(super) struct Slots(Arc<SlotsInner>);

struct SlotsInner {
    state: Mutex<SlotTable>,
    shutdown: CancellationToken,
}

#[derive(Default)]
struct SlotTable {
    shares: BTreeMap<Source, Share>,
    /// Number of connections that have a slot.
    taken: usize,
    /// Sequence number that orders events.
    events: u64,
}

/// The connections of one source.
struct Share {
    connections: BTreeMap<u64, Connection>,
    /// Connections that wait for a slot, oldest first.
    waiting: VecDeque<(u64, oneshot::Sender<Slot>)>,
    arriving: Arc<Semaphore>,
}

/// A connection that has a slot.
struct Connection {
    is_idle: bool,
    /// The number of the event at which the connection last became idle or busy.
    since: u64,
    /// Whether it was told to end.
    is_leaving: bool,
    leave: CancellationToken,
    hurry: CancellationToken,
}

impl Slots {
    /// Creates the slots, all of them free. At `shutdown` every connection is told to end.
    pub(super) fn new(shutdown: &CancellationToken) -> Self {
        Slots(Arc::new(SlotsInner { state: Mutex::default(), shutdown: shutdown.clone() }))
    }

    /// Waits for a slot. `None` if the connection has to be closed: at shutdown, if none is free for [`STALL`], or if too many wait.
    pub(super) async fn enter(&self, source: Source) -> Option<Slot> {
        let slot = self.enqueue(source);
        self.0.shutdown.run_until_cancelled(timeout(STALL, slot)).await?.ok()?.ok()
    }

    fn enqueue(&self, source: Source) -> oneshot::Receiver<Slot> {
        let (turn, slot) = oneshot::channel();
        let mut state = self.0.state.lock();
        state.wait(source, turn);
        let granted = state.grant(self);
        if granted.is_empty() {
            state.make_room(source);
        }
        drop(state);
        hand_out(granted);
        slot
    }
}

/// Slots, each with the connection that gets it.
type Grants = Vec<(oneshot::Sender<Slot>, Slot)>;

/// Must not be called while the state is locked: if a connection has gone, its slot is dropped here, and goes to the next one.
fn hand_out(granted: Grants) {
    for (turn, slot) in granted {
        let _ = turn.send(slot);
    }
}

impl SlotTable {
    fn event(&mut self) -> u64 {
        self.events += 1;
        self.events
    }

    fn wait(&mut self, source: Source, turn: oneshot::Sender<Slot>) {
        for share in self.shares.values_mut() {
            // Connections that have given up must not push out those that still wait.
            share.waiting.retain(|(_, turn)| !turn.is_closed());
        }
        let waiting: usize = self.shares.values().map(|share| share.waiting.len()).sum();
        if waiting >= MAX_WAITING_CONNECTIONS
            && let Some(most) = self.shares.values_mut().max_by_key(|share| share.waiting.len())
        {
            most.waiting.pop_back();
        }
        let number = self.event();
        self.shares.entry(source).or_insert_with(Share::new).waiting.push_back((number, turn));
    }

    /// Gives free slots to connections that wait, first to the source that has the fewest.
    fn grant(&mut self, pool: &Slots) -> Grants {
        let mut granted = Vec::new();
        while self.taken < DATA_CONNECTIONS {
            let waiting = self.shares.iter_mut().filter(|(_, share)| !share.waiting.is_empty());
            let oldest = |share: &Share| share.waiting.front().map(|(number, _)| *number);
            let neediest = waiting.min_by_key(|(_, share)| (share.connections.len(), oldest(share)));
            let Some((source, share)) = neediest else { break };
            let Some((number, turn)) = share.waiting.pop_front() else { break };
            if turn.is_closed() {
                continue;
            }
            let hurry = pool.0.shutdown.child_token();
            let leave = hurry.child_token();
            let slot = Slot {
                pool: pool.clone(),
                source: *source,
                number,
                leave: leave.clone(),
                hurry: hurry.clone(),
                arriving: share.arriving.clone(),
            };
            // A new connection counts as busy: the client has connected because it has a request.
            let connection = Connection { is_idle: false, since: number, is_leaving: false, leave, hurry };
            share.connections.insert(number, connection);
            self.taken += 1;
            granted.push((turn, slot));
        }
        self.shares.retain(|_, share| !share.connections.is_empty() || !share.waiting.is_empty());
        granted
    }

    /// Tells a connection to end, because a connection of `source` waits. If no connection qualifies, the next one that ends a request is
    /// closed.
    fn make_room(&mut self, source: Source) {
        let own = self.shares.get(&source).map_or(0, |share| share.size() + share.waiting.len());
        let may_give =
            self.shares.iter_mut().filter(|(other, share)| **other == source || share.size() >= own);
        let idle = may_give.filter_map(|(_, share)| Some((share.size(), share.longest(true)?)));
        if let Some((_, idle)) = idle.max_by_key(|(size, _)| *size) {
            idle.is_leaving = true;
            return idle.leave.cancel();
        }
        let others = self.shares.iter_mut().filter(|(other, _)| **other != source).map(|(_, share)| share);
        if let Some(most) = others.max_by_key(|share| share.size())
            && most.size() > GREEDY_ABOVE_SLOTS.max(own)
            && let Some(busy) = most.longest(false)
        {
            busy.is_leaving = true;
            // This cancels `leave`, too.
            busy.hurry.cancel();
        }
    }

    /// Whether a connection of this source that has ended a request must leave, because others wait and too few are leaving.
    fn gives_way(&self, source: Source) -> bool {
        if self.taken < DATA_CONNECTIONS {
            return false;
        }
        let size = self.shares.get(&source).map_or(0, Share::size);
        let needier = self.shares.iter().filter(|(other, share)| **other == source || share.size() < size);
        let waiting: usize = needier.map(|(_, share)| share.waiting.len()).sum();
        let all = self.shares.values().flat_map(|share| share.connections.values());
        waiting > all.filter(|connection| connection.is_leaving && connection.is_idle).count()
    }

    fn connection(&mut self, slot: &Slot) -> Option<&mut Connection> {
        self.shares.get_mut(&slot.source)?.connections.get_mut(&slot.number)
    }
}

impl Share {
    fn new() -> Self {
        let arriving = Arc::new(Semaphore::new(max_arriving_bytes()));
        Share { connections: BTreeMap::new(), waiting: VecDeque::new(), arriving }
    }

    /// Number of connections that may stay.
    fn size(&self) -> usize {
        self.connections.values().filter(|connection| !connection.is_leaving).count()
    }

    /// Of the connections that may stay, the one that has been idle, or busy, for longest.
    fn longest(&mut self, is_idle: bool) -> Option<&mut Connection> {
        let staying = self.connections.values_mut().filter(|connection| !connection.is_leaving);
        staying.filter(|connection| connection.is_idle == is_idle).min_by_key(|connection| connection.since)
    }
}

/// The slot of one connection. It is free again when this is dropped.
pub(super) struct Slot {
    pool: Slots,
    source: Source,
    number: u64,
    leave: CancellationToken,
    hurry: CancellationToken,
    arriving: Arc<Semaphore>,
}

impl Slot {
    /// Notes that a request begins.
    pub(super) fn begin(&self) {
        let mut state = self.pool.0.state.lock();
        let since = state.event();
        if let Some(connection) = state.connection(self) {
            (connection.is_idle, connection.since) = (false, since);
        }
    }

    /// Notes that a request has ended. Returns whether the connection may stay for another one.
    pub(super) fn end(&self) -> bool {
        let mut state = self.pool.0.state.lock();
        let (since, gives_way) = (state.event(), state.gives_way(self.source));
        let Some(connection) = state.connection(self) else { return false };
        (connection.is_idle, connection.since) = (true, since);
        connection.is_leaving |= gives_way;
        !connection.is_leaving && !self.leave.is_cancelled()
    }

    /// Returns when the connection has to end, after its current request.
    pub(super) async fn told_to_leave(&self) {
        self.leave.cancelled().await;
    }

    /// Returns when the connection has to end at once.
    pub(super) async fn overdue(&self) {
        self.hurry.cancelled().await;
        sleep(STOP).await;
    }

    /// Permits for the bytes of chunks that are arriving from this source.
    pub(super) fn arriving(&self) -> &Semaphore {
        &self.arriving
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut state = self.pool.0.state.lock();
        if let Some(share) = state.shares.get_mut(&self.source) {
            share.connections.remove(&self.number);
        }
        state.taken -= 1;
        let granted = state.grant(&self.pool);
        drop(state);
        hand_out(granted);
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;
    use std::pin::pin;

    use futures_util::FutureExt;
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    fn source(host: u8) -> Source {
        IpAddr::from([10, 1, 0, host]).into()
    }

    /// The first source takes all slots. In whatever order others connect then, nobody waits while connections are idle, and in the end all
    /// have the same share.
    #[tokio::test]
    async fn equal_shares() {
        for sources in 1..8u8 {
            let mut random = SmallRng::seed_from_u64(sources.into());
            let pool = Slots::new(&CancellationToken::new());
            let mut held = Vec::new();
            for number in 0..12 * DATA_CONNECTIONS {
                let from = if number < DATA_CONNECTIONS { 0 } else { random.random_range(0..sources) };
                let mut entering = pin!(pool.enter(source(from)));
                let entered = match entering.as_mut().now_or_never() {
                    Some(entered) => entered,
                    None => {
                        held.retain(|(_, slot): &(u8, Slot)| !slot.leave.is_cancelled());
                        entering.await
                    }
                };
                let slot = entered.expect("an idle connection makes room");
                assert!(slot.end(), "nobody waits");
                held.push((from, slot));
                assert!(held.len() <= DATA_CONNECTIONS);
            }
            for from in 0..sources {
                let has = held.iter().filter(|(other, _)| *other == from).count();
                let share = DATA_CONNECTIONS / usize::from(sources);
                assert!(has.abs_diff(share) <= 1, "source {from} of {sources} has {has}");
            }
        }
    }

    /// All connections of a source share its memory for arriving chunks, and another source has its own.
    #[tokio::test]
    async fn arriving_by_source() {
        let pool = Slots::new(&CancellationToken::new());
        let slow = pool.enter(source(1)).await.unwrap();
        let _all = slow.arriving().try_acquire_many(max_arriving_bytes() as u32).unwrap();
        for (from, has_room) in [(1, false), (2, true)] {
            let slot = pool.enter(source(from)).await.unwrap();
            assert_eq!(slot.arriving().try_acquire().is_ok(), has_room);
        }
    }

    /// If all connections are busy, one is closed at the end of its request for each connection that waits. The longest request of a greedy
    /// source has to hurry, but not for another client of the same source.
    #[tokio::test]
    async fn busy() {
        let pool = Slots::new(&CancellationToken::new());
        let mut held = Vec::new();
        for _ in 0..DATA_CONNECTIONS {
            held.push(pool.enter(source(1)).await.unwrap());
        }
        let mut same = pin!(pool.enter(source(1)));
        assert!(same.as_mut().now_or_never().is_none());
        assert!(!held.iter().any(|slot| slot.leave.is_cancelled()));
        let mut other = pin!(pool.enter(source(2)));
        assert!(other.as_mut().now_or_never().is_none());
        let hurrying: Vec<bool> = held.iter().map(|slot| slot.hurry.is_cancelled()).collect();
        assert!(hurrying[0] && !hurrying[1..].contains(&true));

        assert_eq!([1, 2, 3].map(|at| held[at].end()), [false, false, true], "two are waiting");
        held.remove(2);
        let _place = other.await.expect("it has fewer, so it is first");
        held.remove(1);
        assert!(same.await.is_some());
    }

    /// However many connections have given up waiting, the queue has room for others.
    #[tokio::test]
    async fn given_up() {
        let pool = Slots::new(&CancellationToken::new());
        let mut held = Vec::new();
        for _ in 0..DATA_CONNECTIONS {
            held.push(pool.enter(source(1)).await.unwrap());
        }
        (0..MAX_WAITING_CONNECTIONS).for_each(|_| drop(pool.enqueue(source(2))));
        let mut waiting = [pool.enqueue(source(2)), pool.enqueue(source(2))];
        assert!(waiting.iter_mut().all(|turn| matches!(turn.try_recv(), Err(TryRecvError::Empty))));
    }
}
