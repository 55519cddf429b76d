//! Asks a guest for the password of a link, in a form without scripts. A sealed cookie then says that it was given.
//!
//! # Invariants
//! - Guesses count together with those at sign-in.
//! - The cookie opens one link, and only beside that link's secret.

use gossamer_client::link::Link;
use gossamer_client::logins::PasswordHash;
use gossamer_proto::identity::seal::Purpose;
use gossamer_proto::identity::token::Token;
use gossamer_proto::serving::http::set_header;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use hyper::header::{ACCEPT, HeaderValue, REFRESH, SET_COOKIE};
use hyper::{Method, Response, StatusCode};

use super::guest::{incomplete, redirect};
use crate::body::read_field;
use crate::cookie;
use crate::guard::text;
use crate::html::{self, Escaped};
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;

/// How long a browser remembers that the password was given.
const PASS_LIFETIME_MS: u64 = 12 * 3600 * 1000;

/// What an address opens once the password is given.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Destination {
    /// A browser may download it, and then goes on showing the former page.
    File,
    Folder,
}

/// Stands between a request and a link with a password.
pub(super) struct Gate<'a> {
    page: &'a Page,
    call: &'a Call,
    token: &'a Token,
    key_name: &'a str,
    /// `share/KEY.SECRET/`.
    place: String,
    destination: Destination,
}

impl<'a> Gate<'a> {
    /// The secret of `link` has been checked. Fails on a connection that would show the password to the network.
    pub(super) fn new(
        page: &'a Page,
        call: &'a Call,
        token: &'a Token,
        link: &'a Link,
        destination: Destination,
    ) -> Result<Self, Refusal> {
        page.check_private(call.peer)?;
        let place = link.path().split_inclusive('/').skip(1).take(2).collect();
        Ok(Gate { page, call, token, key_name: &link.key_name, place, destination })
    }

    /// Whether this browser has given the password.
    pub(super) fn is_passed(&self) -> bool {
        let sealed = cookie::find(self.call, self.name_cookie());
        self.page
            .seals
            .open::<String>(Some(self.token), Purpose::Link, sealed)
            .is_ok_and(|place| place == self.place)
    }

    /// Whether the request comes from the form.
    pub(super) fn is_form_sent(&self) -> bool {
        self.call.parts.method == Method::POST && !self.call.query("unlock").is_empty()
    }

    /// Shows the form, or checks the password that it has sent.
    pub(super) async fn ask(&self, stored: &PasswordHash, body: Sent) -> Result<Response<Body>, Refusal> {
        if !self.is_form_sent() {
            return self.refuse(Refusal::new(RefusalKind::SignedOut, "This link needs a password."));
        }
        let typed = read_field(body, "password").await?;
        // The password was given in another tab. The cookie is not renewed without a check.
        if self.is_passed() {
            return self.lead_on();
        }
        let from = self.call.peer.addr.ip().to_canonical();
        match self.page.passwords.verify_link(from, self.key_name, stored.clone(), typed).await {
            Ok(true) => self.pass(),
            Ok(false) => self.refuse(Refusal::new(RefusalKind::SignedOut, "This password is wrong.")),
            Err(refusal) if refusal.why == RefusalKind::Busy => self.refuse(Refusal::new(
                RefusalKind::Busy,
                "Too many passwords were tried. Try again in a minute.",
            )),
            Err(refusal) => Err(refusal),
        }
    }

    /// Sets the cookie, and leads back to the address that was asked for.
    fn pass(&self) -> Result<Response<Body>, Refusal> {
        let sealed = self.page.seals.seal(Some(self.token), Purpose::Link, &self.place, PASS_LIFETIME_MS);
        let (name, sealed) = (self.name_cookie(), sealed.ok_or_else(incomplete)?);
        let (path, kept_s) = (format!("{}{}", self.call.base_path, self.place), PASS_LIFETIME_MS / 1000);
        let secure = if self.call.peer.is_encrypted { "; Secure" } else { "" };
        // Not `Strict`, because guests come from the pages of their mail.
        let cookie =
            format!("{name}={sealed}; Path={path}; Max-Age={kept_s}; HttpOnly; SameSite=Lax{secure}");
        let mut cookie = HeaderValue::from_bytes(cookie.as_bytes()).map_err(|_| incomplete())?;
        cookie.set_sensitive(true);
        let mut response = self.lead_on()?;
        response.headers_mut().insert(SET_COOKIE, cookie);
        Ok(response)
    }

    /// Redirects to the address that was asked for. Before a file, a browser gets a page that takes the place of the form.
    fn lead_on(&self) -> Result<Response<Body>, Refusal> {
        let address = format!("./{}", self.call.parts.uri.path().rsplit('/').next().unwrap_or_default());
        if self.destination == Destination::File && self.is_from_browser() {
            let link = format!(
                r#"<p>The file is opened or downloaded now. If nothing happens, <a href="{}">get it here</a>.</p>"#,
                Escaped(&address)
            );
            let mut response = html::page("The link is unlocked", link);
            set_header(response.headers_mut(), REFRESH, &format!("0; url={address}"));
            return Ok(response);
        }
        let mut response = redirect(&address)?;
        *response.status_mut() = StatusCode::SEE_OTHER;
        Ok(response)
    }

    fn is_from_browser(&self) -> bool {
        text(&self.call.parts.headers, ACCEPT).is_some_and(|types| types.starts_with("text/html"))
    }

    /// A browser gets the form with the refusal, and a program only the refusal.
    fn refuse(&self, refusal: Refusal) -> Result<Response<Body>, Refusal> {
        if !self.is_from_browser() {
            return Err(refusal);
        }
        let problem = if self.call.is_read() { String::new() } else { refusal.to_string() };
        let form = format!(
            r#"<form method="post" action="?unlock=1">
<label for="password">Password</label>
<input id="password" name="password" type="password" required autofocus autocomplete="off">
<p class="problem" role="alert">{}</p>
<button>Open</button>
</form>"#,
            Escaped(&problem)
        );
        let mut response = html::page("This link needs a password", form);
        *response.status_mut() = refusal.status;
        Ok(response)
    }

    /// A cookie that came encrypted cannot be replaced without encryption, so the two have different names.
    fn name_cookie(&self) -> &'static str {
        if self.call.peer.is_encrypted { "__Secure-gossamer-link" } else { "gossamer-link" }
    }
}
