//! The sizes of a machine's buffers and caches. They all follow from one figure, the memory limit of its process (ADR 166).
//!
//! # Invariants
//! - Without a limit, and from [`AMPLE_LIMIT_BYTES`] on, everything has its full size.
//! - From [`REFERENCE_LIMIT_BYTES`] on, all buffers can be full at the same time.
//! - No size is too small for the largest single message or transfer, so a low limit only makes requests wait. Only pictures can be too
//!   large.
//!
//! # What it does not guarantee
//! - MQTT, backups and copies to other clusters come on top of the sum, and so does what grows with the number of files.

use crate::limits::{
    CATALOGUE_CACHE_BYTES, CHUNK_BYTES, FORWARD_QUEUE_BYTES, MESSAGE_BYTES, PART_CHUNKS, QUEUE_BYTES,
    RECEIVE_BYTES, REQUEST_BYTES, UNREAD_BYTES, WRITE_BEHIND_BYTES,
};

const MIB: usize = 1 << 20;
/// The limit for which the sizes are chosen. With another limit, they change in proportion.
pub const REFERENCE_LIMIT_BYTES: u64 = 512 << 20;
/// The lowest limit that changes nothing.
pub const AMPLE_LIMIT_BYTES: u64 = 4 << 30;

/// The memory of a gateway for content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transfers {
    /// Requests that transfer content at a time. Each has memory for one chunk. Others wait.
    pub requests: usize,
    /// Further chunks that they share, so that a few requests are fast.
    pub spare_chunks: usize,
}

/// The size of the kernel's buffers for a connection. They count towards the limit of a cgroup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SocketBuffers {
    /// The kernel, which may grow the buffers to many MiB.
    Automatic,
    /// The gateway.
    Fixed,
}

/// What the servers of one machine may hold in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// See [`CATALOGUE_CACHE_BYTES`].
    pub catalogue_cache_bytes: usize,
    /// See [`WRITE_BEHIND_BYTES`].
    pub write_behind_bytes: usize,
    /// See [`RECEIVE_BYTES`].
    pub receive_bytes: usize,
    /// Chunks that a node passes on from other nodes to readers. One that is put together from pieces counts twice.
    pub proxy_chunks: usize,
    /// Memory of all copies to other clusters together, in MiB.
    pub copy_mib: usize,
    /// See [`QUEUE_BYTES`].
    pub queue_bytes: usize,
    /// See [`UNREAD_BYTES`].
    pub unread_bytes: usize,
    /// See [`REQUEST_BYTES`].
    pub request_bytes: usize,
    /// The transfers of S3.
    pub s3_transfers: Transfers,
    /// Connections that S3 serves.
    pub s3_connections: usize,
    /// Those of them that have large buffers.
    pub s3_large_buffers: usize,
    /// The kernel's buffers for them.
    pub s3_socket_buffers: SocketBuffers,
    /// Pages of listings that are being made or sent. A thousand usual names take up to half a MiB.
    pub s3_listings: usize,
    /// Long documents that are being read. Each has up to 4 MiB.
    pub s3_documents: usize,
    /// Documents that are being parsed. The tree of one has up to 20 MiB, and the key of an administrative call takes 64 MiB.
    pub s3_parsers: usize,
    /// The transfers of the web UI. WebDAV has as many again.
    pub web_transfers: Transfers,
    /// Memory for the files of all pictures that get a thumbnail, and so for the largest file.
    pub picture_file_bytes: usize,
    /// Memory for the pixels of all pictures, and so for those of the largest one.
    pub picture_work_bytes: usize,
}

impl Budget {
    /// The budget without a limit.
    pub const FULL: Budget = Budget {
        catalogue_cache_bytes: CATALOGUE_CACHE_BYTES as usize,
        write_behind_bytes: WRITE_BEHIND_BYTES,
        receive_bytes: RECEIVE_BYTES,
        proxy_chunks: 2 * RECEIVE_BYTES / CHUNK_BYTES,
        copy_mib: 192,
        queue_bytes: QUEUE_BYTES,
        unread_bytes: UNREAD_BYTES,
        request_bytes: REQUEST_BYTES,
        s3_transfers: Transfers { requests: 200, spare_chunks: 40 },
        s3_connections: 4096,
        s3_large_buffers: 256,
        s3_socket_buffers: SocketBuffers::Automatic,
        s3_listings: 4096,
        s3_documents: 32,
        s3_parsers: 2,
        web_transfers: Transfers { requests: 64, spare_chunks: 32 },
        picture_file_bytes: 64 * MIB,
        picture_work_bytes: 208 * MIB,
    };

    /// The budget of a process with this memory limit in bytes.
    pub fn within(limit: Option<u64>) -> Budget {
        let full = Budget::FULL;
        let Some(limit) = limit.filter(|limit| *limit < AMPLE_LIMIT_BYTES) else { return full };
        let scale = |least: usize, at_reference: usize, most: usize| {
            let in_proportion = at_reference as u64 * limit / REFERENCE_LIMIT_BYTES;
            (in_proportion as usize).clamp(least, most)
        };
        let one_message = MESSAGE_BYTES + MIB;
        Budget {
            catalogue_cache_bytes: scale(2 * MIB, 4 * MIB, full.catalogue_cache_bytes),
            write_behind_bytes: scale(8 * MIB, 8 * MIB, full.write_behind_bytes),
            // With less, one slow node could take most of the memory for forwarding.
            receive_bytes: scale(4 * FORWARD_QUEUE_BYTES, 32 * MIB, full.receive_bytes),
            proxy_chunks: scale(2 * PART_CHUNKS, 16, full.proxy_chunks),
            // The copy of a large file takes 65 MiB.
            copy_mib: scale(65, 65, full.copy_mib),
            queue_bytes: scale(one_message, one_message, full.queue_bytes),
            // Each S3 connection may wait for a small file. With less, the queue server would disconnect the gateway.
            unread_bytes: scale(24 * MIB, 32 * MIB, full.unread_bytes),
            request_bytes: scale(one_message, one_message, full.request_bytes),
            s3_transfers: Transfers {
                requests: scale(16, 48, full.s3_transfers.requests),
                spare_chunks: scale(4, 8, full.s3_transfers.spare_chunks),
            },
            s3_connections: scale(384, 512, full.s3_connections),
            s3_large_buffers: scale(8, 16, full.s3_large_buffers),
            s3_socket_buffers: SocketBuffers::Fixed,
            s3_listings: scale(8, 16, full.s3_listings),
            s3_documents: scale(2, 3, full.s3_documents),
            s3_parsers: scale(1, 1, full.s3_parsers),
            web_transfers: Transfers {
                // A browser has six connections, and one address gets three quarters of the transfers.
                requests: scale(8, 8, full.web_transfers.requests),
                spare_chunks: scale(2, 2, full.web_transfers.spare_chunks),
            },
            picture_file_bytes: scale(6 * MIB, 12 * MIB, full.picture_file_bytes),
            picture_work_bytes: scale(16 * MIB, 32 * MIB, full.picture_work_bytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The program, its threads, the log and sled's segments.
    const FIXED_BYTES: usize = 64 * MIB;
    /// The buffers of an S3 connection, in the process and in the kernel.
    const SMALL_BUFFERS_BYTES: usize = 160 << 10;
    const LARGE_BUFFERS_BYTES: usize = 640 << 10;

    fn count_bytes(transfers: Transfers) -> usize {
        (transfers.requests + transfers.spare_chunks) * CHUNK_BYTES
    }

    /// The memory of a machine whose buffers are all full.
    fn sum_bytes(budget: Budget) -> usize {
        let catalogue = 3 * budget.catalogue_cache_bytes + budget.write_behind_bytes;
        let node = budget.receive_bytes + budget.proxy_chunks * CHUNK_BYTES;
        let queue_server = 2 * budget.queue_bytes + budget.unread_bytes + budget.request_bytes;
        let connections = (budget.s3_connections - budget.s3_large_buffers) * SMALL_BUFFERS_BYTES
            + budget.s3_large_buffers * LARGE_BUFFERS_BYTES;
        let documents =
            budget.s3_listings * MIB / 2 + budget.s3_documents * 4 * MIB + budget.s3_parsers * 64 * MIB;
        let transfers = count_bytes(budget.s3_transfers) + 2 * count_bytes(budget.web_transfers);
        let thumbnails = budget.picture_file_bytes + budget.picture_work_bytes;
        FIXED_BYTES + catalogue + node + queue_server + connections + documents + transfers + thumbnails
    }

    #[test]
    fn full_buffers_leave_a_twentieth_of_the_limit() {
        for limit in (REFERENCE_LIMIT_BYTES..AMPLE_LIMIT_BYTES).step_by(MIB) {
            let sum = sum_bytes(Budget::within(Some(limit))) as u64;
            assert!(sum <= limit / 20 * 19, "{} of {} MiB", sum >> 20, limit >> 20);
        }
    }

    #[test]
    fn only_a_low_limit_changes_anything() {
        for limit in [None, Some(AMPLE_LIMIT_BYTES), Some(u64::MAX)] {
            assert_eq!(Budget::within(limit), Budget::FULL);
        }
        assert_eq!(Budget::within(Some(0)), Budget::within(Some(128 << 20)));
    }
}
