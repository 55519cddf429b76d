//! Decides whether the cache may answer the lookup of a name that it has (ADR 170).
//!
//! The kernel refuses `mkdir` and `O_EXCL` by the answer, so these need a current one. `stat` may lag, and the cluster decides a removal.
//! FUSE does not tell for which call it asks, but `/proc` does. In any doubt, the cluster is asked.
//!
//! # What it does not guarantee
//! - That `/proc` tells. It takes the right to trace the caller, which Yama, as on Ubuntu, gives only to root.

use std::sync::atomic::{AtomicBool, Ordering};

use rustix::io::Errno;

use super::change::Name;
use super::find::Freshness;
use super::path;
use crate::Access;
use crate::caller::{Caller, LOOK_TIMEOUT};
use crate::state::FileSystem;

/// `stat`, `lstat`, `rmdir`, `unlink`, `newfstatat`, `unlinkat` and `statx`. In a 32-bit program, none of these numbers creates a name.
#[cfg(target_arch = "x86_64")]
const LENIENT_CALLS: &[u32] = &[4, 6, 84, 87, 262, 263, 332];
/// `unlinkat`, `newfstatat` and `statx`. In a 32-bit program, none of these numbers takes a path.
#[cfg(target_arch = "aarch64")]
const LENIENT_CALLS: &[u32] = &[35, 79, 291];
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
const LENIENT_CALLS: &[u32] = &[];

/// Set at the first refusal, because security modules log each one.
static IS_REFUSED: AtomicBool = AtomicBool::new(false);

/// Returns how fresh the cache has to be to confirm a name for this thread.
pub(crate) async fn choose_freshness(fs: &FileSystem, name: &Name, thread: u32) -> Freshness {
    // An exclusive mount trusts its cache anyway. Samba decides by `stat` what it opens.
    let may_gain = matches!(fs.config.access, Access::Shared | Access::ReadOnly);
    if !may_gain || IS_REFUSED.load(Ordering::Relaxed) || !is_recently_cached(fs, name) {
        return Freshness::Current;
    }
    let looking =
        tokio::task::spawn_blocking(move || is_in_lenient_call(thread) && !Caller::new(thread).is_samba());
    match tokio::time::timeout(LOOK_TIMEOUT, looking).await {
        Ok(Ok(true)) => Freshness::Recent,
        _ => Freshness::Current,
    }
}

fn is_recently_cached(fs: &FileSystem, name: &Name) -> bool {
    let path = path::folder(&fs.path_of(name.parent)) + &name.part;
    let state = fs.state();
    state.is_recent() && state.cache.get(&path).flatten().is_some()
}

/// Blocks.
fn is_in_lenient_call(thread: u32) -> bool {
    match std::fs::read_to_string(format!("/proc/{thread}/syscall")) {
        Ok(call) => is_lenient(&call),
        Err(error) => {
            if Errno::from_io_error(&error) == Some(Errno::PERM) && !IS_REFUSED.swap(true, Ordering::Relaxed)
            {
                tracing::info!("this mount may not inspect its callers, so each lookup asks the cluster");
            }
            false
        }
    }
}

/// The line begins with the number of the call, or with `running` if the thread does not sleep yet.
fn is_lenient(line: &str) -> bool {
    let number = line.split(' ').next().and_then(|number| number.parse::<u32>().ok());
    number.is_some_and(|number| LENIENT_CALLS.contains(&number))
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::*;

    #[test]
    fn calls_that_create_and_unknown_ones_ask_the_cluster() {
        let statx = "332 0xffffff9c 0x7ffe3c1e 0x900 0x200 0x7ffe3a10 0x0 0x7ffe39f8 0x7f51d2aa";
        assert!(is_lenient(statx));
        // `open`, `mkdir`, `link`, `openat`, `mkdirat` and `renameat2`.
        for number in [2, 83, 86, 257, 258, 316] {
            assert!(!is_lenient(&statx.replace("332 ", &format!("{number} "))), "{number}");
        }
        for line in ["running\n", "-1 0x7ffe39f8 0x7f51d2aa\n", ""] {
            assert!(!is_lenient(line), "{line}");
        }
    }
}
