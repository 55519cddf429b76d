use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};

use gossamer_records::limits::WRITE_BEHIND_BYTES;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::kv::gate::Gate;
use crate::kv::memory::Memory;

fn all(backend: &dyn Backend) -> overlay::Rows {
    backend.scan(b"", b"\xff", usize::MAX).unwrap()
}

/// Returns one of 64 keys: eight kinds with eight keys each.
fn key(number: u8) -> Bytes {
    Bytes::copy_from_slice(&[number / 8, number % 8])
}

fn batch(random: &mut SmallRng) -> Batch {
    let row = |random: &mut SmallRng| {
        let (number, value) = (random.random_range(0..64), random.random::<[u8; 2]>());
        (key(number), random.random_ratio(2, 3).then(|| Bytes::copy_from_slice(&value)))
    };
    (0..random.random_range(1..8)).map(|_| row(random)).collect()
}

/// However many batches the store has received, everything reads as one map, and the store contains exactly the first batches.
#[test]
fn reads_as_one_and_leaves_a_prefix() {
    let random = &mut SmallRng::seed_from_u64(1);
    let below = Arc::new(Memory::default());
    let front = WriteBehind::new(below.clone()).unwrap();
    let (model, prefix) = (Memory::default(), Memory::default());
    let (mut later, mut gone) = (VecDeque::new(), 0);
    for round in 0..3000 {
        let written = batch(random);
        model.write(written.clone()).unwrap();
        front.write(written.clone()).unwrap();
        later.push_back(written);
        let (from, to) = (key(random.random_range(0..32)), key(random.random_range(0..64)));
        let limit = random.random_range(1..20);
        assert_eq!(front.scan(&from, &to, limit).unwrap(), model.scan(&from, &to, limit).unwrap());
        assert_eq!(front.get(&from).unwrap(), model.get(&from).unwrap());
        if round % 50 == 0 {
            front.shared.write_back().unwrap();
        }
        // The thread also passes batches on, but not while the test compares.
        let _passing = front.shared.passing.lock();
        let now = front.shared.state.lock().recent.below() as usize;
        later.drain(..now - gone).for_each(|batch| prefix.write(batch).unwrap());
        gone = now;
        assert_eq!(all(&*below), all(&prefix));
    }
    front.flush().unwrap();
    assert_eq!(all(&*below), all(&model));
    let mut state = front.shared.state.lock();
    assert!(state.recent.bytes() == 0 && state.recent.range(b"", b"\xff").next().is_none());
    drop(state);
    drop(front);
    assert_eq!(Arc::strong_count(&below), 1, "the store was released");
}

/// The index of waiting rows has room for many keys. It loses none when the first of them reach the store.
#[test]
fn many_rows() {
    const ROWS: u32 = 5000;
    let front = WriteBehind::new(Arc::<Memory>::default()).unwrap();
    for number in 0..ROWS {
        let key = Bytes::copy_from_slice(&number.to_be_bytes());
        front.write(vec![(key, Some(Bytes::new()))]).unwrap();
    }
    assert!(front.shared.write_back_some(1, GROUP_BYTES).unwrap());
    assert_eq!(all(&front).len(), ROWS as usize);
}

/// Writes are buffered in memory for a while. Then they are passed on in groups.
#[test]
fn in_groups() {
    let front = WriteBehind::new(Arc::<Memory>::default()).unwrap();
    let below = || front.shared.state.lock().recent.below();
    // With its overhead, each row takes 32 KiB, and so each batch 256 KiB.
    let row = |number| (key(number), Some(Bytes::from(vec![0; (32 << 10) - 2 - 8 - 16])));
    (0..90).for_each(|_| front.write((0..8).map(row).collect()).unwrap());
    std::thread::sleep(Duration::from_millis(50));
    assert_eq!(below(), 0);
    assert!(front.shared.write_back_some(90, GROUP_BYTES).unwrap());
    assert_eq!(below(), 16, "4 MiB");
    front.shared.write_back_with_pauses(90).unwrap();
    assert_eq!(below(), 90);
    assert!(!front.shared.write_back_some(90, GROUP_BYTES).unwrap());
}

/// `settled` returns the value that the store would have after a kill, even if later batches do not contain that row.
#[test]
fn what_is_settled_below() {
    let below = Arc::<Memory>::default();
    let front = WriteBehind::new(below.clone()).unwrap();
    let progress = |value: &'static str| vec![(PROGRESS_KEY, Some(Bytes::from(value)))];
    front.write(progress("first")).unwrap();
    assert_eq!(front.settled().unwrap(), None);
    front.shared.write_back().unwrap();
    front.write(vec![(key(1), Some(Bytes::new()))]).unwrap();
    front.shared.write_back().unwrap();
    front.write(progress("second")).unwrap();
    assert_eq!(front.settled().unwrap(), Some(Bytes::from("first")));
    assert_eq!(front.get(&PROGRESS_KEY).unwrap(), Some(Bytes::from("second")));
    front.shared.write_back().unwrap();
    assert_eq!(front.settled().unwrap(), Some(Bytes::from("second")));
    drop(front);
    assert_eq!(WriteBehind::new(below).unwrap().settled().unwrap(), Some(Bytes::from("second")));
}

/// A store with slow scans, whose writes block while they are locked.
#[derive(Default)]
struct SlowBackend {
    rows: Memory,
    writes: Mutex<()>,
}

impl Backend for SlowBackend {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        self.rows.get(key)
    }
    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        drop(self.writes.lock());
        self.rows.write(batch)
    }
    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<overlay::Rows, BackendError> {
        let rows = self.rows.scan(from, to, limit);
        std::thread::sleep(Duration::from_micros(200));
        rows
    }
    fn flush(&self) -> Result<(), BackendError> {
        Ok(())
    }
}

/// Waits until the thread has got to a certain point.
fn wait_for(happened: impl Fn() -> bool) {
    let began = Instant::now();
    while !happened() {
        assert!(began.elapsed() < MAX_BUFFER_TIME, "nothing is passed on");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Writes that arrive while the store is busy with earlier ones reach it without a flush, but not at once.
#[test]
fn passed_on_after_a_burst() {
    let below = Arc::<SlowBackend>::default();
    let front = WriteBehind::new(below.clone()).unwrap();
    let began = Instant::now();
    let busy = below.writes.lock();
    // A batch this large is written without waiting for the end of a burst.
    front.write(vec![(key(0), Some(Bytes::from(vec![0; WRITE_BEHIND_BYTES / 4 * 3])))]).unwrap();
    wait_for(|| front.write_activity().is_some());
    (1..20).for_each(|number| front.write(vec![(key(number), None)]).unwrap());
    drop(busy);
    wait_for(|| front.shared.state.lock().recent.below() == 20);
    assert!(began.elapsed() > IDLE_DELAY / 2);
}

/// A scan never misses a row that is just being passed to the store.
#[test]
fn nothing_is_in_neither() {
    const ROWS: usize = 1000;
    let front = WriteBehind::new(Arc::<SlowBackend>::default()).unwrap();
    let written = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for number in 0..ROWS {
                let key = Bytes::copy_from_slice(&number.to_be_bytes());
                front.write(vec![(key, Some(Bytes::new()))]).unwrap();
                written.store(number + 1, Ordering::SeqCst);
                front.shared.write_back().unwrap();
            }
        });
        while written.load(Ordering::SeqCst) < ROWS {
            let before = written.load(Ordering::SeqCst);
            assert!(all(&front).len() >= before);
        }
    });
}

/// A batch with one row of 1 MiB, always the same one.
fn large() -> Batch {
    vec![(Bytes::from_static(b"hot"), Some(Bytes::from(vec![0; 1 << 20])))]
}

/// All waiting bytes count, even those of overwritten rows. A store that hangs can be detected, and dropping the buffer does
/// not hang as well.
#[test]
fn a_store_that_hangs() {
    let below = Arc::<SlowBackend>::default();
    let front = Arc::new(WriteBehind::new(below.clone()).unwrap());
    let gate = Gate::new(front.clone());
    for number in 0..2 {
        front.write(vec![(key(number), None)]).unwrap();
        front.flush().unwrap();
    }
    assert_eq!(gate.write_activity(), None);
    let hangs = below.writes.lock();
    (0..WRITE_BEHIND_BYTES >> 20).for_each(|_| front.write(large()).unwrap());
    assert!(front.shared.state.lock().recent.bytes() > WRITE_BEHIND_BYTES);
    wait_for(|| gate.write_activity().is_some());
    std::thread::sleep(Duration::from_millis(50));
    assert_eq!(gate.write_activity(), Some(2), "still the third write");
    drop((front, gate));
    drop(hangs);
}

/// When the buffer is full, a write waits until the store has taken some of it.
#[test]
fn a_full_buffer() {
    let below = Arc::<SlowBackend>::default();
    let front = WriteBehind::new(below.clone()).unwrap();
    let hangs = below.writes.lock();
    (0..WRITE_BEHIND_BYTES >> 20).for_each(|_| front.write(large()).unwrap());
    std::thread::scope(|scope| {
        let waits = scope.spawn(|| front.write(large()));
        std::thread::sleep(Duration::from_millis(20));
        assert!(!waits.is_finished());
        drop(hangs);
        waits.join().unwrap().unwrap();
    });
}

/// A store that takes no writes.
struct BrokenBackend {
    panics: bool,
}

impl Backend for BrokenBackend {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, BackendError> {
        Ok(None)
    }
    fn write(&self, _: Batch) -> Result<(), BackendError> {
        assert!(!self.panics, "sled does so on some kinds of damage");
        Err(BackendError::Store("broken".to_owned()))
    }
    fn scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<overlay::Rows, BackendError> {
        Ok(Vec::new())
    }
    fn flush(&self) -> Result<(), BackendError> {
        Ok(())
    }
}

/// After the store has failed, every write fails, and none waits for room.
#[test]
fn a_store_that_fails() {
    for panics in [false, true] {
        let front = WriteBehind::new(Arc::new(BrokenBackend { panics })).unwrap();
        let refused = (0..WRITE_BEHIND_BYTES >> 19).any(|_| front.write(large()).is_err());
        assert!(refused && front.flush().is_err(), "panics: {panics}");
    }
}

/// Counts the rows that scans take from the store.
#[derive(Default)]
struct CountingBackend {
    rows: Memory,
    scanned: AtomicUsize,
}

impl Backend for CountingBackend {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        self.rows.get(key)
    }
    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        self.rows.write(batch)
    }
    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<overlay::Rows, BackendError> {
        let rows = self.rows.scan(from, to, limit)?;
        self.scanned.fetch_add(rows.len(), Ordering::Relaxed);
        Ok(rows)
    }
    fn flush(&self) -> Result<(), BackendError> {
        Ok(())
    }
}

fn rows(numbers: std::ops::Range<u16>, value: Option<&Bytes>) -> Batch {
    numbers.map(|number| (Bytes::copy_from_slice(&number.to_be_bytes()), value.cloned())).collect()
}

/// While a folder is deleted, a scan reads the rows that were removed since the last one, and not all that the store still has.
#[test]
fn removed_rows_are_crossed_once() {
    let below = Arc::<CountingBackend>::default();
    below.write(rows(0..20_001, Some(&Bytes::new()))).unwrap();
    let front = WriteBehind::new(below.clone()).unwrap();
    let _nothing_is_passed_on = front.shared.passing.lock();
    for end in (200..=20_000_u16).step_by(200) {
        front.write(rows(end - 200..end, None)).unwrap();
        assert_eq!(front.scan(b"", b"\xff", 1).unwrap()[0].0[..], end.to_be_bytes());
    }
    let scanned = below.scanned.load(Ordering::Relaxed);
    assert!(scanned < 100_000, "{scanned} rows");
}

/// Stretches of rows are removed and passed on, and rows appear in them again.
#[test]
fn gaps_hide_nothing() {
    let random = &mut SmallRng::seed_from_u64(2);
    let (front, model) = (WriteBehind::new(Arc::<Memory>::default()).unwrap(), Memory::default());
    for round in 0..3000_u16 {
        let (first, value) = (random.random_range(0..2000), Bytes::copy_from_slice(&round.to_be_bytes()));
        let written = match round % 30 {
            0 => rows(0..2400, Some(&value)),
            _ if random.random() => rows(first..first + random.random_range(1..400), None),
            _ => rows(first..first + 1, Some(&value)),
        };
        model.write(written.clone()).unwrap();
        front.write(written).unwrap();
        if round % 30 == 0 || random.random_ratio(1, 4) {
            front.shared.write_back_some(u64::MAX, 1).unwrap();
        }
        for _ in 0..4 {
            let [from, to] =
                [0..2000, 1000..2500].map(|range| random.random_range::<u16, _>(range).to_be_bytes());
            let limit = random.random_range(1..5);
            assert_eq!(front.scan(&from, &to, limit).unwrap(), model.scan(&from, &to, limit).unwrap());
        }
    }
}
