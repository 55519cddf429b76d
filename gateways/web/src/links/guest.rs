//! `/share/KEY/…`, for anybody: admits a guest by the secret in the address.

use gossamer_client::KeyInfo;
use gossamer_client::link::{Link, OpenLink};
use gossamer_client::logins::PasswordHash;
use gossamer_proto::identity::token::Token;
use gossamer_proto::name::is_folder;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use hyper::header::{HeaderValue, LOCATION};
use hyper::{Response, StatusCode};

use super::inbox::Inbox;
use super::password::{Destination, Gate};
use super::reading;
use crate::answer::status;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;
use crate::session::Session;

/// Somebody who knows the secret of a link.
pub(super) struct Guest {
    /// Acts with the key of the link.
    pub(super) session: Session,
    pub(super) info: KeyInfo,
    password: Option<PasswordHash>,
}

pub(crate) async fn follow(page: &Page, call: &Call, body: Sent) -> Result<Response<Body>, Refusal> {
    let path = call.parts.uri.path();
    let Some((link, token)) = Link::of_path(path).zip(page.clients.token()) else {
        // Programs for messages drop a slash at the end of a link.
        let is_cut = Link::of_path(&format!("{path}/")).is_some_and(|link| link.name.is_empty());
        let last = path.rsplit('/').next().filter(|_| is_cut).ok_or_else(incomplete)?;
        return redirect(&format!("./{last}/"));
    };
    let guest = Guest::admit(page, &token, &link).await?;
    if let Some(password) = &guest.password {
        let gate = Gate::new(page, call, &token, &link, guest.find_destination(&link))?;
        if !gate.is_passed() || gate.is_form_sent() {
            return gate.ask(password, body).await;
        }
    }
    match &guest.info.link {
        _ if !guest.info.withheld.is_empty() => Err(suspended()),
        Some(terms) if terms.is_suspended => Err(suspended()),
        Some(terms) if terms.limit.is_some() => {
            Inbox::new(page, &guest)?.answer(call, &link.name, body).await
        }
        _ => reading::answer(page, call, &guest, &link.name).await,
    }
}

impl Guest {
    async fn admit(page: &Page, token: &Token, link: &Link) -> Result<Guest, Refusal> {
        if link.is_guarded() {
            let found = OpenLink::find(page.clients.member(), token, link).await?;
            let OpenLink { key, info, password } =
                found.filter(|it| !it.info.grants.is_empty()).ok_or_else(ended)?;
            return Ok(Guest { session: page.of_key(token, key)?, info, password });
        }
        let session = page.of_key(token, link.key(token).map_err(|_| incomplete())?)?;
        let keys = session.client.keys().await.map_err(|error| for_guest(error.into()))?;
        let is_own =
            |key: &KeyInfo| key.name == link.key_name && !key.grants.is_empty() && key.link.is_none();
        Ok(Guest { session, info: keys.into_iter().find(is_own).ok_or_else(ended)?, password: None })
    }

    /// The address of a link with a password has no name until the guest has followed it.
    fn find_destination(&self, link: &Link) -> Destination {
        let is_file = match link.name.as_str() {
            "" => self.info.grants.iter().all(|(scope, _)| !is_folder(scope)),
            name => !is_folder(name),
        };
        if is_file { Destination::File } else { Destination::Folder }
    }
}

pub(super) fn redirect(to: &str) -> Result<Response<Body>, Refusal> {
    let mut response = status(StatusCode::FOUND);
    response
        .headers_mut()
        .insert(LOCATION, HeaderValue::from_bytes(to.as_bytes()).map_err(|_| incomplete())?);
    Ok(response)
}

/// A refusal in words for somebody who knows nothing of keys.
pub(super) fn for_guest(refusal: Refusal) -> Refusal {
    match refusal.why {
        // A file without a thumbnail says nothing against the link.
        RefusalKind::Invalid if refusal.status != StatusCode::UNSUPPORTED_MEDIA_TYPE => incomplete(),
        RefusalKind::Denied => ended(),
        RefusalKind::Missing => gone(),
        _ => refusal,
    }
}

pub(super) fn incomplete() -> Refusal {
    Refusal::missing("This link is incomplete. Ask for another one.")
}

pub(super) fn gone() -> Refusal {
    Refusal::missing("What this link leads to is no longer there.")
}

fn suspended() -> Refusal {
    Refusal::missing("This link is suspended: whoever made it lacks the rights for now. Ask them about it.")
}

pub(super) fn ended() -> Refusal {
    Refusal::missing("This link has ended. Ask for another one.")
}
