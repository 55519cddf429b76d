//! Finds current and old records whose chunks this node lacks.

use gossamer_records::chunk_list::content_chunks;
use gossamer_records::hash::Hash;
use gossamer_records::v1;

use super::file::listed;
use crate::catalogue::Catalogue;
use crate::catalogue::rows::{file, old, versioned};
use crate::extents::{ChunkError, Chunks};
use crate::kv::backend::{after, prefix_end};
use crate::kv::transaction::Transaction;

/// Number of chunks after which a page ends.
const CHUNKS_PER_PAGE: u64 = 32_768;
/// Number of damaged records after which a page ends.
const RECORDS_PER_PAGE: usize = 256;

/// A record that this node cannot read completely.
#[derive(Debug)]
pub struct Damaged {
    /// The record.
    pub entry: v1::ListedVersion,
    /// Its chunks that this node lacks.
    pub lacking: Vec<Hash>,
}

impl Catalogue {
    /// Returns some damaged records, and where to continue. Current ones come first, and their cursor has no version.
    pub fn damaged(
        &self,
        chunks: &Chunks,
        cursor: &v1::HistoryCursor,
    ) -> Result<(Vec<Damaged>, Option<v1::HistoryCursor>), ChunkError> {
        let _whole = self.whole()?;
        let last =
            cursor.version.map_or_else(|| file::key(&cursor.name), |version| old::key(&cursor.name, version));
        let rows = |kind: u8| self.rows(after(&last).max(vec![kind].into()), prefix_end(&[kind]));
        let (mut found, mut visited) = (Vec::new(), 0);
        for row in rows(file::KIND).chain(rows(old::KIND)) {
            let (key, value) = row?;
            let (name, record, ending, retainer) = if key.starts_with(&[file::KIND]) {
                (file::name(&key)?, file::decode(value)?, None, v1::Retainer::None)
            } else {
                let old = old::decode(value)?;
                (versioned::parts(&key)?.0, old.record, Some(old.ending), old.retainer.into())
            };
            let version = ending.is_some().then_some(record.version);
            visited += content_chunks(record.size).max(1);
            let lacking = lacking(chunks, &record)?;
            if !lacking.is_empty() {
                let entry = v1::ListedVersion { ending, retainer: retainer.into(), ..listed(name, record) };
                found.push(Damaged { entry, lacking });
            }
            if visited >= CHUNKS_PER_PAGE || found.len() == RECORDS_PER_PAGE {
                return Ok((found, Some(v1::HistoryCursor { name: name.to_owned(), version })));
            }
        }
        Ok((found, None))
    }

    /// Returns the chunks of a current or old record that this node lacks. `None` if there is no such record.
    pub fn lacking_of(
        &self,
        chunks: &Chunks,
        name: &str,
        version: u64,
    ) -> Result<Option<Vec<Hash>>, ChunkError> {
        let _whole = self.whole()?;
        let txn = Transaction::new(&*self.backend);
        // In this order, a record that is just being replaced is not missed.
        let record = match file::find(&txn, name)?.filter(|record| record.version == version) {
            None => old::find(&txn, name, version)?.map(|old| old.record),
            current => current,
        };
        record.map(|record| lacking(chunks, &record)).transpose()
    }
}

fn lacking(chunks: &Chunks, record: &v1::FileRecord) -> Result<Vec<Hash>, ChunkError> {
    let named = file::chunks(record)?;
    let mut lacking = chunks.lacking(&named)?;
    lacking.extend(chunks.lacking(&record.side_chunks().map(|chunk| chunk.hash).collect::<Vec<_>>())?);
    if record.depth > 0 {
        for list in &named {
            lacking.extend(chunks.lacking(&chunks.listed_in(list)?)?);
        }
    }
    Ok(lacking)
}
