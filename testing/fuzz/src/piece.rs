//! Pieces as disks and other nodes give them: only their own chunk is ever rebuilt, and one wrong piece does not prevent that.

use bytes::Bytes;
use gossamer_cluster_node::storage::parity::{Piece, rebuild};
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::PieceId;

const CHUNK: Bytes = Bytes::from_static(b"the content of a chunk");

/// The input is a head and its body.
pub fn run(bytes: &[u8]) {
    let Some(piece) = Piece::parse(&Bytes::copy_from_slice(bytes)) else { return };
    assert_eq!([&piece.head().encode()[..], piece.body()].concat(), bytes);
    let hash = Hash::of(&CHUNK);
    let id = piece.head().id;
    let others = PieceId::all(id.data_pieces()).filter(|other| *other != id);
    let pieces: Vec<Piece> =
        [piece].into_iter().chain(others.map(|id| Piece::cut(&hash, &CHUNK, id))).collect();
    assert_eq!(rebuild(&hash, &pieces).unwrap().chunk, CHUNK);
    assert!(rebuild(&hash, &pieces[..id.data_pieces()]).is_none_or(|rebuilt| rebuilt.chunk == CHUNK));
}
