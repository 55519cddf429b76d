//! Delays, reorders and drops the packets that a host sends. The kernel hands each packet to a thread here (NFQUEUE),
//! which releases it after its delay or tells the kernel to drop it.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::mpsc;
use std::thread::{self, JoinHandle, sleep};
use std::time::Duration;

use anyhow::{bail, ensure};
use nfq::{Message, Queue, Verdict};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::time::Instant;

use super::{Host, Lab};

/// The number of the next queue. Numbers are never reused: a process started meanwhile may have inherited the socket
/// (close-on-exec cannot be set on it), and then the old queue stays bound.
static NEXT_QUEUE_NUMBER: AtomicU16 = AtomicU16::new(1);
/// Packets that the kernel queues for this process; it drops any beyond.
const MAX_QUEUED_PACKETS: u32 = 8192;
/// How often due packets are released, which is also the precision of a delay.
const RELEASE_INTERVAL: Duration = Duration::from_micros(500);

/// What happens to the packets that a host sends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Impairment {
    /// Every packet is delayed by this much.
    pub delay: Duration,
    /// Each packet is delayed by a random extra time up to this, so that packets overtake each other.
    pub jitter: Duration,
    /// Share of packets that are lost, from 0 to 1.
    pub loss: f64,
    /// Share of packets that arrive twice, from 0 to 1.
    pub twice: f64,
}

/// Number of packets affected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PacketCounts {
    /// Packets that were delayed.
    pub delayed: u64,
    /// Packets that were dropped.
    pub lost: u64,
}

/// The thread that handles a host's packets.
pub(super) struct PacketThread {
    /// The number of its NFQUEUE.
    pub(super) number: u16,
    stop: Arc<AtomicBool>,
    thread: JoinHandle<io::Result<PacketCounts>>,
}

impl PacketThread {
    /// Starts the thread; returns when it is ready for packets.
    pub(super) fn begin(
        lab: &Lab,
        host: Host,
        impairment: Impairment,
        seed: u64,
    ) -> anyhow::Result<PacketThread> {
        let space = File::open(format!("/run/netns/{}", lab.space(host)))?;
        let stop = Arc::new(AtomicBool::new(false));
        let (ready, opened) = mpsc::sync_channel(1);
        let stopping = stop.clone();
        let number = NEXT_QUEUE_NUMBER.fetch_add(1, Ordering::Relaxed);
        let thread = thread::spawn(move || {
            move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network))?;
            let mut queue = Queue::open()?;
            queue.bind(number)?;
            queue.set_queue_max_len(number, MAX_QUEUED_PACKETS)?;
            queue.set_nonblocking(true);
            // Sending fails only if the receiver has timed out and gone.
            let _ = ready.send(());
            DelayLine { queue, impairment, random: SmallRng::seed_from_u64(seed), held: BinaryHeap::new() }
                .run(&stopping)
        });
        if opened.recv_timeout(Duration::from_secs(5)).is_err() {
            let why = if thread.is_finished() { thread.join().ok() } else { None };
            bail!("no queue for packets in {host}: {why:?}");
        }
        Ok(PacketThread { number, stop, thread })
    }

    /// Releases all packets and ends; fails if none was delayed.
    pub(super) fn end(self) -> anyhow::Result<PacketCounts> {
        self.stop.store(true, Ordering::Relaxed);
        let counts =
            self.thread.join().map_err(|_| anyhow::anyhow!("the thread with the packets panicked"))??;
        ensure!(counts.delayed > 0, "no packet was held up");
        Ok(counts)
    }
}

struct DelayLine {
    queue: Queue,
    impairment: Impairment,
    random: SmallRng,
    held: BinaryHeap<Reverse<DelayedPacket>>,
}

/// A delayed packet, ordered by the time at which it is due.
struct DelayedPacket {
    due: Instant,
    packet: Message,
}

impl PartialEq for DelayedPacket {
    fn eq(&self, other: &Self) -> bool {
        self.due == other.due
    }
}

impl Eq for DelayedPacket {}

impl PartialOrd for DelayedPacket {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for DelayedPacket {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.due.cmp(&other.due)
    }
}

impl DelayLine {
    fn run(mut self, stop: &AtomicBool) -> io::Result<PacketCounts> {
        let mut counts = PacketCounts::default();
        while !stop.load(Ordering::Relaxed) {
            self.receive(&mut counts)?;
            self.release_due(Instant::now(), &mut counts)?;
            sleep(RELEASE_INTERVAL);
        }
        self.receive(&mut counts)?;
        let last = self.held.iter().map(|held| held.0.due).max();
        self.release_due(last.unwrap_or_else(Instant::now), &mut counts)?;
        Ok(counts)
    }

    /// Takes all packets that the kernel has queued.
    fn receive(&mut self, counts: &mut PacketCounts) -> io::Result<()> {
        loop {
            let mut packet = match self.queue.recv() {
                Ok(packet) => packet,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                // The kernel's queue overflowed (ENOBUFS), or the kernel had already dropped the packet of a verdict (ENOENT).
                Err(error) if matches!(error.raw_os_error(), Some(libc::ENOBUFS | libc::ENOENT)) => continue,
                Err(error) => return Err(error),
            };
            if self.random.random_bool(self.impairment.loss) {
                packet.set_verdict(Verdict::Drop);
                self.queue.verdict(packet)?;
                counts.lost += 1;
                continue;
            }
            let late = self.impairment.delay + self.impairment.jitter.mul_f64(self.random.random());
            self.held.push(Reverse(DelayedPacket { due: Instant::now() + late, packet }));
        }
    }

    /// Releases all packets that are due.
    fn release_due(&mut self, now: Instant, counts: &mut PacketCounts) -> io::Result<()> {
        while self.held.peek().is_some_and(|held| held.0.due <= now) {
            let Some(Reverse(DelayedPacket { mut packet, .. })) = self.held.pop() else { break };
            packet.set_verdict(Verdict::Accept);
            self.queue.verdict(packet)?;
            counts.delayed += 1;
        }
        Ok(())
    }
}
