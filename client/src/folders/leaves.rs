//! Lists files and empty folders. Other folders appear in the names of their files.

use crate::{Client, Info, ListError, Listing};

/// All files and empty folders whose names have the same prefix, in order.
pub struct Leaves {
    listing: Listing,
    /// The last record of a folder, which is empty unless the next name is in it.
    folder: Option<Info>,
    /// The file that came after an empty folder.
    file: Option<Info>,
}

impl Leaves {
    /// Lists the files and empty folders whose names begin with `prefix`. Must be called within a tokio runtime.
    pub fn new(client: &Client, prefix: &str) -> Self {
        Leaves { listing: Listing::new(client, prefix), folder: None, file: None }
    }

    /// The next file or empty folder; `None` after the last, and after an error. Nothing is lost if the call is cancelled.
    pub async fn next(&mut self) -> Result<Option<Info>, ListError> {
        loop {
            if let Some(file) = self.file.take() {
                return Ok(Some(file));
            }
            let next = match self.listing.next().await {
                Ok(next) => next,
                Err(error) => {
                    // The pending folder may have content, so it must not be returned as empty.
                    self.folder = None;
                    return Err(error);
                }
            };
            let Some(info) = next else { return Ok(self.folder.take()) };
            // The content of a folder follows directly after its record.
            let empty = self.folder.take().filter(|folder| !info.name.starts_with(&folder.name));
            match info.is_folder() {
                true => self.folder = Some(info),
                false => self.file = Some(info),
            }
            if empty.is_some() {
                return Ok(empty);
            }
        }
    }

    /// Whether the file that was just returned is a symbolic link, which a mount has made. Its content is the target.
    pub fn was_symlink(&self) -> bool {
        self.listing.was_symlink()
    }

    /// Whether the current page is used up, so that the next entry may have to be fetched.
    pub fn is_page_done(&self) -> bool {
        self.file.is_none() && self.listing.is_page_done()
    }
}
