//! `/api/unfinished`: lists and discards unfinished uploads.

use gossamer_actions::unfinished::{self, Upload};
use gossamer_client::Client;
use gossamer_client::parts::{self, Plan};
use gossamer_proto::name::internal;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::body::read_json;
use crate::confirmation::Confirmation;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::{Call, nothing_here};

/// Maximum number of uploads in an answer. The next ones follow when these are discarded.
const MAX_LISTED: usize = 200;

#[derive(Serialize)]
struct ListResponse {
    uploads: Vec<ListedUpload>,
    has_more: bool,
}

#[derive(Serialize)]
struct ListedUpload {
    #[serde(flatten)]
    upload: Upload,
    /// `None` unless a browser has begun it.
    plan: Option<Plan>,
}

#[derive(Deserialize)]
struct Discard {
    /// As in the request that has listed them.
    prefix: String,
    ids: Vec<String>,
    #[serde(flatten)]
    confirmation: Confirmation,
}

pub(crate) async fn route(
    page: &Page,
    call: &Call,
    client: &Client,
    body: Sent,
) -> Result<Response<Body>, Refusal> {
    match call.parts.method.as_str() {
        "GET" => Box::pin(list(client, call.query("prefix"))).await,
        "DELETE" => {
            let request = page.if_still_signed_in(call, read_json(body)).await?;
            Box::pin(discard(client, request)).await
        }
        _ => Err(nothing_here()),
    }
}

async fn list(client: &Client, prefix: &str) -> Result<Response<Body>, Refusal> {
    let mut found = unfinished::list(client, prefix, MAX_LISTED + 1).await?;
    let has_more = found.len() > MAX_LISTED;
    found.truncate(MAX_LISTED);
    let names: Vec<String> = found.iter().map(|upload| internal::upload(&upload.name, &upload.id)).collect();
    let records = parts::look_up(client, &names).await?;
    let mut uploads = Vec::new();
    for (upload, record) in found.into_iter().zip(records) {
        uploads.push(ListedUpload { upload, plan: record.as_ref().and_then(Plan::of_record) });
    }
    Ok(json(&ListResponse { uploads, has_more }))
}

/// An upload that has ended meanwhile counts as discarded.
async fn discard(client: &Client, request: Discard) -> Result<Response<Body>, Refusal> {
    // Newer uploads may have pushed some of those that were shown down the list.
    let mut uploads = unfinished::list(client, &request.prefix, 2 * MAX_LISTED).await?;
    uploads.retain(|upload| request.ids.contains(&upload.id));
    let consequences = unfinished::predict_discard(&uploads);
    request.confirmation.run(consequences, Box::pin(discard_all(client, &uploads))).await
}

async fn discard_all(client: &Client, uploads: &[Upload]) -> Result<Response<Body>, Refusal> {
    for upload in uploads {
        upload.discard(client).await?;
    }
    Ok(status(StatusCode::NO_CONTENT))
}
