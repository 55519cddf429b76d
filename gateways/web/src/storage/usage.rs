//! `GET /api/storage/buckets`: what each bucket holds.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use gossamer_actions::quota::Quota;
use gossamer_actions::text::size;
use gossamer_actions::unfinished::GATEWAY_BUCKET;
use gossamer_client::Client;
use gossamer_client::history::Bucket;
use gossamer_client::quota::Quotas;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{BucketUsage, Usage};
use hyper::Response;
use serde::Serialize;

use crate::answer::json;
use crate::refusal::Refusal;

#[derive(Serialize)]
struct UsageResponse {
    /// The largest first.
    buckets: Vec<Row>,
    /// False while an upgraded cluster is counting its files, so that the figures may be too low.
    is_counted: bool,
}

/// One bucket. Fields are only ever added.
#[derive(Default, Serialize)]
struct Row {
    /// Without a slash.
    name: String,
    files: Amount,
    undo: Amount,
    snapshots: Amount,
    versions: Amount,
    uploads: Amount,
    quota: Option<Quota>,
    /// The quota's limit of the size, as it is typed.
    max_size: Option<String>,
    /// The bucket's own undo period, as it is typed.
    keep: Option<String>,
}

#[derive(Clone, Copy, Default, Serialize)]
struct Amount {
    count: u64,
    bytes: u64,
}

impl From<Option<Usage>> for Amount {
    fn from(usage: Option<Usage>) -> Self {
        let Usage { records, bytes } = usage.unwrap_or_default();
        Amount { count: records, bytes }
    }
}

impl Row {
    fn add_usage(&mut self, usage: &BucketUsage) {
        let count = usage.count.unwrap_or_default();
        self.files = Amount { count: count.files, bytes: count.bytes };
        self.uploads = Amount { count: count.uploads, bytes: count.upload_bytes };
        self.quota = usage.quota.map(|_| Quota::of(usage));
        self.max_size = usage.quota.and_then(|quota| quota.bytes).map(size::typed);
    }

    fn add_history(&mut self, bucket: &Bucket) {
        let retained = bucket.history.retained.unwrap_or_default();
        self.undo = retained.undo.into();
        self.snapshots = retained.snapshots.into();
        self.versions = retained.versions.into();
        self.keep = bucket.history.keep_ms.map(size::retention);
    }

    fn sum_bytes(&self) -> u64 {
        let parts = [self.files, self.undo, self.snapshots, self.versions, self.uploads];
        parts.iter().map(|part| part.bytes).fold(0, u64::saturating_add)
    }
}

pub(super) async fn list(client: &Client) -> Result<Response<Body>, Refusal> {
    let filled = Quotas(client).list_filled().await?;
    let limited = Quotas(client).list().await?;
    let histories = client.bucket_histories().await?;
    let mut rows: BTreeMap<&str, Row> = BTreeMap::new();
    for usage in filled.buckets.iter().chain(&limited.buckets) {
        rows.entry(&usage.name).or_default().add_usage(usage);
    }
    for bucket in histories.iter().filter(|bucket| has_history_to_show(bucket)) {
        rows.entry(&bucket.name).or_default().add_history(bucket);
    }
    // Its uploads are the gateways' own records. It is shown only if somebody has stored files there.
    if let Some(row) = rows.get_mut(GATEWAY_BUCKET) {
        row.uploads = Amount::default();
    }
    rows.retain(|name, row| *name != GATEWAY_BUCKET || row.sum_bytes() > 0);
    let mut buckets: Vec<Row> =
        rows.into_iter().map(|(name, row)| Row { name: name.to_owned(), ..row }).collect();
    buckets.sort_by_key(|row| Reverse(row.sum_bytes()));
    Ok(json(&UsageResponse { buckets, is_counted: filled.is_counted }))
}

/// The cluster also remembers buckets of which nothing is left.
fn has_history_to_show(bucket: &Bucket) -> bool {
    let retained = bucket.history.retained.unwrap_or_default();
    let parts = [retained.undo, retained.snapshots, retained.versions];
    bucket.history.keep_ms.is_some() || parts.iter().flatten().any(|usage| usage.records > 0)
}
