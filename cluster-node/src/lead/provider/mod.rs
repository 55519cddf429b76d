//! The OpenID Connect provider (ADR 151). Only the leader talks to it, so its secret and its tokens reach no gateway.
//!
//! # Layout
//! - this file: sets and removes it; `sign_in`: signs people in; `confirm`: asks regularly whether they still may; `transport`: connections
//!
//! # Invariants
//! - The token, keys and people with passwords never wait for the provider.
//! - All times are the median of the voters' clocks.

pub(super) mod confirm;
pub(super) mod sign_in;
mod transport;

use std::time::Duration;

use gossamer_oidc::{AuthMethod, Error, Unreachable};
use gossamer_proto::input::public_url::PublicUrl;
use gossamer_proto::level;
use gossamer_proto::v1::provider_change::Kind;
use gossamer_proto::v1::{self, Code, command, outcome};
use tokio::time::timeout;

pub(super) use self::transport::Senders;
use super::Lead;
use super::level::lacks;
use super::tasks::failed_change;
use crate::raft::ProposeError;
use crate::steal::answer::{Answer, definite};
use crate::storage::catalogue::Applied;

/// How long the provider may take while a client waits. The client would send its task again after twelve seconds.
const CLIENT_PATIENCE: Duration = Duration::from_secs(8);

/// Carries out the change of a client.
pub(super) async fn change(
    lead: &Lead,
    operation: v1::Operation,
    change: v1::ProviderChange,
    term: u64,
) -> Answer {
    if let Some(answer) = lacks(lead, level::PROVIDER, "a provider").await {
        return answer;
    }
    let (kind, if_missing) = match change.kind {
        Some(Kind::Set(provider)) => match check(lead, provider).await {
            Ok(provider) => (Kind::Set(provider), ""),
            Err(refusal) => return *refusal,
        },
        Some(kind @ Kind::Remove(_)) => (kind, "this cluster has no provider"),
        Some(kind @ Kind::Resume(_)) => (kind, "there is nothing to review"),
        _ => return definite(Code::Invalid, "only the leader makes this change"),
    };
    let kind = Some(command::Kind::Provider(v1::ProviderChange { now_ms: 0, kind: Some(kind) }));
    match lead.node.proposer.propose(v1::Command { operation: Some(operation), kind }, term).await {
        Ok(Applied::Configured) => Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {})),
        Ok(Applied::NotFound) => definite(Code::NotFound, if_missing),
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        other => failed_change(other, "the provider was changed"),
    }
}

/// Returns a provider as it is stored, if it answers and does not refuse the client.
async fn check(lead: &Lead, mut provider: v1::Provider) -> Result<v1::Provider, Box<Answer>> {
    let page = provider.page_url.parse::<PublicUrl>();
    provider.page_url = page
        .map_err(|error| definite(Code::Invalid, format!("the address of the web UI: {error}")))?
        .to_string();
    provider.check().map_err(|error| definite(Code::Invalid, error))?;
    let asking = async {
        let found = lead.provider_senders.discover(&provider).await?;
        let is_offline = found.asks_for_offline_access();
        found.find_auth_method().await.map(|method| (method, is_offline))
    };
    let (method, is_offline) = ask_briefly(&provider, Box::pin(asking)).await?;
    provider.lacks_offline_access = !is_offline;
    provider.set_auth_method(match method {
        AuthMethod::Basic => v1::ClientAuthMethod::Basic,
        AuthMethod::Post => v1::ClientAuthMethod::Post,
        AuthMethod::UnencodedBasic => v1::ClientAuthMethod::UnencodedBasic,
    });
    Ok(provider)
}

/// Waits for the provider as long as a client can. A failure is final, so that the client shows its cause.
async fn ask_briefly<T>(
    provider: &v1::Provider,
    asking: impl Future<Output = Result<T, Error>>,
) -> Result<T, Box<Answer>> {
    let late =
        |_| Err(Unreachable(format!("{} did not answer within {CLIENT_PATIENCE:?}", provider.issuer)).into());
    let answer = timeout(CLIENT_PATIENCE, asking).await.unwrap_or_else(late);
    answer.map_err(|error| Box::new(definite(Code::Refused, error)))
}

async fn propose(lead: &Lead, kind: Kind, now_ms: u64, term: u64) -> Result<Applied, ProposeError> {
    Box::pin(lead.propose(command::Kind::Provider(v1::ProviderChange { now_ms, kind: Some(kind) }), term))
        .await
}
