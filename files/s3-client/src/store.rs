//! Signs and sends requests, and repeats them, each time with a fresh signature, after transient failures.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use object_store::aws::{AwsAuthorizer, AwsCredential};
use object_store::client::HttpRequest;
use parking_lot::Mutex;
use reqwest::Response;
use reqwest::header::HeaderValue;

use crate::error::invalid;
use crate::pace::{Backoff, FullSpeed};
use crate::transport::Transport;
use crate::{Credentials, Endpoint, Error, Method, Pacer, Patience, Refusal, Request, Timeouts, Trust};

const DEFAULT_REGION: &str = "us-east-1";
/// A wrong address fails soon, but a listing on busy disks takes long.
const DEFAULT_TIMEOUTS: Timeouts = Timeouts {
    connect: Some(Duration::from_secs(5)),
    silence: Duration::from_secs(60),
    min_drain_bytes_per_second: 32 << 10,
};
/// A thousand keys of 1 KiB have 3 MiB when they are encoded.
const MAX_DOCUMENT_BYTES: usize = 16 << 20;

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
    /// How long a request is repeated.
    pub patience: Patience,
    /// When one attempt is given up.
    pub timeouts: Timeouts,
    /// What may slow and stop the requests.
    pub pacer: Arc<dyn Pacer>,
}

impl Config {
    /// Trusts what this machine trusts, and sends each request once, at full speed.
    pub fn new(endpoint: Endpoint, credentials: Option<Credentials>) -> Self {
        Config {
            endpoint,
            credentials,
            region: None,
            trust: Trust::Machine,
            patience: Patience::NONE,
            timeouts: DEFAULT_TIMEOUTS,
            pacer: Arc::new(FullSpeed),
        }
    }
}

/// A client of one store.
pub struct Store {
    pub(crate) transport: Transport,
    credential: Option<AwsCredential>,
    region: Mutex<String>,
    patience: Patience,
}

impl Store {
    /// Does not connect yet.
    pub async fn new(config: Config) -> Result<Self, Error> {
        let transport = Transport::new(&config).await?;
        let Config { credentials, region, patience, .. } = config;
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
        Ok(Store { transport, credential, region: Mutex::new(region), patience })
    }

    /// Replaces [`Config::patience`].
    pub fn with_patience(self, patience: Patience) -> Self {
        Store { patience, ..self }
    }

    /// The address of the store.
    pub fn endpoint(&self) -> &Endpoint {
        &self.transport.endpoint
    }

    /// The region for which requests are signed. It changes when the store names another one.
    pub fn region(&self) -> String {
        self.region.lock().clone()
    }

    /// Sends a request, and returns the document in its answer.
    pub async fn call(&self, request: &Request) -> Result<Bytes, Error> {
        self.repeat(|| async { self.document(self.attempt(request).await?).await }).await
    }

    /// The document of a bucket's setting, like `policy`. `None` if the bucket has none.
    pub async fn setting(&self, bucket: &str, name: &str) -> Result<Option<Bytes>, Error> {
        match self.call(&Request::new(Method::GET, bucket, "").query(name, "")).await {
            Err(error) if error.is_missing() => Ok(None),
            found => Ok(Some(found?).filter(|document| !document.is_empty())),
        }
    }

    /// Sends a request, and returns as soon as the headers of its answer are there.
    pub(crate) async fn send(&self, request: &Request) -> Result<Response, Error> {
        self.repeat(|| self.attempt(request)).await
    }

    pub(crate) fn backoff(&self) -> Backoff<'_> {
        Backoff::new(self.patience, &*self.transport.pacer)
    }

    pub(crate) async fn repeat<T, F: Future<Output = Result<T, Error>>>(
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

    pub(crate) async fn attempt(&self, request: &Request) -> Result<Response, Error> {
        let region = self.region.lock().clone();
        match self.exchange(request, &region).await {
            Err(Error::Refused(Refusal { region: Some(wanted), .. })) if wanted != region => {
                self.region.lock().clone_from(&wanted);
                self.exchange(request, &wanted).await
            }
            answered => answered,
        }
    }

    async fn exchange(&self, request: &Request, region: &str) -> Result<Response, Error> {
        let url = request.url(self.endpoint())?;
        let mut signed = HttpRequest::new(request.body.clone().into());
        *signed.method_mut() = request.method.clone();
        *signed.uri_mut() = url.parse().map_err(invalid)?;
        for (name, value) in &request.headers {
            signed.headers_mut().insert(*name, HeaderValue::from_bytes(value.as_bytes()).map_err(invalid)?);
        }
        if let Some(credential) = &self.credential {
            let sha256 = request.sha256.as_ref().map(AsRef::as_ref);
            AwsAuthorizer::new(credential, "s3", region)
                .try_authorize(&mut signed, sha256)
                .map_err(invalid)?;
        }
        let headers = signed.into_parts().0.headers;
        let answer = self.transport.send(request.method.clone(), url, headers, &request.body).await?;
        if answer.status().is_success() {
            return Ok(answer);
        }
        let (status, headers) = (answer.status(), answer.headers().clone());
        Err(Error::Refused(Refusal::read(status, &headers, &self.document(answer).await?)))
    }

    async fn document(&self, answer: Response) -> Result<Bytes, Error> {
        self.transport.read_body(answer, MAX_DOCUMENT_BYTES).await
    }
}
