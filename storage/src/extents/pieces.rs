//! Stores and reads the pieces of chunks, and tells in which forms a chunk is held.
//!
//! The methods of [`Chunks`] are about whole copies only. Protection is the exception: a pin keeps all forms of its chunk.

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::placement::{Form, Forms, PieceId};

use super::access::Check;
use super::append::NewRecord;
use super::index::{Loss, PendingDrops, suffices};
use super::{ChunkError, Chunks, Payload, Purpose};
use crate::kv::backend::BackendError;
use crate::parity::Piece;

/// The pieces of a node. All methods block.
#[derive(Clone, Copy)]
pub struct Pieces<'a>(pub &'a Chunks);

impl Pieces<'_> {
    /// Stores a piece that the caller has cut, or compared with its checksum, like [`Chunks::put`] does a chunk.
    pub fn put(self, hash: Hash, piece: &Piece, purpose: Purpose) -> Result<(), ChunkError> {
        self.0.put_record(hash, NewRecord::of_piece(piece), purpose)
    }

    /// Cuts a piece from a chunk that the caller has compared with its hash, and stores it.
    pub fn cut(self, hash: Hash, chunk: &Bytes, id: PieceId, purpose: Purpose) -> Result<(), ChunkError> {
        self.put(hash, &Piece::cut(&hash, chunk, id), purpose)
    }

    /// Returns a piece as the disk has it, without comparing its checksum.
    pub fn get(self, hash: &Hash, id: PieceId) -> Result<Option<Piece>, ChunkError> {
        match self.0.read(hash, Form::Piece(id), Check::Record)?.map(|stored| Piece::parse(&stored)) {
            Some(None) => self.get_intact(hash, id),
            parsed => Ok(parsed.flatten()),
        }
    }

    /// Returns a piece that matches its checksum. A damaged one is dropped, and counts as absent.
    pub fn get_intact(self, hash: &Hash, id: PieceId) -> Result<Option<Piece>, ChunkError> {
        Ok(self.0.get_if_intact(hash, Form::Piece(id))?.and_then(|stored| Piece::parse(&stored)))
    }

    /// Returns all intact pieces of a chunk.
    pub fn get_all(self, hash: &Hash) -> Result<Vec<Piece>, ChunkError> {
        let ids = self.forms(hash)?.iter().filter_map(Form::piece);
        ids.filter_map(|id| self.get_intact(hash, id).transpose()).collect()
    }

    /// Returns the place of a form's bytes, like [`Chunks::payload`]. Those of a piece begin with its head.
    pub fn payload(self, hash: &Hash, form: Form) -> Result<Option<Payload>, ChunkError> {
        self.0.find_payload(hash, form)
    }

    /// Drops a piece unless it is intact and has this checksum, which a cut of the whole chunk has given.
    pub fn compare(self, hash: &Hash, id: PieceId, checksum: u64) -> Result<(), ChunkError> {
        let Some(at) = self.0.index.locate_form(hash, Form::Piece(id))? else { return Ok(()) };
        if self.get_intact(hash, id)?.is_some_and(|piece| piece.head().checksum != checksum) {
            tracing::error!(%hash, ?id, "a piece matches its checksum, but not its chunk");
            // Nothing else would keep a rebuild of the index from trusting it.
            self.0.disks.void(&at);
            self.0.index.lock().forget(hash, &at, Loss::Disk)?;
        }
        Ok(())
    }

    /// Returns the forms that are held now.
    pub fn forms(self, hash: &Hash) -> Result<Forms, ChunkError> {
        self.0.disks.check()?;
        Ok(self.indexed_forms(hash)?)
    }

    /// Returns the forms that the index has, even if the data folder has failed.
    pub fn indexed_forms(self, hash: &Hash) -> Result<Forms, BackendError> {
        Ok(self.0.index.held(hash)?.forms())
    }

    /// Returns the forms that are held of each chunk, and protects them like [`Chunks::pin`].
    pub fn pin(self, hashes: &[Hash]) -> Result<Vec<Forms>, ChunkError> {
        self.0.pin_forms(hashes, usize::MAX, PendingDrops::Cancel)
    }

    /// Returns whether this node may have sent the pieces of a chunk to their assignees. If it is one of them, it has kept its own.
    pub fn may_be_striped(self, hash: &Hash) -> Result<bool, ChunkError> {
        let index = &self.0.index;
        Ok(index.has_parity() && (!index.is_assigned(hash) || !self.forms(hash)?.is_empty()))
    }

    /// Returns whether the node holds a piece that a former placement has assigned to it. Any node may have the other pieces.
    pub fn has_former_piece(self, hash: &Hash) -> Result<bool, ChunkError> {
        let index = &self.0.index;
        let is_former = |form: Form| form != Form::Whole && index.assigned_form(hash) != Some(form);
        Ok(index.may_have_pieces() && self.forms(hash)?.iter().any(is_former))
    }

    /// Returns whether the node holds a whole copy, or the piece that it has to store.
    pub fn has_sufficient(self, hash: &Hash) -> Result<bool, ChunkError> {
        Ok(suffices(self.forms(hash)?, self.0.index.wanted_piece(hash)?.map_or(Form::Whole, Form::Piece)))
    }
}
