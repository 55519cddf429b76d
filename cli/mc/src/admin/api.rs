//! Requests of the admin API. Documents are JSON, and those with secrets or names of users are in an [envelope].

use gossamer_s3::envelope;
use gossamer_s3_client::{Method, Request, Store};
use gossamer_world::random::Kernel;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::args::Options;
use crate::failure::Failure;
use crate::{alias, failed};

/// The admin API of one store.
pub(super) struct Api {
    pub(super) store: Store,
    /// The password of the envelopes.
    secret: String,
}

pub(super) fn request(method: Method, call: &str) -> Request {
    Request::new(method, "minio", &format!("admin/v3/{call}"))
}

impl Api {
    /// Of the store with the alias that `path` begins with.
    pub(super) async fn of(options: &Options, path: &str) -> Result<Api, Failure> {
        let config = alias::of_path(options, path)?;
        let key = config.credentials.as_ref().ok_or_else(|| alias::keyless(path))?;
        Ok(Api { secret: key.secret.clone(), store: Store::new(config).await? })
    }

    /// Gives a request this document in an envelope.
    pub(super) fn seal(&self, request: Request, document: &Value) -> Result<Request, Failure> {
        self.seal_text(request, &document.to_string())
    }

    /// The same for a text that is not JSON.
    pub(super) fn seal_text(&self, request: Request, text: &str) -> Result<Request, Failure> {
        let sealed = envelope::seal(&self.secret, text.as_bytes(), &Kernel).map_err(failed)?;
        Ok(request.header("content-type", "application/octet-stream").body(sealed))
    }

    pub(super) async fn change(&self, request: &Request) -> Result<(), Failure> {
        self.store.call(request).await?;
        Ok(())
    }

    pub(super) async fn read<T: DeserializeOwned>(&self, request: &Request) -> Result<T, Failure> {
        parse(&self.store.call(request).await?)
    }

    pub(super) async fn read_sealed<T: DeserializeOwned>(&self, request: &Request) -> Result<T, Failure> {
        let opened = envelope::open(&self.secret, &self.store.call(request).await?);
        parse(&opened.map_err(|error| failed(format!("the answer cannot be read: {error}")))?)
    }
}

pub(super) fn parse<T: DeserializeOwned>(answer: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice(answer)
        .map_err(|error| failed(format!("the answer is not that of MinIO's admin API: {error}")))
}

/// Leaves out the fields that are null or empty texts, as the API and MinIO's client do.
pub(super) fn without_empty(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, field| !field.is_null() && field.as_str() != Some(""));
    }
    object
}
