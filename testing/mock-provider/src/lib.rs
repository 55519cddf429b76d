//! An OpenID Connect provider on loopback, for tests. It makes mistakes on request, and has no sign-in page: the test says who signs in.
//!
//! It is strict where a client could be careless: a code and a refresh token work once, and it checks the client's secret and PKCE.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use data_encoding::{BASE64, BASE64URL_NOPAD};
use gossamer_world::clock::{Clock, System};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use parking_lot::{Mutex, MutexGuard};
use ring::signature::{Ed25519KeyPair, KeyPair};
use ring::{digest, hmac};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

/// The id of its only client.
pub const CLIENT_ID: &str = "files";
/// The secret of that client.
pub const CLIENT_SECRET: &str = "the-secret-of-the-client";

/// The secret of that client while [`State::is_glewlwyd`] is set. Percent-encoding changes it.
pub const BASE64_SECRET: &str = "the+secret/of+the+client=";

/// What it gets wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// ID tokens name another issuer.
    Issuer,
    /// ID tokens are for another client.
    Audience,
    /// ID tokens have another nonce.
    Nonce,
    /// ID tokens are signed with a key that it does not publish.
    Signature,
    /// ID tokens are signed with the client's secret.
    SymmetricSignature,
    /// ID tokens are not signed.
    NoSignature,
    /// ID tokens have expired an hour before they were issued.
    Expiry,
    /// Userinfo is about somebody else.
    Subject,
    /// It refuses the client's secret.
    Secret,
    /// It does not allow the client to redeem codes.
    NoCodeFlow,
    /// It issues no refresh tokens.
    NoRefreshToken,
    /// Userinfo has a full name instead of a user name.
    NoUserName,
    /// It refuses the next refresh token, which stays valid.
    OneRefusal,
    /// It closes every connection without an answer.
    Down,
}

/// What a test changes while it runs.
#[derive(Default)]
pub struct State {
    /// The accounts that are enabled, by subject, with their groups. Only userinfo has those.
    pub accounts: BTreeMap<&'static str, Vec<&'static str>>,
    /// Its present mistake.
    pub fault: Option<Fault>,
    /// How far its clock is ahead, in seconds.
    pub ahead_s: i64,
    /// It answers a refresh token with an empty 400 whatever is wrong, and a code with 403. Its client has [`BASE64_SECRET`].
    pub is_glewlwyd: bool,
    /// Number of requests with a refresh token so far.
    pub refreshes: u64,
    issuer: String,
    /// The codes and refresh tokens that have not been used.
    grants: BTreeMap<String, Grant>,
    issued: u64,
}

#[derive(Clone)]
struct Grant {
    subject: &'static str,
    /// The parameters of the sign-in.
    asked: BTreeMap<String, String>,
}

/// A running provider. Dropping it closes its port.
pub struct MockProvider {
    state: Arc<Mutex<State>>,
    _server: AbortOnDropHandle<()>,
}

impl MockProvider {
    /// Listens at a free port.
    pub async fn start() -> io::Result<MockProvider> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let state = Arc::new(Mutex::new(State {
            issuer: format!("http://{}", listener.local_addr()?),
            ..State::default()
        }));
        let shared = state.clone();
        let server = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                if shared.lock().fault != Some(Fault::Down) {
                    let state = shared.clone();
                    let service = service_fn(move |request| answer(state.clone(), request));
                    tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
                }
            }
        });
        Ok(MockProvider { state, _server: AbortOnDropHandle::new(server) })
    }

    /// Its URL.
    pub fn issuer(&self) -> String {
        self.state().issuer.clone()
    }

    /// Locks what it knows.
    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Lets somebody sign in at the URL to which a browser was sent. Returns the code and the `state` with which that comes back.
    pub fn sign_in(&self, url: &str, subject: &'static str) -> (String, String) {
        let asked = parse_form(url.split_once('?').unwrap().1.as_bytes());
        let state = asked["state"].clone();
        (self.state().issue(Grant { subject, asked }), state)
    }
}

async fn answer(
    state: Arc<Mutex<State>>,
    request: Request<Incoming>,
) -> hyper::Result<Response<Full<Bytes>>> {
    let (head, body) = request.into_parts();
    let form = parse_form(&body.collect().await?.to_bytes());
    let authorization =
        head.headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let mut state = state.lock();
    let answer = match head.uri.path() {
        "/.well-known/openid-configuration" => Ok(state.describe()),
        "/keys" => {
            let public = BASE64URL_NOPAD.encode(make_key(1).public_key().as_ref());
            Ok(json!({ "keys": [{ "kty": "OKP", "crv": "Ed25519", "use": "sig", "x": public }] }))
        }
        "/token" => state.redeem(authorization, &form),
        "/userinfo" => state.describe_account(authorization),
        _ => Err("not_found"),
    };
    let is_refresh = form.contains_key("refresh_token");
    state.refreshes += u64::from(is_refresh);
    let describe = |error: &str| json!({ "error": error }).to_string();
    let (status, body) = match answer {
        Ok(body) => (200, body.to_string()),
        Err(error) if !state.is_glewlwyd => (400, describe(error)),
        Err(_) if is_refresh => (400, String::new()),
        Err("invalid_client") => (403, describe("unauthorized_client")),
        Err(_) => (403, describe("invalid_code")),
    };
    Ok(Response::builder().status(status).header(CONTENT_TYPE, "application/json").body(body.into()).unwrap())
}

impl State {
    fn describe(&self) -> Value {
        let issuer = &self.issuer;
        json!({
            "issuer": issuer,
            "authorization_endpoint": format!("{issuer}/authorize"),
            "token_endpoint": format!("{issuer}/token"),
            "userinfo_endpoint": format!("{issuer}/userinfo"),
            "jwks_uri": format!("{issuer}/keys"),
            "scopes_supported": ["openid", "profile", "groups", "offline_access"],
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["EdDSA", "HS256", "none"],
        })
    }

    fn issue(&mut self, grant: Grant) -> String {
        self.issued += 1;
        let secret = format!("grant-{}", self.issued);
        self.grants.insert(secret.clone(), grant);
        secret
    }

    fn redeem(
        &mut self,
        authorization: &str,
        form: &BTreeMap<String, String>,
    ) -> Result<Value, &'static str> {
        let client_secret = if self.is_glewlwyd { BASE64_SECRET } else { CLIENT_SECRET };
        let expected = format!("Basic {}", BASE64.encode(format!("{CLIENT_ID}:{client_secret}").as_bytes()));
        if authorization != expected || self.fault == Some(Fault::Secret) {
            return Err("invalid_client");
        }
        if form.contains_key("code") && self.fault == Some(Fault::NoCodeFlow) {
            return Err("unauthorized_client");
        }
        if form.contains_key("refresh_token") && self.fault == Some(Fault::OneRefusal) {
            self.fault = None;
            return Err("invalid_grant");
        }
        let secret = form.get("code").or_else(|| form.get("refresh_token")).ok_or("invalid_request")?;
        let grant = self
            .grants
            .remove(secret)
            .filter(|grant| self.accounts.contains_key(grant.subject))
            .ok_or("invalid_grant")?;
        if form.contains_key("code") {
            let challenge = BASE64URL_NOPAD
                .encode(digest::digest(&digest::SHA256, form["code_verifier"].as_bytes()).as_ref());
            if challenge != grant.asked["code_challenge"]
                || form["redirect_uri"] != grant.asked["redirect_uri"]
            {
                return Err("invalid_grant");
            }
        }
        let mut tokens = json!({ "token_type": "Bearer", "access_token": grant.subject, "id_token": self.make_id_token(&grant) });
        if grant.asked["scope"].contains("offline_access") && self.fault != Some(Fault::NoRefreshToken) {
            tokens["refresh_token"] = self.issue(grant).into();
        }
        Ok(tokens)
    }

    fn describe_account(&self, authorization: &str) -> Result<Value, &'static str> {
        let subject = authorization.trim_start_matches("Bearer ");
        let groups = self.accounts.get(subject).ok_or("invalid_token")?;
        if self.fault == Some(Fault::NoUserName) {
            return Ok(json!({ "sub": subject, "name": "Zoë Smith", "groups": groups }));
        }
        Ok(
            json!({ "sub": self.garble(Fault::Subject, subject), "preferred_username": subject, "groups": groups }),
        )
    }

    fn make_id_token(&self, grant: &Grant) -> String {
        let now_s = (System.unix_ms() / 1000).cast_signed() + self.ahead_s;
        let claims = json!({
            "iss": self.garble(Fault::Issuer, &self.issuer),
            "aud": self.garble(Fault::Audience, CLIENT_ID),
            "nonce": self.garble(Fault::Nonce, &grant.asked["nonce"]),
            "sub": grant.subject,
            "iat": now_s,
            "exp": if self.fault == Some(Fault::Expiry) { now_s - 3600 } else { now_s + 3600 },
        });
        let algorithm = match self.fault {
            Some(Fault::SymmetricSignature) => "HS256",
            Some(Fault::NoSignature) => "none",
            _ => "EdDSA",
        };
        let signed = [json!({ "alg": algorithm }), claims]
            .map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes()))
            .join(".");
        let signature = match self.fault {
            Some(Fault::SymmetricSignature) => {
                hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, CLIENT_SECRET.as_bytes()), signed.as_bytes())
                    .as_ref()
                    .to_vec()
            }
            Some(Fault::NoSignature) => Vec::new(),
            Some(Fault::Signature) => make_key(2).sign(signed.as_bytes()).as_ref().to_vec(),
            _ => make_key(1).sign(signed.as_bytes()).as_ref().to_vec(),
        };
        format!("{signed}.{}", BASE64URL_NOPAD.encode(&signature))
    }

    /// Returns another text while it has this fault.
    fn garble(&self, fault: Fault, text: &str) -> String {
        if self.fault == Some(fault) { format!("{text}/other") } else { text.to_owned() }
    }
}

fn make_key(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}

fn parse_form(encoded: &[u8]) -> BTreeMap<String, String> {
    form_urlencoded::parse(encoded).into_owned().collect()
}
