//! Signs people in at the provider, for the web UI.
//!
//! # Invariants
//! - An account that is refused costs no write.
//! - Once a code is redeemed, the answer is final, because the code would not work again.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_oidc::{Attempt, Identity, Prompt};
use gossamer_proto::identity::token::Token;
use gossamer_proto::limits::RPC;
use gossamer_proto::login::DEVICE_BYTES;
use gossamer_proto::name::LABEL_BYTES;
use gossamer_proto::provider::MAX_NAME_BYTES;
use gossamer_proto::v1::provider_change::Kind;
use gossamer_proto::v1::{self, Code, outcome};
use gossamer_proto::{hex, link};

use super::{ask_briefly, propose};
use crate::lead::Lead;
use crate::lead::clock::median_ms;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::provider::{BoundPeople, Refusal, plan_sign_in};

/// Random bytes at the end of a new person's name. Policies trust names, so nobody must be able to choose one at the provider.
const SUFFIX_BYTES: usize = 2;
/// How often a sign-in is planned and proposed. An entry of the log adds only one key, and a drawn name may be taken.
const MAX_ROUNDS: usize = 8;

/// Answers with the URL at which a browser signs in.
pub(in crate::lead) async fn begin(lead: &Lead, task: v1::BeginSignIn) -> Answer {
    let stored = match read_provider(lead).await {
        Ok(stored) => stored,
        Err(answer) => return *answer,
    };
    let attempt = Attempt { nonce: &task.nonce, verifier: &task.verifier };
    let prompt = if task.is_fresh { Prompt::Always } else { Prompt::IfNeeded };
    let asking = async {
        lead.provider_senders.discover(&stored).await?.make_sign_in_url(&task.state, attempt, prompt)
    };
    match ask_briefly(&stored, Box::pin(asking)).await {
        Ok(url) => Answer::Done(outcome::Kind::SignInBegun(v1::SignInBegun { url })),
        Err(answer) => *answer,
    }
}

/// Answers with the key of a new session.
pub(in crate::lead) async fn finish(lead: &Lead, task: v1::FinishSignIn, term: u64) -> Answer {
    match Box::pin(begin_session(lead, &task, term)).await {
        Ok(session) => {
            Answer::Done(outcome::Kind::SignInFinished(v1::SignInFinished { key: session.to_string() }))
        }
        Err(answer) => *answer,
    }
}

async fn begin_session(lead: &Lead, task: &v1::FinishSignIn, term: u64) -> Result<Token, Box<Answer>> {
    let stored = read_provider(lead).await?;
    let invitation = (!task.invitation.is_empty()).then(|| task.invitation.parse::<Token>()).transpose();
    let invitation = invitation.map_err(|_| definite(Code::Invalid, Refusal::Invitation))?;
    let now_ms = median_ms(lead, lead.node.world.clock.unix_ms()).await;
    let now_ms = now_ms.ok_or_else(|| unavailable("the clocks of most voters are not known"))?;
    let attempt = Attempt { nonce: &task.nonce, verifier: &task.verifier };
    let asking = async {
        lead.provider_senders.discover(&stored).await?.redeem_code(&task.code, attempt, now_ms).await
    };
    let identity = ask_briefly(&stored, Box::pin(asking)).await?;
    let arrival = Arrival { stored: &stored, identity, invitation, device: &task.device };
    for _ in 0..MAX_ROUNDS {
        let (session, sign_in) = match arrival.plan(lead, now_ms) {
            Ok(planned) => planned,
            Err(Refusal::Outdated) => continue,
            Err(refusal) => return Err(definite(Code::Refused, refusal).into()),
        };
        match propose(lead, Kind::SignIn(sign_in), now_ms, term).await {
            Ok(Applied::Configured) => return Ok(session),
            Ok(_) => {}
            Err(error) => {
                return Err(definite(
                    Code::Refused,
                    format!("the sign-in was not stored: {error}; sign in again"),
                )
                .into());
            }
        }
    }
    Err(definite(Code::Refused, Refusal::Outdated).into())
}

/// A new leader may not have applied yet what its predecessor has changed.
async fn read_provider(lead: &Lead) -> Result<Arc<v1::Provider>, Box<Answer>> {
    lead.node.raft.barrier(RPC).await.map_err(unavailable)?;
    let access = lead.node.catalogue.access().ok_or_else(|| unavailable("no catalogue here yet"))?;
    let provider = access.clients.provider_rows.provider.clone();
    provider.ok_or_else(|| {
        definite(Code::NotFound, "this cluster has no provider; `gossamer provider set` adds one").into()
    })
}

/// Somebody for whom the provider has vouched.
struct Arrival<'a> {
    stored: &'a v1::Provider,
    identity: Identity,
    invitation: Option<Token>,
    device: &'a str,
}

impl Arrival<'_> {
    /// Returns the key of a new session, and the command that adds it.
    fn plan(&self, lead: &Lead, now_ms: u64) -> Result<(Token, v1::SignIn), Refusal> {
        let Identity { subject, label, groups, refresh_token } = &self.identity;
        let (access, token) =
            lead.node.catalogue.access().zip(lead.node.config.trust.token()).ok_or(Refusal::Outdated)?;
        let random = &*lead.node.world.random;
        let people = BoundPeople(&access.clients);
        let label = label.as_ref().unwrap_or(subject).replace(char::is_control, " ");
        let name = match (&self.invitation, people.find(&self.stored.issuer, subject)) {
            (Some(invitation), _) => invitation.client().ok_or(Refusal::Invitation)?.to_owned(),
            (None, Some((_, person))) => person.record.name.clone(),
            (None, None) => format!("{}-{}", spell_name(&label), hex(&random.id()[..SUFFIX_BYTES])),
        };
        let session = token.for_client(&name, random).map_err(|_| Refusal::Outdated)?;
        let read_public_key =
            |key: &Token| key.client_key().map(|pair| Bytes::copy_from_slice(pair.public().as_bytes()));
        let sign_in = v1::SignIn {
            issuer: self.stored.issuer.clone(),
            client_id: self.stored.client_id.clone(),
            subject: subject.clone(),
            label: label[..label.floor_char_boundary(MAX_NAME_BYTES)].to_owned(),
            refresh_token: refresh_token.clone().unwrap_or_default(),
            claim_values: people.keep_mapped(groups),
            name,
            invitation: self.invitation.as_ref().and_then(read_public_key).unwrap_or_default(),
            public_key: read_public_key(&session).unwrap_or_default(),
            greeting: Bytes::copy_from_slice(session.greeting().secret()),
            device: self
                .device
                .chars()
                .filter(|letter| (' '..='~').contains(letter))
                .take(DEVICE_BYTES)
                .collect(),
        };
        plan_sign_in(&access, &sign_in, now_ms)?;
        Ok((session, sign_in))
    }
}

/// Returns the beginning of a key's name for a user name or mail address.
fn spell_name(label: &str) -> String {
    let letters = label.chars().take_while(|letter| *letter != '@');
    let user = letters.filter_map(deunicode::deunicode_char).collect::<String>().to_ascii_lowercase();
    let mut words: Vec<&str> =
        user.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    // Listings would show that name among the share links, where nobody looks for a person.
    if words.first().is_none_or(|first| format!("{first}-") == link::KEY_PREFIX) {
        words.insert(0, "person");
    }
    let mut name = words.join("-");
    name.truncate(LABEL_BYTES - 2 * SUFFIX_BYTES - 1);
    name.trim_end_matches('-').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_label_gives_a_name() {
        let long = "x".repeat(300);
        let spelled = ["Zoë.Smith@example.org", "@staff", "--", "Link", &long].map(spell_name);
        assert_eq!(spelled, ["zoe-smith", "person", "person", "person-link", &long[..27]]);
    }
}
