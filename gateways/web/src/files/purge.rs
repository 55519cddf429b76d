//! Removes old versions, to make room or to be rid of them.

use gossamer_actions::purge::{Plan, Reach, S3Version};
use gossamer_client::Client;
use gossamer_proto::name;
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::{Deserialize, Serialize};

use super::versions::index;
use crate::answer::json;
use crate::confirmation::Confirmation;
use crate::refusal::Refusal;

#[derive(Deserialize)]
pub(crate) struct Request {
    /// A file or folder.
    name: String,
    /// Only this S3 version of the file. Otherwise all old versions.
    version: Option<String>,
    /// A log entry from before the question. What is deleted while the user reads that stays. Default: the last one.
    upto: Option<u64>,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Serialize)]
struct Purged {
    /// Number of versions that a lock has kept.
    locked: u64,
}

/// `GET /api/purge`: the log entry up to which a purge may go.
pub(crate) async fn show_last_index(client: &Client) -> Result<Response<Body>, Refusal> {
    let upto = client.last_index().await?;
    Ok(json(&serde_json::json!({ "upto": upto })))
}

/// `POST /api/purge`.
pub(crate) async fn run(client: &Client, request: Request) -> Result<Response<Body>, Refusal> {
    let Request { name, version, upto, confirmation } = request;
    if let Some(version) = version {
        name::check(&name)?;
        let version = S3Version::find(client, &name, index(&version)?).await?;
        let consequences = version.consequences();
        let change = async move {
            version.remove().await?;
            Ok::<_, Refusal>(json(&Purged { locked: 0 }))
        };
        return confirmation.run(consequences, Box::pin(change)).await;
    }
    // An empty name would stand for everything.
    if name.is_empty() {
        return Err(Refusal::invalid("a name is empty"));
    }
    name::check_scope(&name)?;
    let upto = client.last_index().await?.min(upto.unwrap_or(u64::MAX));
    let plan = Plan::make(client, vec![name.clone()], Reach::UndoAndVersioning, upto).await?;
    if plan.count().dropped.records == 0 {
        if let Some(renamed) = plan.describe_renamed() {
            return Err(Refusal::missing(format!("{name} has nothing to remove under this name; {renamed}")));
        }
        let why = if plan.count().retained.records > 0 { " outside of snapshots" } else { "" };
        return Err(Refusal::missing(format!("{name} has no old versions{why}")));
    }
    let change = async { Ok::<_, Refusal>(json(&Purged { locked: plan.run().await? })) };
    confirmation.run(plan.consequences(), Box::pin(change)).await
}
