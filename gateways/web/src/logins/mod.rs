//! Signing in with a password, and the login sessions that come of it (ADR 62).
//!
//! # Layout
//! - this file: sessions and changes of passwords; `invitations`: how people get a password
//! - `passwords`: hashes them; `failures`: limits guessing; `devices`: the generated passwords of WebDAV
//! - `provider`: signing in with OpenID Connect instead
//!
//! # Invariants
//! - A password is taken only over TLS or loopback, even on a trusted network: people use the same one elsewhere.
//!   The root user of MinIO mode is no person, and signs in wherever a key may.
//! - Without the password, a session can neither begin another one nor change the password.

mod devices;
mod failures;
mod invitations;
mod passwords;
pub(crate) mod provider;

use gossamer_actions::text::spelling::spell_label;
use gossamer_client::Login;
use gossamer_client::logins::ChildId;
use gossamer_proto::identity::token::Token;
use gossamer_proto::input::typed;
use gossamer_proto::rights::is_id;
use gossamer_proto::transport::channel::Body;
use hyper::header::USER_AGENT;
use hyper::{Response, StatusCode};
use serde::Deserialize;

pub(crate) use self::devices::{Devices, NotAdmitted};
use self::failures::Attempt;
pub(crate) use self::passwords::Passwords;
use crate::answer::{json, status};
use crate::guard::{is_private, text};
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;
use crate::session::{Session, signed_out};
use crate::sign_outs::SessionId;

/// Words in `User-Agent`, and what they stand for. Each browser and system also names some of the later ones.
const BROWSERS: &[(&str, &str)] =
    &[("Edg", "Edge"), ("Firefox", "Firefox"), ("Chrome", "Chrome"), ("Safari", "Safari")];
const SYSTEMS: &[(&str, &str)] = &[
    ("Android", "Android"),
    ("like Mac", "iOS"),
    ("Mac", "macOS"),
    ("Windows", "Windows"),
    ("Linux", "Linux"),
];

#[derive(Deserialize)]
pub(crate) struct NewSessionRequest {
    password: String,
}

#[derive(Deserialize)]
pub(crate) struct NewPasswordRequest {
    current: String,
    new: String,
}

impl Page {
    /// The key of MinIO mode's root user, if these are its credentials. `None` if they may be those of a person.
    pub(crate) async fn root_key(
        &self,
        call: &Call,
        token: &Token,
        id: &str,
        secret: &str,
    ) -> Result<Option<Token>, Refusal> {
        let (member, wrong) = (self.clients.member(), || signed_out("the user or the password is wrong"));
        let login = if is_id(id) { member.look_up_login(id).await? } else { None };
        let Some(login) = login.filter(Login::is_salted) else {
            return if self.has_root_user && !is_private(call.peer) { Err(wrong()) } else { Ok(None) };
        };
        let key = login.key(token).map_err(|_| wrong())?;
        if self.passwords.verify_secret(attempt(call, &key), &login, secret)? {
            return Ok(Some(key));
        }
        // A person may have the same name.
        member.password_hash(id).await?.map(|_| None).ok_or_else(wrong)
    }

    /// Verifies a password, and returns the key of a new login session.
    pub(crate) async fn begin_login(
        &self,
        call: &Call,
        name: &str,
        password: String,
        device: &str,
    ) -> Result<Token, Refusal> {
        check_takes_passwords(call)?;
        let wrong = || {
            signed_out(
                "the name or the password is wrong. If you have forgotten it, ask for a new invitation",
            )
        };
        // Phones capitalize the first letter, also of a name that is valid otherwise.
        let key = self.new_key(&spell_label(&typed::bare(name).to_ascii_lowercase())).map_err(|_| wrong())?;
        let member = self.clients.member();
        let checked =
            self.passwords.verify(member, attempt(call, &key), password).await?.ok_or_else(wrong)?;
        member.begin_session(&key, checked, device).await?;
        self.clients.until_known(&key).await;
        Ok(key)
    }

    /// `POST /api/sessions`: a session for `gossamer login`, which cannot recognize the cluster by a password.
    pub(crate) async fn begin_for_command_line(
        &self,
        call: &Call,
        session: &Session,
        request: NewSessionRequest,
    ) -> Result<Response<Body>, Refusal> {
        let name = own_key(session)?.client().unwrap_or_default();
        let key = self
            .begin_login(call, name, request.password, &format!("gossamer, made in {}", device(call)))
            .await?;
        Ok(json(&serde_json::json!({ "key": key.to_string() })))
    }

    /// `PUT /api/password`.
    pub(crate) async fn change_password(
        &self,
        call: &Call,
        session: &Session,
        request: NewPasswordRequest,
    ) -> Result<Response<Body>, Refusal> {
        check_takes_passwords(call)?;
        let (own, member) = (own_key(session)?, self.clients.member());
        let checked = self.passwords.verify(member, attempt(call, own), request.current).await?;
        let checked = checked.ok_or_else(|| Refusal::denied("the current password is wrong"))?;
        member.change_password(own, checked, self.passwords.hash(request.new).await?).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }

    /// `GET /api/sessions`.
    pub(crate) async fn logins(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        let own = session.id.and_then(SessionId::login);
        Ok(json(&session.client.children().await?.iter().map(|child| child.json(own)).collect::<Vec<_>>()))
    }

    /// `DELETE /api/sessions/ID`.
    pub(crate) async fn end_login(&self, session: &Session, id: &str) -> Result<Response<Body>, Refusal> {
        let id = id.parse::<ChildId>().map_err(|error| Refusal::invalid(error.to_string()))?;
        let child =
            session.client.child(id).await?.ok_or_else(|| Refusal::missing("it has ended already"))?;
        // A session that ended itself would lose its connection before the answer.
        let is_own = session.id.and_then(SessionId::login) == Some(id);
        let client = if is_own { self.clients.member() } else { &session.client };
        client.end_children(&child.name, &[id]).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }
}

/// Describes the browser, so that people recognize their sessions.
pub(crate) fn device(call: &Call) -> String {
    let agent = text(&call.parts.headers, USER_AGENT).unwrap_or_default();
    let find = |known: &[(&str, &'static str)]| {
        known.iter().find(|(word, _)| agent.contains(word)).map(|(_, name)| *name)
    };
    let system = find(SYSTEMS).map(|system| format!(" on {system}")).unwrap_or_default();
    format!("{}{system} at {}", find(BROWSERS).unwrap_or("a program"), call.peer.addr.ip().to_canonical())
}

fn attempt(call: &Call, key: &Token) -> Attempt {
    Attempt { from: call.peer.addr.ip().to_canonical(), name: key.client().unwrap_or_default().to_owned() }
}

fn own_key(session: &Session) -> Result<&Token, Refusal> {
    session.key.as_ref().ok_or_else(|| {
        Refusal::invalid("the token has no password; `gossamer invite NAME --own /` gives you one")
    })
}

fn check_takes_passwords(call: &Call) -> Result<(), Refusal> {
    if is_private(call.peer) {
        return Ok(());
    }
    Err(Refusal::denied("this connection is not encrypted, and passwords need that: use https://"))
}
