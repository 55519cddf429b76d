//! Lists one folder: its files, and its folders without their content.

use gossamer_proto::name::is_folder;

use super::name::{entry, last_within, own_part};
use crate::list::Depth;
use crate::{Client, Info, ListError, Listing, Modified};

/// A file or folder in a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    /// A folder with the slash at its end, and its modification time if it has a record.
    Folder(String, Option<Modified>),
    /// A file.
    File(Info),
}

/// The entries of a folder in the order of their names. The content of its folders is skipped, not read.
pub struct Entries {
    listing: Listing,
    /// Length of the listed folder's name. In a full name, the name of the entry begins there.
    own: usize,
    found: bool,
}

impl Entries {
    /// Lists what begins with `prefix`, which may end in the middle of a name. An empty prefix lists the buckets. Must be called
    /// within a tokio runtime.
    pub fn new(client: &Client, prefix: &str) -> Self {
        Entries {
            listing: Listing::with_depth(client, prefix, Depth::OneLevel),
            own: own_part(prefix),
            found: false,
        }
    }

    /// The next entry; `None` after the last, and after an error.
    pub async fn next(&mut self) -> Result<Option<Entry>, ListError> {
        while let Some(info) = self.listing.next().await? {
            self.found = true;
            // The record of the listed folder itself is not one of its entries.
            let Some(entry) = entry(&info.name, self.own) else { continue };
            if !is_folder(entry) {
                return Ok(Some(Entry::File(info)));
            }
            self.skip(entry);
            // A folder's record is the first name that begins with it.
            let modified = (info.name == entry && info.version > 0).then(|| info.modified());
            return Ok(Some(Entry::Folder(entry.to_owned(), modified)));
        }
        Ok(None)
    }

    /// Skips all entries up to and including `entry`, the full name of a file or folder: a listing can go on where an earlier one
    /// ended.
    pub fn skip(&mut self, entry: &str) {
        match is_folder(entry) {
            true => self.listing.skip(&last_within(entry)),
            false => self.listing.skip(entry),
        }
    }

    /// Whether the listing has found any name, even the folder's own record: an empty folder has no entries, but it exists.
    pub fn found(&self) -> bool {
        self.found
    }

    /// Whether the file that was just returned is a symbolic link, which a mount has made. Its content is the target.
    pub fn was_symlink(&self) -> bool {
        self.listing.was_symlink()
    }

    /// Whether the current page is used up, so that the next entry may have to be fetched.
    pub fn is_page_done(&self) -> bool {
        self.listing.is_page_done()
    }
}
