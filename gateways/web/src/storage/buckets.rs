//! Changes the quota and the undo period of a bucket, and purges it.

use std::time::Duration;

use gossamer_actions::purge::assess_bucket;
use gossamer_actions::quota::{QuotaChange, QuotaLimit};
use gossamer_actions::retention::assess_bucket_period;
use gossamer_actions::settings::parse_number;
use gossamer_client::Client;
use gossamer_client::history::SetBucket;
use gossamer_proto::name;
use gossamer_proto::setting::Setting;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::refusal::Refusal;

/// A purge stops after this time, before the browser gives up. The same request then does the rest.
const PURGE_TIME: Duration = Duration::from_secs(20);

/// Limits are as they are typed. One that is missing stays.
#[derive(Deserialize)]
pub(super) struct QuotaRequest {
    bucket: String,
    size: Option<String>,
    files: Option<String>,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Deserialize)]
pub(super) struct KeepRequest {
    bucket: String,
    /// As it is typed. Empty: the period of the cluster.
    keep: String,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Deserialize)]
pub(super) struct PurgeRequest {
    bucket: String,
    /// A log entry from before the question. What is deleted while the user reads that stays.
    upto: u64,
    #[serde(flatten)]
    confirmation: Confirmation,
}

/// `PUT /api/storage/quota`.
pub(super) async fn set_quota(client: &Client, request: QuotaRequest) -> Result<Response<Body>, Refusal> {
    check_bucket(&request.bucket)?;
    let bytes = request.size.as_deref().map(QuotaLimit::parse_size).transpose().map_err(Refusal::invalid)?;
    let files =
        request.files.as_deref().map(QuotaLimit::parse_files).transpose().map_err(Refusal::invalid)?;
    let change = QuotaChange { bucket: &request.bucket, bytes, files };
    let consequences = change.assess(client).await?;
    let apply = async {
        Box::pin(change.apply(client)).await?;
        Ok(status(StatusCode::NO_CONTENT))
    };
    request.confirmation.run(consequences, apply).await
}

/// `PUT /api/storage/keep`.
pub(super) async fn set_keep(client: &Client, request: KeepRequest) -> Result<Response<Body>, Refusal> {
    let KeepRequest { bucket, keep, confirmation } = request;
    check_bucket(&bucket)?;
    let keep_ms = if keep.trim().is_empty() { None } else { Some(parse_number(Setting::Keep, &keep)?) };
    let before = client.bucket_history(&bucket).await?;
    let consequences = assess_bucket_period(&before, keep_ms.unwrap_or(before.default_keep_ms));
    let change = SetBucket { bucket, keep_ms, resets_keep: keep_ms.is_none(), ..SetBucket::default() };
    let apply = async {
        Box::pin(client.set_bucket(change)).await?;
        Ok(status(StatusCode::NO_CONTENT))
    };
    confirmation.run(consequences, apply).await
}

/// `POST /api/storage/purge`.
pub(super) async fn purge(client: &Client, request: PurgeRequest) -> Result<Response<Body>, Refusal> {
    check_bucket(&request.bucket)?;
    let bucket = client.bucket_history(&request.bucket).await?;
    let folder = format!("{}/", bucket.name);
    let upto = request.upto.min(bucket.index);
    let apply = async {
        let purged = tokio::time::timeout(PURGE_TIME, Box::pin(client.purge_upto(&folder, upto))).await;
        let is_done = purged.ok().transpose()?.is_some();
        Ok(json(&serde_json::json!({ "is_done": is_done })))
    };
    request.confirmation.ignore_counts().run(assess_bucket(&bucket), apply).await
}

/// An empty name would stand for all buckets.
fn check_bucket(bucket: &str) -> Result<(), Refusal> {
    if bucket.is_empty() || bucket.contains('/') {
        return Err(Refusal::invalid("name one bucket, without a slash"));
    }
    Ok(name::check_scope(&format!("{bucket}/"))?)
}
