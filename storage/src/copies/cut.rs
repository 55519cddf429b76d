//! Prepares the drop of whole copies under a placement with parity (ADR 144). The holder cuts each chunk: to store its own piece, and
//! again to know the checksums that the pieces of all assignees must have.

use std::collections::BTreeMap;

use gossamer_records::hash::Hash;
use gossamer_records::placement::{Form, PieceId, Shard};
use gossamer_world::known_bug::{KnownBug, is_back};

use super::Stores;
use crate::extents::{ChunkError, Pieces, Purpose};
use crate::parity::Piece;

/// The checksums of pieces, as cuts of whole copies have given them.
pub(super) type Checksums = BTreeMap<(Hash, PieceId), u64>;

/// Cuts those of the chunks whose whole copies are surplus, in this order. Ends early on a full disk: only dropping the whole copies
/// that were cut makes room for more.
pub(super) fn cut_all(stores: &Stores, hashes: &[Hash]) -> Result<Checksums, ChunkError> {
    let placement = stores.catalogue.placement();
    let mut checksums = Checksums::new();
    for hash in hashes.iter().filter(|_| placement.has_parity()) {
        if !stores.chunks.index.is_elsewhere(hash)? {
            continue;
        }
        let Some(chunk) = stores.chunks.get_if_intact(hash, Form::Whole)? else { continue };
        for (node, form) in placement.forms_of(Shard::of(hash)) {
            let Form::Piece(id) = form else { continue };
            if node == stores.node && !is_back(KnownBug::DroppedBeforeOwnPiece) {
                match Pieces(&stores.chunks).cut(*hash, &chunk, id, Purpose::Replace) {
                    Err(error) if error.is_lack_of_room() => return Ok(checksums),
                    cut => cut?,
                }
            }
            checksums.insert((*hash, id), Piece::cut(hash, &chunk, id).head().checksum);
        }
    }
    Ok(checksums)
}
