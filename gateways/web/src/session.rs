//! Signing in. The cookie holds the user's key, encrypted so that every machine can read it. The cluster checks each request against that
//! key, as if it came from the command line.
//!
//! # Invariants
//! - A key is sent only where nobody else can read it, unless `--plain` says that the network is safe.
//! - Keys and cookies are never logged.
//! - No script can read the cookie, not even that of the page. So the page cannot take it along when this machine dies, and its user signs
//!   in again at the next one.

use gossamer_client::{Client, KeyInfo, Kind};
use gossamer_proto::identity::seal::Purpose;
use gossamer_proto::identity::token::{Token, TokenError};
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_queue_server::Peer;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::body::read_json;
use crate::cookie::{self, Cookie, Lifetime};
use crate::guard::is_private;
use crate::logins::device;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;
use crate::sign_outs::{Reach, SessionId};

/// A user who is signed in.
#[derive(Clone)]
pub(crate) struct Session {
    /// Acts with the rights of the key.
    pub(crate) client: Client,
    /// The key; `None` for the token of the cluster, and in a cluster without a token.
    pub(crate) key: Option<Token>,
    /// `None` in a cluster without a token.
    pub(crate) id: Option<SessionId>,
}

/// The body of a request to sign in: a key, or a password with a name or an invitation.
#[derive(Deserialize)]
struct SignIn {
    key: Option<String>,
    name: Option<String>,
    invitation: Option<String>,
    password: Option<String>,
    /// Whether the cookie is to be worthless without a [second secret](crate::second_secret).
    #[serde(default)]
    second_secret: bool,
}

/// Whether a user is signed in, and what the key may do. Fields are only ever added.
#[derive(Default, Serialize)]
struct SessionResponse {
    signed_in: bool,
    /// Whether the cluster has no token, so that the page works without a key.
    open: bool,
    name: String,
    is_owner: bool,
    /// Whether the user may change settings and alerts. The token may.
    is_administrator: bool,
    needs: Option<&'static str>,
    rights: Vec<Right>,
    /// Whether the user has signed in with a password.
    has_password: bool,
    /// Whether the user signs in at the provider.
    is_bound: bool,
    /// Whether the user has no rights until `POST /api/resume`.
    awaits_review: bool,
    /// Whether passwords may be sent on this connection.
    takes_passwords: bool,
    /// Whether this machine runs in MinIO mode.
    has_root_user: bool,
}

#[derive(Serialize)]
struct Right {
    place: String,
    read: bool,
    write: bool,
    own: bool,
}

impl Right {
    fn of((scope, rights): (String, Rights)) -> Self {
        let place = if scope == EVERYTHING { "/".to_owned() } else { scope };
        let [read, write, own] = [Rights::READ, Rights::WRITE, Rights::OWN].map(|right| rights.has(right));
        Right { place, read, write, own }
    }
}

impl Session {
    /// Whether this is the token of the cluster, or a cluster without one.
    pub(crate) fn is_owner(&self) -> bool {
        self.key.is_none()
    }

    /// Refuses everything but the token.
    pub(crate) fn check_owner(&self) -> Result<(), Refusal> {
        if self.is_owner() {
            return Ok(());
        }
        Err(Refusal::denied(
            "this requires the token of the cluster, which `gossamer token` prints on its machines",
        ))
    }

    /// Refuses everybody but the token and administrators, before a body is read. The cluster decides again.
    pub(crate) async fn check_administrator(&self) -> Result<(), Refusal> {
        if self.info().await?.is_none_or(|key| key.is_administrator) {
            return Ok(());
        }
        Err(Refusal::denied("this requires the token of the cluster, or an administrator"))
    }

    /// Returns the refusal for a request that was denied. If the reason is that the key is no longer valid, the refusal signs the user out.
    pub(crate) async fn explain(&self, denied: Refusal) -> Refusal {
        match self.info().await {
            Err(refusal) if refusal.why == RefusalKind::SignedOut => refusal,
            _ => denied,
        }
    }

    /// Refuses a key that has ended, or has these rights nowhere.
    pub(crate) async fn check_anywhere(&self, needed: Rights) -> Result<(), Refusal> {
        match self.info().await? {
            Some(key) if !key.grants.iter().any(|(_, rights)| rights.has(needed)) => {
                Err(Refusal::denied(format!("the key {} may not do this anywhere", key.name)))
            }
            _ => Ok(()),
        }
    }

    /// The key as the cluster knows it; `None` for the token.
    async fn info(&self) -> Result<Option<KeyInfo>, Refusal> {
        let Some(name) = self.key.as_ref().and_then(Token::client) else { return Ok(None) };
        let ended = || signed_out("the cluster does not know this key: it has ended");
        let key = self.client.find_holder(name).await;
        let key = key.map_err(|error| if error.kind() == Kind::Refused { ended() } else { error.into() })?;
        // Every key sees itself.
        key.map(Some).ok_or_else(ended)
    }
}

impl Page {
    /// Whether keys may be used on this connection.
    fn may_sign_in(&self, peer: Peer) -> bool {
        self.exposure.borrow().is_plain_allowed || is_private(peer)
    }

    /// How to get a connection on which keys may be used.
    fn remedy(&self) -> &'static str {
        match self.exposure.borrow().has_certificate {
            true => "use https://",
            false => {
                "`gossamer config set lan tls` turns HTTPS on; or give the machine --cert and --key, or --plain"
            }
        }
    }

    /// Refuses to take a secret or content on a connection that others can read.
    pub(crate) fn check_private(&self, peer: Peer) -> Result<(), Refusal> {
        if self.clients.token().is_none() || self.may_sign_in(peer) {
            return Ok(());
        }
        Err(Refusal::denied(format!("this connection is not encrypted: {}", self.remedy())))
    }

    /// The session of a request.
    pub(crate) async fn session(&self, call: &Call) -> Result<Session, Refusal> {
        let Some(token) = self.clients.token() else { return Ok(self.of_member()) };
        if !self.may_sign_in(call.peer) {
            let why = "this connection is not encrypted, so nobody can sign in here";
            return Err(signed_out(&format!("{why}: {}", self.remedy())));
        }
        let Cookie { key, id, purpose } = self.cookie(&token, call)?;
        if purpose == Purpose::BoundSession {
            self.check_second_secret(call, id)?;
        }
        match call.parts.uri.path() {
            "/api/session" | "/api/topics" | "/api/join" => self.sign_outs.check_briefly(Some(id)).await?,
            _ => self.sign_outs.check(Some(id)).await?,
        }
        if self.clients.token().as_ref() != Some(&token) {
            return Err(signed_out("the token was replaced; sign in again"));
        }
        Ok(Session { id: Some(id), ..self.of_key(&token, key)? })
    }

    /// The session of a key, or of the token itself.
    pub(crate) fn of_key(&self, token: &Token, key: Token) -> Result<Session, Refusal> {
        match key.client() {
            Some(_) if key.cluster() == token.cluster() => {
                Ok(Session { client: self.clients.of_key(&key)?, key: Some(key), id: None })
            }
            None if is_token(&key, token) => Ok(self.of_member()),
            None if key.cluster() == token.cluster() => {
                Err(signed_out("this token was replaced; `gossamer token` prints the current one"))
            }
            _ => Err(signed_out("this is not a key of this cluster; `gossamer key add` creates one")),
        }
    }

    pub(crate) fn of_member(&self) -> Session {
        Session { client: self.clients.member().clone(), key: None, id: None }
    }

    /// `GET /api/session`.
    pub(crate) async fn show_session(&self, call: &Call) -> Result<Response<Body>, Refusal> {
        let found = match self.session(call).await {
            Ok(session) => session.info().await.map(|info| (session, info)),
            Err(refusal) => Err(refusal),
        };
        let (takes_passwords, has_root_user) = (is_private(call.peer), self.has_root_user);
        let shown = match found {
            Ok((session, info)) => {
                let is_administrator = info.as_ref().is_none_or(|key| key.is_administrator);
                let binding = info.as_ref().and_then(|key| key.binding.clone());
                let (is_owner, info) = (session.is_owner(), info.map(|info| (info.name, info.grants)));
                let (name, grants) = info.unwrap_or_default();
                let grants = if is_owner { vec![(EVERYTHING.to_owned(), Rights::OWN)] } else { grants };
                let rights = grants.into_iter().map(Right::of).collect();
                SessionResponse {
                    signed_in: true,
                    open: self.clients.token().is_none(),
                    name,
                    is_owner,
                    is_administrator,
                    needs: None,
                    rights,
                    has_password: session.id.and_then(SessionId::login).is_some() && binding.is_none(),
                    is_bound: binding.is_some(),
                    awaits_review: binding.is_some_and(|binding| binding.awaits_review),
                    takes_passwords,
                    has_root_user,
                }
            }
            Err(refusal) if refusal.why == RefusalKind::SignedOut => {
                let needs = match self.may_sign_in(call.peer) {
                    true => "key",
                    false if self.exposure.borrow().has_certificate => "https",
                    false => "tls",
                };
                SessionResponse {
                    needs: Some(needs),
                    takes_passwords,
                    has_root_user,
                    ..SessionResponse::default()
                }
            }
            Err(refusal) => return Err(refusal),
        };
        Ok(json(&shown))
    }

    /// `POST /api/session`.
    pub(crate) async fn sign_in(&self, call: &Call, body: Sent) -> Result<Response<Body>, Refusal> {
        let Some(token) = self.clients.token() else { return Ok(status(StatusCode::NO_CONTENT)) };
        if !self.may_sign_in(call.peer) {
            let why = "this connection is not encrypted, and would show the key to the network";
            return Err(Refusal::denied(format!("{why}: {}", self.remedy())));
        }
        let asked: SignIn = read_json(body).await?;
        let (key, lifetime) = match (asked.key, asked.name, asked.invitation, asked.password) {
            (Some(key), None, None, None) => (parse_key(&key)?, Lifetime::WorkingDay),
            (None, Some(name), None, Some(password)) => {
                match self.root_key(call, &token, name.trim(), &password).await? {
                    Some(key) => (key, Lifetime::WorkingDay),
                    None => (
                        self.begin_login(call, &name, password, &device(call)).await?,
                        Lifetime::LoginSession,
                    ),
                }
            }
            (None, None, Some(invitation), Some(password)) => {
                (self.accept_invitation(call, &invitation, password).await?, Lifetime::LoginSession)
            }
            _ => {
                return Err(Refusal::invalid(
                    "give `key`, or `name` and `password`, or `invitation` and `password`",
                ));
            }
        };
        // It may have been replaced while the body arrived.
        let token = self.clients.token().unwrap_or(token);
        self.of_key(&token, key.clone())?.info().await?;
        let purpose = if asked.second_secret { Purpose::BoundSession } else { Purpose::Session };
        self.set_cookie(call, &token, &key, purpose, lifetime)
    }

    /// `DELETE /api/session`. The cookie is enough for that. The status is 202 if other machines do not know yet.
    pub(crate) async fn sign_out(&self, call: &Call) -> Result<Response<Body>, Refusal> {
        let Some(token) = self.clients.token() else { return Ok(status(StatusCode::NO_CONTENT)) };
        let mut response = status(StatusCode::NO_CONTENT);
        if let Ok(cookie) = self.cookie(&token, call)
            && let Reach::Here = self.sign_outs.add(cookie.id).await?
        {
            response = status(StatusCode::ACCEPTED);
        }
        Ok(cookie::cleared(response, &token, call))
    }
}

/// Whether `given` is the token itself.
pub(crate) fn is_token(given: &Token, token: &Token) -> bool {
    // Hashes are compared in constant time.
    let proof = |token: &Token| blake3::Hash::from(token.key("gossamer 2026-12 comparison of tokens"));
    given.client().is_none() && proof(given) == proof(token)
}

pub(crate) fn signed_out(why: &str) -> Refusal {
    Refusal::new(RefusalKind::SignedOut, why)
}

fn parse_key(typed: &str) -> Result<Token, Refusal> {
    typed.parse().map_err(|error| {
        Refusal::invalid(match error {
            TokenError::Checksum => "this key contains a typo",
            TokenError::Long => "this key is too long",
            _ => "this is not a complete key, which looks like NAME@CLUSTER.LETTERS-AND-DIGITS. With a password, give your name, too",
        })
    })
}
