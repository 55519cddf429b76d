//! Empty folders at the top. A bucket has no record, so one that is made as a folder gets settings that say only this.
//!
//! S3 and mounts know a bucket by its settings. Once S3 has changed them, they hold more than this mark, and no action here removes them.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_client::folders::is_bucket;
use gossamer_client::mount::Detached;
use gossamer_client::{Client, Condition, DeleteError, Kind};
use gossamer_proto::history::bucket_of;
use gossamer_proto::name::internal;
use gossamer_proto::v1::List;

use super::{Made, put_new};
use crate::Error;

/// The settings of such a bucket. Their readers ignore fields that they do not know.
const SETTINGS: &[u8] = br#"{"is_folder":true}"#;

/// Number of buckets that are looked into at a time.
const PARALLEL_LISTINGS: usize = 32;

/// The settings that keep a bucket while it is empty.
pub struct Mark {
    name: String,
    version: u64,
}

impl Mark {
    /// The mark of this folder, if it is a bucket that has one, and the client may see that.
    pub async fn find(client: &Client, folder: &str) -> Result<Option<Mark>, Error> {
        if !is_bucket(folder) || client.reads_past() {
            return Ok(None);
        }
        let name = internal::settings(bucket_of(folder));
        match client.object(&name, true).await {
            Ok(object) if object.data().is_some_and(|content| content == SETTINGS) => {
                Ok(Some(Mark { name, version: object.info.version }))
            }
            Err(error) if !matches!(error.kind(), Kind::NotFound | Kind::Refused | Kind::Usage) => {
                Err(error.into())
            }
            _ => Ok(None),
        }
    }

    /// Lets the bucket vanish with its last file. If the key does not own the bucket, that stays.
    pub async fn remove(&self, client: &Client) -> Result<(), Error> {
        match client.delete_object(&self.name, Some(Condition::IfVersion(self.version)), None).await {
            Ok(_) | Err(DeleteError::NotFound(_) | DeleteError::Condition { .. }) => Ok(()),
            Err(error) if error.kind() == Kind::Refused => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

pub(super) async fn make(client: &Client, bucket: &str) -> Result<Made, Error> {
    match put_new(client, &internal::settings(bucket_of(bucket)), Bytes::from_static(SETTINGS)).await {
        Err(error) if error.kind == Kind::Refused => {
            let why = "creating an empty bucket requires a key with --own. Otherwise, the bucket is created with its first file";
            Err(Error::new(Kind::Refused, format!("{bucket} was not created: {why}")))
        }
        made => made,
    }
}

/// The buckets that have nothing in them, whichever interface has made them, with their slashes and in order. No listing of names has them.
pub async fn list_empty(client: &Client) -> Result<Vec<String>, Error> {
    list_empty_beside(client, &BTreeSet::new(), Some("")).await
}

/// Like [`list_empty`], for a caller that has begun to list the top and found the folders `listed`. `next` is the name after which its
/// listing would go on, unless that is complete.
pub async fn list_empty_beside(
    client: &Client,
    listed: &BTreeSet<&str>,
    next: Option<&str>,
) -> Result<Vec<String>, Error> {
    let mut buckets = list_all(client).await?;
    buckets.retain(|bucket| !listed.contains(bucket.as_str()));
    if let Some(after) = next.filter(|_| !buckets.is_empty()) {
        let filled = list_filled(client, after).await?;
        buckets.retain(|bucket| !filled.contains(bucket));
    }
    let keep_if_empty = |bucket: String| async move {
        match client.list(&bucket, "", 1).await {
            Ok((names, _)) => Ok(names.is_empty().then_some(bucket)),
            // The client may only write there.
            Err(error) if error.kind() == Kind::Refused => Ok(None),
            Err(error) => Err(Error::from(error)),
        }
    };
    let checks: Vec<_> = buckets.into_iter().map(keep_if_empty).collect();
    let found: Vec<Option<String>> = stream::iter(checks).buffered(PARALLEL_LISTINGS).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

/// Whether this is a bucket that [`list_empty`] names.
pub(crate) async fn is_empty_bucket(client: &Client, folder: &str) -> Result<bool, Error> {
    Ok(is_bucket(folder) && list_empty(client).await?.iter().any(|bucket| bucket == folder))
}

async fn list_all(client: &Client) -> Result<Vec<String>, Error> {
    if client.reads_past() {
        return Ok(Vec::new());
    }
    let buckets = match Detached::new(client).list_buckets().await {
        Err(error) if matches!(error.kind(), Kind::Refused | Kind::Usage) => Vec::new(),
        listed => listed.map_err(|error| Error::new(error.kind(), error.to_string()))?,
    };
    Ok(buckets.into_iter().map(|bucket| bucket.name).collect())
}

/// The buckets that a listing of names has after this one. It saves a request for each of them.
async fn list_filled(client: &Client, after: &str) -> Result<BTreeSet<String>, Error> {
    let mut list = Some(List { after: after.to_owned(), delimiter: "/".to_owned(), ..List::default() });
    let mut buckets = BTreeSet::new();
    loop {
        let page = match client.next_page(&mut list).await {
            Err(error) if matches!(error.kind(), Kind::Refused | Kind::Usage) => None,
            page => page?,
        };
        let Some(page) = page else { return Ok(buckets) };
        buckets.extend(page.into_iter().map(|listed| listed.name));
    }
}
