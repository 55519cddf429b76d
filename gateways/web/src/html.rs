//! Small pages for people who are not signed in. All their addresses are relative, so they work under any host and path.

use std::fmt::{self, Display, Write};

use gossamer_proto::transport::channel::Body;
use hyper::Response;
use hyper::header::{CONTENT_SECURITY_POLICY, HeaderValue};

use crate::answer::typed;
use crate::route::Call;

const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' data:; base-uri 'none'; form-action 'self'; \
                      frame-ancestors 'none'";
const SCRIPTED_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' blob: data:; \
                               media-src 'self' blob:; connect-src 'self'; frame-src blob:; base-uri 'none'; form-action 'none'; \
                               frame-ancestors 'none'";
const STYLE: &str = include_str!("html.css");

/// A number of bytes, as in all other texts.
pub(crate) struct Size(pub(crate) u64);

impl Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&gossamer_proto::size::bytes(self.0))
    }
}

/// Text within an element or a quoted attribute. Characters that would reorder it are replaced, so that no name hides its extension.
pub(crate) struct Escaped<'a>(pub(crate) &'a str);

impl Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|character| match character {
            '&' => f.write_str("&amp;"),
            '<' => f.write_str("&lt;"),
            '>' => f.write_str("&gt;"),
            '"' => f.write_str("&quot;"),
            '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => f.write_char(char::REPLACEMENT_CHARACTER),
            _ => f.write_char(character),
        })
    }
}

/// A [`page`] that runs one of the scripts in `page/`.
pub(crate) fn scripted_page(call: &Call, script: &str, title: &str, markup: impl Display) -> Response<Body> {
    let top = "../".repeat(call.parts.uri.path().matches('/').skip(1).count());
    let mut response =
        page(title, format_args!("{markup}\n<script type=\"module\" src=\"{top}page/{script}\"></script>"));
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(SCRIPTED_POLICY));
    response
}

/// A page with a heading and without scripts. Texts within `markup` have to be [`Escaped`].
pub(crate) fn page(title: &str, markup: impl Display) -> Response<Body> {
    let title = Escaped(title);
    let html = format!(
        r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="robots" content="noindex">
<link rel="icon" href="data:,">
<title>{title}</title>
<style>{STYLE}</style>
<main>
<h1>{title}</h1>
{markup}
</main>
"#
    );
    let mut response = typed("text/html; charset=utf-8", html.into());
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    response
}
