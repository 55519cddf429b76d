//! `DeleteObject` and `DeleteObjects`.

use futures_util::StreamExt;
use futures_util::stream;
use gossamer_client::{Client, Condition, DeleteError, Kind};
use roxmltree::Node;

use super::conditions::DeleteConditions;
use crate::body::{Content, document};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::operation::check_version;
use crate::xml::{self, Xml};

/// How many objects a request deletes at a time. The leader writes these deletes together.
const CONCURRENT_DELETES: usize = 64;
/// Maximum number of keys in one request.
const MAX_KEYS: usize = 1000;

pub(crate) async fn one(gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
    let name = call.name();
    let condition = match gateway.buckets.settings(&call.bucket).await {
        Ok(_) => DeleteConditions::of(&call.parts.headers).version(call.client(), &name).await,
        // A bucket without settings is gone with its last object, which an earlier attempt may have deleted.
        Err(error) => Err(error),
    };
    remove_once(call, &name, condition).await
}

/// Deletes an object. It is no error if there is none.
pub(crate) async fn remove(client: &Client, name: &str, condition: Option<Condition>) -> Result<(), S3Error> {
    removed(client.delete_object(name, condition, None).await)
}

/// Deletes an object once, however many attempts the request takes. `condition` is an error if the request would be refused now.
pub(crate) async fn remove_once(
    call: &Call,
    name: &str,
    condition: Result<Option<Condition>, S3Error>,
) -> Result<(), S3Error> {
    match condition {
        Ok(condition) => removed(call.client().delete_object(name, condition, call.operation_id(name)).await),
        // An earlier attempt may have deleted it, and another client created it again.
        Err(error) => call.first_outcome(name, error).await.map(drop),
    }
}

fn removed(deleted: Result<u64, DeleteError>) -> Result<(), S3Error> {
    match deleted {
        Ok(_) | Err(DeleteError::NotFound(_)) => Ok(()),
        Err(error) if error.kind() == Kind::Usage => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// An object in a list of deletes.
struct Requested {
    key: String,
    wanted: DeleteConditions,
    version: Option<String>,
}

/// The objects, and whether the answer leaves out those that were deleted.
fn read_list(root: Node<'_, '_>) -> Result<(Vec<Requested>, bool), S3Error> {
    xml::check_elements(root, &["Quiet"], &["Object"])?;
    if !(1..=MAX_KEYS).contains(&xml::all(root, "Object").count()) {
        return Err(S3Error::xml());
    }
    let one = |object| {
        xml::check_elements(object, &["ETag", "Key", "LastModifiedTime", "Size", "VersionId"], &[])?;
        // Markup that a client has not escaped would be missing from the key.
        let key = xml::all(object, "Key").find(|key| key.first_element_child().is_none());
        let text = |tag| xml::text(object, tag);
        Ok(Requested {
            key: key.map(xml::text_in).ok_or_else(S3Error::xml)?,
            wanted: DeleteConditions {
                etag: text("ETag"),
                size: text("Size"),
                modified: text("LastModifiedTime"),
            },
            version: text("VersionId"),
        })
    };
    let quiet = xml::text(root, "Quiet").unwrap_or_default().to_ascii_lowercase();
    Ok((
        xml::all(root, "Object").map(one).collect::<Result<_, S3Error>>()?,
        matches!(quiet.trim(), "true" | "1"),
    ))
}

pub(crate) async fn many(gateway: &Gateway, call: &Call, content: Content) -> Result<String, S3Error> {
    let bucket = gateway.buckets.settings(&call.bucket).await;
    let (keys, is_quiet) =
        document(gateway, call, content, |document| xml::read(document, "Delete", read_list)).await?;
    let no_bucket = bucket.as_ref().err();
    let delete = |Requested { key, wanted, version }| async move {
        let name = format!("{}/{key}", call.bucket);
        let condition = match (no_bucket, version.as_deref().map(check_version)) {
            (Some(error), _) => Err(error.clone()),
            (_, Some(Err(error))) => Err(error),
            _ => wanted.version(call.client(), &name).await,
        };
        let deleted = remove_once(call, &name, condition).await;
        (key, deleted)
    };
    let deleted: Vec<_> =
        stream::iter(keys.into_iter().map(delete)).buffered(CONCURRENT_DELETES).collect().await;
    // As in `one`, an earlier attempt may have deleted them, and with them the bucket.
    if let Some(error) = no_bucket.filter(|_| deleted.iter().all(|(_, deleted)| deleted.is_err())) {
        return Err(error.clone());
    }
    Ok(Xml::document("DeleteResult", true, |xml| {
        for (key, result) in &deleted {
            match result {
                Ok(()) if is_quiet => {}
                Ok(()) => {
                    xml.within("Deleted", |xml| {
                        xml.text("Key", key);
                    });
                }
                Err(error) => {
                    xml.within("Error", |xml| {
                        xml.text("Key", key).text("Code", error.code).text("Message", error);
                    });
                }
            }
        }
    }))
}
