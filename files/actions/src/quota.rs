//! Quotas, as people read and type them, and what changing one does.

use gossamer_client::quota::Quotas;
use gossamer_client::{AskError, Client};
use gossamer_proto::input::typed;
use gossamer_proto::quota::Fill;
use gossamer_proto::v1::{BucketUsage, SetQuota};
use serde::Serialize;

use crate::Consequences;
use crate::text::{number, size};

/// A bucket with its quota, in JSON. Fields are only ever added.
#[derive(Debug, Serialize)]
pub struct Quota {
    /// Its name, without a slash.
    pub bucket: String,
    /// `None` if bytes are not limited.
    pub max_bytes: Option<u64>,
    /// `None` if files are not limited.
    pub max_files: Option<u64>,
    /// Of current files, S3 versions and unfinished uploads.
    pub used_bytes: u64,
    /// Their number.
    pub used_files: u64,
    /// The part of `used_bytes` that is in S3 versions.
    pub version_bytes: u64,
    /// The part that is in unfinished uploads.
    pub upload_bytes: u64,
    /// `ok`, `nearly full` or `full`.
    pub state: &'static str,
}

impl Quota {
    /// Describes an answer of the cluster.
    pub fn of(usage: &BucketUsage) -> Quota {
        let (quota, used) = (usage.quota.unwrap_or_default(), usage.used());
        Quota {
            bucket: usage.name.clone(),
            max_bytes: quota.bytes,
            max_files: quota.files,
            used_bytes: used.bytes,
            used_files: used.records,
            version_bytes: usage.versions.unwrap_or_default().bytes,
            upload_bytes: usage.count.unwrap_or_default().upload_bytes,
            state: match usage.fill() {
                Fill::Fine => "ok",
                Fill::NearlyFull => "nearly full",
                Fill::Full => "full",
            },
        }
    }
}

/// One limit of a quota, as it was typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaLimit {
    /// There is none.
    Off,
    /// So many bytes or files.
    At(u64),
}

impl QuotaLimit {
    /// Reads a size, or `off`.
    pub fn parse_size(given: &str) -> Result<QuotaLimit, String> {
        QuotaLimit::parse(given, number::size)
    }

    /// Reads a number of files, or `off`.
    pub fn parse_files(given: &str) -> Result<QuotaLimit, String> {
        QuotaLimit::parse(given, |given| {
            typed::digits(given).ok_or_else(|| "not a number; write 100000".to_owned())
        })
    }

    /// Refuses 0, which means no limit in some programs and no room in others.
    fn parse(given: &str, read: fn(&str) -> Result<u64, String>) -> Result<QuotaLimit, String> {
        if given.eq_ignore_ascii_case("off") {
            return Ok(QuotaLimit::Off);
        }
        match read(given)? {
            0 => Err("a limit is at least 1; write off for none".to_owned()),
            limit => Ok(QuotaLimit::At(limit)),
        }
    }

    fn number(self) -> Option<u64> {
        match self {
            QuotaLimit::Off => None,
            QuotaLimit::At(number) => Some(number),
        }
    }
}

/// A change of a bucket's quota. A limit that is `None` stays as it is.
#[derive(Clone, Copy, Debug)]
pub struct QuotaChange<'a> {
    /// Without a slash.
    pub bucket: &'a str,
    /// The limit of the size.
    pub bytes: Option<QuotaLimit>,
    /// The limit of the number of files.
    pub files: Option<QuotaLimit>,
}

impl QuotaChange<'_> {
    /// Finds out what the change would do. It has a question if the bucket would be full at once.
    pub async fn assess(self, client: &Client) -> Result<Consequences, AskError> {
        let found = Quotas(client).list_one(self.bucket).await?;
        let used = found.buckets.first().map(BucketUsage::used).unwrap_or_default();
        let bucket = self.bucket;
        let mut lines = Vec::new();
        if let Some(QuotaLimit::At(limit)) = self.bytes
            && limit <= used.bytes
        {
            lines.push(format!(
                "{bucket}/ uses {}, and may use {}",
                size::bytes(used.bytes),
                size::bytes(limit)
            ));
        }
        if let Some(QuotaLimit::At(limit)) = self.files
            && limit <= used.records
        {
            lines.push(format!(
                "{bucket}/ has {}, and may have {}",
                size::files(used.records),
                size::count(limit)
            ));
        }
        if lines.is_empty() {
            return Ok(Consequences::default());
        }
        lines.push("its files stay, but nothing can be added until enough is deleted".to_owned());
        Ok(Consequences { lines, question: Some(format!("set a quota that leaves no room in {bucket}/")) })
    }

    /// Makes the change.
    pub async fn apply(self, client: &Client) -> Result<(), AskError> {
        let change = SetQuota {
            bucket: self.bucket.to_owned(),
            bytes: self.bytes.and_then(QuotaLimit::number),
            files: self.files.and_then(QuotaLimit::number),
            lifts_bytes: self.bytes == Some(QuotaLimit::Off),
            lifts_files: self.files == Some(QuotaLimit::Off),
        };
        Quotas(client).set(change).await
    }
}
