//! Moves the live chunks out of extents that are mostly dead.

use gossamer_records::hash::Hash;

use super::append::{AppendedRecord, Extent};
use super::index::Loss;
use super::lock::yield_lock;
use super::record::Location;
use super::{ChunkError, Chunks, Purpose, locked, rows};
use crate::kv::backend::{BackendError, Batch};

/// Number of chunks whose rows are moved in one batch, while the index is locked. An extent may have a hundred thousand small ones.
const STEP_CHUNKS: usize = 1024;

impl Chunks {
    /// Empties one sealed extent: one of which less than half is live, or one of several short extents that restarts have left. Its chunks
    /// stay readable all the time, and [`Chunks::unlink_some`] removes the file. Returns false if there is no such extent, or no room for
    /// the copies.
    pub(crate) fn compact_one(&self) -> Result<bool, ChunkError> {
        // Taken under the index lock: a writer holds it until the record's row is written. A row that appeared later would look like
        // that of a record with a damaged header.
        let sparse = {
            let _index = self.lock();
            self.sparse()
        };
        let Some((number, live)) = sparse else { return Ok(false) };
        // Compaction may use most of the reserve, because it frees more than it takes. An eighth stays for log and catalogue. It does not
        // begin without room for all copies: the copies of an interrupted attempt would only fill the disk further.
        if self.files.space(&self.dir)?.free < live + self.config.reserve_bytes / 8 {
            return Ok(false);
        }
        let mut moved = Vec::new();
        let copied = self.copy_live(number, &mut moved);
        // A chunk's old record may be given up only when the new record is durable.
        let synced = copied.and_then(|()| self.sync());
        for (step, part) in moved.chunks(STEP_CHUNKS).enumerate() {
            if step > 0 {
                yield_lock();
            }
            let _guard = self.lock();
            // The copies of later steps stay pending until their rows are written, too. After a kill, they are found again.
            self.indexed(&part.iter().map(|(_, _, to)| AppendedRecord(*to)).collect::<Vec<_>>());
            if synced.is_ok() {
                self.move_rows(part)?;
            }
        }
        synced?;
        self.forget_rest(number)?;
        Ok(true)
    }

    /// Returns the extent with the fewest live bytes, which yields the most space for the least work, and the number of these bytes.
    fn sparse(&self) -> Option<(u64, u64)> {
        let layout = locked(&self.layout);
        let sealed: Vec<(u64, Extent)> = layout.sealed().filter(|(_, extent)| extent.live > 0).collect();
        let short = |extent: &Extent| extent.live * 2 < self.config.extent_bytes;
        let several = sealed.iter().filter(|(_, extent)| short(extent)).count() > 1;
        let wanted = |extent: &Extent| extent.live * 2 < extent.end || (several && short(extent));
        let wanted = sealed.iter().filter(|(_, extent)| wanted(extent));
        wanted.min_by_key(|(_, extent)| extent.live).map(|(number, extent)| (*number, extent.live))
    }

    fn copy_live(&self, number: u64, moved: &mut Vec<(Hash, Location, Location)>) -> Result<(), ChunkError> {
        for (hash, at) in self.records_of(number)? {
            if self.locate(&hash)? != Some(at) {
                continue;
            }
            match self.get_checked(&hash) {
                Ok(Some(data)) => moved.push((hash, at, self.append(&hash, &data, Purpose::Apply)?.0)),
                // The chunk was freed, or it was damaged and has been dropped.
                Ok(None) | Err(ChunkError::Corrupt(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn move_rows(&self, moved: &[(Hash, Location, Location)]) -> Result<(), BackendError> {
        let mut batch = Batch::new();
        for (hash, from, to) in moved {
            if self.locate(hash)? == Some(*from) {
                batch.push((rows::of(b'L', hash), Some(rows::location(to))));
                let mut layout = locked(&self.layout);
                layout.lose(from);
                layout.gain(to);
            }
        }
        self.backend.write(batch)
    }

    /// Drops the remaining index rows of an emptied extent. Their records have damaged headers, which a scan would not find either.
    fn forget_rest(&self, number: u64) -> Result<(), ChunkError> {
        if locked(&self.layout).extents.get(&number).is_none_or(|extent| extent.live == 0) {
            return Ok(());
        }
        for (hash, at) in self.rows_into(number)? {
            tracing::warn!(%hash, extent = number, "the header of a chunk is damaged");
            self.forget(&hash, &at, Loss::Disk)?;
        }
        // Otherwise the extent would never count as empty, and would be compacted again and again.
        locked(&self.layout).lose_rest(number);
        Ok(())
    }
}
