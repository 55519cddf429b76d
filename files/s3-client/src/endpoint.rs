//! The address of a store, and a key for it.

use std::fmt;

use reqwest::Url;

/// Scheme, host and port of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint(String);

/// An S3 key.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    /// The access key.
    pub id: String,
    /// The secret key.
    pub secret: String,
    /// Only temporary keys have one.
    pub session_token: Option<String>,
}

/// Why a text is no endpoint. No message repeats the text, which may contain a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum EndpointError {
    /// It has no scheme, or another one.
    #[error("the URL has to begin with http:// or https://, like http://minio:9000")]
    Scheme,
    /// Its host or port is wrong.
    #[error("the URL is not valid: {0}")]
    Invalid(String),
    /// It goes on after the port.
    #[error("the URL has to end after host and port; buckets are named separately")]
    Path,
    /// It has half a key.
    #[error("a key in the URL is written ACCESS_KEY:SECRET_KEY@HOST")]
    Credentials,
}

impl Endpoint {
    /// Reads `http[s]://[ID:SECRET[:SESSION_TOKEN]@]HOST[:PORT]`. As in the variables of `mc`, the key is not percent-encoded.
    pub fn parse(text: &str) -> Result<(Self, Option<Credentials>), EndpointError> {
        let is_http = |scheme: &str| ["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known));
        let (scheme, rest) =
            text.split_once("://").filter(|(scheme, _)| is_http(scheme)).ok_or(EndpointError::Scheme)?;
        let (key, host) = rest.rsplit_once('@').map_or((None, rest), |(key, host)| (Some(key), host));
        let url = Url::parse(&format!("{scheme}://{host}"))
            .map_err(|error| EndpointError::Invalid(error.to_string()))?;
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return Err(EndpointError::Path);
        }
        let credentials =
            key.map(|key| Credentials::parse(key).ok_or(EndpointError::Credentials)).transpose()?;
        Ok((Endpoint(url.origin().ascii_serialization()), credentials))
    }

    /// Host and port, as the header `host` has them.
    pub(crate) fn authority(&self) -> &str {
        self.0.split_once("://").map_or("", |(_, authority)| authority)
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.0.starts_with("https:")
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl Credentials {
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, ':').map(str::to_owned);
        Some(Credentials { id: parts.next()?, secret: parts.next()?, session_token: parts.next() })
    }
}
