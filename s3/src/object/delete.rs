//! `DeleteObject` and `DeleteObjects`.

use futures_util::StreamExt;
use futures_util::stream;
use gossamer_client::{Client, Condition, DeleteError, Kind};
use gossamer_proto::channel::{Body, full};
use hyper::{Response, StatusCode};

use super::conditions::DeleteConditions;
use crate::body::{Content, long_document};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::xml::{self, Xml};

/// How many objects a request deletes at a time. The leader writes these deletes together.
const CONCURRENT_DELETES: usize = 64;
/// Maximum number of keys in one request.
const MAX_KEYS: usize = 1000;

pub(crate) async fn one(gateway: &Gateway, call: &Call) -> Result<Response<Body>, S3Error> {
    if call.query.get("versionId").is_some_and(|version| version != "null") {
        return Err(S3Error::unsupported("versions of objects"));
    }
    if ["if-none-match", "if-unmodified-since"].into_iter().any(|name| call.parts.headers.contains_key(name))
    {
        return Err(S3Error::unsupported("If-None-Match or If-Unmodified-Since on deletes: use If-Match"));
    }
    let name = call.name();
    let condition = match gateway.buckets.settings(&call.bucket).await {
        Ok(_) => DeleteConditions::of(&call.parts.headers).version(call.client(), &name).await,
        // A bucket without settings is gone with its last object, which an earlier attempt may have deleted.
        Err(error) => Err(error),
    };
    remove_once(call, &name, condition).await?;
    let mut response = Response::new(full(Default::default()));
    *response.status_mut() = StatusCode::NO_CONTENT;
    Ok(response)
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
        Ok(condition) => removed(call.client().delete_object(name, condition, call.operation(name)).await),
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

pub(crate) async fn many(gateway: &Gateway, call: &Call, content: Content) -> Result<String, S3Error> {
    let bucket = gateway.buckets.settings(&call.bucket).await;
    let document = long_document(gateway, Some(&call.parts.headers), content).await?;
    let (keys, is_quiet) = xml::read(&document, "Delete", |root| {
        let one = |object| {
            let text = |tag| xml::text(object, tag);
            let wanted = DeleteConditions {
                etag: text("ETag"),
                size: text("Size"),
                modified: text("LastModifiedTime"),
            };
            let is_version = text("VersionId").is_some_and(|version| version != "null");
            Some((text("Key")?, wanted, is_version))
        };
        let keys = xml::all(root, "Object").map(one).collect::<Option<Vec<_>>>().ok_or_else(S3Error::xml)?;
        Ok((keys, xml::text(root, "Quiet").as_deref() == Some("true")))
    })?;
    drop(document);
    if keys.is_empty() || keys.len() > MAX_KEYS {
        return Err(S3Error::xml());
    }
    let no_bucket = bucket.as_ref().err();
    let delete = |(key, wanted, is_version): (String, DeleteConditions, bool)| async move {
        let name = format!("{}/{key}", call.bucket);
        let condition = match no_bucket {
            Some(error) => Err(error.clone()),
            None if is_version => Err(S3Error::unsupported("versions of objects")),
            None => wanted.version(call.client(), &name).await,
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
