//! The body of an upload: however it is split into pieces, the same frames are read, and no chunk exceeds the size limit.

use bytes::{Buf, Bytes};
use gossamer_cluster_node::data::fuzz::frames;
use gossamer_proto::limits::CHUNK_BYTES;

use crate::wait;

/// A flag in the length of a frame. If it is set, the hash is followed by the nodes to which the chunk is forwarded.
const FORWARD_FLAG: u32 = 1 << 31;

/// The input is the length of the pieces, and the body.
pub fn run(bytes: &[u8]) {
    let Some((piece, body)) = bytes.split_first() else { return };
    let body = Bytes::copy_from_slice(body);
    let pieces = body.chunks(usize::from(*piece) + 1).map(|piece| body.slice_ref(piece)).collect();
    let (whole, parts) = wait(async { (frames(vec![body.clone()]).await, frames(pieces).await) });
    assert_eq!(whole, parts);
    assert!(whole.iter().all(|(_, chunk)| (1..=CHUNK_BYTES).contains(&chunk.len())));
    // The frames that were read are the beginning of the body.
    let mut rest = &body[..];
    for (hash, chunk) in &whole {
        let marked = rest.get_u32_le();
        assert_eq!((marked & !FORWARD_FLAG) as usize, chunk.len());
        rest = rest.strip_prefix(hash.as_bytes()).unwrap();
        if marked & FORWARD_FLAG != 0 {
            let nodes = rest.get_u8();
            rest.advance(8 * usize::from(nodes));
        }
        rest = rest.strip_prefix(&chunk[..]).unwrap();
    }
}
