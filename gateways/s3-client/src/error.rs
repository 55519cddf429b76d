//! What can fail.

use std::{fmt, io};

use crate::{Endpoint, HeaderMap, StatusCode, xml};

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// There is no connection, or it broke or fell silent.
    #[error("no answer from {0}: {1}")]
    Unreachable(Endpoint, String),
    /// The store has not proved who it is.
    #[error("the certificate of {0} is not trusted: {1}")]
    Certificate(Endpoint, String),
    /// The store has answered with an error.
    #[error("{0}")]
    Refused(Refusal),
    /// The answer makes no sense.
    #[error("the answer is not that of an S3 store: {0}")]
    Malformed(&'static str),
    /// The request cannot be sent.
    #[error("{0}")]
    Invalid(String),
    /// The object was replaced during a download.
    #[error("the object was replaced while it was read")]
    Replaced,
    /// The content of an upload cannot be read.
    #[error(transparent)]
    Content(#[from] io::Error),
}

/// An error answer.
#[derive(Debug)]
pub struct Refusal {
    status: StatusCode,
    /// Empty if the answer has no error document.
    code: String,
    message: String,
    /// The region for which the store wants requests to be signed.
    pub(crate) region: Option<String>,
}

impl Error {
    /// The HTTP status of an error answer.
    pub fn status(&self) -> Option<StatusCode> {
        if let Error::Refused(refusal) = self { Some(refusal.status) } else { None }
    }

    /// The S3 code of an error answer, like `NoSuchKey`. Otherwise empty.
    pub fn code(&self) -> &str {
        if let Error::Refused(refusal) = self { &refusal.code } else { "" }
    }

    /// Whether the same request may succeed later.
    pub fn is_transient(&self) -> bool {
        matches!(self, Error::Unreachable(..))
            || self.status().is_some_and(|status| matches!(status.as_u16(), 408 | 429 | 500 | 502..=504))
    }

    /// Keeps the innermost cause.
    pub(crate) fn of_transport(endpoint: &Endpoint, error: &reqwest::Error) -> Self {
        let chain = std::iter::successors(Some(error as &dyn std::error::Error), |error| error.source());
        let cause = chain.last().map(ToString::to_string).unwrap_or_default();
        if let Some(why) = cause.strip_prefix("invalid peer certificate: ") {
            Error::Certificate(endpoint.clone(), why.to_owned())
        } else if error.is_connect() && cause.starts_with("received corrupt message") {
            Error::Invalid(format!("{endpoint} does not speak TLS; its URL may begin with http://"))
        } else {
            Error::Unreachable(endpoint.clone(), cause)
        }
    }
}

impl Refusal {
    pub(crate) fn read(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Self {
        const MAX_LINE_BYTES: usize = 200;
        let fields = |root: xml::Node<'_, '_>| {
            Ok(["Code", "Message", "Region"].map(|tag| xml::text(root, tag).map(str::to_owned)))
        };
        let [code, message, region] = xml::read(body, "Error", fields).unwrap_or_default();
        // Proxies, and servers that expect TLS, answer with a line of text.
        let line =
            str::from_utf8(body).ok().filter(|text| text.len() <= MAX_LINE_BYTES && !text.contains('<'));
        let message = message.unwrap_or_else(|| line.unwrap_or_default().trim().to_owned());
        let region = region.or_else(|| Some(headers.get("x-amz-bucket-region")?.to_str().ok()?.to_owned()));
        let region =
            region.filter(|region| !region.is_empty() && region.bytes().all(|byte| byte.is_ascii_graphic()));
        Refusal { status, code: code.unwrap_or_default(), message, region }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = if self.code.is_empty() { format!("HTTP {}", self.status) } else { self.code.clone() };
        match self.message.trim_end_matches('.') {
            "" => out.write_str(&name),
            message => write!(out, "{message} ({name})"),
        }
    }
}
