//! The address of a target.

use std::fmt;
use std::path::PathBuf;

use gossamer_s3_client::Url;
use serde::{Deserialize, Serialize};

use super::Credentials;

/// A target, and what is needed to reach it. It is displayed without secrets.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Location {
    /// The absolute path of a folder.
    Folder(PathBuf),
    /// A bucket, or a folder in one.
    S3 {
        /// Where it is.
        address: S3Address,
        /// The only credentials that are ever used.
        credentials: Credentials,
        /// A file's content with the certificates to trust, in place of the machine's.
        ca: Option<Vec<u8>>,
    },
}

impl Location {
    /// Whether both have the same address, whatever their credentials.
    pub fn is_same_place(&self, other: &Location) -> bool {
        match (self, other) {
            (Location::Folder(own), Location::Folder(other)) => own == other,
            (Location::S3 { address: own, .. }, Location::S3 { address: other, .. }) => own == other,
            _ => false,
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Location::Folder(path) => path.display().fmt(f),
            Location::S3 { address, .. } => address.fmt(f),
        }
    }
}

/// `https://HOST/BUCKET/FOLDER`, in path style.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct S3Address {
    pub(super) endpoint: String,
    pub(super) bucket: String,
    /// Empty, or with a slash at its end.
    pub(super) prefix: String,
}

impl S3Address {
    /// Reads a URL. The error does not repeat it, because it may contain a secret.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        const FORM: &str = "an S3 target is written as https://HOST/BUCKET or https://HOST/BUCKET/FOLDER";
        let url = Url::parse(text).map_err(|_| FORM)?;
        if !["http", "https"].contains(&url.scheme()) || url.query().or_else(|| url.fragment()).is_some() {
            return Err(FORM);
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err("credentials do not belong in the address: give them with --credentials FILE");
        }
        if !url.path().bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte)) {
            return Err("bucket and folder of an S3 target may have only letters, digits, `-`, `_` and `.`");
        }
        let mut parts = url.path().split('/').filter(|part| !part.is_empty());
        let bucket = parts.next().ok_or(FORM)?.to_owned();
        Ok(S3Address {
            endpoint: url.origin().ascii_serialization(),
            bucket,
            prefix: parts.flat_map(|part| [part, "/"]).collect(),
        })
    }

    /// Returns `BUCKET/FOLDER/`.
    pub fn folder(&self) -> String {
        format!("{}/{}", self.bucket, self.prefix)
    }

    /// Returns `HOST:PORT`.
    pub fn host_and_port(&self) -> Option<String> {
        let url = Url::parse(&self.endpoint).ok()?;
        Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?))
    }

    /// The region in a host such as `s3.eu-west-1.amazonaws.com`.
    pub(super) fn region(&self) -> Option<&str> {
        let (region, provider) = self.endpoint.strip_prefix("https://s3.")?.split_once('.')?;
        ["amazonaws.com", "backblazeb2.com", "wasabisys.com"].contains(&provider).then_some(region)
    }
}

impl fmt::Display for S3Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.endpoint, self.bucket, self.prefix)
    }
}
