//! `GET /files/NAME`: a file, or a part of it. Only types that cannot run scripts are shown inline; all others are downloaded.

use gossamer_client::get::answer::{begin_body, select_range};
use gossamer_client::{Client, Object};
use gossamer_proto::input::date;
use gossamer_proto::name;
use gossamer_proto::serving::conditions::{LastModified, Preconditions, Validators, Verdict};
use gossamer_proto::serving::http::set_header;
use gossamer_proto::transport::channel::{Body, full};
use hyper::header::{
    ACCEPT_RANGES, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG,
    HeaderValue, LAST_MODIFIED, RANGE, USER_AGENT,
};
use hyper::{HeaderMap, Response, StatusCode};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::thumbnail;
use crate::answer::status;
use crate::guard::text;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;

/// The content security policy of a file that is shown inline: nothing in it may run. To play a video, browsers fetch it again with the
/// page's origin, and style their own player.
const INLINE_POLICY: &str = "sandbox allow-same-origin; default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'";
/// The content security policy of a file that is downloaded: it may do nothing.
pub(crate) const ATTACHMENT_POLICY: &str = "sandbox; default-src 'none'";
/// The content type of a file whose type is unknown.
pub(crate) const OCTET_STREAM: &str = "application/octet-stream";

/// The type that a name suggests.
pub(crate) fn guess_type(name: &str) -> &'static str {
    mime_guess::from_path(name).first_raw().unwrap_or(OCTET_STREAM)
}

/// The type of an object: what an S3 client has said, or what its name suggests.
fn kind(object: &Object) -> String {
    let said = object.given.headers.iter().find(|header| header.name == "content-type");
    let said = said
        .map(|header| header.value.trim())
        .filter(|said| !matches!(*said, "" | OCTET_STREAM | "binary/octet-stream"));
    said.unwrap_or_else(|| guess_type(&object.info.name)).to_owned()
}

/// The type with which browsers may show this content inline. `None` if they have to download it: HTML and SVG can contain scripts.
fn inline_type(kind: &str) -> Option<String> {
    let (kind, parameters) = kind.split_once(';').unwrap_or((kind, ""));
    let kind = kind.trim().to_ascii_lowercase();
    let (group, format) = kind.split_once('/')?;
    // Browsers take the last of several types in a list, and may take any `+xml` for a page.
    let is_one = format.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-._".contains(&byte));
    if !is_one || format.contains("xml") || format.starts_with("svg") {
        return None;
    }
    match group {
        "image" | "audio" | "video" => Some(kind),
        "text" if format == "plain" => {
            Some(format!("text/plain; charset={}", charset(parameters).unwrap_or("utf-8")))
        }
        _ => None,
    }
}

/// The charset in the parameters of a content type, if it is a plausible name.
fn charset(parameters: &str) -> Option<&str> {
    let mut pairs = parameters.split(';').filter_map(|pair| pair.split_once('='));
    let (_, charset) = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    let charset = charset.trim().trim_matches('"');
    let is_name = charset.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-._:".contains(&byte));
    Some(charset).filter(|charset| is_name && !charset.is_empty())
}

/// What the conditions of a request are compared with.
pub(super) fn validators_of(object: &Object) -> Validators {
    let modified = LastModified::ByClient(object.info.modified().seconds);
    Validators { etag: Some(object.info.blake3.to_string()), modified: Some(modified) }
}

/// Answers with the file of this name, which the browser saves if `is_saved`, or with its thumbnail if the query asks for that.
pub(crate) async fn get(
    page: &Page,
    client: &Client,
    call: &Call,
    name: &str,
    is_saved: bool,
) -> Result<Response<Body>, Refusal> {
    if !call.query(thumbnail::PARAMETER).is_empty() {
        return Box::pin(thumbnail::answer(page, client, call, name)).await;
    }
    name::check(name)?;
    let object = client.object(name, !call.is_head()).await?;
    let (request_headers, size) = (&call.parts.headers, object.info.size);
    let conditions = Preconditions::parse(request_headers);
    let validators = validators_of(&object);
    let mut response = status(StatusCode::OK);
    describe(call, &object, is_saved, response.headers_mut());
    match conditions.evaluate_read(&validators) {
        Verdict::Holds => {}
        Verdict::Fails => return Err(Refusal::precondition_failed()),
        Verdict::NotModified => {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            return Ok(response);
        }
    }
    let asked = text(request_headers, RANGE).filter(|_| conditions.allow_range(&validators));
    let Some(range) = select_range(&mut response, asked, size) else { return Ok(response) };
    if !call.is_head() {
        *response.body_mut() = match object.data() {
            Some(data) => full(data.slice(range.start as usize..range.end as usize)),
            None => begin_body(client.read_range(object, range, page.room(call.source()).await?)).await?,
        };
    }
    Ok(response)
}

fn describe(call: &Call, object: &Object, is_saved: bool, headers: &mut HeaderMap) {
    let kind = kind(object);
    let shown = inline_type(&kind).filter(|_| !is_saved);
    let is_shown = shown.is_some();
    // Browsers may cache by ETag, as every version has a different hash. They must revalidate, as only the cluster knows whether the file
    // may still be read.
    let pairs = [
        (CONTENT_TYPE, shown.unwrap_or(kind)),
        (ETAG, format!("\"{}\"", object.info.blake3)),
        (ACCEPT_RANGES, "bytes".to_owned()),
        (CACHE_CONTROL, "private, no-cache".to_owned()),
        (CONTENT_SECURITY_POLICY, if is_shown { INLINE_POLICY } else { ATTACHMENT_POLICY }.to_owned()),
    ];
    // Dates in headers begin with 1970.
    let modified = date::of_seconds(object.info.modified().seconds).filter(|date| date.year() >= 1970);
    let modified = modified.map(|modified| (LAST_MODIFIED, date::http(modified)));
    let saved =
        (!is_shown).then(|| (CONTENT_DISPOSITION, attachment(&object.info.name, &call.parts.headers)));
    for (name, value) in pairs.into_iter().chain(modified).chain(saved) {
        set_header(headers, name, &value);
    }
    // If an S3 client has stored an invalid type, the default is used.
    headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static(OCTET_STREAM));
}

/// Makes the client save a file under the last part of its name. Browsers read `filename*`. `curl -OJ` reads only `filename`, and takes its
/// bytes as they are; other programs may refuse a header that is not ASCII.
pub(crate) fn attachment(name: &str, request_headers: &HeaderMap) -> String {
    let name = gossamer_client::folders::last_part(name);
    let is_curl = text(request_headers, USER_AGENT).is_some_and(|agent| agent.starts_with("curl/"));
    let is_unsafe =
        |letter: char| letter.is_control() || matches!(letter, '"' | '\\') || !(letter.is_ascii() || is_curl);
    let (plain, exact) = (name.replace(is_unsafe, "_"), utf8_percent_encode(name, NON_ALPHANUMERIC));
    format!("attachment; filename=\"{plain}\"; filename*=UTF-8''{exact}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nothing that could run in a browser is shown, and no name breaks out of its header.
    #[test]
    fn shown_and_saved() {
        for (name, is_shown) in [
            ("a/rome.JPG", true),
            ("a/film.mp4", true),
            ("a/song.mp3", true),
            ("a/note.txt", true),
            ("a/drawing.svg", false),
            ("a/page.html", false),
            ("a/script.js", false),
            ("a/paper.pdf", false),
            ("a/unknown", false),
        ] {
            assert_eq!(inline_type(guess_type(name)).is_some(), is_shown, "{name}: {}", guess_type(name));
        }
        for kind in [
            "image/svg+xml; charset=utf-8",
            "TEXT/HTML",
            "image/x+xml",
            "image/png, text/html",
            "text/plain,text/html",
            "image",
            "*/*",
        ] {
            assert_eq!(inline_type(kind), None, "{kind}");
        }
        assert_eq!(inline_type("image/png; a=b, text/html").as_deref(), Some("image/png"));
        let odd = attachment("a/x\"; filename=\"b.exe\r\n\u{fc}", &HeaderMap::new());
        assert_eq!(
            odd,
            "attachment; filename=\"x_; filename=_b.exe___\"; filename*=UTF-8''x%22%3B%20filename%3D%22b%2Eexe%0D%0A%C3%BC"
        );
        let curl = HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static("curl/8.0"))]);
        assert!(attachment("a/ü 1.txt", &curl).contains("filename=\"ü 1.txt\";"));
    }

    /// A text is shown in the charset that was stored with it.
    #[test]
    fn charsets() {
        for (kind, charset) in [
            ("text/plain", "utf-8"),
            ("Text/Plain; Charset=\"ISO-8859-1\"", "ISO-8859-1"),
            ("text/plain; format=flowed; charset=windows-1252", "windows-1252"),
            ("text/plain; charset=", "utf-8"),
            ("text/plain; charset=x, text/html", "utf-8"),
        ] {
            assert_eq!(inline_type(kind), Some(format!("text/plain; charset={charset}")), "{kind}");
        }
    }
}
