//! Lists the folders of one backup, and finds its files.
//!
//! The rows of a backup are ordered by name. They are read once, and only the first and the last name of each page stay in memory. After
//! that, a listing reads at most one page for each of its entries, however many files the subfolders have.

use std::sync::Arc;

use gossamer_proto::hash::Hash;
use gossamer_proto::name::{internal, is_folder, subfolder};
use gossamer_proto::v1::FileRecord;
use gossamer_storage::catalogue::backup::{Row, SavedRecord};

use crate::format::{BackupId, Manifest, page};
use crate::reader::BATCH_PAGES;
use crate::{Error, Reader, Repository};

/// Number of pages that a listing fetches together.
const LISTING_BATCH_PAGES: usize = 32;

/// The current files and folders of one backup.
pub struct Contents {
    /// Reads their content.
    pub reader: Arc<Reader>,
    /// Describes the backup.
    pub manifest: Manifest,
    /// Whether a page is lost, so that files may be missing.
    pub is_incomplete: bool,
    /// Those that have current records, in order.
    pages: Vec<Page>,
}

struct Page {
    hash: Hash,
    first: String,
    last: String,
    names: usize,
}

/// A file or subfolder.
pub struct Entry {
    /// The full name. That of a folder ends with a slash.
    pub name: String,
    /// Only a file has one.
    pub record: Option<FileRecord>,
}

/// A part of a folder, in the order of names.
pub struct Listing {
    /// Its files and subfolders.
    pub entries: Vec<Entry>,
    /// Whether further ones follow.
    pub has_more: bool,
}

impl Contents {
    /// Reads all rows of a backup. The meter counts their pages.
    pub fn open(repository: Repository, id: BackupId) -> Result<Contents, Error> {
        let manifest = repository.manifest(id)?;
        let meter = repository.target.meter.clone();
        let reader = Reader::open(repository)?;
        let mut pages = Vec::new();
        let mut is_incomplete = false;
        meter.begin(manifest.pages.len() as u64);
        for batch in manifest.pages.chunks(BATCH_PAGES) {
            for (hash, content) in batch.iter().zip(reader.chunks(batch)?) {
                match content.and_then(page::rows) {
                    Some(rows) => pages.extend(Page::describe(*hash, rows)?),
                    None => is_incomplete = true,
                }
            }
            meter.advance(batch.len() as u64);
        }
        Ok(Contents { reader: Arc::new(reader), manifest, is_incomplete, pages })
    }

    /// Returns up to `limit` entries of a folder whose names come after `after`. The folder ends with a slash, or is empty for the buckets.
    pub fn list(&self, folder: &str, after: &str, limit: usize) -> Result<Listing, Error> {
        let after = after.max(folder);
        let mut pages = Vec::from_iter(self.find_pages(folder));
        pages.retain(|page| find_entry(&page.last, folder).is_none_or(|last| last > after));
        // A page that ends in the same subfolder as the one before it has no further entry.
        pages.dedup_by_key(|page| find_entry(&page.last, folder).map(str::to_owned));
        let mut entries: Vec<Entry> = Vec::new();
        for batch in pages.chunks(LISTING_BATCH_PAGES) {
            let hashes = Vec::from_iter(batch.iter().map(|page| page.hash));
            for row in self.reader.rows_of(&hashes) {
                let Some(saved) = read_current(row?)? else { continue };
                let previous = entries.last().map_or(after, |entry| entry.name.as_str());
                let Some(name) = find_entry(&saved.name, folder).filter(|name| *name > previous) else {
                    continue;
                };
                if entries.len() == limit {
                    return Ok(Listing { entries, has_more: true });
                }
                entries.push(Entry {
                    name: name.to_owned(),
                    record: (!is_folder(name)).then_some(saved.record),
                });
            }
        }
        Ok(Listing { entries, has_more: false })
    }

    /// Returns the record with this name.
    pub fn find_record(&self, name: &str) -> Result<Option<FileRecord>, Error> {
        let hashes = Vec::from_iter(self.find_pages(name).first().map(|page| page.hash));
        for row in self.reader.rows_of(&hashes) {
            if let Some(saved) = read_current(row?)?.filter(|saved| saved.name == name) {
                return Ok(Some(saved.record));
            }
        }
        Ok(None)
    }

    /// Returns at least the number of names with this prefix. Their neighbours on the first and the last page count, too.
    pub fn estimate_names(&self, prefix: &str) -> usize {
        self.find_pages(prefix).iter().map(|page| page.names).sum()
    }

    /// Returns the rows of the names with this prefix, and those neighbours.
    pub fn read_rows(&self, prefix: &str) -> Vec<Result<Row, Error>> {
        let hashes = Vec::from_iter(self.find_pages(prefix).iter().map(|page| page.hash));
        self.reader.rows_of(&hashes).collect()
    }

    fn find_pages(&self, prefix: &str) -> &[Page] {
        let start = self.pages.partition_point(|page| page.last.as_str() < prefix);
        let rest = &self.pages[start..];
        &rest[..rest.partition_point(|page| page.first.as_str() < prefix || page.first.starts_with(prefix))]
    }
}

impl Page {
    /// Returns `None` if the rows have no current record.
    fn describe(hash: Hash, rows: Vec<Row>) -> Result<Option<Page>, Error> {
        let mut names = Vec::new();
        for row in rows {
            names.extend(read_current(row)?.map(|saved| saved.name));
        }
        let (Some(first), Some(last)) = (names.first(), names.last()) else { return Ok(None) };
        Ok(Some(Page { hash, first: first.clone(), last: last.clone(), names: names.len() }))
    }
}

fn read_current(row: Row) -> Result<Option<SavedRecord>, Error> {
    Ok(SavedRecord::of(row)?.filter(|saved| saved.is_current && !internal::is_internal(&saved.name)))
}

/// Returns the entry of the folder that a name is, or lies in.
fn find_entry<'a>(name: &'a str, folder: &str) -> Option<&'a str> {
    name.starts_with(folder).then(|| subfolder(name, folder).unwrap_or(name))
}
