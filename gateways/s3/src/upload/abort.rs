//! `AbortMultipartUpload`.

use gossamer_client::{Condition, parts};
use gossamer_proto::name::internal;

use super::complete::{RequestedPart, operation_of, whole_etag};
use super::whole;
use crate::call::Call;
use crate::error::S3Error;
use crate::object::delete::remove_once;
use crate::object::properties::etag;
use crate::text::read_http_date;

pub(crate) async fn abort(call: &Call) -> Result<(), S3Error> {
    let (name, id) = (call.name(), call.query.get("uploadId").unwrap_or_default());
    let found = super::look_up(call).await;
    if let (Ok((_, upload)), Some(wanted)) = (&found, call.parts.headers.get("x-amz-if-match-initiated-time"))
        && wanted.to_str().ok().and_then(read_http_date) != Some(upload.info.modified_ms / 1000 * 1000)
    {
        return Err(S3Error::condition());
    }
    // Elasticsearch aborts the uploads that are listed, reads the object, and then replaces it by completing its own upload. So an upload
    // must stay listed until it can no longer be completed.
    let is_completed = found.is_ok() && end_completion(call, id).await?.0;
    // The upload is removed before its parts, so that no part can be added later and left behind.
    let found = found.map(|(_, upload)| Some(Condition::IfVersion(upload.info.version)));
    match remove_once(call, &internal::upload(&name, id), found).await {
        // Another request has completed or aborted it in the meantime.
        Err(error) if error.code == S3Error::condition().code => return Err(S3Error::no_upload()),
        removed => removed.map(drop)?,
    }
    // Parts may have been added until now, and a request may be about to complete the upload with them.
    let (is_late, mut names) = end_completion(call, id).await?;
    names.push(internal::part(&name, id, whole::PART_NUMBER));
    parts::remove(call.client().clone(), names).await?;
    if is_completed || is_late { Err(S3Error::no_upload()) } else { Ok(()) }
}

/// Prevents any pending request that completes the upload with its current parts from storing the object. Returns whether such a request
/// has already stored it, and the names of the parts.
async fn end_completion(call: &Call, id: &str) -> Result<(bool, Vec<String>), S3Error> {
    let (name, mut all, mut names) = (call.name(), Vec::<RequestedPart>::new(), Vec::new());
    let mut more = true;
    while more {
        let after = all.last().map_or(0, |part| part.number);
        let listed;
        (listed, more) = parts::list(call.client(), &name, id, after, 1000).await?;
        for (number, part) in listed {
            all.push(RequestedPart { number, etag: etag(&part.etag, &part.blake3), checksums: Vec::new() });
            names.push(part.name);
        }
    }
    if all.is_empty() {
        return Ok((false, names));
    }
    let operation = operation_of(call, &whole_etag(&all));
    Ok((call.client().outcome_of(&name, operation).await?.is_some(), names))
}
