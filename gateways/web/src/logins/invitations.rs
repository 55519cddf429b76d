//! Makes, checks and accepts invitations.

use gossamer_actions::rights::{Home, TypedRights, spell_group};
use gossamer_client::Kind;
use gossamer_client::logins::{InvitationLink, SignInMethod};
use gossamer_client::provider::Provider;
use gossamer_proto::identity::token::Token;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::{attempt, check_takes_passwords, device};
use crate::answer::{json, status};
use crate::opened::OpenedHost;
use crate::page::Page;
use crate::qr::Qr;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;
use crate::session::Session;

#[derive(Deserialize)]
pub(crate) struct InviteRequest {
    name: String,
    #[serde(flatten)]
    rights: TypedRights,
    #[serde(default)]
    groups: Vec<String>,
    /// The person gets a private folder.
    #[serde(default)]
    home: bool,
    /// It is for a key that exists.
    #[serde(default)]
    reset: bool,
    /// The person signs in at the provider, and chooses no password.
    #[serde(default)]
    provider: bool,
}

#[derive(Serialize)]
struct InviteResponse {
    #[serde(flatten)]
    link: InvitationLink,
    #[serde(flatten)]
    code: Qr,
    /// About the private folder.
    notes: Vec<String>,
}

#[derive(Deserialize)]
pub(crate) struct CheckRequest {
    invitation: String,
}

impl Page {
    /// `POST /api/invitations`.
    pub(crate) async fn invite(
        &self,
        call: &Call,
        session: &Session,
        request: InviteRequest,
    ) -> Result<Response<Body>, Refusal> {
        let InviteRequest { name, rights, groups, home, reset, provider } = request;
        let mut grants = Box::pin(rights.resolve(&session.client)).await?;
        let groups: Vec<String> = groups.iter().map(|typed| spell_group(typed)).collect();
        if reset != (grants.is_empty() && groups.is_empty() && !home) {
            return Err(Refusal::invalid(
                "a new person needs rights, and the reset of a password takes none",
            ));
        }
        let invitation = self.new_key(&name)?;
        let endpoints = OpenedHost::of(call).prefer(session.client.endpoints().await?);
        let stored = if provider { Box::pin(Provider(&session.client).read()).await? } else { None };
        let link = InvitationLink::new(&endpoints, &invitation, stored.as_ref());
        let code = Qr::of(&link.url)?;
        // If the name is taken, that is the better message.
        let wants_home = home && session.client.find_holder(&name).await?.is_none();
        let home = if wants_home { Some(Box::pin(Home::find(&session.client, &name)).await?) } else { None };
        if let Some(home) = &home {
            home.add_grant(&mut grants);
        }
        let method = if provider { SignInMethod::Provider } else { SignInMethod::Password };
        let invited = match reset {
            true => Box::pin(session.client.invite_again(&invitation, method)).await,
            false => Box::pin(session.client.invite_new(&invitation, &grants, &groups, method)).await,
        };
        if invited.as_ref().is_err_and(|error| error.kind() == Kind::Condition) {
            let why =
                format!("there is a key {name} already; choose another name, or invite from that key's row");
            return Err(Refusal::new(RefusalKind::Exists, why));
        }
        invited?;
        let notes = match home {
            Some(home) => Box::pin(home.make(&session.client)).await,
            None => Vec::new(),
        };
        Ok(json(&InviteResponse { link, code, notes }))
    }

    /// `POST /api/invitations/check`, for anybody. It spares people choosing a password in vain, and says if they are to sign in at the
    /// provider instead.
    pub(crate) async fn check_invitation(
        &self,
        call: &Call,
        request: &CheckRequest,
    ) -> Result<Response<Body>, Refusal> {
        match self.valid_invitation(call, &request.invitation).await {
            Err(refusal) if refusal.why == RefusalKind::Exists => {
                Ok(json(&serde_json::json!({ "provider": true })))
            }
            checked => checked.map(|_| status(StatusCode::NO_CONTENT)),
        }
    }

    /// Returns the key of the new login session.
    pub(crate) async fn accept_invitation(
        &self,
        call: &Call,
        invitation: &str,
        password: String,
    ) -> Result<Token, Refusal> {
        // This comes first, so that strangers cannot keep the machine hashing.
        let invitation = self.valid_invitation(call, invitation).await?;
        let hash = self.passwords.hash(password).await?;
        let key = self.clients.member().accept_invitation(&invitation, hash, &device(call)).await?;
        self.passwords.note_success(attempt(call, &key));
        self.clients.until_known(&key).await;
        Ok(key)
    }

    async fn valid_invitation(&self, call: &Call, text: &str) -> Result<Token, Refusal> {
        check_takes_passwords(call)?;
        let invitation = text.parse::<Token>().ok().filter(|invitation| invitation.client().is_some());
        let invitation = invitation.ok_or_else(|| {
            Refusal::invalid("this link is incomplete or contains a typo; copy all of it again")
        })?;
        if invitation.cluster() != self.token_for_keys()?.cluster() {
            return Err(Refusal::denied("this invitation is for another cluster"));
        }
        self.clients.member().check_invitation(&invitation).await?;
        Ok(invitation)
    }
}
