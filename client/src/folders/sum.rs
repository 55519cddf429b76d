//! Counts files and their bytes.

use std::ops::Add;

use super::name::{entry, own_part};
use crate::Info;

/// A number of files and their bytes. Folders do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sum {
    /// How many files.
    pub files: u64,
    /// The bytes of all files together.
    pub bytes: u64,
}

impl Sum {
    /// A single file; nothing for a folder.
    pub fn of(info: &Info) -> Self {
        if info.is_folder() { Sum::default() } else { Sum::file(info.size) }
    }

    /// A single file of this many bytes.
    pub fn file(bytes: u64) -> Self {
        Sum { files: 1, bytes }
    }
}

impl Add for Sum {
    type Output = Sum;

    fn add(self, other: Sum) -> Sum {
        Sum { files: self.files + other.files, bytes: self.bytes + other.bytes }
    }
}

/// Counts the files and bytes in each entry of a folder, in a single pass over a [`Listing`](crate::Listing) of the folder's whole content.
pub struct Sums {
    /// Length of the listed folder's name. In a full name, the name of the entry begins there.
    own: usize,
    /// The entry that is being summed up: all its names follow each other.
    current: Option<(String, Sum)>,
    total: Sum,
}

impl Sums {
    /// Begins with nothing. `prefix` is that of the listing.
    pub fn new(prefix: &str) -> Self {
        Sums { own: own_part(prefix), current: None, total: Sum::default() }
    }

    /// Counts the next name. If it begins another entry, returns the one before, which is then complete: its name, for a folder
    /// with a slash, and its sum.
    pub fn count(&mut self, info: &Info) -> Option<(String, Sum)> {
        let one = Sum::of(info);
        self.total = self.total + one;
        // The record of the listed folder itself is not one of its entries.
        let entry = entry(&info.name, self.own)?;
        if let Some((name, sum)) = &mut self.current
            && name == entry
        {
            *sum = *sum + one;
            return None;
        }
        self.current.replace((entry.to_owned(), one))
    }

    /// The last entry, if there is one, and the sum of everything.
    pub fn end(self) -> (Option<(String, Sum)>, Sum) {
        (self.current, self.total)
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::hash::Hash;

    use super::*;

    /// Each entry is returned once, when it is complete. Folders do not count as files, and the record of the listed folder is no
    /// entry.
    #[test]
    fn entries() {
        let mut sums = Sums::new("abc/");
        let mut complete = Vec::new();
        for (name, size) in [("abc/", 0), ("abc/a", 1), ("abc/b/", 0), ("abc/b/x/y", 2), ("abc/b/z", 3)] {
            let (name, blake3) = (name.to_owned(), Hash::of(b""));
            let info = Info { name, size, version: 1, blake3, modified_ms: 5, attributes: None };
            complete.extend(sums.count(&info));
        }
        let of = |name: &str, files, bytes| (name.to_owned(), Sum { files, bytes });
        assert_eq!(complete, [of("abc/a", 1, 1)]);
        assert_eq!(sums.end(), (Some(of("abc/b/", 2, 5)), Sum { files: 3, bytes: 6 }));
    }
}
