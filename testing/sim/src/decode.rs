//! The oracle for parity: whether the bytes that some machines hold give a chunk, also without some of these machines.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_cluster_node::storage::parity::{Piece, rebuild};
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::Form;

/// The payloads of one chunk on one machine.
pub(crate) type Content = BTreeMap<Form, Bytes>;

/// Returns the chunk, if these machines give it.
pub(crate) fn decode<'a>(hash: &Hash, machines: impl Iterator<Item = &'a Content>) -> Option<Bytes> {
    let mut pieces = Vec::new();
    for (form, payload) in machines.flatten() {
        if *form == Form::Whole && Hash::of(payload) == *hash {
            return Some(payload.clone());
        }
        pieces.extend(Piece::parse(payload).filter(|piece| !pieces.contains(piece)));
    }
    pieces.sort_by_key(|piece| piece.head().id);
    let mut codes = pieces.chunk_by(|one, next| one.head().id.data_pieces() == next.head().id.data_pieces());
    codes.find_map(|of_one_code| rebuild(hash, of_one_code)).map(|rebuilt| rebuilt.chunk)
}

/// Returns up to `losses` machines without which the chunk cannot be decoded, if there are any.
pub(crate) fn find_fatal_loss<K: Copy + Ord>(
    hash: &Hash,
    machines: &BTreeMap<K, Content>,
    losses: usize,
) -> Option<Vec<K>> {
    let choices =
        (0..1u32 << machines.len()).filter(|lost| lost.count_ones() as usize == losses.min(machines.len()));
    let list = |lost: u32| {
        (0..).zip(machines.keys()).filter(move |(at, _)| lost & 1 << at != 0).map(|(_, key)| *key).collect()
    };
    choices.map(list).find(|lost: &Vec<K>| {
        decode(hash, machines.iter().filter(|(key, _)| !lost.contains(key)).map(|(_, content)| content))
            .is_none()
    })
}
