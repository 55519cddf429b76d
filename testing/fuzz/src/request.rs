//! Requests to a data port: however they are split in transit, the same requests are read.

use bytes::Bytes;
use gossamer_cluster_node::data::fuzz::requests;

use crate::wait;

/// The input is the length of the parts that arrive together, and the requests.
pub fn run(bytes: &[u8]) {
    let Some((part, sent)) = bytes.split_first().filter(|(_, sent)| !sent.is_empty()) else { return };
    let sent = Bytes::copy_from_slice(sent);
    let parts = sent.chunks(usize::from(*part) + 1).map(|part| sent.slice_ref(part)).collect();
    let (whole, in_parts) = wait(async { (requests(vec![sent.clone()]).await, requests(parts).await) });
    assert_eq!(whole, in_parts);
    let read: usize = whole.iter().map(|(path, body)| path.len() + body.len()).sum();
    assert!(read <= sent.len());
}
