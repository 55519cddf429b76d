//! Signs and sends requests, and repeats them after transient failures.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::certificate::Connector;
use gossamer_world::World;
use object_store::aws::{AwsAuthorizer, AwsCredential};
use object_store::client::HttpRequest;
use reqwest::Response;
use tokio::time::{Instant, sleep, timeout};

use crate::{Credentials, Endpoint, Error, Method, Refusal, Request, StatusCode};

const DEFAULT_REGION: &str = "us-east-1";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a store may send nothing. A listing on busy disks takes long.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// The slowest link for which a request with a body waits.
const MIN_UPLOAD_BYTES_PER_SECOND: usize = 32 << 10;
/// A thousand keys of 1 KiB have 3 MiB when they are encoded.
const MAX_DOCUMENT_BYTES: usize = 16 << 20;
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// Which certificates of a store are accepted.
#[derive(Clone, Debug)]
pub enum Trust {
    /// Those that this machine trusts.
    Machine,
    /// Those in a PEM file, and those that they have signed.
    File(PathBuf),
    /// All.
    Any,
}

/// How to reach a store.
#[derive(Clone)]
pub struct Config {
    /// Its address.
    pub endpoint: Endpoint,
    /// Without a key, requests are not signed.
    pub credentials: Option<Credentials>,
    /// The region to sign for, until the store names another one.
    pub region: Option<String>,
    /// Only matters for HTTPS.
    pub trust: Trust,
    /// For how long a request is repeated after its first transient failure.
    pub patience: Duration,
}

/// A client of one store.
pub struct Store {
    endpoint: Endpoint,
    credential: Option<AwsCredential>,
    region: Mutex<String>,
    http: reqwest::Client,
    patience: Duration,
}

/// The pauses between the attempts at one thing.
pub(crate) struct Backoff {
    patience: Duration,
    first_failure: Option<Instant>,
}

impl Backoff {
    /// Waits for the next attempt, or returns the error if there is none.
    pub(crate) async fn after(&mut self, error: Error) -> Result<(), Error> {
        let waited = self.first_failure.get_or_insert_with(Instant::now).elapsed();
        if !error.is_transient() || waited >= self.patience {
            return Err(error);
        }
        tracing::debug!(%error, "an S3 request is repeated");
        sleep((waited / 4).clamp(MIN_PAUSE, MAX_PAUSE)).await;
        Ok(())
    }
}

impl Store {
    /// Does not connect yet.
    pub async fn new(config: Config) -> Result<Self, Error> {
        let Config { endpoint, credentials, region, trust, patience } = config;
        let region = region.unwrap_or_else(|| DEFAULT_REGION.to_owned());
        // The signer panics at what cannot be in a header.
        let of_key = credentials.iter().flat_map(|key| key.session_token.iter().chain([&key.id]));
        if of_key.chain([&region]).any(|text| text.contains(char::is_control)) {
            return Err(invalid(
                "the access key, session token or region has a control character, such as a line break",
            ));
        }
        let credential = credentials.map(|key| AwsCredential {
            key_id: key.id,
            secret_key: key.secret,
            token: key.session_token,
        });
        let http = http_client(&endpoint, trust).await?;
        Ok(Store { endpoint, credential, region: Mutex::new(region), http, patience })
    }

    /// Replaces [`Config::patience`].
    pub fn with_patience(self, patience: Duration) -> Self {
        Store { patience, ..self }
    }

    /// The address of the store.
    pub fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    /// Sends a request, and returns the document in its answer.
    pub async fn call(&self, request: &Request) -> Result<Bytes, Error> {
        self.repeat(|| async { self.document(self.attempt(request).await?).await }).await
    }

    /// The document of a bucket's setting, like `policy`. `None` if the bucket has none.
    pub async fn setting(&self, bucket: &str, name: &str) -> Result<Option<Bytes>, Error> {
        match self.call(&Request::new(Method::GET, bucket, "").query(name, "")).await {
            Err(error) if error.status() == Some(StatusCode::NOT_FOUND) && error.code() != "NoSuchBucket" => {
                Ok(None)
            }
            found => Ok(Some(found?).filter(|document| !document.is_empty())),
        }
    }

    /// Sends a request, and returns as soon as the headers of its answer are there.
    pub(crate) async fn send(&self, request: &Request) -> Result<Response, Error> {
        self.repeat(|| self.attempt(request)).await
    }

    pub(crate) fn backoff(&self) -> Backoff {
        Backoff { patience: self.patience, first_failure: None }
    }

    /// The next bytes of an answer; `None` at its end.
    pub(crate) async fn piece(&self, answer: &mut Response) -> Result<Option<Bytes>, Error> {
        self.within(SILENCE_TIMEOUT, answer.chunk()).await
    }

    async fn repeat<T, F: Future<Output = Result<T, Error>>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> Result<T, Error> {
        let mut backoff = self.backoff();
        loop {
            match Box::pin(attempt()).await {
                Err(error) => backoff.after(error).await?,
                done => return done,
            }
        }
    }

    async fn attempt(&self, request: &Request) -> Result<Response, Error> {
        let region = self.region().clone();
        match self.exchange(request, &region).await {
            Err(Error::Refused(Refusal { region: Some(wanted), .. })) if wanted != region => {
                self.region().clone_from(&wanted);
                self.exchange(request, &wanted).await
            }
            answered => answered,
        }
    }

    async fn exchange(&self, request: &Request, region: &str) -> Result<Response, Error> {
        let url = request.url(&self.endpoint)?;
        let mut signed = HttpRequest::new(request.body.clone().into());
        *signed.method_mut() = request.method.clone();
        *signed.uri_mut() = url.parse().map_err(invalid)?;
        for (name, value) in &request.headers {
            signed.headers_mut().insert(*name, value.parse().map_err(invalid)?);
        }
        if let Some(credential) = &self.credential {
            AwsAuthorizer::new(credential, "s3", region).try_authorize(&mut signed, None).map_err(invalid)?;
        }
        let mut sending =
            self.http.request(request.method.clone(), url).headers(signed.into_parts().0.headers);
        if [Method::PUT, Method::POST].contains(&request.method) {
            sending = sending.header("content-length", request.body.len()).body(request.body.clone());
        }
        let upload_time = Duration::from_secs((request.body.len() / MIN_UPLOAD_BYTES_PER_SECOND) as u64);
        let answer = self.within(SILENCE_TIMEOUT + upload_time, sending.send()).await?;
        if answer.status().is_success() {
            return Ok(answer);
        }
        let (status, headers) = (answer.status(), answer.headers().clone());
        Err(Error::Refused(Refusal::read(status, &headers, &self.document(answer).await?)))
    }

    async fn document(&self, mut answer: Response) -> Result<Bytes, Error> {
        let mut document = Vec::new();
        while let Some(piece) = self.piece(&mut answer).await? {
            if document.len() + piece.len() > MAX_DOCUMENT_BYTES {
                return Err(Error::Malformed("its document is longer than 16 MiB"));
            }
            document.extend_from_slice(&piece);
        }
        Ok(document.into())
    }

    async fn within<T>(
        &self,
        time: Duration,
        step: impl Future<Output = reqwest::Result<T>>,
    ) -> Result<T, Error> {
        let silent =
            |_| Error::Unreachable(self.endpoint.clone(), format!("it was silent for {} s", time.as_secs()));
        timeout(time, step)
            .await
            .map_err(silent)?
            .map_err(|error| Error::of_transport(&self.endpoint, &error))
    }

    fn region(&self) -> MutexGuard<'_, String> {
        self.region.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn http_client(endpoint: &Endpoint, trust: Trust) -> Result<reqwest::Client, Error> {
    let builder = reqwest::Client::builder()
        .user_agent(concat!("gossamer/", env!("CARGO_PKG_VERSION")))
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .connect_timeout(CONNECT_TIMEOUT);
    #[allow(deprecated, reason = "the rest of the program uses ring, too")]
    let algorithms = rustls::crypto::ring::default_provider();
    let tls = match trust {
        // Plain HTTP has to work on a machine without certificates.
        _ if !endpoint.is_encrypted() => Ok(rustls::ClientConfig::builder_with_provider(algorithms.into())
            .with_safe_default_protocol_versions()
            .map_err(invalid)?
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth()),
        Trust::Machine => Connector::of_machine(&World::real()).client_config().await,
        Trust::File(file) => {
            let content = tokio::fs::read(&file)
                .await
                .map_err(|error| invalid(format!("{}: {error}", file.display())))?;
            Connector::of_file(&World::real(), &file, &content).map_err(invalid)?.client_config().await
        }
        Trust::Any => {
            // Fails only if it is installed already.
            let _ = algorithms.install_default();
            return builder.tls_danger_accept_invalid_certs(true).build().map_err(invalid);
        }
    };
    builder.tls_backend_preconfigured(tls.map_err(invalid)?).build().map_err(invalid)
}

fn invalid(why: impl ToString) -> Error {
    Error::Invalid(why.to_string())
}
