//! Signing in at the cluster's OpenID Connect provider (ADR 151). The leader talks to the provider; this ties a sign-in to one browser.
//!
//! The page keeps a sealed ticket while the browser is at the provider, and sends it back with the code. So any machine can finish.
//!
//! # Invariants
//! - A code is redeemed only with the ticket whose `state` it came with, so nobody can slip a browser the code of another account.
//! - The callback changes nothing: only the page's own script can finish a sign-in.

use std::time::Duration;

use gossamer_client::provider::Provider;
use gossamer_proto::hex;
use gossamer_proto::identity::seal::{Purpose, Unopened};
use gossamer_proto::identity::token::Token;
use gossamer_proto::serving::http::set_header;
use gossamer_proto::serving::turns::Turns;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{BeginSignIn, FinishSignIn};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::device;
use crate::answer::{json, status};
use crate::cookie::Lifetime;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;
use crate::session::Session;

/// How long a person may take at the provider, in milliseconds.
const TICKET_LIFETIME_MS: u64 = 10 * 60 * 1000;
/// Maximum number of sign-ins for which this machine has the leader ask the provider at a time. Strangers can begin them.
const MAX_SIGN_INS: usize = 8;
/// How long further ones wait.
const TURN_TIMEOUT: Duration = Duration::from_secs(10);

/// What the new session is for.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Target {
    #[default]
    Browser,
    CommandLine,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BeginRequest {
    #[serde(default)]
    target: Target,
    /// Binds the invited person to the account.
    invitation: Option<String>,
}

#[derive(Deserialize)]
pub(crate) struct FinishRequest {
    ticket: String,
    state: String,
    code: String,
}

#[derive(Serialize, Deserialize)]
struct Ticket {
    state: String,
    nonce: String,
    verifier: String,
    target: Target,
    invitation: Option<String>,
}

/// The sign-ins that one machine passes on.
pub(crate) struct SingleSignOn {
    turns: Turns,
}

impl SingleSignOn {
    pub(crate) fn new() -> Self {
        SingleSignOn { turns: Turns::new(MAX_SIGN_INS, TURN_TIMEOUT) }
    }

    /// `POST /api/sign-in`.
    pub(crate) async fn begin(
        &self,
        page: &Page,
        call: &Call,
        request: BeginRequest,
    ) -> Result<Response<Body>, Refusal> {
        page.check_private(call.peer)?;
        let token = page.token_for_keys()?;
        let _turn = self.turns.take(call.source()).await?;
        let draw = || hex(&[page.world.random.id(), page.world.random.id()].concat());
        let BeginRequest { target, invitation } = request;
        let ticket = Ticket { state: draw(), nonce: draw(), verifier: draw(), target, invitation };
        let begin = BeginSignIn {
            state: ticket.state.clone(),
            nonce: ticket.nonce.clone(),
            verifier: ticket.verifier.clone(),
            // A key outlives the browser, and an invitation must not go to whoever has used that last.
            is_fresh: target == Target::CommandLine || ticket.invitation.is_some(),
        };
        let url = Provider(page.clients.member()).begin_sign_in(begin).await?;
        let ticket = page.seals.seal(Some(&token), Purpose::SignIn, ticket, TICKET_LIFETIME_MS);
        Ok(json(&serde_json::json!({ "url": url, "ticket": ticket })))
    }

    /// `PUT /api/sign-in`. It answers as `POST /api/session` does, or with a key for the command line.
    pub(crate) async fn finish(
        &self,
        page: &Page,
        call: &Call,
        request: FinishRequest,
    ) -> Result<Response<Body>, Refusal> {
        page.check_private(call.peer)?;
        let ticket = match page.seals.open::<Ticket>(
            Some(&page.token_for_keys()?),
            Purpose::SignIn,
            &request.ticket,
        ) {
            // Hashes are compared in constant time.
            Ok(ticket) if blake3::hash(ticket.state.as_bytes()) == blake3::hash(request.state.as_bytes()) => {
                ticket
            }
            Err(Unopened::Expired) => {
                return Err(Refusal::denied("this sign-in has taken over ten minutes; sign in again"));
            }
            _ => {
                return Err(Refusal::denied(
                    "this is not the sign-in that this browser has begun; sign in again",
                ));
            }
        };
        let _turn = self.turns.take(call.source()).await?;
        let device = match ticket.target {
            Target::Browser => device(call),
            Target::CommandLine => format!("gossamer, made in {}", device(call)),
        };
        let finish = FinishSignIn {
            code: request.code,
            nonce: ticket.nonce,
            verifier: ticket.verifier,
            device,
            invitation: ticket.invitation.unwrap_or_default(),
        };
        let key = Provider(page.clients.member()).finish_sign_in(finish).await?;
        let key: Token = key.parse().map_err(|_| Refusal::invalid("the leader has sent no key"))?;
        page.clients.until_known(&key).await;
        match ticket.target {
            Target::Browser => page.set_cookie(
                call,
                &page.token_for_keys()?,
                &key,
                Purpose::BoundSession,
                Lifetime::LoginSession,
            ),
            Target::CommandLine => Ok(json(&serde_json::json!({ "key": key.to_string() }))),
        }
    }
}

/// `GET /api/provider`, for anybody: what the form needs for its button, or null.
pub(crate) async fn show(page: &Page) -> Result<Response<Body>, Refusal> {
    let provider = Provider(page.clients.member()).read().await?;
    Ok(json(
        &provider.map(|provider| serde_json::json!({ "issuer": provider.issuer, "page": provider.page_url })),
    ))
}

/// `GET /sign-in/callback`: hands the provider's answer to the page's script.
pub(crate) fn pass_to_page(call: &Call) -> Response<Body> {
    let mut response = status(StatusCode::SEE_OTHER);
    let query = call.parts.uri.query().unwrap_or_default();
    set_header(response.headers_mut(), "location", &format!("../#/sign-in/?{query}"));
    response
}

/// `GET /api/subscriptions`: the hooks and mirrors, for the review.
pub(crate) async fn list_subscriptions(session: &Session) -> Result<Response<Body>, Refusal> {
    let describe = |one: gossamer_client::Subscription| {
        let (kind, target) = match one.target {
            gossamer_client::Target::Hook { url } => ("hook", url),
            gossamer_client::Target::Mirror { cluster, prefix } => ("mirror", format!("{cluster}:{prefix}")),
        };
        serde_json::json!({ "id": one.number, "kind": kind, "prefix": one.prefix, "target": target })
    };
    Ok(json(&session.client.subscriptions().await?.into_iter().map(describe).collect::<Vec<_>>()))
}

/// `DELETE /api/subscriptions/ID`.
pub(crate) async fn end_subscription(session: &Session, id: &str) -> Result<Response<Body>, Refusal> {
    let all = session.client.subscriptions().await?;
    let found = all.iter().find(|one| id.parse::<u64>() == Ok(one.number));
    session.client.unsubscribe(found.ok_or_else(|| Refusal::missing("it has ended already"))?).await?;
    Ok(status(StatusCode::NO_CONTENT))
}

/// `POST /api/resume`.
pub(crate) async fn resume(session: &Session) -> Result<Response<Body>, Refusal> {
    let name = session.key.as_ref().and_then(Token::client).unwrap_or_default();
    Provider(&session.client).resume(name).await?;
    Ok(status(StatusCode::NO_CONTENT))
}
