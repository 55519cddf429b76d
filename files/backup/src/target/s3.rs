//! A target in an S3 store. It needs only PUT, GET, DELETE and ListObjectsV2.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt;
use gossamer_s3_client::{self as s3, Code, Flaw, Listing, Method, Outage, Refusal, Request, StatusCode};
use gossamer_world::alerts::one_line;
use tokio::runtime::Handle;

use super::{Credentials, MAX_FILE_BYTES, S3Address, Store};
use crate::error::or_damage;
use crate::{Damage, Error, Meter};

/// The pauses take 15 s in all. After a longer outage, the next run resumes.
const PATIENCE: s3::Patience = s3::Patience::Repetitions(8);
/// Connecting gets no shorter limit, because it has to wait behind the uploads on a slow link.
const TIMEOUTS: s3::Timeouts =
    s3::Timeouts { connect: None, silence: Duration::from_secs(30), min_drain_bytes_per_second: 256 << 10 };

pub(super) struct Bucket {
    store: Arc<s3::Store>,
    address: S3Address,
    refuses_sha256: AtomicBool,
    meter: Meter,
    runtime: Handle,
}

impl Bucket {
    pub(super) async fn open(
        address: &S3Address,
        credentials: &Credentials,
        ca: Option<Vec<u8>>,
        meter: Meter,
    ) -> Result<Self, Error> {
        let Credentials { id, secret, session_token, region } = credentials.clone();
        let (endpoint, _) =
            s3::Endpoint::parse(&address.endpoint).map_err(|error| Error::Target(error.to_string()))?;
        let config = s3::Config {
            endpoint,
            credentials: Some(s3::Credentials { id, secret, session_token }),
            region: region.or_else(|| address.region().map(str::to_owned)),
            trust: ca.map_or(s3::Trust::Machine, s3::Trust::Pem),
            patience: PATIENCE,
            timeouts: TIMEOUTS,
            pacer: Arc::new(meter.clone()),
        };
        Ok(Bucket {
            store: Arc::new(s3::Store::new(config).await.map_err(|error| explain_failure("", error))?),
            address: address.clone(),
            refuses_sha256: AtomicBool::new(false),
            meter,
            runtime: Handle::current(),
        })
    }

    fn key_of(&self, file: &str) -> String {
        format!("{}{file}", self.address.prefix)
    }

    /// Waits for the store's answer. The request runs as a task, which merely ends if the runtime shuts down meanwhile.
    fn ask<T: Send + 'static, F>(
        &self,
        request: impl FnOnce(Arc<s3::Store>) -> F,
    ) -> Result<Result<T, s3::Error>, Error>
    where
        F: Future<Output = Result<T, s3::Error>> + Send + 'static,
    {
        let task = self.runtime.spawn(request(self.store.clone()));
        let answer = self.runtime.block_on(task).map_err(|_| Error::Stopped)?;
        if answer.is_err() {
            self.meter.check()?;
        }
        Ok(answer)
    }

    fn send(&self, request: Request) -> Result<Result<(), s3::Error>, Error> {
        self.ask(|store| async move { store.call(&request).await.map(drop) })
    }

    /// A bucket with a default retention takes no upload without a checksum. The SHA-256 costs nothing, because the signature needs it
    /// anyway. A store that does not know its header gets the MD5.
    fn upload(&self, file: &str, content: Bytes) -> Result<Result<(), s3::Error>, Error> {
        let request = Request::new(Method::PUT, &self.address.bucket, &self.key_of(file));
        if !self.refuses_sha256.load(Ordering::Relaxed) {
            match self.send(request.clone().body_with_sha256(content.clone()))? {
                Err(error) if error.is_not_understood() => self.refuses_sha256.store(true, Ordering::Relaxed),
                answer => return Ok(answer),
            }
        }
        self.send(request.body(content))
    }
}

impl Store for Bucket {
    fn create(&self) -> Result<(), Error> {
        Ok(())
    }

    fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Error> {
        let bucket = self.address.bucket.clone();
        let prefix = self.key_of(folder) + "/";
        let files = self.ask(|store| async move {
            let path_of = |key: &str| key.strip_prefix(&prefix).unwrap_or_default().to_owned();
            let entries = store.list(&bucket, &prefix, Listing::Objects);
            entries.map_ok(|entry| (path_of(&entry.key), entry.size)).try_collect().await
        });
        files?.map_err(|error| explain_failure(folder, error))
    }

    fn is_empty(&self) -> Result<bool, Error> {
        let bucket = self.address.bucket.clone();
        let prefix = self.address.prefix.clone();
        let answer = self.ask(|store| async move {
            let mut entries = store.list(&bucket, &prefix, Listing::Objects);
            while let Some(entry) = entries.try_next().await? {
                // The consoles of providers store an empty folder as an object.
                if entry.key != prefix {
                    return Ok(false);
                }
            }
            Ok::<_, s3::Error>(true)
        });
        answer?.map_err(|error| explain_failure("", error))
    }

    fn get(&self, file: &str, range: Option<Range<u64>>) -> Result<Bytes, Error> {
        let bucket = self.address.bucket.clone();
        let key = self.key_of(file);
        let max_bytes = MAX_FILE_BYTES as usize;
        match self.ask(|store| async move { store.read(&bucket, &key, range, max_bytes).await })? {
            Err(error) if error.is_missing() => Err(Damage::missing(file).into()),
            content => content.map_err(|error| explain_failure(file, error)),
        }
    }

    fn put(&self, file: &str, content: Bytes) -> Result<(), Error> {
        match self.upload(file, content)? {
            Err(error) if error.is_missing() => Err(Error::NoBucket),
            stored => stored.map_err(|error| explain_failure(file, error)),
        }
    }

    /// A store without conditional writes only gets a check before the upload.
    fn put_if_absent(&self, file: &str, content: Bytes) -> Result<(), Error> {
        match or_damage(self.get(file, None))? {
            Err(damage) if damage.is_missing() => {}
            _ => return Ok(()),
        }
        let request = Request::new(Method::PUT, &self.address.bucket, &self.key_of(file));
        match self.send(request.header("if-none-match", "*").body(content.clone()))? {
            Err(error) if error.status() == Some(StatusCode::PRECONDITION_FAILED) => Ok(()),
            Err(error) if error.is_not_understood() => self.put(file, content),
            Err(error) if error.is_missing() => Err(Error::NoBucket),
            stored => stored.map_err(|error| explain_failure(file, error)),
        }
    }

    fn remove(&self, file: &str) -> Result<(), Error> {
        match self.send(Request::new(Method::DELETE, &self.address.bucket, &self.key_of(file)))? {
            Err(error) if error.is_missing() => Ok(()),
            removed => removed.map_err(|error| explain_failure(file, error)),
        }
    }

    fn absent(&self) -> Error {
        Error::Emptied
    }
}

impl s3::Pacer for Meter {
    fn step_bytes(&self) -> usize {
        Meter::step_bytes(self)
    }

    fn begin_step(&self, bytes: usize) -> Option<Duration> {
        self.step(bytes).ok()
    }

    fn hear(&self) {
        Meter::hear(self);
    }

    fn is_stopped(&self) -> bool {
        self.check().is_err()
    }
}

fn explain_failure(file: &str, error: s3::Error) -> Error {
    Error::Unreachable(match error {
        s3::Error::Refused(refusal) => return explain_refusal(file, refusal),
        s3::Error::Unreachable(_, Outage::Silent(time)) => return Error::Silent(time.as_secs()),
        s3::Error::Unreachable(_, Outage::Broken(cause)) | s3::Error::Invalid(cause) => cause,
        s3::Error::Certificate(_, Flaw::UnknownIssuer) => {
            "its certificate is not trusted; name it, or its authority, with --ca FILE".to_owned()
        }
        s3::Error::Certificate(_, Flaw::Other(why)) => why,
        s3::Error::TooLong(_) => "its answer is longer than any file of a backup".to_owned(),
        other => return Error::Target(other.to_string()),
    })
}

fn explain_refusal(file: &str, refusal: Refusal) -> Error {
    let message = one_line(&refusal.message);
    match (refusal.code, refusal.status) {
        (Code::NoSuchBucket, _) => Error::NoBucket,
        (
            Code::InvalidAccessKeyId | Code::SignatureDoesNotMatch | Code::ExpiredToken | Code::InvalidToken,
            _,
        ) => Error::Credentials(refusal.name),
        (Code::InvalidObjectState, _) => Error::Archived(file.to_owned()),
        (Code::AccessDenied, _) | (Code::Absent, StatusCode::FORBIDDEN) => {
            // Some providers report their caps in this way, and only the message tells.
            let says_nothing =
                message.is_empty() || message.trim_end_matches('.').eq_ignore_ascii_case("access denied");
            Error::Denied(if says_nothing {
                "the credentials lack a right there, or are read-only".to_owned()
            } else {
                message
            })
        }
        (Code::QuotaExceeded, _) | (_, StatusCode::INSUFFICIENT_STORAGE) => Error::Full,
        (Code::Absent, _) => Error::Target(one_line(&refusal.to_string())),
        _ => Error::Target(format!("{}: {message}", refusal.name)),
    }
}
