//! Uploads in parts. An upload and its parts are [internal](gossamer_proto::name::internal) files until the object is assembled from their
//! chunks.
//!
//! # Layout
//! - `begin`, `part`, `complete`, `abort`: what clients ask in turn; `list`: what is there; `whole`: parts that cannot be joined as they
//!   are; `checksums`: that of the whole, from those of the parts; `conditions`, `lock`: kept from the beginning to the completion
//! - [`gossamer_client::parts`] knows how parts become an object
//!
//! # Invariants
//! - The object appears atomically, or not at all. Completing an upload twice gives the same object.
//! - Once an upload that is being aborted is not listed any more, nobody can complete it with the parts that it had. Once the client was
//!   told that it is aborted, nobody can complete it at all.
//!
//! # What it does not guarantee
//! - If this process dies between completing an upload and removing its parts, these stay for a week.
//! - A request that completes an upload with conditions, or with only some of its parts, may still succeed if it began before the upload
//!   was aborted.

pub(crate) mod abort;
pub(crate) mod begin;
mod checksums;
pub(crate) mod complete;
mod conditions;
pub(crate) mod list;
mod lock;
pub(crate) mod part;
pub(crate) mod whole;

use gossamer_client::Object;
use gossamer_proto::name::internal;

use crate::call::Call;
use crate::error::S3Error;

/// The upload that a request names.
async fn look_up(call: &Call) -> Result<(String, Object), S3Error> {
    let id = call.query.get("uploadId").unwrap_or_default();
    let is_id = id.len() == begin::UPLOAD_ID_CHARS && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    if !is_id {
        return Err(S3Error::no_upload());
    }
    let found = call.client().find_object(&internal::upload(&call.name(), id)).await?;
    Ok((id.to_owned(), found.ok_or_else(S3Error::no_upload)?))
}
