//! `PostObject`: an upload by the form of a web page. The form contains a signed policy, which says what may be sent.

use std::ops::RangeInclusive;
use std::time::{SystemTime, UNIX_EPOCH};

use data_encoding::BASE64;
use gossamer_client::{Client, ObjectOptions};
use gossamer_proto::channel::{Body, full};
use gossamer_proto::limits::NAME_BYTES;
use gossamer_proto::sent::Sent;
use gossamer_proto::v1;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue, LOCATION};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Method, Response, StatusCode};
use serde_json::Value;

use super::{properties, tags};
use crate::auth::{Payload, authenticate_form};
use crate::body::{BodySource, Content, ExpectedContent};
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::text::{encode, encode_path};
use crate::xml::Xml;

/// Fields that no policy has to name.
const EXEMPT_FIELDS: [&str; 6] =
    ["awsaccesskeyid", "file", "policy", "signature", "x-amz-signature", "bucket"];
/// Prefixes of further fields that no policy has to name. They depend on the content, which the policy's author cannot know beforehand.
const EXEMPT_FIELD_PREFIXES: [&str; 2] = ["x-ignore-", "x-amz-checksum-"];

/// The placeholder in a key for the name of the uploaded file.
const FILENAME_PLACEHOLDER: &str = "${filename}";

/// The boundary between the fields, if a request is a form for a bucket.
pub(crate) fn boundary(parts: &Parts) -> Option<String> {
    let kind = parts.headers.get(CONTENT_TYPE)?.to_str().ok()?;
    let rest = kind.strip_prefix("multipart/form-data").filter(|_| parts.method == Method::POST)?;
    Some(rest.split_once("boundary=")?.1.split(';').next()?.trim().trim_matches('"').to_owned())
}

/// Stores the file of a form.
pub(crate) async fn post(
    gateway: &Gateway,
    bucket: &str,
    boundary: &str,
    request_headers: &HeaderMap,
    body: Sent,
) -> Result<Response<Body>, S3Error> {
    let mut content = Content::new(body, Payload::Unsigned);
    let (mut fields, filename) = content.fields(boundary).await?;
    for (name, value) in &mut fields {
        if *name == "key" {
            *value = substitute_filename(value, &filename)?;
        }
    }
    let field = |name: &str| fields.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str());
    let client = authenticate_form(&gateway.accounts, &field).await?;
    let now = UNIX_EPOCH + std::time::Duration::from_millis(gateway.world.clock.unix_ms());
    let lengths = check_policy(field("policy").unwrap_or_default(), bucket, &fields, now)?;
    gateway.buckets.settings(bucket).await?;
    let key =
        field("key").filter(|key| !key.is_empty()).ok_or_else(|| S3Error::invalid("the form has no key"))?;
    let headers: HeaderMap = fields.iter().filter_map(|(name, value)| header(name, value)).collect();
    let tags = field("tagging")
        .map_or(Ok(Vec::new()), |tags| tags::read(tags.as_bytes(), properties::MAX_OBJECT_TAGS))?;
    let given = v1::Object { tags, ..properties::given(&headers)? };
    let name = format!("{bucket}/{key}");
    let etag =
        store(gateway, &client, &name, content, given, ExpectedContent::of_form(&headers, lengths)?).await?;
    let location = gateway.url(request_headers, &format!("/{}", encode_path(&name)));
    let mut response = Response::new(full(Default::default()));
    let answer = response.headers_mut();
    answer.extend(header("etag", &format!("\"{etag}\"")));
    if let Some(url) = field("success_action_redirect").or_else(|| field("redirect")) {
        let mark = if url.contains('?') { '&' } else { '?' };
        let etag = encode(&format!("\"{etag}\""));
        let url = format!("{url}{mark}bucket={bucket}&key={}&etag={etag}", encode(key));
        answer.extend(HeaderValue::from_bytes(url.as_bytes()).ok().map(|url| (LOCATION, url)));
        *response.status_mut() = StatusCode::SEE_OTHER;
        return Ok(response);
    }
    *response.status_mut() = match field("success_action_status") {
        Some("200") => StatusCode::OK,
        Some("201") => StatusCode::CREATED,
        _ => StatusCode::NO_CONTENT,
    };
    if response.status() == StatusCode::CREATED {
        let xml = Xml::document("PostResponse", false, |xml| {
            xml.text("Location", &location).text("Bucket", bucket).text("Key", key);
            xml.text("ETag", format!("\"{etag}\""));
        });
        *response.body_mut() = full(xml.into());
    }
    Ok(response)
}

/// Replaces the placeholders in a key by the file name. The length is checked first, because an unsigned form with thousands of
/// placeholders must not take gigabytes.
fn substitute_filename(key: &str, filename: &str) -> Result<String, S3Error> {
    let count = key.matches(FILENAME_PLACEHOLDER).count();
    if key.len() - count * FILENAME_PLACEHOLDER.len() + count * filename.len() > NAME_BYTES {
        return Err(S3Error::invalid("the key is too long"));
    }
    Ok(key.replace(FILENAME_PLACEHOLDER, filename))
}

async fn store(
    gateway: &Gateway,
    client: &Client,
    name: &str,
    content: Content,
    given: v1::Object,
    expected: ExpectedContent,
) -> Result<String, S3Error> {
    let options = ObjectOptions { attributes: properties::attributes(&given), ..Default::default() };
    let room = gateway.room().await?;
    let mut source = BodySource::new(content, expected, given, None, room, gateway.world.blocking);
    let stored = client.put_object(name, &mut source, options).await;
    stored.map_err(|error| source.error().unwrap_or_else(|| error.into()))?;
    Ok(source.sums().md5.clone())
}

fn header(name: &str, value: &str) -> Option<(HeaderName, HeaderValue)> {
    // Forms call the header `x-amz-acl` just `acl`. Their field `tagging` is XML, and does not become a header.
    let name = if name == "acl" { "x-amz-acl" } else { name };
    let name = HeaderName::from_bytes(name.as_bytes()).ok().filter(|name| name != "tagging")?;
    Some((name, HeaderValue::from_bytes(value.as_bytes()).ok()?))
}

/// Checks that the policy allows the form, and returns which lengths the file may have.
fn check_policy(
    policy: &str,
    bucket: &str,
    fields: &[(String, String)],
    now: SystemTime,
) -> Result<RangeInclusive<u64>, S3Error> {
    let malformed =
        || S3Error::new(StatusCode::BAD_REQUEST, "InvalidPolicyDocument", "the policy cannot be read");
    let decoded = BASE64.decode(policy.as_bytes()).map_err(|_| malformed())?;
    let policy: Value = serde_json::from_slice(&decoded).map_err(|_| malformed())?;
    let expires = policy.get("expiration").and_then(Value::as_str).ok_or_else(malformed)?;
    if humantime::parse_rfc3339(expires).map_err(|_| malformed())? < now {
        return Err(S3Error::denied("the policy of the form has expired"));
    }
    let mut lengths = 0..=u64::MAX;
    let mut named = Vec::new();
    let value_of = |name: &str| match name {
        "bucket" => bucket,
        name => fields.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value.as_str()),
    };
    let mut require = |name: &str, fits: &dyn Fn(&str) -> bool| {
        let name = name.trim_start_matches('$').to_ascii_lowercase();
        let is_right = fits(value_of(&name));
        named.push(name);
        if is_right { Ok(()) } else { Err(S3Error::denied("the policy of the form does not allow this")) }
    };
    for condition in policy.get("conditions").and_then(Value::as_array).ok_or_else(malformed)? {
        match condition {
            Value::Object(pairs) if !pairs.is_empty() => {
                for (name, value) in pairs {
                    let value = value.as_str().ok_or_else(malformed)?;
                    require(name, &|given| given == value)?;
                }
            }
            Value::Array(parts) => match &parts[..] {
                [Value::String(kind), from, until] if kind.eq_ignore_ascii_case("content-length-range") => {
                    lengths = from.as_u64().ok_or_else(malformed)?..=until.as_u64().ok_or_else(malformed)?;
                }
                [Value::String(kind), Value::String(name), Value::String(value)] => {
                    match kind.to_ascii_lowercase().as_str() {
                        "eq" => require(name, &|given| given == value)?,
                        "starts-with" => require(name, &|given| given.starts_with(value.as_str()))?,
                        _ => return Err(malformed()),
                    }
                }
                _ => return Err(malformed()),
            },
            _ => return Err(malformed()),
        }
    }
    let is_named = |name: &String| {
        named.contains(name)
            || EXEMPT_FIELDS.contains(&name.as_str())
            || EXEMPT_FIELD_PREFIXES.iter().any(|begin| name.starts_with(begin))
    };
    // Only the first field of each name was compared with the policy.
    if (1..fields.len()).any(|at| fields[..at].iter().any(|(name, _)| *name == fields[at].0)) {
        return Err(S3Error::invalid("the form has two fields with the same name"));
    }
    if !named.iter().any(|name| name == "bucket") {
        return Err(S3Error::denied("the policy of the form does not name the bucket"));
    }
    match fields.iter().find(|(name, _)| !is_named(name)) {
        Some((name, _)) => {
            Err(S3Error::denied(format!("the policy of the form does not name the field {name}")))
        }
        None => Ok(lengths),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Every placeholder in a key is replaced by the file name, unless the key would become too long.
    #[test]
    fn names_of_files() {
        let of = |key: &str, filename: &str| substitute_filename(key, filename).map_err(|error| error.code);
        assert_eq!(of("anna/${filename}", "a.png").as_deref(), Ok("anna/a.png"));
        assert_eq!(of(&FILENAME_PLACEHOLDER.repeat(2000), "").as_deref(), Ok(""));
        assert_eq!(of(&FILENAME_PLACEHOLDER.repeat(2000), "a.png"), Err("InvalidArgument"));
    }

    /// A form has to meet every condition of its policy, and may have no fields that the policy does not name.
    #[test]
    fn policies() {
        let check = |fields: &[(&str, &str)], seconds: u64| {
            let policy = r#"{"expiration": "1970-01-01T00:01:00.000Z", "conditions": [{"bucket": "photos"},
                ["starts-with", "$key", "anna/"], ["eq", "$Content-Type", "image/png"], ["content-length-range", 1, 9]]}"#;
            let fields: Vec<_> =
                fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
            let now = UNIX_EPOCH + Duration::from_secs(seconds);
            check_policy(&BASE64.encode(policy.as_bytes()), "photos", &fields, now)
                .map_err(|error| error.code)
        };
        let (key, kind) = (("key", "anna/a.png"), ("content-type", "image/png"));
        assert_eq!(check(&[key, kind], 59), Ok(1..=9));
        assert_eq!(check(&[key, kind], 61), Err("AccessDenied"));
        assert_eq!(check(&[("key", "ben/a.png"), kind], 59), Err("AccessDenied"));
        assert_eq!(check(&[key], 59), Err("AccessDenied"));
        assert_eq!(check(&[key, kind, ("x-amz-meta-a", "b")], 59), Err("AccessDenied"));
        assert_eq!(check(&[key, kind, ("content-type", "text/html")], 59), Err("InvalidArgument"));
    }
}
