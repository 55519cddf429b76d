//! The files of the page itself. They are part of the program, so the page needs nothing from elsewhere.

use bytes::Bytes;
use gossamer_proto::serving::conditions::{Preconditions, Validators, Verdict};
use gossamer_proto::serving::http::set_header;
use gossamer_proto::transport::channel::Body;
use hyper::header::{CACHE_CONTROL, ETAG};
use hyper::{HeaderMap, Response, StatusCode};

use crate::answer::{status, typed};

/// All files of `gateways/web/page/`, by name: the build script lists them.
const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// The file with this name, if there is one. The answer has no content if the request says that the browser has it.
pub(crate) fn get(name: &str, headers: &HeaderMap) -> Option<Response<Body>> {
    let (name, content) = FILES.iter().find(|(known, _)| *known == name)?;
    let kind = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "application/octet-stream",
    };
    let etag = format!("\"{}\"", blake3::hash(content));
    let validators = Validators { etag: Some(etag.clone()), modified: None };
    let mut response = match Preconditions::parse(headers).evaluate_read(&validators) {
        Verdict::Fails => status(StatusCode::PRECONDITION_FAILED),
        Verdict::NotModified => status(StatusCode::NOT_MODIFIED),
        Verdict::Holds => typed(kind, Bytes::from_static(content)),
    };
    set_header(response.headers_mut(), ETAG, &etag);
    // Browsers must revalidate: after an upgrade, cached files would not work with the new ones.
    set_header(response.headers_mut(), CACHE_CONTROL, "no-cache");
    Some(response)
}
