//! A request before it is signed.

use bytes::Bytes;
use data_encoding::BASE64;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::digest;

use crate::{Endpoint, Error, Method};

/// What Signature 4 encodes.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const RESERVED_IN_PATH: &AsciiSet = &RESERVED.remove(b'/');

/// A request, which can be sent several times.
#[derive(Clone, Debug)]
pub struct Request {
    pub(crate) method: Method,
    pub(crate) path: String,
    pub(crate) query: Vec<String>,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) body: Bytes,
    /// That of the body, if it is known already.
    pub(crate) sha256: Option<digest::Digest>,
}

impl Request {
    /// A request about an object. With an empty key it is about the bucket, and with an empty bucket about the store.
    pub fn new(method: Method, bucket: &str, key: &str) -> Self {
        let (bucket, slash) = (utf8_percent_encode(bucket, RESERVED), if key.is_empty() { "" } else { "/" });
        let path = format!("/{bucket}{slash}{}", utf8_percent_encode(key, RESERVED_IN_PATH));
        Request { method, path, query: Vec::new(), headers: Vec::new(), body: Bytes::new(), sha256: None }
    }

    /// Adds a parameter.
    pub fn query(mut self, name: &str, value: &str) -> Self {
        self.query.push(format!("{name}={}", utf8_percent_encode(value, RESERVED)));
        self
    }

    /// Adds a header, whose name is in lower case.
    pub fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    /// Sets the body, and its MD5, which S3 demands for several requests.
    pub fn body(self, body: impl Into<Bytes>) -> Self {
        let body = body.into();
        let md5 = BASE64.encode(&fast_md5::digest(&body));
        Request { body, ..self.header("content-md5", md5) }
    }

    /// Sets the body, and its SHA-256. Not every store knows that header.
    pub fn body_with_sha256(self, body: Bytes) -> Self {
        let sha256 = digest::digest(&digest::SHA256, &body);
        let request = self.header("x-amz-checksum-sha256", BASE64.encode(sha256.as_ref()));
        Request { body, sha256: Some(sha256), ..request }
    }

    pub(crate) fn url(&self, endpoint: &Endpoint) -> Result<String, Error> {
        // The libraries resolve such parts, even encoded ones, and would ask for another object.
        if self.path.split('/').any(|part| part == "." || part == "..") {
            return Err(Error::Invalid(
                "a name with the part `.` or `..` cannot be sent in a URL".to_owned(),
            ));
        }
        let mark = if self.query.is_empty() { "" } else { "?" };
        Ok(format!("{endpoint}{}{mark}{}", self.path, self.query.join("&")))
    }
}
