//! What a browser announces when it begins an upload. The record of the upload stores it, so that any machine or program can go on.

use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::v1::{self, Property};
use serde::{Deserialize, Serialize};

use crate::Object;

/// Smallest part, in bytes. A connection that breaks loses at most the parts that are in transit.
const MIN_PART_BYTES: u64 = 16 << 20;
/// Maximum number of parts of an upload.
const MAX_PARTS: u64 = 10_000;
/// The name of the property in which the record of an upload stores its [`Plan`].
const PLAN_PROPERTY: &str = "x-gossamer-upload";

/// The properties of the file, as they were given when the upload began.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Plan {
    /// In bytes.
    pub size: u64,
    /// When the original last changed, as Unix time in milliseconds.
    pub modified_ms: Option<u64>,
    /// Whether it may replace a file of its name.
    #[serde(default)]
    pub replace: bool,
}

impl Plan {
    /// `None` if this is the record of an S3 client's upload.
    pub fn of_record(record: &Object) -> Option<Plan> {
        let property = record.given.headers.iter().find(|header| header.name == PLAN_PROPERTY)?;
        serde_json::from_str(&property.value).ok()
    }

    /// The metadata for the record of its upload.
    pub fn to_metadata(self) -> v1::Object {
        let value = serde_json::json!(self).to_string();
        let headers = vec![Property { name: PLAN_PROPERTY.to_owned(), value }];
        v1::Object { headers, ..v1::Object::default() }
    }

    /// The length of all parts but the last: a whole number of chunks, so that parts are joined without being read.
    pub fn part_bytes(self) -> u64 {
        self.size.div_ceil(MAX_PARTS).next_multiple_of(CHUNK_BYTES as u64).max(MIN_PART_BYTES)
    }

    /// How many parts there are. An empty file has one, too.
    pub fn count(self) -> u64 {
        self.size.div_ceil(self.part_bytes()).max(1)
    }

    /// How long a part is; `None` if there is none with this number.
    pub fn length(self, number: u32) -> Option<u64> {
        let before = u64::from(number.checked_sub(1)?);
        (before < self.count()).then(|| (self.size - before * self.part_bytes()).min(self.part_bytes()))
    }
}

/// The ETag that marks an object as the result of this upload. S3 clients read it as the ETag of an object in parts.
pub fn etag(id: &str, parts: u64) -> String {
    format!("{id}-{parts}")
}

#[cfg(test)]
mod tests {
    use gossamer_proto::limits::FILE_BYTES;

    use super::*;

    /// Even the largest file needs no more parts than allowed. All parts but the last are whole chunks, and their lengths add up to the
    /// file's.
    #[test]
    fn lengths_of_parts() {
        for size in [0, 1, MIN_PART_BYTES, MIN_PART_BYTES + 1, 5 << 30, 160 << 30, 3 << 40, FILE_BYTES] {
            let plan = Plan { size, modified_ms: None, replace: false };
            let lengths: Vec<u64> = (1..).map_while(|number| plan.length(number)).collect();
            assert_eq!((lengths.len() as u64, lengths.iter().sum()), (plan.count(), size));
            assert!(
                lengths.len() as u64 <= MAX_PARTS && plan.part_bytes().is_multiple_of(CHUNK_BYTES as u64)
            );
        }
    }
}
