//! `/dav/`: finds out who is asking, and hands the request to the WebDAV gateway.
//!
//! # Invariants
//! - Only a WebDAV password counts here: no cookie, no key, and not the person's own password.
//! - A password is asked for only where a key may be used.

use data_encoding::BASE64;
use gossamer_actions::text::spelling::spell_label;
use gossamer_client::{Client, Token};
use gossamer_dav::{Account, Dav, Refusal, Root};
use gossamer_proto::input::typed;
use gossamer_proto::name;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_world::World;
use hyper::header::{AUTHORIZATION, HOST, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use hyper::{Response, StatusCode};

use crate::guard::{Guard, text};
use crate::logins::{Devices, NotAdmitted};
use crate::page::Page;
use crate::request_log::LoggedRequest;
use crate::route::Call;

const CHALLENGE: &str = r#"Basic realm="Gossamer", charset="UTF-8""#;
/// No limit on guesses lasts longer.
const RETRY_AFTER_S: &str = "60";

/// The gateway, and its passwords.
pub(crate) struct WebDav {
    dav: Dav,
    devices: Devices,
}

/// What a request says about who is asking.
struct Credentials {
    name: String,
    password: String,
}

/// Returns what follows `/dav` in a path that is for WebDAV.
pub(crate) fn strip_root(path: &str) -> Option<&str> {
    path.strip_prefix("/dav").filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl WebDav {
    pub(crate) fn new(world: &World, member: &Client) -> Self {
        WebDav { dav: Dav::new(world, member), devices: Devices::default() }
    }

    /// `path` is what [`strip_root`] has returned.
    pub(crate) async fn answer(&self, page: &Page, call: &Call, path: &str, body: Sent) -> Response<Body> {
        let mut response = Box::pin(self.serve(page, call, path, body)).await.unwrap_or_else(|refusal| {
            let message = LoggedRequest(&call.parts).report(refusal.status(), refusal.to_string());
            Refusal::new(refusal.status(), message).into_response()
        });
        let advice = match response.status() {
            StatusCode::UNAUTHORIZED => Some((WWW_AUTHENTICATE, HeaderValue::from_static(CHALLENGE))),
            StatusCode::TOO_MANY_REQUESTS => Some((RETRY_AFTER, HeaderValue::from_static(RETRY_AFTER_S))),
            _ => None,
        };
        response.headers_mut().extend(advice);
        response
    }

    async fn serve(
        &self,
        page: &Page,
        call: &Call,
        path: &str,
        body: Sent,
    ) -> Result<Response<Body>, Refusal> {
        // A browser that was once given the password adds it to the requests of any website.
        page.check_private(call.peer).and_then(|()| Guard::check_site(&call.parts)).map_err(convert)?;
        let hosts = text(&call.parts.headers, HOST).map(str::to_owned).into_iter();
        let hosts = hosts.chain(page.public_url().map(|url| url.authority()));
        let root = Root::new(&format!("{}dav/", call.base_path), hosts);
        let Some(token) = page.clients.token() else {
            let everybody =
                Account { client: page.clients.member().clone(), person: None, source: call.source() };
            return self.dav.answer(everybody, &root, path, (&call.parts, body)).await;
        };
        let credentials = Credentials::read(call).ok_or_else(|| refuse(NotAdmitted::Wrong))?;
        let account = Box::pin(self.sign_in(page, call, &token, &credentials)).await?;
        let answered = self.dav.answer(account, &root, path, (&call.parts, body)).await;
        // The cause may be that the password has just ended, and then the app should ask for another one.
        if answered.as_ref().is_err_and(|refusal| refusal.status() == StatusCode::FORBIDDEN) {
            self.devices.forget(&credentials.name);
            Box::pin(self.sign_in(page, call, &token, &credentials)).await?;
        }
        answered
    }

    async fn sign_in(
        &self,
        page: &Page,
        call: &Call,
        token: &Token,
        credentials: &Credentials,
    ) -> Result<Account, Refusal> {
        let Credentials { name, password } = credentials;
        let from = call.peer.addr.ip().to_canonical();
        let key = self
            .devices
            .verify((page.clients.member(), token), from, name, password)
            .await
            .map_err(refuse)?;
        Ok(Account {
            client: page.clients.of_key(&key).map_err(convert)?,
            person: Some(name.clone()),
            source: call.source(),
        })
    }
}

impl Credentials {
    /// Phones capitalize the first letter of what is typed, and add blanks to what is pasted.
    fn read(call: &Call) -> Option<Credentials> {
        let (scheme, encoded) = text(&call.parts.headers, AUTHORIZATION)?.split_once(' ')?;
        let decoded =
            BASE64.decode(encoded.trim().as_bytes()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
        let (name, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
        let [name, password] = [name, password].map(|typed| typed::bare(typed).to_ascii_lowercase());
        Some(Credentials { name: Some(spell_label(&name)).filter(|name| name::is_label(name))?, password })
    }
}

fn refuse(error: NotAdmitted) -> Refusal {
    let status = match error {
        NotAdmitted::Wrong | NotAdmitted::Suspended => StatusCode::UNAUTHORIZED,
        NotAdmitted::Limited(_) => StatusCode::TOO_MANY_REQUESTS,
        NotAdmitted::Ask(_) => StatusCode::SERVICE_UNAVAILABLE,
    };
    Refusal::new(status, error)
}

fn convert(refusal: crate::refusal::Refusal) -> Refusal {
    Refusal::new(refusal.status, refusal)
}
