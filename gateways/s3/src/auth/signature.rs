//! Computes and compares signatures.

use std::collections::BTreeSet;

use data_encoding::{BASE64, HEXLOWER};
use gossamer_proto::unhex;
use hyper::http::request::Parts;
use hyper::{HeaderMap, StatusCode};
use ring::{digest, hmac};

use super::SignatureClaim;
use crate::address::{Address, Style};
use crate::error::S3Error;
use crate::text::{Query, decode, encode, encode_path};

pub(super) const ALGORITHM: &str = "AWS4-HMAC-SHA256";
/// Parameters that Signature 2 covers, sorted. Without `legal-hold` and `retention`, a link for an upload could change locks.
const SIGNED_PARAMETERS: [&str; 35] = [
    "accelerate",
    "acl",
    "analytics",
    "cors",
    "delete",
    "inventory",
    "legal-hold",
    "lifecycle",
    "location",
    "logging",
    "metrics",
    "notification",
    "object-lock",
    "partNumber",
    "policy",
    "replication",
    "requestPayment",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
    "restore",
    "retention",
    "select",
    "select-type",
    "tagging",
    "torrent",
    "uploadId",
    "uploads",
    "versionId",
    "versioning",
    "versions",
    "website",
];

/// Headers whose values every signature covers, even if it does not name them.
const ALWAYS_SIGNED_HEADERS: [&str; 2] = ["x-amz-content-sha256", "x-amz-date"];

/// Checks the signatures of the chunks of a body. Each covers the one before.
pub(crate) struct Signer {
    key: hmac::Key,
    time: String,
    scope: String,
    before: String,
}

impl Signer {
    /// Checks the signature of the next chunk, which has this SHA-256.
    pub(crate) fn check_chunk(&mut self, sha256: &[u8], signature: &str) -> Result<(), S3Error> {
        let text = format!("{}\n{}", hex_sha256(b""), HEXLOWER.encode(sha256));
        self.check("AWS4-HMAC-SHA256-PAYLOAD", &text, signature)
    }

    /// Checks the signature of the trailers, which are given as lines.
    pub(crate) fn check_trailers(&mut self, lines: &str, signature: &str) -> Result<(), S3Error> {
        self.check("AWS4-HMAC-SHA256-TRAILER", &hex_sha256(lines.as_bytes()), signature)
    }

    fn check(&mut self, kind: &str, text: &str, signature: &str) -> Result<(), S3Error> {
        let signed = format!("{kind}\n{}\n{}\n{}\n{text}", self.time, self.scope, self.before);
        verify(&self.key, &signed, signature)?;
        self.before = signature.to_owned();
        Ok(())
    }
}

/// The SHA-256 of some bytes, in hexadecimal.
pub(super) fn hex_sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(digest::digest(&digest::SHA256, bytes).as_ref())
}

/// Checks Signature 4 of a request, and returns a checker for the signatures in its body. `key` is the signing key for the scope.
pub(super) fn check(
    key: hmac::Key,
    claim: &SignatureClaim<'_>,
    parts: &Parts,
    query: &Query,
    payload: &str,
) -> Result<Signer, S3Error> {
    let mut parameters: Vec<(String, String)> = query
        .0
        .iter()
        .filter(|(name, _)| name != "X-Amz-Signature")
        .map(|(name, value)| (encode(name), encode(value)))
        .collect();
    parameters.sort();
    let parameters: Vec<String> = parameters.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let headers = canonical(&parts.headers, claim.signed_headers).ok_or_else(wrong)?;
    let path = encode_path(&decode(parts.uri.path())?);
    let request = format!(
        "{}\n{path}\n{}\n{headers}\n{}\n{payload}",
        parts.method,
        parameters.join("&"),
        claim.signed_headers
    );
    let signed = format!("{ALGORITHM}\n{}\n{}\n{}", claim.time, claim.scope, hex_sha256(request.as_bytes()));
    verify(&key, &signed, claim.signature)?;
    // Otherwise, a signed URL for storing one object could also be used to copy another one there.
    let is_added = |name: &str| {
        name.starts_with("x-amz-")
            && !ALWAYS_SIGNED_HEADERS.contains(&name)
            && claim.signed_headers.split(';').all(|signed| signed != name)
    };
    if parts.headers.keys().any(|name| is_added(name.as_str())) {
        return Err(S3Error::denied("all headers that begin with x-amz- have to be signed"));
    }
    let (time, scope, before) = (claim.time.to_owned(), claim.scope.to_owned(), claim.signature.to_owned());
    Ok(Signer { key, time, scope, before })
}

/// The headers with these names, in canonical form. `None` if a name is repeated: naming a long header thousands of times would turn a
/// short request into gigabytes before its signature is checked.
fn canonical(headers: &HeaderMap, names: &str) -> Option<String> {
    let (mut text, mut known) = (String::new(), BTreeSet::new());
    for name in names.split(';') {
        if !known.insert(name.to_ascii_lowercase()) {
            return None;
        }
        let values: Vec<String> =
            headers.get_all(name).iter().map(|value| collapse_whitespace(value.as_bytes())).collect();
        // Proxies such as nginx answer this header themselves, and remove it. It has only one value.
        let value =
            if values.is_empty() && name == "expect" { "100-continue".to_owned() } else { values.join(",") };
        text += &format!("{name}:{value}\n");
    }
    Some(text)
}

/// The key for a day, region and service.
pub(super) fn signing_key(secret: &str, scope: &str) -> hmac::Key {
    let mut key = format!("AWS4{secret}").into_bytes();
    // A scope has four parts. An unauthenticated request may have thousands of slashes there, each of which would cost a hash.
    for part in scope.splitn(4, '/') {
        key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec();
    }
    hmac::Key::new(hmac::HMAC_SHA256, &key)
}

/// Checks Signature 2 of a request. `expires` is the time at which a signed URL ends, or the date of a request with the signature in a
/// header.
pub(super) fn check_v2(
    secret: &str,
    signature: &str,
    expires: &str,
    parts: &Parts,
    query: &Query,
    address: &Address,
) -> Result<(), S3Error> {
    // Unlike with Signature 4, spaces within a value count.
    let header = |name: &str| {
        let values = parts.headers.get_all(name).iter();
        values
            .map(|value| String::from_utf8_lossy(value.as_bytes().trim_ascii()))
            .collect::<Vec<_>>()
            .join(",")
    };
    let mut amz: Vec<(&str, String)> = parts
        .headers
        .keys()
        .map(|name| name.as_str())
        .filter(|name| name.starts_with("x-amz-"))
        .map(|name| (name, header(name)))
        .collect();
    amz.sort();
    let amz: String = amz.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
    let signed_parameter = |name: &&str| {
        let value = query.get(name)?;
        Some(if value.is_empty() { (*name).to_owned() } else { format!("{name}={value}") })
    };
    let parameters: Vec<String> = SIGNED_PARAMETERS.iter().filter_map(signed_parameter).collect();
    let mark = if parameters.is_empty() { "" } else { "?" };
    let (md5, kind, parameters) = (header("content-md5"), header("content-type"), parameters.join("&"));
    let check = |path: &str| {
        let text = format!("{}\n{md5}\n{kind}\n{expires}\n{amz}{path}{mark}{parameters}", parts.method);
        verify_v2(secret, &text, signature)
    };
    let path = parts.uri.path();
    if address.style == Style::VirtualHosted {
        return check(&format!("/{}{path}", address.bucket));
    }
    // boto3 signs the path of a bucket with a slash at its end, and sends it without.
    let is_bucket = path.matches('/').count() == 1;
    if is_bucket && check(&format!("{path}/")).is_ok() { Ok(()) } else { check(path) }
}

/// Checks Signature 2 of a text, which may be the policy of a form.
pub(super) fn verify_v2(secret: &str, signed: &str, signature: &str) -> Result<(), S3Error> {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.as_bytes());
    let signature = BASE64.decode(signature.as_bytes()).map_err(|_| wrong())?;
    hmac::verify(&key, signed.as_bytes(), &signature).map_err(|_| wrong())
}

/// Checks Signature 4 of a text, which may be the policy of a form.
pub(super) fn verify(key: &hmac::Key, signed: &str, signature: &str) -> Result<(), S3Error> {
    let signature = unhex(signature).ok_or_else(wrong)?;
    hmac::verify(key, signed.as_bytes(), &signature).map_err(|_| wrong())
}

fn wrong() -> S3Error {
    let why = "the signature does not match; is the secret right, and does a proxy change headers?";
    S3Error::new(StatusCode::FORBIDDEN, "SignatureDoesNotMatch", why)
}

/// A header's value, trimmed, and with each run of whitespace replaced by one space.
fn collapse_whitespace(value: &[u8]) -> String {
    String::from_utf8_lossy(value).split_ascii_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;

    /// The signed path of a bucket may have a trailing slash that the request lacks. That of an object may not, as it would name a
    /// different object.
    #[test]
    fn slash_after_bucket() {
        let is_right = |path: &str, signed: &str| {
            let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, b"secret");
            let text = format!("GET\n\n\n60\n{signed}");
            let signature = BASE64.encode(hmac::sign(&key, text.as_bytes()).as_ref());
            let parts = Request::get(path).body(()).unwrap().into_parts().0;
            check_v2("secret", &signature, "60", &parts, &Query::default(), &Address::default()).is_ok()
        };
        assert!(is_right("/a", "/a") && is_right("/a", "/a/") && is_right("/a/b", "/a/b"));
        assert!(!is_right("/a/b", "/a/b/") && !is_right("/a", "/b/"));
    }

    /// A signature covers each header once, however the name is written.
    #[test]
    fn named_twice() {
        let parts =
            Request::get("/").header("host", "s3").header("range", "a  b").body(()).unwrap().into_parts().0;
        let of = |names: &str| canonical(&parts.headers, names);
        assert_eq!(of("host;range").as_deref(), Some("host:s3\nrange:a b\n"));
        assert_eq!([of("host;range;host"), of("host;Host")], [None, None]);
    }

    /// The example in Amazon's description of Signature 4: a GET with a range. Any other secret, header or path is refused, and
    /// so is a header that was added.
    #[test]
    fn published_example() {
        let request = |range: &str, path: &str| {
            let request = Request::get(path)
                .header("host", "examplebucket.s3.amazonaws.com")
                .header("range", range)
                .header("x-amz-content-sha256", hex_sha256(b""))
                .header("x-amz-date", "20130524T000000Z");
            request.body(()).unwrap().into_parts().0
        };
        let claim = SignatureClaim {
            id: "AKIAIOSFODNN7EXAMPLE",
            scope: "20130524/us-east-1/s3/aws4_request",
            time: "20130524T000000Z",
            signed_headers: "host;range;x-amz-content-sha256;x-amz-date",
            signature: "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
        };
        let secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
        let is_right = |secret: &str, parts: &Parts| {
            let key = signing_key(secret, claim.scope);
            check(key, &claim, parts, &Query::default(), &hex_sha256(b"")).is_ok()
        };
        assert!(is_right(secret, &request("bytes=0-9", "/test.txt")));
        assert!(!is_right(secret, &request("bytes=0-8", "/test.txt")));
        assert!(!is_right(secret, &request("bytes=0-9", "/test.txu")));
        assert!(!is_right("wJalr", &request("bytes=0-9", "/test.txt")));
        let mut added = request("bytes=0-9", "/test.txt");
        added.headers.insert("x-amz-copy-source", hyper::header::HeaderValue::from_static("/other/secret"));
        assert!(!is_right(secret, &added));
    }
}
