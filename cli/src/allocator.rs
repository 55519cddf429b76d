//! The program's allocator: jemalloc. Nodes pass memory from thread to thread all the time. With other allocators, a leader used two to
//! three times as much memory for the same files.

#![allow(unsafe_code, reason = "an allocator has no safe interface")]

use std::alloc::{GlobalAlloc, Layout};

use gossamer_proto::limits::CATALOGUE_SEGMENT_BYTES;
use tikv_jemallocator::Jemalloc;

/// Options for jemalloc, which looks for them under this name. There are two arenas for the dozens of
/// threads, and while a node is busy, free memory goes back to the system within half a second. This keeps a node below
/// 256 MiB. With the default `oversize_threshold`, free neighbours of 8 MiB would go back at once: every window of an upload would
/// get new pages. The caches hold whole TLS records, for each of which rustls allocates. jemalloc never zeroes a table by writing to it.
#[unsafe(export_name = "_rjem_malloc_conf")]
static OPTIONS: &[u8] =
    b"narenas:2,dirty_decay_ms:500,muzzy_decay_ms:0,oversize_threshold:0,tcache_max:32768,calloc_madvise_threshold:0,thp:never\0";

/// sled's histograms and page tables have at least this size. They stay almost empty, and take no memory unless they are written to.
const MIN_TABLE_BYTES: usize = 512 << 10;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

/// Zeroes buffers by writing to them. jemalloc would give their pages back to the system, and then each page would fault. sled
/// reads every page and segment into such a buffer, and spent most of a start on those faults.
struct Allocator;

// SAFETY: every block comes from jemalloc, and goes back to it with the caller's layout.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller meets the same conditions.
        unsafe { Jemalloc.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller meets the same conditions, and a block that is not null has room for the size of its layout.
        unsafe {
            if layout.size() >= MIN_TABLE_BYTES && layout.size() != CATALOGUE_SEGMENT_BYTES {
                return Jemalloc.alloc_zeroed(layout);
            }
            let block = Jemalloc.alloc(layout);
            if !block.is_null() {
                block.write_bytes(0, layout.size());
            }
            block
        }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller meets the same conditions.
        unsafe { Jemalloc.realloc(block, layout, size) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller meets the same conditions.
        unsafe { Jemalloc.dealloc(block, layout) }
    }
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    fn resident_mib() -> usize {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let kib = status.split_whitespace().skip_while(|word| *word != "VmRSS:").nth(1).unwrap();
        kib.parse::<usize>().unwrap() >> 10
    }

    /// There are so many, 512 MiB of each size, that what other tests allocate meanwhile does not matter.
    #[test]
    fn empty_tables_take_no_memory() {
        for bytes in [512 << 10, 2 << 20, 4 << 20] {
            let before = resident_mib();
            let _tables: Vec<_> = (0..(512 << 20) / bytes).map(|_| black_box(vec![0_u8; bytes])).collect();
            assert!(resident_mib() < before + 256, "tables of {bytes} bytes");
        }
    }
}
