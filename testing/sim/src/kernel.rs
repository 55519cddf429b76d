//! Replaces the kernel's randomness and clocks: the answers come from the seed and from simulated time.
//!
//! openraft takes its election timeouts from getrandom(2), tokio the order of `select!`, and the standard library the order
//! of hash maps; h2 reads the monotonic clock. The functions here replace those of libc in this program, so that the same
//! seed gives the same run, down to the last step.
#![allow(unsafe_code)]

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// Whether [`take_over`] was called; until then the real kernel answers.
static IS_TAKEN_OVER: AtomicBool = AtomicBool::new(false);
static RANDOM_STATE: AtomicU64 = AtomicU64::new(0);
/// Nanoseconds since [`take_over`].
static ELAPSED_NANOS: AtomicU64 = AtomicU64::new(0);
/// The time that the clocks show when [`take_over`] is called, seconds: a day in 2027.
const START_UNIX_SECONDS: u64 = 1_800_000_000;

/// From now on, the whole process gets its random numbers from the seed, and its clocks show simulated time. Threads keep the random
/// numbers that they have already drawn, so the simulation must run on a new thread.
pub(crate) fn take_over(seed: u64) {
    RANDOM_STATE.store(seed, Ordering::SeqCst);
    IS_TAKEN_OVER.store(true, Ordering::SeqCst);
}

/// Sets the clocks to this time since [`take_over`].
pub(crate) fn set_elapsed(elapsed: Duration) {
    ELAPSED_NANOS.store(elapsed.as_nanos() as u64, Ordering::SeqCst);
}

/// The time since [`take_over`] that the clocks show.
pub(crate) fn elapsed() -> Duration {
    Duration::from_nanos(ELAPSED_NANOS.load(Ordering::SeqCst))
}

/// SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014).
fn random() -> u64 {
    const GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut mixed = RANDOM_STATE.fetch_add(GAMMA, Ordering::SeqCst).wrapping_add(GAMMA);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

/// getrandom(2).
///
/// # Safety
/// `into` must be valid for writes of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(into: *mut c_void, length: usize, flags: c_uint) -> isize {
    if !IS_TAKEN_OVER.load(Ordering::SeqCst) {
        // SAFETY: the caller guarantees what the kernel requires.
        return unsafe { libc::syscall(libc::SYS_getrandom, into, length, flags) } as isize;
    }
    // SAFETY: the caller guarantees that these bytes may be written.
    let into = unsafe { std::slice::from_raw_parts_mut(into.cast::<u8>(), length) };
    for piece in into.chunks_mut(8) {
        piece.copy_from_slice(&random().to_le_bytes()[..piece.len()]);
    }
    length as isize
}

/// clock_gettime(2).
///
/// # Safety
/// `into` must be valid for a write.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, into: *mut libc::timespec) -> c_int {
    if !IS_TAKEN_OVER.load(Ordering::SeqCst) {
        // SAFETY: the caller guarantees what the kernel requires.
        return unsafe { libc::syscall(libc::SYS_clock_gettime, c_long::from(clock), into) } as c_int;
    }
    let elapsed = elapsed();
    // SAFETY: the caller guarantees that `into` may be written.
    unsafe {
        (*into).tv_sec = (START_UNIX_SECONDS + elapsed.as_secs()) as i64;
        (*into).tv_nsec = i64::from(elapsed.subsec_nanos());
    }
    0
}

/// getpid(2): always 1, because what a node reports must not depend on which processes ran before it.
#[unsafe(no_mangle)]
extern "C" fn getpid() -> libc::pid_t {
    if IS_TAKEN_OVER.load(Ordering::SeqCst) {
        return 1;
    }
    // SAFETY: getpid takes no arguments and accesses no memory.
    (unsafe { libc::syscall(libc::SYS_getpid) }) as libc::pid_t
}
