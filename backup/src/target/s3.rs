//! A target in an S3 store. It needs only PUT, GET, DELETE and ListObjectsV2.
//!
//! # Invariants
//! - Only the given endpoint is contacted, with the given credentials. Neither the environment nor a metadata service is asked.
//! - Requests are repeated here, each with a fresh signature. The library would count its patience from the beginning of the first
//!   attempt, which on a slow link has used it up.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt;
use gossamer_world::alerts::one_line;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential, Checksum};
use object_store::path::Path;
use object_store::{GetOptions, ObjectStore, ObjectStoreExt, RetryConfig, StaticCredentialProvider};
use tokio::runtime::Handle;

use super::transport::{SILENCE_TIMEOUT, Transport, TransportError};
use super::{Credentials, S3Address, Store};
use crate::error::or_damage;
use crate::{Damage, Error, Meter};

/// The pause before the first repetition. It doubles up to the longest one, so all of them take 15 s. After a longer outage, the next run
/// resumes.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(4);
const MAX_REPETITIONS: u32 = 8;

pub(super) struct Bucket {
    /// Sends a checksum with each upload, without which a bucket with a default retention takes none.
    store: AmazonS3,
    /// For providers that do not know that header.
    store_without_checksums: AmazonS3,
    refuses_checksums: AtomicBool,
    prefix: String,
    meter: Meter,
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
        let builder = AmazonS3Builder::new()
            .with_endpoint(&address.endpoint)
            .with_bucket_name(&address.bucket)
            .with_region(region.as_deref().or_else(|| address.region()).unwrap_or("us-east-1"))
            .with_credentials(Arc::new(StaticCredentialProvider::new(key)))
            .with_http_connector(Transport::new(&address.endpoint, ca, meter.clone()).await?)
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_disable_bulk_delete(true);
        let build =
            |builder: AmazonS3Builder| builder.build().map_err(|error| Error::Target(error.to_string()));
        Ok(Bucket {
            store: build(builder.clone().with_checksum_algorithm(Checksum::SHA256))?,
            store_without_checksums: build(builder)?,
            refuses_checksums: AtomicBool::new(false),
            prefix: address.prefix.clone(),
            meter,
            runtime: Handle::current(),
        })
    }

    /// Waits for a request about a file. It runs as a task, which merely ends if the runtime shuts down meanwhile.
    fn request<T: Send + 'static, F>(
        &self,
        file: &str,
        request: impl Fn(AmazonS3, Path) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = object_store::Result<T>> + Send + 'static,
    {
        let (mut repetitions, mut was_silent) = (0, false);
        loop {
            let has_checksum = !self.refuses_checksums.load(Ordering::Relaxed);
            let store = if has_checksum { &self.store } else { &self.store_without_checksums };
            let task = self.runtime.spawn(request(store.clone(), format!("{}{file}", self.prefix).into()));
            let error = match self.runtime.block_on(task).map_err(|_| Error::Stopped)? {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            self.meter.check()?;
            let text = error.to_string();
            let may_pass = match find_transport_error(&error) {
                Some(TransportError::Silent) => !std::mem::replace(&mut was_silent, true),
                Some(found) => matches!(found, TransportError::Busy(..) | TransportError::Connection(_)),
                None if has_checksum && is_about_checksum(&text) => {
                    self.refuses_checksums.store(true, Ordering::Relaxed);
                    true
                }
                None => find_element(&text, "Code") == Some("RequestTimeout"),
            };
            if !may_pass || repetitions == MAX_REPETITIONS {
                return Err(cause(file, &error));
            }
            std::thread::sleep(LONGEST_PAUSE.min(FIRST_PAUSE * (1 << repetitions)));
            repetitions += 1;
        }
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
        self.request(file, |store, path| {
            let options = GetOptions { range: range.clone().map(Into::into), ..GetOptions::default() };
            async move { store.get_opts(&path, options).await?.bytes().await }
        })
    }

    fn put(&self, file: &str, content: Bytes) -> Result<(), Error> {
        let put = self.request(file, |store, path| {
            let content = content.clone();
            async move { store.put(&path, content.into()).await }
        });
        or_damage(put)?.map(drop).map_err(|_| Error::NoBucket)
    }

    fn remove(&self, file: &str) -> Result<(), Error> {
        or_damage(self.request(file, |store, path| async move { store.delete(&path).await })).map(drop)
    }

    fn absent(&self) -> Error {
        Error::Emptied
    }
}

fn find_transport_error(error: &object_store::Error) -> Option<&TransportError> {
    let mut chain = std::iter::successors(Some(error as &dyn std::error::Error), |error| error.source());
    chain.find_map(|error| error.downcast_ref())
}

/// The library passes on the store's own code and message only within its text.
fn find_element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0)
}

/// Whether a store says that it does not know the header. A checksum that does not match has another code.
fn is_about_checksum(text: &str) -> bool {
    match find_element(text, "Code") {
        Some("NotImplemented") => true,
        Some("InvalidArgument" | "InvalidRequest") => text.to_ascii_lowercase().contains("checksum"),
        _ => false,
    }
}

fn cause(file: &str, error: &object_store::Error) -> Error {
    let text = match find_transport_error(error) {
        Some(TransportError::Silent) => return Error::Silent(SILENCE_TIMEOUT.as_secs()),
        Some(busy @ TransportError::Busy(..)) => busy.to_string(),
        Some(other) => return Error::Unreachable(other.to_string()),
        None => error.to_string(),
    };
    let message = one_line(find_element(&text, "Message").unwrap_or_default());
    match (find_element(&text, "Code"), error) {
        (Some("NoSuchBucket"), _) => Error::NoBucket,
        (
            Some(code @ ("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken" | "InvalidToken")),
            _,
        ) => Error::Credentials(code.to_owned()),
        (Some("InvalidObjectState"), _) => Error::Archived(file.to_owned()),
        (Some("AccessDenied"), _) | (None, object_store::Error::PermissionDenied { .. }) => {
            // Some providers report their caps in this way, and only the message tells.
            let says_nothing =
                message.is_empty() || message.trim_end_matches('.').eq_ignore_ascii_case("access denied");
            Error::Denied(if says_nothing {
                "the credentials lack a right there, or are read-only".to_owned()
            } else {
                message
            })
        }
        (_, object_store::Error::NotFound { .. }) => Damage::missing(file).into(),
        (code, _) if code.is_some_and(|code| code.contains("Quota")) || text.contains("507 Insufficient") => {
            Error::Full
        }
        (Some(code), _) => Error::Target(format!("{code}: {message}")),
        (None, _) => Error::Target(one_line(&text)),
    }
}
