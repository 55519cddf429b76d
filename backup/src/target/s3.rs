//! A target in an S3 store. It needs only PUT, GET, DELETE and ListObjectsV2.
//!
//! # Invariants
//! - Only the given endpoint is contacted, with the given credentials. Neither the environment nor a metadata service is asked.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential};
use object_store::path::Path;
use object_store::{GetOptions, ObjectStore, ObjectStoreExt, RetryConfig, StaticCredentialProvider};
use tokio::runtime::Handle;

use super::transport::{SILENCE_TIMEOUT, Transport, TransportError};
use super::{Credentials, S3Address, Store};
use crate::error::or_damage;
use crate::{Damage, Error, Meter};

/// With growing pauses, these take some seconds. After a longer outage, the next run resumes.
const MAX_RETRIES: usize = 8;
/// No request is repeated this long after its first attempt.
const RETRY_TIMEOUT: Duration = Duration::from_secs(50);

pub(super) struct Bucket {
    store: AmazonS3,
    prefix: String,
    runtime: Handle,
}

impl Bucket {
    pub(super) async fn open(
        address: &S3Address,
        credentials: &Credentials,
        ca: Option<&[u8]>,
        meter: Meter,
    ) -> Result<Self, Error> {
        let Credentials { id, secret, session_token, region } = credentials.clone();
        let key = AwsCredential { key_id: id, secret_key: secret, token: session_token };
        let store = AmazonS3Builder::new()
            .with_endpoint(&address.endpoint)
            .with_bucket_name(&address.bucket)
            .with_region(region.as_deref().or_else(|| address.region()).unwrap_or("us-east-1"))
            .with_credentials(Arc::new(StaticCredentialProvider::new(key)))
            .with_http_connector(Transport::new(&address.endpoint, ca, meter).await?)
            .with_retry(RetryConfig {
                max_retries: MAX_RETRIES,
                retry_timeout: RETRY_TIMEOUT,
                ..RetryConfig::default()
            })
            .with_disable_bulk_delete(true)
            .build()
            .map_err(|error| Error::Target(error.to_string()))?;
        Ok(Bucket { store, prefix: address.prefix.clone(), runtime: Handle::current() })
    }

    /// Waits for a request about a file. It runs as a task, which merely ends if the runtime shuts down meanwhile.
    fn request<T: Send + 'static, F>(
        &self,
        file: &str,
        request: impl FnOnce(AmazonS3, Path) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = object_store::Result<T>> + Send + 'static,
    {
        let task = self.runtime.spawn(request(self.store.clone(), format!("{}{file}", self.prefix).into()));
        self.runtime.block_on(task).map_err(|_| Error::Stopped)?.map_err(|error| cause(file, &error))
    }
}

impl Store for Bucket {
    fn create(&self) -> Result<(), Error> {
        Ok(())
    }

    fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Error> {
        self.request(folder, |store, path| {
            let skipped = path.as_ref().len() + 1;
            let files = store.list(Some(&path));
            files
                .map_ok(move |file| {
                    (file.location.as_ref().get(skipped..).unwrap_or_default().to_owned(), file.size)
                })
                .try_collect()
        })
    }

    fn get(&self, file: &str, range: Option<Range<u64>>) -> Result<Bytes, Error> {
        let options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
        self.request(file, |store, path| async move { store.get_opts(&path, options).await?.bytes().await })
    }

    fn put(&self, file: &str, content: Bytes) -> Result<(), Error> {
        let put = self.request(file, |store, path| async move { store.put(&path, content.into()).await });
        or_damage(put)?.map(drop).map_err(|_| Error::NoBucket)
    }

    fn remove(&self, file: &str) -> Result<(), Error> {
        or_damage(self.request(file, |store, path| async move { store.delete(&path).await })).map(drop)
    }

    fn absent(&self) -> Error {
        Error::Emptied
    }
}

/// The library passes on the store's own code and message only within its text.
fn cause(file: &str, error: &object_store::Error) -> Error {
    let mut chain = std::iter::successors(Some(error as &dyn std::error::Error), |error| error.source());
    match chain.find_map(|error| error.downcast_ref::<TransportError>()) {
        Some(TransportError::Silent) => return Error::Silent(SILENCE_TIMEOUT.as_secs()),
        Some(other) => return Error::Unreachable(other.to_string()),
        None => {}
    }
    let text = error.to_string();
    let element = |name: &str| Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    match (element("Code"), error) {
        (Some("NoSuchBucket"), _) => Error::NoBucket,
        (
            Some(code @ ("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken" | "InvalidToken")),
            _,
        ) => Error::Credentials(code.to_owned()),
        (Some("AccessDenied"), _) | (None, object_store::Error::PermissionDenied { .. }) => Error::Denied,
        (_, object_store::Error::NotFound { .. }) => Damage::missing(file).into(),
        (code, _) if code.is_some_and(|code| code.contains("Quota")) || text.contains("507 Insufficient") => {
            Error::Full
        }
        (Some(code), _) => Error::Target(format!("{code}: {}", element("Message").unwrap_or_default())),
        (None, _) => Error::Target(gossamer_world::alerts::one_line(&text)),
    }
}
